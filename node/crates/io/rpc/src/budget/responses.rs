//! Streams of large responses, such as blocks, whose readers may pause for as long as they like.
//!
//! Such responses bypass tonic's encoder, whose buffer stays as large as the stream's largest message
//! for as long as the stream is open. A message is sent in one of two ways:
//!
//! - **Whole**, while the budget of sent bytes has plenty of room. The transport then keeps the
//!   message until the reader has taken it.
//! - **In pieces** otherwise. The transport has one piece at a time. If the reader pauses while
//!   others wait for the budget, the message is dropped, and made again when the reader resumes.
//!
//! So paused readers hold a bounded part of the budget and one piece each, and lose nothing.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::{BufMut as _, Bytes};
use futures::Stream;
use prost::Message;
use tokio::sync::{mpsc, watch};
use tokio::time::timeout;
use tonic::Status;
use weft_crypto::{Digest, Suite};

use super::framing::HEADER;
use super::{Call, Slot, counted};

/// No further message is made while the transport has this many bytes of a stream.
const READ_AHEAD_BYTES: usize = 256 * 1024;
/// A piece fills one TLS record. No budget counts it.
const PIECE_BYTES: usize = 16 * 1024;
/// A reader that takes no piece for this long has paused.
const PAUSE: Duration = Duration::from_millis(50);

enum Item<M> {
    /// For a caller in this process.
    Message(M),
    Encoded(Bytes),
    Failure(Status),
}

/// The stream that a service returns. Its messages come from a [`Responder`].
pub struct Responses<M> {
    queue: mpsc::Receiver<Item<M>>,
    call: Option<Call>,
}

impl<M> std::fmt::Debug for Responses<M> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Responses").finish_non_exhaustive()
    }
}

impl<M> Stream for Responses<M> {
    type Item = Result<M, Status>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let encoded = match ready!(self.queue.poll_recv(cx)) {
            None => return Poll::Ready(None),
            Some(Item::Message(message)) => return Poll::Ready(Some(Ok(message))),
            Some(Item::Failure(status)) => return Poll::Ready(Some(Err(status))),
            Some(Item::Encoded(encoded)) => encoded,
        };
        // The call's body is polling this stream. It sends these bytes, and so polls again.
        if let Some(call) = &self.call {
            let earlier = call.0.encoded.lock().replace(encoded);
            debug_assert!(earlier.is_none(), "the body takes the bytes before it polls again");
        }
        Poll::Pending
    }
}

/// The call has ended: the client is gone, or was sent an error.
#[derive(Debug)]
pub struct Gone;

/// The sending end of [`Responses`].
pub struct Responder<M> {
    queue: mpsc::Sender<Item<M>>,
    call: Option<Call>,
    /// The bytes of this stream that the queue and the transport have.
    unsent: Arc<watch::Sender<usize>>,
}

impl<M> std::fmt::Debug for Responder<M> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Responder").finish_non_exhaustive()
    }
}

/// Counts bytes as unsent until it is dropped.
struct Unsent {
    of_stream: Arc<watch::Sender<usize>>,
    bytes: usize,
    _share: Option<Slot>,
}

impl Drop for Unsent {
    fn drop(&mut self) {
        self.of_stream.send_modify(|unsent| *unsent -= self.bytes);
    }
}

/// The part of a dropped message that the reader already has.
#[derive(PartialEq, Eq)]
struct Begun {
    bytes: usize,
    /// It covers the message's length too.
    digest: Digest,
}

impl Begun {
    fn of(frame: &[u8], bytes: usize) -> Option<Self> {
        Some(Self { bytes, digest: Suite::P256Sha256.hash(frame.get(..bytes)?) })
    }
}

impl<M: Message> Responder<M> {
    /// Both ends of a call's responses, with at most `messages` between them.
    #[must_use]
    pub fn new(call: Option<Call>, messages: usize) -> (Self, Responses<M>) {
        let (sender, queue) = mpsc::channel(messages.max(1));
        let responses = Responses { queue, call: call.clone() };
        (Self { queue: sender, call, unsent: Arc::default() }, responses)
    }

    /// Waits until the reader wants more. Make a large message only after this.
    pub async fn ready(&self) {
        self.until_unsent_below(READ_AHEAD_BYTES).await;
    }

