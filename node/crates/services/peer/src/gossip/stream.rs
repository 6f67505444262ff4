//! The outgoing messages of a stream, and streams whose two ends have authenticated each other.

use std::pin::Pin;
use std::task::{Context, Poll};

use futures::{Stream, StreamExt as _};
use tokio::sync::{OwnedSemaphorePermit, mpsc};
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::{CancellationToken, WaitForCancellationFutureOwned};
use tonic::{Status, Streaming};
use weft_base::shares::Share;
use weft_endorsing::gossip::message::PkiId;
use weft_protos::gossip::Envelope;
use weft_rpc::connect::{ConnectError, Connection};
use weft_types::{MspId, SignError};

use super::remote::{Refusal, Remote};

/// Messages that wait for a slow peer: answers to all its requests that can be pending, and as many
/// requests of this peer.
const QUEUE: usize = 2048;

/// The queue of outgoing messages, whichever side has opened the stream.
#[derive(Clone)]
pub(super) struct Outbox {
    queue: mpsc::Sender<Outgoing>,
    /// Ends the stream in both directions.
    pub(super) closing: CancellationToken,
}

/// A message is not sent.
#[derive(Debug, thiserror::Error)]
pub(super) enum SendError {
    #[error("the stream ended")]
    Closed,
    #[error("too many messages wait for the peer")]
    Busy,
}

/// What an answer holds until the other side takes it.
pub(super) type Held = (Share<MspId>, OwnedSemaphorePermit);

struct Outgoing {
    message: Result<Envelope, Status>,
    held: Option<Held>,
}

/// The messages of a queue. What one holds is released when the next is requested.
pub(super) struct Outbound {
    messages: ReceiverStream<Outgoing>,
    leaving: Option<Held>,
    closed: Pin<Box<WaitForCancellationFutureOwned>>,
}

impl Outbox {
    /// A queue and its messages, which end after `closing` is cancelled.
    pub(super) fn new(closing: CancellationToken) -> (Self, Outbound) {
        let (queue, messages) = mpsc::channel(QUEUE);
        let closed = Box::pin(closing.clone().cancelled_owned());
        let messages = ReceiverStream::new(messages);
        (Self { queue, closing }, Outbound { messages, leaving: None, closed })
    }

    pub(super) fn send(&self, message: Envelope) -> Result<(), SendError> {
        self.put(Outgoing { message: Ok(message), held: None })
    }

    pub(super) fn answer(&self, message: Envelope, held: Held) -> Result<(), SendError> {
        self.put(Outgoing { message: Ok(message), held: Some(held) })
    }

    /// Ends an accepted stream with a status.
    pub(super) fn refuse(&self, status: Status) {
        let _ = self.put(Outgoing { message: Err(status), held: None });
    }

    fn put(&self, message: Outgoing) -> Result<(), SendError> {
        self.queue.try_send(message).map_err(|error| match error {
            mpsc::error::TrySendError::Full(_) => SendError::Busy,
            mpsc::error::TrySendError::Closed(_) => SendError::Closed,
        })
    }
}

impl Stream for Outbound {
    type Item = Result<Envelope, Status>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.leaving = None;
        match self.messages.poll_next_unpin(cx) {
            Poll::Ready(Some(Outgoing { message, held })) => {
                self.leaving = held;
                Poll::Ready(Some(message))
            }
            Poll::Ready(None) => Poll::Ready(None),
            Poll::Pending => self.closed.as_mut().poll(cx).map(|()| None),
        }
    }
}

/// A stream that this peer has opened, authenticated in both directions on its own connection (see
/// `open`).
pub(super) struct AuthenticatedStream {
    /// The other side.
    pub(super) remote: Remote,
    /// This peer's id on the stream.
    pub(super) own_id: PkiId,
    pub(super) outbox: Outbox,
    pub(super) inbound: Streaming<Envelope>,
    /// The connection, which nothing else uses.
    pub(super) connection: Connection,
}

/// A stream to a peer could not be opened.
#[derive(Debug, thiserror::Error)]
pub(super) enum OpenError {
    #[error("failed to connect: {0}")]
    Connect(#[source] ConnectError),
    #[error("failed to sign")]
    Sign(#[source] SignError),
    #[error("the stream failed: {0}")]
    Stream(#[source] Box<tonic::Status>),
    #[error("refused: {0}")]
    Refused(#[source] Refusal),
    #[error("the stream ended")]
    Closed,
    #[error("no answer in time")]
    Timeout,
    #[error("the address is this peer's own")]
    Own,
    #[error("a peer of {0} answers at the address")]
    Other(MspId),
}

impl OpenError {
    /// Whether another connection can help at once: either side may have renewed its certificate.
    pub(super) fn can_retry(&self) -> bool {
        matches!(self, Self::Stream(_) | Self::Closed | Self::Refused(Refusal::Binding))
    }
}
