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
        let (outbox, mut waiting) = Self::queues();
        let messages = stream::poll_fn(move |context| waiting.poll_next(context));
        (outbox, gathered_from(messages))
    }

    fn queues() -> (Self, Waiting) {
        let (answers, waiting_answers) = mpsc::channel(CAPACITY);
        let (starts, waiting_starts) = mpsc::channel(CAPACITY);
        let waiting = Waiting {
            answers: waiting_answers,
            starts: waiting_starts,
            next_start: None,
            answers_in_a_row: 0,
        };
        (Self { answers, starts }, waiting)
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
    /// Taken from its queue, and still behind the answers.
    next_start: Option<ChaincodeMessage>,
    answers_in_a_row: usize,
}

impl Waiting {
    fn poll_next(&mut self, context: &mut Context<'_>) -> Poll<Option<ChaincodeMessage>> {
        // The start is taken first: then every answer that was queued before it is visible. In the
        // other order a start could overtake READY, and the contract would end the stream.
        if self.next_start.is_none() {
            match self.starts.poll_recv(context) {
                Poll::Ready(start) => self.next_start = start,
                Poll::Pending => {
                    // Both queues close together, and the starts then wake this task.
                    let answer = ready!(self.answers.poll_recv(context));
                    self.answers_in_a_row = self.answers_in_a_row.saturating_add(1);
                    return answer.map_or(Poll::Pending, |answer| Poll::Ready(Some(answer)));
                }
            }
        }
        let is_start_due = self.answers_in_a_row >= ANSWERS_IN_A_ROW && self.next_start.is_some();
        if !is_start_due && let Ok(answer) = self.answers.try_recv() {
            self.answers_in_a_row = self.answers_in_a_row.saturating_add(1);
            return Poll::Ready(Some(answer));
        }
        self.answers_in_a_row = 0;
        Poll::Ready(self.next_start.take())
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::task::{Wake, Waker};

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

    /// Stands for another thread: it queues when the second queue replaces it as its waker, which is
    /// after the first queue was found empty.
    struct QueuesWhenDropped(Outbox);

    impl Wake for QueuesWhenDropped {
        fn wake(self: Arc<Self>) {
            panic!("nothing was queued yet");
        }
    }

    impl Drop for QueuesWhenDropped {
        fn drop(&mut self) {
            for message in [Type::Registered, Type::Ready, Type::Transaction].map(message_of) {
                self.0.queue_of(&message).try_send(message).unwrap();
            }
        }
    }

    #[test]
    fn a_start_never_overtakes_a_welcome_that_is_queued_during_a_poll() {
        let (outbox, mut waiting) = Outbox::queues();
        let waker = Waker::from(Arc::new(QueuesWhenDropped(outbox)));
        assert!(waiting.poll_next(&mut Context::from_waker(&waker)).is_pending());
        drop(waker);
        let mut left = Vec::new();
        let mut context = Context::from_waker(Waker::noop());
        while let Poll::Ready(Some(message)) = waiting.poll_next(&mut context) {
            left.push(message.r#type());
        }
        assert_eq!(left, [Type::Registered, Type::Ready, Type::Transaction]);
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
