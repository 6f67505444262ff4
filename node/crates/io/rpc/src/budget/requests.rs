//! Streams of requests that keep no large buffer between their messages.
//!
//! tonic's decoder keeps a buffer as large as its stream's largest message, which no budget counts. So
//! a stream that has had a large message gets a new decoder once it is idle.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::Bytes;
use futures::{Stream, StreamExt as _};
use http_body::{Body, Frame};
use parking_lot::Mutex;
use prost::{Message, Name};
use tonic::codec::Codec as _;
use tonic::{Request, Status, Streaming};
use weft_protos::codec::BoundedCodec;

use super::body::CountedBody;

/// An idle stream may keep a buffer for a message of this size.
const KEPT_BYTES: usize = 32 * 1024;

/// The body of a streaming call, which one decoder after the other reads.
#[derive(Clone)]
pub(super) struct SharedBody(Arc<Mutex<CountedBody>>);

impl SharedBody {
    pub(super) fn new(body: CountedBody) -> Self {
        Self(Arc::new(Mutex::new(body)))
    }
}

impl Body for SharedBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        Pin::new(&mut *self.0.lock()).poll_frame(cx)
    }

    fn is_end_stream(&self) -> bool {
        self.0.lock().is_end_stream()
    }
}

/// The messages of a streaming call.
pub struct RequestStream<T> {
    decoder: Streaming<T>,
    body: Option<SharedBody>,
    has_large_buffer: bool,
}

impl<T> std::fmt::Debug for RequestStream<T> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RequestStream").finish_non_exhaustive()
    }
}

impl<T: Message + Name + Default + 'static> RequestStream<T> {
    /// The messages of this request.
    #[must_use]
    pub fn new(mut request: Request<Streaming<T>>) -> Self {
        let body = request.extensions_mut().remove();
        Self { decoder: request.into_inner(), body, has_large_buffer: false }
    }

    /// The next message; `None` when the client has ended the stream.
    ///
    /// # Errors
    /// The reason for which the stream broke.
    pub async fn message(&mut self) -> Result<Option<T>, Status> {
        self.next().await.transpose()
    }

    /// Only for a decoder that waits for the body: between messages it then has no unread byte.
    fn renew_decoder(&mut self) {
        let Some(body) = &self.body else { return };
        if !body.0.lock().is_between_messages() {
            return;
        }
        let decoder = BoundedCodec::<T, T>::default().decoder();
        // The body has refused what is too large.
        self.decoder = Streaming::new_request(decoder, body.clone(), None, Some(usize::MAX));
        self.has_large_buffer = false;
    }
}

impl<T: Message + Name + Default + 'static> Stream for RequestStream<T> {
    type Item = Result<T, Status>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let polled = self.decoder.poll_next_unpin(cx);
        match &polled {
            Poll::Ready(Some(Ok(message))) => {
                self.has_large_buffer |= message.encoded_len() > KEPT_BYTES;
            }
            Poll::Pending if self.has_large_buffer => self.renew_decoder(),
            _ => {}
        }
        polled
    }
}
