//! One call on an HTTP/2 stream: the bytes of its request and of its response.

use std::convert::Infallible;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use h2::server::SendResponse;
use h2::{Reason, RecvStream, SendStream};
use http::Response;
use http_body::{Body, Frame};

/// A request's body. Bytes leave the window as the call reads them. gRPC's requests have no trailers.
pub(super) struct RequestBody(pub RecvStream);

impl Body for RequestBody {
    type Data = Bytes;
    type Error = h2::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, h2::Error>>> {
        Poll::Ready(match ready!(self.0.poll_data(cx)) {
            Some(Ok(data)) => {
                // This fails only for a stream that is closed, and has no window any more.
                let _ = self.0.flow_control().release_capacity(data.len());
                Some(Ok(Frame::data(data)))
            }
            Some(Err(error)) if error.reason() != Some(Reason::NO_ERROR) => Some(Err(error)),
            Some(Err(_)) | None => None,
        })
    }

    fn is_end_stream(&self) -> bool {
        self.0.is_end_stream()
    }
}

/// Sends a call's response. The call is dropped as soon as its client cancels it or is gone.
pub(super) async fn respond<B: Body<Data = Bytes>>(
    call: impl Future<Output = Result<Response<B>, Infallible>>,
    mut reply: SendResponse<Bytes>,
) -> Result<(), h2::Error> {
    let Ok(response) = tokio::select! {
        biased;
        response = call => response,
        reason = poll_fn(|cx| reply.poll_reset(cx)) => return Err(reason?.into()),
    };
    let (head, body) = response.into_parts();
    let is_empty = body.is_end_stream();
    let stream = reply.send_response(Response::from_parts(head, ()), is_empty)?;
    if is_empty { Ok(()) } else { send_body(pin!(body), stream).await }
}

async fn send_body<B: Body<Data = Bytes>>(
    mut body: Pin<&mut B>,
    mut stream: SendStream<Bytes>,
) -> Result<(), h2::Error> {
    while let Some(frame) = poll_fn(|cx| poll_frame(body.as_mut(), &mut stream, cx)).await? {
        match frame.into_data() {
            Ok(data) => {
                await_window(&mut stream).await?;
                stream.send_data(data, false)?;
            }
            Err(last) => return stream.send_trailers(last.into_trailers().unwrap_or_default()),
        }
    }
    stream.send_data(Bytes::new(), true)
}

fn poll_frame<B: Body<Data = Bytes>>(
    body: Pin<&mut B>,
    stream: &mut SendStream<Bytes>,
    cx: &mut Context<'_>,
) -> Poll<Result<Option<Frame<Bytes>>, h2::Error>> {
    if let Poll::Ready(reason) = stream.poll_reset(cx)? {
        return Poll::Ready(Err(reason.into()));
    }
    body.poll_frame(cx).map(Option::transpose).map_err(|_| {
        stream.send_reset(Reason::INTERNAL_ERROR);
        Reason::INTERNAL_ERROR.into()
    })
}

/// Waits until the client has room beyond the earlier data. `h2` itself would queue any amount.
async fn await_window(stream: &mut SendStream<Bytes>) -> Result<(), h2::Error> {
    stream.reserve_capacity(1);
    while stream.capacity() == 0 {
        poll_fn(|cx| stream.poll_capacity(cx)).await.ok_or(Reason::CANCEL)??;
    }
    Ok(())
}
