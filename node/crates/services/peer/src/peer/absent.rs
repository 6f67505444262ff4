//! Calls of services that this peer does not have. The answer is UNIMPLEMENTED, and says what there is
//! instead.

use std::convert::Infallible;
use std::future::{Ready, ready};
use std::task::{Context, Poll};

use tonic::Status;
use tonic::body::Body;
use tonic::codegen::{Service, http};
use tonic::service::Routes;

/// Answers every call that reaches it.
#[derive(Debug, Clone, Copy)]
struct Absent;

/// Answers the calls that no service of `routes` takes.
pub(super) fn answered(mut routes: Routes) -> Routes {
    let router = std::mem::take(routes.axum_router_mut());
    router.fallback_service(Absent).into()
}

impl<B> Service<http::Request<B>> for Absent {
    type Response = http::Response<Body>;
    type Error = Infallible;
    type Future = Ready<Result<Self::Response, Infallible>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: http::Request<B>) -> Self::Future {
        let service = request.uri().path().split('/').nth(1).unwrap_or_default();
        ready(Ok(Status::unimplemented(explanation(service)).into_http()))
    }
}

/// The reason why a service is missing, with the way around.
fn explanation(service: &str) -> String {
    let text = match service {
        "gateway.Gateway" => {
            "the gateway of this peer is turned off: use another peer, or set gateway.enabled to true"
        }
        "discovery.Discovery" => {
            "discovery is turned off at this peer: use another peer, or set discovery.enabled to true"
        }
        "protos.ChaincodeSupport" => {
            "contracts register at the address of the peer's setting chaincode.listen, not here"
        }
        service if service.starts_with("orderer.") => {
            "this is a peer: send this request to an orderer"
        }
        service => {
            let shown: String = service.chars().take(100).collect();
            return format!("this peer has no service {shown}");
        }
    };
    text.to_owned()
}
