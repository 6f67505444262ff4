//! Reads away the rest of a body whose request is answered already. A connection that is closed with
//! unread bytes is reset, and a client that is still sending then loses the answer.

use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use axum::body::{Body, BodyDataStream, HttpBody as _};
use axum::extract::Request;
use axum::http::header;
use bytes::Bytes;
use futures::stream::Fuse;
use futures::{StreamExt as _, future, stream};
use parking_lot::Mutex;

const MAX_DISCARDED_BYTES: usize = 256 * 1024 * 1024;
const DISCARD_TIMEOUT: Duration = Duration::from_secs(20);

/// A request's body, which its handler may drop unread.
#[derive(Clone)]
pub(crate) struct Upload(Arc<Mutex<State>>);

struct State {
    chunks: Fuse<BodyDataStream>,
    /// The client sends nothing until the first read asks it to.
    awaits_continue: bool,
}

impl Upload {
    /// Shares the body with the request; `None` if it has none.
    pub(crate) fn of(request: &mut Request) -> Option<Self> {
        if request.body().is_end_stream() {
            return None;
        }
        let chunks = std::mem::take(request.body_mut()).into_data_stream().fuse();
        let awaits_continue = request.headers().contains_key(header::EXPECT);
        let upload = Self(Arc::new(Mutex::new(State { chunks, awaits_continue })));
        let lent = upload.clone();
        *request.body_mut() = Body::from_stream(stream::poll_fn(move |cx| lent.poll_chunk(cx)));
        Some(upload)
    }

    /// Discards what is left, while the answer is sent.
    pub(crate) fn discard_rest(self) {
        let state = self.0.lock();
        if state.awaits_continue || state.chunks.is_done() {
            return;
        }
        drop(state);
        tokio::spawn(tokio::time::timeout(DISCARD_TIMEOUT, async move {
            let mut discarded = 0;
            while discarded < MAX_DISCARDED_BYTES
                && let Some(Ok(chunk)) = future::poll_fn(|cx| self.poll_chunk(cx)).await
            {
                discarded += chunk.len();
            }
        }));
    }

    fn poll_chunk(&self, cx: &mut Context<'_>) -> Poll<Option<Result<Bytes, axum::Error>>> {
        let mut state = self.0.lock();
        state.awaits_continue = false;
        state.chunks.poll_next_unpin(cx)
    }
}
