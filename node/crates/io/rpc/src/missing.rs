//! Names the method in the answer to a call that no service implements: generated services say nothing
//! but the code.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use http::{Request, Response, Uri};
use tonic::{Code, Status};
use tower::{Layer, Service};

/// Characters of an unknown path that an answer repeats.
const MAX_PATH: usize = 200;

/// Tower layer that names missing methods.
#[derive(Debug, Clone, Copy)]
pub struct MissingLayer;

impl<S> Layer<S> for MissingLayer {
    type Service = Naming<S>;

    fn layer(&self, inner: S) -> Naming<S> {
        Naming(inner)
    }
}

/// A service that names missing methods.
#[derive(Debug, Clone)]
pub struct Naming<S>(S);

impl<S, ReqBody, ResBody> Service<Request<ReqBody>> for Naming<S>
where
    S: Service<Request<ReqBody>, Response = Response<ResBody>>,
    ResBody: Default,
{
    type Response = Response<ResBody>;
    type Error = S::Error;
    type Future = NamingFuture<S::Future>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.0.poll_ready(cx)
    }

    fn call(&mut self, request: Request<ReqBody>) -> Self::Future {
        NamingFuture { uri: request.uri().clone(), inner: self.0.call(request) }
    }
}

pin_project_lite::pin_project! {
    /// The future of a call's head.
    #[derive(Debug)]
    pub struct NamingFuture<F> {
        #[pin]
        inner: F,
        uri: Uri,
    }
}

impl<F, B, E> Future for NamingFuture<F>
where
    F: Future<Output = Result<Response<B>, E>>,
    B: Default,
{
    type Output = Result<Response<B>, E>;

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let this = self.project();
        let response = ready!(this.inner.poll(cx))?;
        let is_silent =
            |status: Status| status.code() == Code::Unimplemented && status.message().is_empty();
        if !Status::from_header_map(response.headers()).is_some_and(is_silent) {
            return Poll::Ready(Ok(response));
        }
        let path: String = this.uri.path().chars().take(MAX_PATH).collect();
        Poll::Ready(Ok(
            Status::unimplemented(format!("this node does not serve {path}")).into_http()
        ))
    }
}
