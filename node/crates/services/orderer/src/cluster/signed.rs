//! `orderer.ClusterNodeService`, between consenters some of which may lie (Fabric:
//! `orderer/common/cluster/clusterservice.go`).
//!
//! A stream is for one channel, which its first message names ([`auth`]). Forwarded envelopes are
//! validated again and never answered: Fabric's consenters read no answers, so that answers would
//! block their streams.

use std::sync::{Arc, Weak};

use bytes::Bytes;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::CancellationToken;
use tonic::{Request, Response, Status, Streaming};
use tracing::debug;
use weft_crypto::PublicKey;
use weft_engine::NodeId;
use weft_protos::orderer::cluster_node_service_server::ClusterNodeService;
use weft_protos::orderer::cluster_node_service_step_request::Payload;
use weft_protos::orderer::{
    ClusterNodeServiceStepRequest, ClusterNodeServiceStepResponse, NodeAuthRequest,
};
use weft_rpc::budget::{Call, Holder, RequestStream};
use weft_rpc::listen::PeerInfo;
use weft_rpc::tls::TlsSession;

use super::{Session, log_refusal};
use crate::auth::{self, AuthError, LABEL};
use crate::budgets::Speaker;
use crate::chain::Channel;
use crate::registrar::Registrar;

/// Serves `orderer.ClusterNodeService`.
#[derive(Clone)]
pub struct NodeService {
    registrar: Arc<Registrar>,
    shutdown: CancellationToken,
}

impl NodeService {
    /// A service for the channels of `registrar`, whose streams end at `shutdown`.
    #[must_use]
    pub fn new(registrar: Arc<Registrar>, shutdown: CancellationToken) -> Self {
        Self { registrar, shutdown }
    }
}

#[tonic::async_trait]
impl ClusterNodeService for NodeService {
    type StepStream = ReceiverStream<Result<ClusterNodeServiceStepResponse, Status>>;

    async fn step(
        &self,
        request: Request<Streaming<ClusterNodeServiceStepRequest>>,
    ) -> Result<Response<Self::StepStream>, Status> {
        let tls = PeerInfo::of(&request).map(|peer| peer.session().clone()).unwrap_or_default();
        let call = Call::of(&request).cloned();
        let session = SignedSession { registrar: self.registrar.clone(), tls, call, sender: None };
        let (answers, refusal) = mpsc::channel(1);
        super::spawn(session, RequestStream::new(request), answers, self.shutdown.clone());
        Ok(Response::new(ReceiverStream::new(refusal)))
    }
}

struct SignedSession {
    registrar: Arc<Registrar>,
    tls: TlsSession,
    call: Option<Call>,
    sender: Option<Sender>,
}

/// The authenticated consenter of a stream.
struct Sender {
    /// A weak reference, so that the stream does not keep a channel that this orderer leaves.
    channel: Weak<Channel>,
    id: NodeId,
    owner: Holder,
    identity: Bytes,
    key: PublicKey,
}

impl Session for SignedSession {
    type Request = ClusterNodeServiceStepRequest;
    type Answer = ClusterNodeServiceStepResponse;

    async fn take(&mut self, request: ClusterNodeServiceStepRequest) -> Result<(), Status> {
        let Some(sender) = &mut self.sender else {
            self.sender = Some(self.authenticate(request.payload)?);
            return Ok(());
        };
        let channel = sender.channel()?;
        match request.payload {
            Some(Payload::NodeConrequest(request)) => {
                let from = Speaker { node: sender.id, owner: Some(sender.owner.clone()) };
                channel.message(&from, request.payload);
            }
            Some(Payload::NodeTranrequest(request)) => {
                let envelope = request.payload.unwrap_or_default();
                log_refusal(&channel, channel.accept_untrusted(envelope, &sender.owner).await);
            }
            _ => return Err(Status::invalid_argument("a message or an envelope is required")),
        }
        Ok(())
    }
}

impl SignedSession {
    /// Strangers get one answer whatever is wrong, which reveals nothing about the channels here.
    fn authenticate(&self, payload: Option<Payload>) -> Result<Sender, Status> {
        let sender = match payload {
            Some(Payload::NodeAuthrequest(request)) => self.verify(&request),
            _ => Err(AuthError::Missing),
        };
        let sender = sender.map_err(|error| {
            debug!(%error, "refused a stream");
            Status::unauthenticated("access denied")
        })?;
        if let Some(call) = &self.call {
            call.own(&sender.owner)?;
        }
        Ok(sender)
    }

    fn verify(&self, request: &NodeAuthRequest) -> Result<Sender, AuthError> {
        let (id, to) = (request.from_id, request.to_id);
        let channel = self.registrar.find(&request.channel).ok_or(AuthError::Channel)?;
        if channel.status().node != Some(to) {
            return Err(AuthError::Receiver(to));
        }
        let identity = channel.identity_of(id).ok_or(AuthError::Sender(id))?;
        let key = auth::key_of(&identity).ok_or(AuthError::Sender(id))?;
        auth::verify(request, |context| self.tls.keying_material(LABEL, context), &key)?;
        let owner = Holder::present(&identity);
        Ok(Sender { channel: Arc::downgrade(&channel), id, owner, identity, key })
    }
}

impl Sender {
    /// The stream's channel, if the sender still is a consenter of it with the same key.
    fn channel(&mut self) -> Result<Arc<Channel>, Status> {
        let refused = || Status::permission_denied("the sender is no consenter of the channel");
        let channel = self.channel.upgrade().filter(|channel| !channel.is_closed());
        let channel = channel.ok_or_else(|| Status::not_found("no such channel here"))?;
        let identity = channel.identity_of(self.id).ok_or_else(refused)?;
        if identity != self.identity {
            let renewed = auth::key_of(&identity).is_some_and(|key| key == self.key);
            self.identity = renewed.then_some(identity).ok_or_else(refused)?;
        }
        Ok(channel)
    }
}
