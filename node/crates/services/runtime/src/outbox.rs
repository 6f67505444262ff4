//! The messages that wait for room on a contract's stream.
//!
//! Answers to running calls go before the starts of new ones. Otherwise a call would wait at each
//! request for the arguments of all calls behind it.

use std::task::{Context, Poll, ready};

use futures::{Stream, stream};
use tokio::sync::mpsc::{self, Receiver, Sender};
use weft_protos::peer::ChaincodeMessage;
use weft_protos::peer::chaincode_message::Type;
use weft_rpc::outbox::gathered_from;

/// Queued messages of each kind; senders wait when there are more.
const CAPACITY: usize = 256;
/// Most answers that go before one start, so that long queries keep no call out.
const ANSWERS_IN_A_ROW: usize = 32;

/// The sending end. The stream ends with its last clone.
#[derive(Debug, Clone)]
pub(crate) struct Outbox {
    answers: Sender<ChaincodeMessage>,
    starts: Sender<ChaincodeMessage>,
}

impl Outbox {
    /// An outbox, and its messages in the order in which they leave.
    pub(crate) fn open() -> (Self, impl Stream<Item = ChaincodeMessage> + Send + use<>) {
        let (answers, waiting_answers) = mpsc::channel(CAPACITY);
        let (starts, waiting_starts) = mpsc::channel(CAPACITY);
        let mut waiting =
            Waiting { answers: waiting_answers, starts: waiting_starts, answers_in_a_row: 0 };
        let messages = stream::poll_fn(move |context| waiting.poll_next(context));
        (Self { answers, starts }, gathered_from(messages))
    }

    /// The queue in which a message waits.
    pub(crate) fn queue_of(&self, message: &ChaincodeMessage) -> &Sender<ChaincodeMessage> {
        match message.r#type() {
            Type::Init | Type::Transaction => &self.starts,
            _ => &self.answers,
        }
    }
}

struct Waiting {
    answers: Receiver<ChaincodeMessage>,
    starts: Receiver<ChaincodeMessage>,
    answers_in_a_row: usize,
}

impl Waiting {
    fn poll_next(&mut self, context: &mut Context<'_>) -> Poll<Option<ChaincodeMessage>> {
        let is_start_due = self.answers_in_a_row >= ANSWERS_IN_A_ROW && !self.starts.is_empty();
        if !is_start_due && let Poll::Ready(Some(answer)) = self.answers.poll_recv(context) {
            self.answers_in_a_row = self.answers_in_a_row.saturating_add(1);
            return Poll::Ready(Some(answer));
        }
        let start = ready!(self.starts.poll_recv(context));
        self.answers_in_a_row = 0;
        // Both queues close together, and an answer may have come just before that.
        Poll::Ready(start.or_else(|| self.answers.try_recv().ok()))
    }
}

#[cfg(test)]
mod tests {
    use futures::StreamExt as _;

    use super::*;
    use crate::connection::message_of;

    async fn order_of_leaving(queued: impl IntoIterator<Item = Type>) -> Vec<Type> {
        let (outbox, messages) = Outbox::open();
        for message in queued.into_iter().map(message_of) {
            outbox.queue_of(&message).try_send(message).unwrap();
        }
        drop(outbox);
        messages.map(|message| message.r#type()).collect().await
    }

    #[tokio::test]
    async fn the_welcome_and_answers_go_before_starts() {
        use Type::{Error, Init, Ready, Registered, Response, Transaction};
        let left = order_of_leaving([Registered, Ready, Init, Transaction, Response, Error]).await;
        assert_eq!(left, [Registered, Ready, Response, Error, Init, Transaction]);
    }

    #[tokio::test]
    async fn answers_without_end_keep_no_start_out() {
        let queued = [Type::Response; 100].into_iter().chain([Type::Transaction; 2]);
        let left = order_of_leaving(queued).await;
        let starts = (0..left.len()).filter(|place| left[*place] == Type::Transaction);
        assert_eq!(Vec::from_iter(starts), [32, 65]);
        assert_eq!(left.len(), 102);
    }
}
