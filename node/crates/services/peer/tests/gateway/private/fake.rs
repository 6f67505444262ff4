//! A peer that announces itself normally, and handles private data as the test requires. It does so on
//! the one stream that it has with a node, whichever of them has opened it.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures::{Stream, StreamExt as _};
use parking_lot::Mutex;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::{CancellationToken, DropGuard};
use tonic::service::Routes;
use tonic::{Request, Response, Status, Streaming};
use weft_endorsing::gossip::message::{self, PkiId, Purpose, Time};
use weft_endorsing::gossip::table::PeerAddress;
use weft_msp::{NodeRole, SigningIdentity};
use weft_protos::gossip::gossip_client::GossipClient;
use weft_protos::gossip::gossip_message::Content;
use weft_protos::gossip::gossip_server::{Gossip, GossipServer};
use weft_protos::gossip::{Chaincode, Empty, Envelope, GossipMessage};
use weft_rpc::listen::Security;
use weft_rpc::server::{GrpcOptions, GrpcServer};
use weft_testkit::draft::CHANNEL;
use weft_types::{ChannelId, Signer as _};

use crate::node::Node;
use crate::world::World;

/// An address at which nobody listens.
const NOWHERE: &str = "127.0.0.1:1";

/// What a fake answers to a message about private data.
pub type Manner = fn(&GossipMessage) -> Option<Envelope>;

/// Takes everything.
pub fn takes(message: &GossipMessage) -> Option<Envelope> {
    Some(message::acknowledgement(message.nonce, String::new()))
}

/// Takes nothing.
pub fn refuses(message: &GossipMessage) -> Option<Envelope> {
    Some(message::acknowledgement(message.nonce, "no".to_owned()))
}

/// Says nothing.
pub fn is_silent(_: &GossipMessage) -> Option<Envelope> {
    None
}

/// Sends unrelated answers.
pub fn mistakes(message: &GossipMessage) -> Option<Envelope> {
    Some(message::acknowledgement(message.nonce.wrapping_add(1), String::new()))
}

pub fn id_of(signer: &SigningIdentity) -> PkiId {
    PkiId::of(&signer.serialized_identity()).unwrap()
}

#[derive(Clone)]
struct Parts {
    signer: SigningIdentity,
    address: String,
    manner: Manner,
    asked: Arc<Mutex<Vec<GossipMessage>>>,
    /// Answers to its own requests.
    answers: Arc<Mutex<Vec<GossipMessage>>>,
    /// Streams that were opened to it and last.
    streams: Arc<AtomicUsize>,
    /// The messages that it sends on the newest stream.
    to: Arc<Mutex<Option<mpsc::Sender<Envelope>>>>,
    stop: CancellationToken,
}

pub struct Fake {
    /// The requests for private data that it received.
    pub asked: Arc<Mutex<Vec<GossipMessage>>>,
    parts: Parts,
    _stop: DropGuard,
}

impl Fake {
    /// A fake of an organization that opens a stream to `node`, and cannot be reached itself.
    pub async fn start(world: &World, org: usize, name: &str, node: &Node, manner: Manner) -> Self {
        let signer = world.network.org(org).identity(name, NodeRole::Peer);
        let parts = Parts::new(signer, NOWHERE.to_owned(), manner, CancellationToken::new());
        parts.clone().call(node);
        Self::of(parts)
    }

    /// A fake that waits for streams at the returned address.
    pub async fn listen(world: &World, org: usize, manner: Manner) -> (Self, PeerAddress) {
        let grpc = GrpcOptions::from(&weft_settings::Limits::default());
        let server = GrpcServer::bind("127.0.0.1:0", grpc, Security::Plain, None).await.unwrap();
        let endpoint = server.local_addr().to_string();
        let signer = world.network.org(org).identity("fake", NodeRole::Peer);
        let address = PeerAddress { org: signer.msp_id().clone(), endpoint: endpoint.clone() };
        let parts = Parts::new(signer, endpoint, manner, CancellationToken::new());
        let routes = Routes::new(GossipServer::new(parts.clone()));
        tokio::spawn(server.serve(routes, parts.stop.clone().cancelled_owned()));
        (Self::of(parts), address)
    }

    fn of(parts: Parts) -> Self {
        let (asked, stop) = (Arc::clone(&parts.asked), parts.stop.clone().drop_guard());
        Self { asked, parts, _stop: stop }
    }

    pub fn asked(&self) -> usize {
        self.asked.lock().len()
    }

