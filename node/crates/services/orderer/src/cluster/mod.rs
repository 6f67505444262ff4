//! Streams of the other consenters, with messages of the engine and forwarded envelopes.
//!
//! | Module | Service | Its sender |
//! | --- | --- | --- |
//! | [`keyed`] | `orderer.Cluster` | owns the key of the client's TLS certificate |
//! | [`signed`] | `orderer.ClusterNodeService` | signed the stream's first message, see [`auth`](crate::auth) |
//!
//! The channel's consensus type decides which one its consenters use. Both services authorize every
//! message, so that a removed consenter is cut off at once.

pub mod keyed;
pub mod signed;

use prost::{Message, Name};
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;
use tonic::Status;
use tracing::debug;
use weft_ordering::outcome::Outcome;
use weft_protos::common;
use weft_rpc::budget::RequestStream;

use crate::answer::Pending;
use crate::chain::Channel;

/// The server's side of a stream.
trait Session: Send + 'static {
    type Request: Message + Name + Default + 'static;
    type Answer: Send + 'static;

    /// Processes a request; an error ends the stream.
    fn take(&mut self, request: Self::Request) -> impl Future<Output = Result<(), Status>> + Send;
}

/// Serves a stream in a task of its own until it ends or `shutdown`.
fn spawn<S: Session>(
    session: S,
    requests: RequestStream<S::Request>,
    answers: mpsc::Sender<Result<S::Answer, Status>>,
    shutdown: CancellationToken,
) {
    tokio::spawn(async move {
        tokio::select! {
            () = serve(session, requests, answers) => {}
            () = shutdown.cancelled() => {}
        }
    });
}

/// Passes requests to the session. The last answer is the reason for a refusal.
async fn serve<S: Session>(
    mut session: S,
    mut requests: RequestStream<S::Request>,
    answers: mpsc::Sender<Result<S::Answer, Status>>,
) {
    let failure = loop {
        let request = tokio::select! {
            request = requests.message() => request,
            () = answers.closed() => return,
        };
        let taken = match request {
            Ok(Some(request)) => session.take(request).await,
            Ok(None) => return,
            // The error reaches the sender if only the message was unreadable.
            Err(status) => Err(status),
        };
        if let Err(status) = taken {
            break status;
        }
    };
    debug!(%failure, "refused a message of another orderer");
    let _ = answers.send(Err(failure)).await;
}

/// Logs the refusal of a forwarded envelope whose sender reads no answer.
fn log_refusal(channel: &Channel, outcome: Pending<Outcome>) {
    if let Pending::Ready((status, reason)) = outcome
        && status != common::Status::Success
    {
        debug!(channel = %channel.id(), reason, "refused a forwarded envelope");
    }
}
