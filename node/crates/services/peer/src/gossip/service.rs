//! `gossip.Gossip`, for peers that connect to this one (Fabric: gossip/comm/comm_impl.go).

use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use futures::{Stream, StreamExt as _};
use parking_lot::Mutex;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tonic::{Request, Response, Status, Streaming};
use weft_base::shares::{Share, Shares};
use weft_endorsing::gossip::message::{PkiId, Purpose};
use weft_protos::gossip::gossip_server;
use weft_protos::gossip::{Empty, Envelope};
use weft_rpc::budget::{Call, Holder, Refusals, Slot, Slots};
use weft_rpc::listen::PeerInfo;

use super::inner::Gossip;
use super::link::Link;
use super::remote::{Remote, Shown};
use super::stream::Outbox;

/// Most streams of one peer: the one that it uses, and those that it has closed without this side's
/// knowledge.
const STREAMS_PER_PEER: usize = 8;
/// Mean number of streams of an accepted peer.
const MEAN_STREAMS: usize = 3;
/// Most streams whose other side is not authenticated.
const STRANGERS: usize = 64;
/// Time for the other side to authenticate itself.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// The service.
#[derive(Clone)]
pub struct GossipService {
    gossip: Gossip,
    /// Streams that are not authenticated, by address; `None` where that is unknown.
    strangers: Shares<Option<Holder>>,
    streams: Slots,
    per_peer: PeerStreams,
    shutdown: CancellationToken,
}

impl GossipService {
    /// The service for `gossip`; its streams end when `shutdown` is cancelled.
    #[must_use]
    pub fn new(gossip: Gossip, shutdown: CancellationToken) -> Self {
        let streams = gossip.0.options.max_streams.saturating_mul(MEAN_STREAMS);
        Self {
            gossip,
            strangers: Shares::new(STRANGERS),
            streams: Slots::new("gossip_streams", streams),
            per_peer: PeerStreams::default(),
            shutdown,
        }
    }

    /// Counts streams that find no slot.
    #[must_use]
    pub fn counted(self, refusals: &Refusals) -> Self {
        Self { streams: self.streams.counted(refusals), ..self }
    }
}

#[tonic::async_trait]
impl gossip_server::Gossip for GossipService {
    type GossipStreamStream = Pin<Box<dyn Stream<Item = Result<Envelope, Status>> + Send>>;

    async fn gossip_stream(
        &self,
        request: Request<Streaming<Envelope>>,
    ) -> Result<Response<Self::GossipStreamStream>, Status> {
        let call = Call::of(&request).cloned();
        let info = PeerInfo::of(&request);
        let shown = match info.map(|info| (info.secure, info.certificates.presented())) {
            Some((true, [])) => return Err(Status::unauthenticated("no TLS certificate")),
            Some((true, chain)) => Shown::ByCaller(chain.into()),
            Some((false, _)) | None => Shown::Nothing,
        };
        let stranger = self.strangers.try_take(&info.map(|info| Holder::address(info.remote)), 1);
        let stranger = stranger.map_err(|_| Status::resource_exhausted("too many new streams"))?;
        let (outbox, outbound) = Outbox::new(self.shutdown.child_token());
        // The requests of a stream that was reset may still be buffered, and nobody reads their answers.
        let open = outbox.closing.clone().drop_guard();
        let outbound = outbound.inspect(move |_| _ = &open);
        let service = self.clone();
        let stream = Served { service, inbound: request.into_inner(), outbox, shown, call };
        tokio::spawn(stream.run(stranger));
        Ok(Response::new(Box::pin(outbound)))
    }

    async fn ping(&self, _: Request<Empty>) -> Result<Response<Empty>, Status> {
        Ok(Response::new(Empty {}))
    }
}

/// One stream.
struct Served {
    service: GossipService,
    inbound: Streaming<Envelope>,
    outbox: Outbox,
    shown: Shown,
    call: Option<Call>,
}

/// The slots of an authenticated stream.
struct StreamSlots {
    _stream: Slot,
    _of_peer: PeerStream,
}

impl Served {
    async fn run(self, stranger: Share<Option<Holder>>) {
        let outbox = self.outbox.clone();
        if let Err(status) = self.serve(stranger).await {
            outbox.refuse(status);
        }
    }

    async fn serve(mut self, stranger: Share<Option<Holder>>) -> Result<(), Status> {
        let gossip = self.service.gossip.clone();
        let Some((remote, purpose)) = self.authenticate().await? else { return Ok(()) };
        let hello = gossip.hello().map_err(|error| Status::internal(error.to_string()));
        if purpose == Purpose::Probe {
            let _ = self.outbox.send(hello?.1);
            return Ok(());
        }
        let _slots = self.service.enter(&remote, self.call.as_ref())?;
        drop(stranger);
        let (own_id, hello) = hello?;
        // Before this peer's other tasks can send anything on the link.
        let _ = self.outbox.send(hello);
        let link = gossip.0.links.add(Link::new(remote, own_id, false, self.outbox));
        gossip.read(&link, self.inbound).await;
        Ok(())
    }

    /// Waits for the first message and verifies it. Nothing is sent before.
    async fn authenticate(&mut self) -> Result<Option<(Remote, Purpose)>, Status> {
        let first = timeout(CONNECT_TIMEOUT, self.inbound.message()).await;
        let first = first.map_err(|_| Status::deadline_exceeded("no ConnEstablish in time"))??;
        let Some(first) = first else { return Ok(None) };
        let remote = self.service.gossip.authenticate(&first, self.shown.clone());
        remote.map(Some).map_err(|refusal| Status::unauthenticated(refusal.to_string()))
    }
}

impl GossipService {
    /// Takes the slots of one more stream of a peer.
    fn enter(&self, remote: &Remote, call: Option<&Call>) -> Result<StreamSlots, Status> {
        let organization = Holder::organization(&remote.org);
        let holder = call.map_or(Ok(organization.clone()), |call| call.own(&organization))?;
        let stream = self.streams.enter(&holder)?;
        let too_many = || Status::resource_exhausted("too many gossip streams of one peer");
        let of_peer = self.per_peer.enter(remote.id).ok_or_else(too_many)?;
        Ok(StreamSlots { _stream: stream, _of_peer: of_peer })
    }
}

/// Counts the streams of each peer, so that none takes the slots of others.
#[derive(Clone, Default)]
struct PeerStreams(Arc<Mutex<BTreeMap<PkiId, usize>>>);

/// A counted stream.
struct PeerStream {
    all: PeerStreams,
    id: PkiId,
}

impl PeerStreams {
    fn enter(&self, id: PkiId) -> Option<PeerStream> {
        let mut counts = self.0.lock();
        let count = counts.entry(id).or_default();
        if *count >= STREAMS_PER_PEER {
            return None;
        }
        *count += 1;
        Some(PeerStream { all: self.clone(), id })
    }
}

impl Drop for PeerStream {
    fn drop(&mut self) {
        let mut counts = self.all.0.lock();
        let Some(count) = counts.get_mut(&self.id) else { return };
        *count -= 1;
        if *count == 0 {
            counts.remove(&self.id);
        }
    }
}