    /// Sends a message. `again` makes it once more, if it had to be dropped.
    ///
    /// # Errors
    /// [`Gone`].
    pub async fn send<F>(&self, message: M, again: impl Fn() -> F) -> Result<(), Gone>
    where
        F: Future<Output = Option<M>>,
    {
        let Some(call) = &self.call else { return self.put(Item::Message(message)).await };
        let length = message.encoded_len();
        let limit = call.budget().options.max_message;
        if length > limit {
            let text = format!("a response of {length} bytes is larger than the limit ({limit})");
            return self.end(Status::out_of_range(text)).await;
        }
        let bytes = HEADER + length;
        let holder = call.holder();
        let sent = &call.budget().sent;
        if let Some(share) = sent.take_spare(&holder, bytes) {
            return self.hand_over(framed(message), Some(share)).await;
        }
        if bytes <= PIECE_BYTES {
            let frame = framed(message);
            self.until_unsent_below(1).await;
            return self.hand_over(frame, None).await;
        }
        let mut held = sent.take(&holder, bytes).ok().map(move |share| (framed(message), share));
        let mut begun = Begun::of(&[], 0);
        loop {
            let (frame, _share) = match held.take() {
                Some(held) => held,
                None => {
                    self.until_unsent_below(1).await;
                    let share = call.budget().wait_to_send(&holder, bytes).await;
                    let Some(message) = again().await else { break };
                    (framed(message), share)
                }
            };
            let offset = begun.as_ref().map_or(0, |begun| begun.bytes);
            if Begun::of(&frame, offset) != begun {
                break;
            }
            let is_wanted = || sent.of(&holder).is_wanted();
            let reached = self.send_pieces(&frame, offset, is_wanted).await?;
            if reached == frame.len() {
                return Ok(());
            }
            begun = Begun::of(&frame, reached);
        }
        self.end(Status::unavailable("a response changed while its reader paused; ask again")).await
    }

    /// Ends the call with an error.
    pub async fn fail(&self, status: Status) {
        let _ = self.put(Item::Failure(status)).await;
    }

    /// Resolves when the client is gone.
    pub async fn closed(&self) {
        self.queue.closed().await;
    }

    /// Sends a frame from `offset` on, until it ends or its reader pauses while its memory
    /// `is_wanted`. Returns how far it came.
    async fn send_pieces(
        &self,
        frame: &[u8],
        mut offset: usize,
        is_wanted: impl Fn() -> bool,
    ) -> Result<usize, Gone> {
        for piece in frame.get(offset..).unwrap_or_default().chunks(PIECE_BYTES) {
            while timeout(PAUSE, self.until_unsent_below(1)).await.is_err() {
                if is_wanted() {
                    return Ok(offset);
                }
            }
            // A slice would keep the whole frame alive.
            self.hand_over(Bytes::copy_from_slice(piece), None).await?;
            offset += piece.len();
        }
        Ok(offset)
    }

    async fn until_unsent_below(&self, bytes: usize) {
        // This has the sender, so the wait cannot fail.
        let _ = self.unsent.subscribe().wait_for(|unsent| *unsent < bytes).await;
    }

    async fn hand_over(&self, data: Bytes, share: Option<Slot>) -> Result<(), Gone> {
        self.unsent.send_modify(|unsent| *unsent += data.len());
        let of_stream = Arc::clone(&self.unsent);
        let unsent = Unsent { of_stream, bytes: data.len(), _share: share };
        self.put(Item::Encoded(counted(data, unsent))).await
    }

    async fn put(&self, item: Item<M>) -> Result<(), Gone> {
        self.queue.send(item).await.map_err(|_| Gone)
    }

    async fn end(&self, status: Status) -> Result<(), Gone> {
        self.fail(status).await;
        Err(Gone)
    }
}

/// A message as gRPC sends it: not compressed, after its length.
fn framed(message: impl Message) -> Bytes {
    let length = message.encoded_len();
    let mut frame = Vec::with_capacity(HEADER + length);
    frame.put_u8(0);
    // The limit of messages is below 4 GiB.
    frame.put_u32(u32::try_from(length).unwrap_or(u32::MAX));
    // A vector has room for any message.
    let _ = message.encode(&mut frame);
    frame.into()
}

#[cfg(test)]
#[path = "responses_tests.rs"]
mod tests;
