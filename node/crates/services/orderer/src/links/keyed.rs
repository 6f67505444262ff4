//! A stream of `orderer.Cluster`. The key of this node's TLS certificate authenticates it.
//!
//! Our orderers answer each forwarded envelope. Fabric's answer nothing: for them an envelope that is
//! sent is accepted, and so it is here when the leader is one of theirs.

use std::collections::VecDeque;
use std::pin::pin;
use std::time::Duration;

use bytes::Bytes;
use futures::{TryFutureExt as _, TryStreamExt as _};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, timeout};
use tokio_stream::wrappers::ReceiverStream;
use tonic::metadata::MetadataValue;
use tonic::{Request, Response};
use tracing::debug;
use weft_protos::common::Status;
use weft_protos::orderer::cluster_client::ClusterClient;
use weft_protos::orderer::step_request::Payload;
use weft_protos::orderer::step_response::Payload as Answer;
use weft_protos::orderer::{ConsensusRequest, StepRequest, StepResponse, SubmitResponse};
use weft_rpc::connect::explain;

use super::target::{LAST_WORDS, Lost, Outgoing, STREAM_BUFFER, Target};
use crate::answer::ANSWERS;

/// Time in which a stream to a silent node fails if it cannot be opened. Such a node sends nothing
/// when it is open.
const OPENING: Duration = Duration::from_millis(500);

/// A stream that the other side ended with a reason. If it does not recognise this node, the node may
/// have a new certificate, which needs a new connection.
fn ended(status: &tonic::Status) -> Lost {
    let stale = status.code() == tonic::Code::PermissionDenied;
    Lost { error: explain(status), stale }
}

/// Sends `first` and the queue until the queue is closed.
pub(super) async fn exchange(
    target: &Target,
    first: Outgoing,
    queue: &mut mpsc::Receiver<Outgoing>,
) -> Result<(), Lost> {
    let transport = target.pool.get(&target.endpoint);
    let transport = transport.map_err(|error| Lost::broken(error.to_string()))?;
    let max_message = target.options.max_message;
    let mut client = ClusterClient::new(transport)
        .max_decoding_message_size(max_message)
        .max_encoding_message_size(max_message);
    let (sender, requests) = mpsc::channel(STREAM_BUFFER);
    let mut stream =
        Stream { target, sender, waiting: VecDeque::new(), opened: false, metadata: Bytes::new() };
    stream.send(first).await?;
    let mut request = Request::new(ReceiverStream::new(requests));
    request.metadata_mut().insert(ANSWERS, MetadataValue::from_static("1"));
    let mut responses =
        pin!(client.step(request).map_ok(Response::into_inner).try_flatten_stream());
    debug!(channel = %target.channel, node = target.id, address = target.endpoint.address, "opens a stream");
    let mut open = true;
    // Answers may still arrive when there is nothing more to send.
    while open || !stream.waiting.is_empty() {
        let silent = target.options.silent.contains(target.id);
        let limit = if silent { OPENING + target.allowance() } else { target.patience() };
        let overdue = stream.waiting.front().map(|(since, _)| *since + limit);
        tokio::select! {
            next = queue.recv(), if open => match next {
                Some(next) => stream.send(next).await?,
                None => open = false,
            },
            response = responses.try_next() => {
                let response = response.map_err(|status| ended(&status))?;
                let closed = || Lost::broken("ended by the other side".to_owned());
                stream.answer(response.ok_or_else(closed)?);
            }
            () = until(overdue) => match silent {
                true => stream.expect_silence(),
                false => return Err(Lost::stuck("an envelope was not answered in time")),
            },
        }
    }
    // Dropping the stream before its end would drop the last messages.
    drop(stream);
    let _ = timeout(LAST_WORDS, responses.try_next()).await;
    Ok(())
}

struct Stream<'a> {
    target: &'a Target,
    sender: mpsc::Sender<StepRequest>,
    /// Senders of forwarded envelopes that have no answer yet, in order.
    waiting: VecDeque<(Instant, oneshot::Sender<SubmitResponse>)>,
    /// Whether the stream to a silent node is open.
    opened: bool,
    /// The metadata that was sent last.
    metadata: Bytes,
}

impl Stream<'_> {
    async fn send(&mut self, next: Outgoing) -> Result<(), Lost> {
        let payload = match next {
            Outgoing::Message(payload) => Payload::ConsensusRequest(ConsensusRequest {
                channel: self.target.channel.as_str().to_owned(),
                payload,
                metadata: self.changed_metadata(),
            }),
            // The sender has forwarded it to another leader.
            Outgoing::Submit(_, waiter) if waiter.is_closed() => return Ok(()),
            Outgoing::Submit(request, waiter) => {
                self.waiting.push_back((Instant::now(), waiter));
                Payload::SubmitRequest(request)
            }
        };
        self.target.hand_over(StepRequest { payload: Some(payload) }, &self.sender).await?;
        if self.opened {
            self.expect_silence();
        }
        Ok(())
    }

    /// The metadata of the channel's messages, if it changed since the last message.
    fn changed_metadata(&mut self) -> Bytes {
        let present = self.target.options.metadata.load_full();
        if *present == self.metadata {
            return Bytes::new();
        }
        self.metadata = (*present).clone();
        self.metadata.clone()
    }

    fn answer(&mut self, response: StepResponse) {
        let Some(Answer::SubmitRes(response)) = response.payload else { return };
        if let Some((_, waiter)) = self.waiting.pop_front() {
            let _ = waiter.send(response);
        }
        // The next envelope could not arrive before this one.
        if let Some((since, _)) = self.waiting.front_mut() {
            *since = Instant::now();
        }
    }

    /// Reports all envelopes that were sent as accepted, now and from now on.
    fn expect_silence(&mut self) {
        self.opened = true;
        for (_, waiter) in self.waiting.drain(..) {
            let (channel, status) =
                (self.target.channel.as_str().to_owned(), Status::Success.into());
            let _ = waiter.send(SubmitResponse { channel, status, info: String::new() });
        }
    }
}

async fn until(at: Option<Instant>) {
    match at {
        Some(at) => tokio::time::sleep_until(at).await,
        None => std::future::pending().await,
    }
}
