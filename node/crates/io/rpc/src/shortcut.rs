//! A way past the router for a server's busiest service. Routing a call takes a dozen allocations.

use std::convert::Infallible;
use std::fmt;
use std::sync::Arc;

use http::{Request, Response};
use tonic::body::Body;
use tonic::codegen::BoxFuture;
use tonic::server::NamedService;
use tower::Service;

pub(crate) type Answer = BoxFuture<Response<Body>, Infallible>;

pub(crate) struct Shortcut {
    prefix: String,
    handler: Box<dyn Fn(Request<Body>) -> Answer + Send + Sync>,
}

impl Shortcut {
    /// For a generated server, which is always ready.
    pub fn new<S>(server: S) -> Arc<Self>
    where
        S: Service<Request<Body>, Future = Answer> + NamedService + Clone + Send + Sync + 'static,
    {
        let handler = Box::new(move |request| server.clone().call(request));
        Arc::new(Self { prefix: format!("/{}/", S::NAME), handler })
    }

    pub fn takes(&self, request: &Request<Body>) -> bool {
        request.uri().path().starts_with(&self.prefix)
    }

    pub fn call(&self, request: Request<Body>) -> Answer {
        (self.handler)(request)
    }
}

impl fmt::Debug for Shortcut {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Shortcut").field(&self.prefix).finish()
    }
}
