//! The published state of a channel. The actor writes it, all others read it.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use arc_swap::ArcSwap;
use parking_lot::RwLock;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tracing::{debug, warn};
use weft_config::Bundle;
use weft_ordering::chain::{ChainError, ChannelStatus};
use weft_ordering::consenters::ClusterView;
use weft_ordering::store::ChainStore;
use weft_rpc::tls::RootSet;
use weft_types::{BlockNumber, ChannelId};

use crate::context::Context;
use crate::links::{Links, SilentNodes};

/// Senders for readers of the chain. They are dropped with the channel, which ends the readers'
/// waits.
struct Watches {
    height: watch::Sender<BlockNumber>,
    sequence: watch::Sender<u64>,
    available: watch::Sender<bool>,
}

/// The other consenters: their identities, and the connections with them.
#[derive(Default)]
pub(super) struct Cluster {
    pub view: ClusterView,
    pub links: Links,
}

/// The published state of a channel.
pub(super) struct Published {
    pub id: ChannelId,
    pub context: Arc<Context>,
    pub store: Arc<ChainStore>,
    pub status: watch::Sender<ChannelStatus>,
    pub cluster: ArcSwap<Cluster>,
    pub silent: SilentNodes,
    /// The TLS CAs of the organizations of this channel alone.
    pub members: RootSet,
    pub closed: CancellationToken,
    /// To the farthest other consenter. The actor only reads it.
    pub round_trip_ms: AtomicU64,
    bundle: ArcSwap<Bundle>,
    watches: RwLock<Option<Watches>>,
}

impl Published {
    pub fn new(
        id: ChannelId,
        context: Arc<Context>,
        store: ChainStore,
        bundle: Bundle,
        status: ChannelStatus,
    ) -> Self {
        let published = Self {
            id,
            context,
            status: watch::Sender::new(status),
            cluster: ArcSwap::default(),
            silent: SilentNodes::default(),
            members: RootSet::new(),
            closed: CancellationToken::new(),
            round_trip_ms: AtomicU64::new(0),
            watches: RwLock::new(Some(Watches {
                height: watch::Sender::new(store.height()),
                sequence: watch::Sender::new(bundle.sequence()),
                available: watch::Sender::new(true),
            })),
            store: Arc::new(store),
            bundle: ArcSwap::from_pointee(bundle),
        };
        published.publish_roots();
        published
    }

    pub fn bundle(&self) -> Arc<Bundle> {
        self.bundle.load_full()
    }

    pub fn height(&self) -> watch::Receiver<BlockNumber> {
        self.watch(|watches| watches.height.subscribe(), self.store.height())
    }

    pub fn sequence(&self) -> watch::Receiver<u64> {
        self.watch(|watches| watches.sequence.subscribe(), self.bundle.load().sequence())
    }

    pub fn available(&self) -> watch::Receiver<bool> {
        self.watch(|watches| watches.available.subscribe(), false)
    }

    /// A receiver; once the channel is closed, one without a sender.
    fn watch<T>(
        &self,
        subscribe: impl Fn(&Watches) -> watch::Receiver<T>,
        last: T,
    ) -> watch::Receiver<T> {
        match &*self.watches.read() {
            Some(watches) => subscribe(watches),
            None => watch::channel(last).1,
        }
    }

    /// Notifies readers of the present height.
    pub fn set_height(&self) {
        if let Some(watches) = &*self.watches.read() {
            // Read under the watch's lock, because the actor and its writer both publish.
            let set = |present: &mut u64| {
                let height = self.store.height();
                std::mem::replace(present, height) != height
            };
            watches.height.send_if_modified(set);
        }
    }

    pub fn set_available(&self, available: bool) {
        if let Some(watches) = &*self.watches.read() {
            let set = |present: &mut bool| std::mem::replace(present, available) != available;
            watches.available.send_if_modified(set);
        }
    }

    /// Publishes the configuration after a new block.
    pub fn adopt(&self, bundle: Arc<Bundle>) {
        let sequence = bundle.sequence();
        self.bundle.store(bundle);
        self.publish_roots();
        self.context.later.reach(&self.id, sequence);
        if let Some(watches) = &*self.watches.read() {
            watches.sequence.send_replace(sequence);
        }
    }

    /// Adds the TLS CAs of all organizations to the roots of listeners and connectors.
    fn publish_roots(&self) {
        let mut roots = Vec::new();
        let bundle = self.bundle();
        weft_rpc::budget::note_companies(weft_config::company::of_orderers(&bundle));
        for (owner, pem) in bundle.tls_cas() {
            match weft_rpc::tls::certificates_from_pem(pem, "the channel's configuration") {
                Ok(cas) => roots.extend(cas.into_iter().map(|ca| (owner.clone(), ca))),
                Err(error) => warn!(channel = %self.id, %error, "skipped a TLS CA"),
            }
        }
        let source = root_source(&self.id);
        for set in [self.context.tls.server_roots(), self.context.tls.client_roots(), &self.members]
        {
            set.set_revoked(&source, bundle.tls_revocation_lists());
            for refused in set.set_owned(&source, roots.clone()) {
                debug!(channel = %self.id, reason = refused.reason, "skipped a TLS CA");
            }
        }
    }

    /// Ends the waits of all readers.
    pub fn close(&self) {
        self.closed.cancel();
        *self.watches.write() = None;
    }

    /// Publishes the end of consensus, with the reason if it failed.
    pub fn stopped(&self, failure: Option<&ChainError>) {
        let failure = failure.map(|error| (error.to_string(), error.cure()));
        self.cluster.store(Arc::default());
        self.status.send_modify(|status| {
            (status.leading, status.accepts) = (false, false);
            (status.leader, status.failure) = (None, failure);
        });
    }

    /// Removes the published state of a channel that this orderer leaves.
    pub fn retract(context: &Context, id: &ChannelId) {
        let source = root_source(id);
        context.tls.server_roots().remove(&source);
        context.tls.client_roots().remove(&source);
        context.later.forget(id);
        context.metrics.forget(id.as_str());
    }
}

fn root_source(id: &ChannelId) -> String {
    format!("channel/{id}")
}