    /// Lasting streams that were opened to it.
    pub fn streams(&self) -> usize {
        self.parts.streams.load(Ordering::SeqCst)
    }

    /// Sends a request on the newest stream and returns the answer.
    pub async fn ask(&self, nonce: u64, request: Envelope) -> Option<Content> {
        let to = self.parts.to.lock().clone().unwrap();
        to.send(request).await.unwrap();
        let find = || {
            let answers = self.parts.answers.lock();
            answers.iter().find(|answer| answer.nonce == nonce).cloned()
        };
        crate::node::until(|| find().is_some()).await;
        find().unwrap().content
    }
}

/// Announces to a node again and again that the signer's peer is at `address` and has the channel.
pub fn tell(node: &Node, signer: SigningIdentity, address: String, stop: CancellationToken) {
    Parts::new(signer, address, is_silent, stop).call(node);
}

impl Parts {
    fn new(
        signer: SigningIdentity,
        address: String,
        manner: Manner,
        stop: CancellationToken,
    ) -> Self {
        let (asked, answers, streams, to) = Default::default();
        Self { signer, address, manner, asked, answers, streams, to, stop }
    }

    fn hello(&self) -> Envelope {
        let id = id_of(&self.signer);
        message::connect(&self.signer, id, Default::default(), Purpose::Link).unwrap()
    }

    /// Opens a stream to a node.
    fn call(self, node: &Node) {
        let transport = node.transport.clone();
        tokio::spawn(async move {
            let (to, messages) = mpsc::channel(8);
            to.send(self.hello()).await.unwrap();
            let mut client = GossipClient::new(transport);
            let answers = client.gossip_stream(ReceiverStream::new(messages)).await.unwrap();
            self.converse(to, answers.into_inner()).await;
        });
    }

    async fn converse(self, to: mpsc::Sender<Envelope>, inbound: Streaming<Envelope>) {
        *self.to.lock() = Some(to.clone());
        tokio::select! {
            () = self.announce(&to) => {}
            () = self.answer(&to, inbound) => {}
            () = self.stop.cancelled() => {}
        }
        *self.to.lock() = None;
    }

    async fn announce(&self, to: &mpsc::Sender<Envelope>) {
        let (id, channel) = (id_of(&self.signer), ChannelId::new(CHANNEL).unwrap());
        let asset =
            Chaincode { name: "asset".to_owned(), version: "1".to_owned(), ..Default::default() };
        for sequence in 1.. {
            let time = Time { started: 1, sequence };
            let alive = message::alive(&self.signer, id, &self.address, time).unwrap();
            let chaincodes = vec![asset.clone()];
            let state = message::state_info(&self.signer, id, &channel, time, 1, chaincodes);
            if to.send(alive).await.is_err() || to.send(state.unwrap()).await.is_err() {
                return;
            }
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    }

    async fn answer(&self, to: &mpsc::Sender<Envelope>, mut inbound: Streaming<Envelope>) {
        while let Ok(Some(envelope)) = inbound.message().await {
            let message = message::open(&envelope).unwrap();
            match &message.content {
                Some(Content::PrivateData(_) | Content::PrivateReq(_)) => {}
                Some(Content::Ack(_) | Content::PrivateRes(_)) => {
                    self.answers.lock().push(message);
                    continue;
                }
                _ => continue,
            }
            let answer = (self.manner)(&message);
            self.asked.lock().push(message);
            if let Some(answer) = answer {
                let _ = to.send(answer).await;
            }
        }
    }
}

#[tonic::async_trait]
impl Gossip for Parts {
    type GossipStreamStream = Pin<Box<dyn Stream<Item = Result<Envelope, Status>> + Send>>;

    async fn gossip_stream(
        &self,
        request: Request<Streaming<Envelope>>,
    ) -> Result<Response<Self::GossipStreamStream>, Status> {
        let (to, messages) = mpsc::channel(8);
        to.send(self.hello()).await.unwrap();
        let (parts, mut inbound) = (self.clone(), request.into_inner());
        tokio::spawn(async move {
            let Ok(Some(first)) = inbound.message().await else { return };
            let Some(Content::Conn(first)) = message::open(&first).unwrap().content else { return };
            if !first.probe {
                parts.streams.fetch_add(1, Ordering::SeqCst);
                parts.converse(to, inbound).await;
            }
        });
        Ok(Response::new(Box::pin(ReceiverStream::new(messages).map(Ok))))
    }

    async fn ping(&self, _: Request<Empty>) -> Result<Response<Empty>, Status> {
        Ok(Response::new(Empty {}))
    }
}
