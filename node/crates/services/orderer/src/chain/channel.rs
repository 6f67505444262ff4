//! A channel of this orderer, for everything outside its actor.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::timeout;
use tracing::warn;
use weft_blocking::blocking;
use weft_config::Bundle;
use weft_config::block::bundle_from_block;
use weft_engine::NodeId;
use weft_ordering::chain::ChainError;
use weft_ordering::chain::ChannelStatus;
use weft_ordering::chain::{Command, Core, Stored};
use weft_ordering::consenters::{Node, Relation};
use weft_ordering::outcome::{Loss, Outcome};
use weft_ordering::store::{ChainStore, StoreError};
use weft_protos::common::Block;
use weft_rpc::listen::PeerInfo;
use weft_rpc::tls::UnixTime;
use weft_types::{BlockNumber, ChannelId};

use super::actor::{Actor, Clock};
use super::published::Published;
use super::queue::Queue;
use crate::budgets::{SMALL_MESSAGE_BYTES, Speaker};
use crate::context::Context;

/// Time for the actor to end after a request to stop.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// A channel of this orderer.
pub struct Channel {
    pub(super) published: Arc<Published>,
    pub(super) queue: Queue,
    thread: Mutex<Option<std::thread::JoinHandle<()>>>,
}

impl Channel {
    /// Starts the channel in `store`.
    ///
    /// # Errors
    /// [`ChainError`] when the stored state cannot be used.
    pub(crate) fn start(
        id: ChannelId,
        store: ChainStore,
        context: Arc<Context>,
    ) -> Result<Arc<Self>, ChainError> {
        let stored = Stored::read(&store)?;
        let (bundle, identity) = (stored.first_bundle()?.clone(), context.node_identity());
        let relation = Relation::of(&bundle, &identity);
        let status = ChannelStatus::new(relation, stored.join_block.is_some());
        if let Some(present) = &stored.bundle {
            context.later.reach(&id, present.sequence());
        }
        if let Some(Ok(joined)) = stored.join_block.as_ref().map(bundle_from_block) {
            context.later.learn(&joined);
        }
        let clock = Clock::start();
        let core = Core::new(id.clone(), &context.settings, stored, &identity, clock.now())?;
        let (queue, inbox, unreachable) = Queue::new(&context.settings.orderer_limits);
        // A counter that appears with its first loss would hide that loss from rates.
        for loss in Loss::ALL {
            context.metrics.dropped.with_label_values(&[id.as_str(), loss.as_str()]).inc_by(0);
        }
        let name = format!("chain-{id}");
        let published = Arc::new(Published::new(id, context, store, bundle, status));
        let actor = Actor::new(published.clone(), core, clock, inbox, unreachable);
        // A thread of its own, so that waits for the disk block no other channel.
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build();
        let runtime = runtime.map_err(ChainError::Thread)?;
        let thread = std::thread::Builder::new()
            .name(name)
            .spawn(move || runtime.block_on(actor.run()))
            .map_err(ChainError::Thread)?;
        Ok(Arc::new(Self { published, queue, thread: Mutex::new(Some(thread)) }))
    }

    /// Its name.
    pub fn id(&self) -> &ChannelId {
        &self.published.id
    }

    /// The present configuration.
    pub fn bundle(&self) -> Arc<Bundle> {
        self.published.bundle()
    }

    /// Its blocks.
    pub fn store(&self) -> &Arc<ChainStore> {
        &self.published.store
    }

    /// The present status.
    pub fn status(&self) -> ChannelStatus {
        self.published.status.borrow().clone()
    }

    /// Whether this orderer only copies the channel's blocks, so that its config may be long outdated.
    pub(crate) fn only_follows(&self) -> bool {
        self.status().onboarding || self.relation() == Relation::Follower
    }

    /// This orderer's role. In its status a consenter counts as a follower while its engine starts.
    pub(crate) fn relation(&self) -> Relation {
        match self.status() {
            ChannelStatus { relation: Relation::Follower, onboarding: false, .. } => {
                Relation::of(&self.bundle(), &self.published.context.node_identity())
            }
            status => status.relation,
        }
    }

    /// The engine's role and term, as the metrics show them.
    pub(crate) fn role_and_term(&self) -> (i64, u64) {
        let role = self.published.context.metrics.role.with_label_values(&[self.id().as_str()]);
        (role.get(), self.published.status.borrow().term)
    }

    /// The status as it changes.
    pub fn watch_status(&self) -> watch::Receiver<ChannelStatus> {
        self.published.status.subscribe()
    }

    /// Number of blocks, as it grows.
    pub fn height(&self) -> watch::Receiver<BlockNumber> {
        self.published.height()
    }

    /// Sequence of the configuration, as it grows.
    pub fn sequence(&self) -> watch::Receiver<u64> {
        self.published.sequence()
    }

    /// Whether the node is in contact with its cluster, as it changes.
    pub fn available(&self) -> watch::Receiver<bool> {
        self.published.available()
    }

