//! `orderer.Cluster`, between consenters that trust each other (Fabric:
//! `orderer/common/cluster/service.go`).
//!
//! The key of the client's TLS certificate authorizes a stream: it has to belong to a consenter of
//! the very channel that a message is for. Each forwarded envelope is answered if the client asks for
//! that; Fabric's orderers do not, and give no answers either.

use std::collections::HashMap;
use std::pin::Pin;
use std::sync::{Arc, Weak};

use futures::Stream;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;
use tonic::{Request, Response, Status, Streaming};
use weft_crypto::Certificate;
use weft_protos::orderer::cluster_server::Cluster;
use weft_protos::orderer::step_request::Payload;
use weft_protos::orderer::{
    ConsensusRequest, StepRequest, StepResponse, SubmitRequest, SubmitResponse, step_response,
};
use weft_rpc::budget::RequestStream;
use weft_rpc::listen::PeerInfo;

use super::{Session, log_refusal};
use crate::answer::{ANSWERS, Pending, in_order};
use crate::budgets::Speaker;
use crate::chain::Channel;
use crate::registrar::Registrar;

/// Forwarded envelopes of one stream that are processed concurrently.
const IN_FLIGHT: usize = 256;

/// Answers that wait for the transport at most, so that many leave in one packet.
const TOGETHER: usize = 64;

/// Serves `orderer.Cluster`.
#[derive(Clone)]
pub struct ClusterService {
    registrar: Arc<Registrar>,
    shutdown: CancellationToken,
}

impl ClusterService {
    /// A service for the channels of `registrar`, whose streams end at `shutdown`.
    #[must_use]
    pub fn new(registrar: Arc<Registrar>, shutdown: CancellationToken) -> Self {
        Self { registrar, shutdown }
    }
}

#[tonic::async_trait]
impl Cluster for ClusterService {
    type StepStream = Pin<Box<dyn Stream<Item = Result<StepResponse, Status>> + Send>>;

    async fn step(
        &self,
        request: Request<Streaming<StepRequest>>,
    ) -> Result<Response<Self::StepStream>, Status> {
        let key = tls_key(&request)?;
        let answers_submits = request.metadata().contains_key(ANSWERS);
        let requests = RequestStream::new(request);
        let (sender, answers) = mpsc::channel(TOGETHER);
        let session = KeyedSession {
            registrar: self.registrar.clone(),
            key,
            channels: HashMap::new(),
            answers_submits,
            answers: sender.clone(),
        };
        super::spawn(session, requests, sender, self.shutdown.clone());
        let answers = in_order(answers, IN_FLIGHT, |_| false);
        Ok(Response::new(Box::pin(answers)))
    }
}

/// The key of the certificate that the client presented, SubjectPublicKeyInfo.
fn tls_key<T>(request: &Request<T>) -> Result<Vec<u8>, Status> {
    let refused = || Status::permission_denied("a consenter's TLS certificate is required");
    let peer = PeerInfo::of(request).ok_or_else(refused)?;
    let leaf = peer.certificates.leaf().ok_or_else(refused)?;
    let certificate = Certificate::from_der(leaf).map_err(|_| refused())?;
    Ok(certificate.public_key().spki_der().to_vec())
}

struct KeyedSession {
    registrar: Arc<Registrar>,
    key: Vec<u8>,
    /// Weak references, so that a stream does not keep a channel that this orderer leaves.
    channels: HashMap<String, Weak<Channel>>,
    answers_submits: bool,
    answers: mpsc::Sender<Result<Pending<StepResponse>, Status>>,
}

impl Session for KeyedSession {
    type Request = StepRequest;
    type Answer = Pending<StepResponse>;

    async fn take(&mut self, request: StepRequest) -> Result<(), Status> {
        match request.payload {
            Some(Payload::ConsensusRequest(request)) => self.consensus(request),
            Some(Payload::SubmitRequest(request)) => self.submit(request).await,
            None => Err(Status::invalid_argument("the request is empty")),
        }
    }
}

impl KeyedSession {
    fn channel(&mut self, name: &str) -> Result<Arc<Channel>, Status> {
        let known = self.channels.get(name).and_then(Weak::upgrade);
        if let Some(channel) = known.filter(|channel| !channel.is_closed()) {
            return Ok(channel);
        }
        let found = self.registrar.find(name);
        let found = found.ok_or_else(|| Status::not_found("no such channel here"))?;
        // Bounded by the number of channels there are.
        self.channels.insert(name.to_owned(), Arc::downgrade(&found));
        Ok(found)
    }

    /// Authorizes every message, so that a removed consenter is cut off at once.
    fn sender(&self, channel: &Channel) -> Result<u64, Status> {
        let refused = || Status::permission_denied("the sender is no consenter of the channel");
        channel.consenter(&self.key).ok_or_else(refused)
    }

    fn consensus(&mut self, request: ConsensusRequest) -> Result<(), Status> {
        let channel = self.channel(&request.channel)?;
        let from = self.sender(&channel)?;
        channel.set_answers(from, self.answers_submits);
        channel.message(&Speaker { node: from, owner: None }, request.payload);
        Ok(())
    }

    async fn submit(&mut self, request: SubmitRequest) -> Result<(), Status> {
        let channel = self.channel(&request.channel)?;
        self.sender(&channel)?;
        let name = request.channel;
        let envelope = request.payload.unwrap_or_default();
        let outcome =
            channel.accept_trusted(envelope, request.last_validation_seq, self.answers_submits);
        if !self.answers_submits {
            log_refusal(&channel, outcome);
            return Ok(());
        }
        let answer = outcome.map(move |(status, info)| {
            let answer = SubmitResponse { channel: name, status: status.into(), info };
            StepResponse { payload: Some(step_response::Payload::SubmitRes(answer)) }
        });
        let closed = |_| Status::cancelled("the stream is closed");
        self.answers.send(Ok(answer)).await.map_err(closed)
    }
}