    /// The id of the consenter with this TLS key, if that key authenticates its streams.
    pub(crate) fn consenter(&self, tls_key: &[u8]) -> Option<NodeId> {
        let cluster = self.published.cluster.load();
        let id = cluster.view.id_of(tls_key)?;
        cluster.view.node(id).is_some_and(|node| node.identity.is_none()).then_some(id)
    }

    /// The MSP identity of a consenter that signs its streams.
    pub(crate) fn identity_of(&self, id: NodeId) -> Option<Bytes> {
        self.published.cluster.load().view.node(id)?.identity.clone()
    }

    /// Whether a client's TLS certificate is of one of the channel's organizations.
    pub(crate) fn is_member(&self, client: &PeerInfo) -> bool {
        self.published.members.verify_client(client.certificates.chain(), UnixTime::now()).is_ok()
    }

    /// Takes a gateway's wish for the pause between blocks.
    pub(crate) fn report(&self, pause_ms: u64) {
        self.queue.report(pause_ms);
    }

    /// Has a command carried out.
    pub(crate) async fn command(&self, command: Command) -> Outcome {
        self.queue.command(command).await
    }

    /// The other consenters.
    pub(crate) fn others(&self) -> Vec<Node> {
        let own = self.published.status.borrow().node;
        let cluster = self.published.cluster.load();
        let others = cluster.view.nodes().iter().filter(|(id, _)| Some(**id) != own);
        others.map(|(_, node)| node.clone()).collect()
    }

    /// The address of a consenter.
    pub(crate) fn address_of(&self, id: NodeId) -> Option<String> {
        Some(self.published.cluster.load().view.node(id)?.endpoint.to_string())
    }

    /// Tells the actor the round trip to the farthest other consenter.
    pub(crate) fn update_round_trip(&self) {
        let round_trips = self.published.context.pool.connector().round_trips();
        let others = self.others();
        let measured = others.iter().filter_map(|node| round_trips.to(&node.endpoint.to_string()));
        let longest = measured.max().unwrap_or_default();
        self.published.round_trip_ms.store(longest.as_millis() as u64, Ordering::Relaxed);
    }

    /// The round trip to the node that orders this node's envelopes, if it is known.
    pub(crate) fn round_trip_to_leader(&self) -> Option<Duration> {
        let ChannelStatus { accepts, leader, .. } = self.status();
        if accepts {
            return Some(Duration::ZERO);
        }
        let address = self.address_of(leader?)?;
        self.published.context.pool.connector().round_trips().to(&address)
    }

    /// Whether the channel was left or has failed.
    pub fn is_closed(&self) -> bool {
        self.published.closed.is_cancelled()
    }

    /// Waits until the channel was left or has failed.
    pub(crate) async fn until_closed(&self) {
        self.published.closed.cancelled().await;
    }

    /// Sets whether another consenter answers forwarded envelopes.
    pub(crate) fn set_answers(&self, node: NodeId, answers: bool) {
        self.published.silent.set(node, !answers);
    }

    /// Queues a message of another consenter; drops it if the queue is full.
    pub(crate) fn message(&self, from: &Speaker, message: Bytes) {
        if !self.queue_message(from, message) {
            self.published.context.metrics.messages_dropped.inc();
        }
    }

    /// Queues a message within the orderer's budget; `false` if it finds no room.
    fn queue_message(&self, from: &Speaker, message: Bytes) -> bool {
        if message.len() <= SMALL_MESSAGE_BYTES {
            return self.queue.message(from, message, None);
        }
        let budget = &self.published.context.budgets.incoming;
        let share =
            budget.try_take(&(self.id().clone(), from.clone()), budget.fitted(message.len()));
        share.is_ok_and(|share| self.queue.message(from, message, Some(share)))
    }

    /// Stops the actor, after it has written the ordered blocks and handed leadership over if
    /// possible.
    pub(crate) async fn stop(&self) {
        let _ = timeout(STOP_TIMEOUT, self.queue.stop()).await;
        self.published.close();
        let thread = self.thread.lock().take();
        if let Some(thread) = thread {
            let joined = tokio::task::spawn_blocking(move || thread.join());
            if timeout(STOP_TIMEOUT, joined).await.is_err() {
                warn!(channel = %self.published.id, "the channel's thread does not end");
            }
        }
    }

    /// Removes the published state of a channel that this orderer leaves.
    pub(crate) fn retract(context: &Context, id: &ChannelId) {
        Published::retract(context, id);
    }

    /// A block for readers of the chain. Only a few are read from the disk at a time.
    ///
    /// # Errors
    /// [`StoreError`].
    pub async fn block(&self, number: BlockNumber) -> Result<Option<Block>, StoreError> {
        if let Some(block) = self.published.store.cached(number) {
            return Ok(Some(block));
        }
        let Published { store, context, .. } = &*self.published;
        // An archive has a budget of its own, and may hang.
        let is_local = number >= (**store).as_ref().first_kept();
        let _share = if is_local { Some(context.budgets.read().await) } else { None };
        blocking(|| store.block(number)).await
    }
}
