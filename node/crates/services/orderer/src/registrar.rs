//! The channels of an orderer: joining, opening at start, reopening, removing (Fabric:
//! `orderer/common/multichannel/registrar.go`).
//!
//! [`weft_channels`] decides, the registrar executes its decisions. Every access to a store that
//! opens, stops or deletes it is one `Attempt` at a channel: it runs on a thread of its own,
//! continues if its caller disconnects, and always reports its result.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use parking_lot::{Mutex, RwLock};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until};
use tracing::{info, warn};
use weft_channels::{Aftermath, Channels, Cure, LeaveRefused, Left, Removal, Run, State, Stores};
use weft_config::evidence::Equivocation;
use weft_ledger::kv::KvError;
use weft_ops::channel_states::ChannelStates;
use weft_ordering::chain::Doubt;
use weft_ordering::consenters::Relation;
use weft_ordering::join::{self, JoinError, OpenError, open_store};
use weft_ordering::store::ChainStore;
use weft_protos::common::Block;
use weft_types::block;
use weft_types::{BlockNumber, ChannelId};

use crate::chain::Channel;
use crate::context::Context;
use crate::replication::{self, BlockStream};

/// Time for readers to release a channel.
const RELEASE: Duration = Duration::from_secs(2);

/// Why a removal fails.
#[derive(Debug, thiserror::Error)]
pub enum RemoveError {
    /// This orderer does not have the channel.
    #[error("cannot remove: channel does not exist")]
    Unknown,
    /// Its store cannot be deleted.
    #[error("cannot remove: {0}")]
    Kv(#[source] KvError),
    /// The attempt was interrupted.
    #[error("cannot remove: an internal error")]
    Broken,
}

/// A channel in the participation API.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChannelInfo {
    /// Its name.
    pub name: String,
    /// The role of this orderer.
    pub relation: &'static str,
    /// Its status: `active`, `onboarding`, `inactive` or `failed`.
    pub status: &'static str,
    /// Number of blocks.
    pub height: BlockNumber,
    /// The proof against each consenter that signed two blocks.
    pub equivocations: Vec<Equivocation>,
    /// Why it orders nothing at present, although it runs.
    pub trouble: Option<String>,
    /// Whether its ledger is in doubt.
    pub doubt: Option<Doubt>,
    /// The number of an offered block that it lacks.
    pub offered: Option<BlockNumber>,
    /// The peers that it compares its ledger with; `None` while the channel does not run.
    pub peers: Option<Vec<String>>,
    /// Why it has failed.
    pub failure: Option<String>,
}

/// A channel besides its state.
#[derive(Clone)]
struct Slot {
    /// The running channel; also a failed one, until it is opened again.
    channel: Option<Arc<Channel>>,
    relation: Relation,
    height: BlockNumber,
    /// Hash of the header of block 0, hexadecimal.
    genesis: Arc<OnceLock<String>>,
}

impl Default for Slot {
    fn default() -> Self {
        Self { channel: None, relation: Relation::Other, height: 0, genesis: Arc::default() }
    }
}

/// The channels of an orderer.
pub struct Registrar {
    context: Arc<Context>,
    stores: Arc<dyn Stores>,
    states: Mutex<Channels>,
    slots: RwLock<BTreeMap<ChannelId, Slot>>,
    /// Notified of each change of a state.
    changed: watch::Sender<()>,
    gauge: ChannelStates,
    origin: Instant,
}

/// A run that always reports its result: an interrupted run has failed.
struct Attempt {
    registrar: Arc<Registrar>,
    run: Option<Run>,
}

impl Drop for Attempt {
    fn drop(&mut self) {
        if let Some(run) = self.run.take() {
            self.registrar.fail(&run, Left::Ledger, &OpenError::Broken, Cure::Retry);
        }
    }
}

impl Registrar {
    /// A registrar without channels.
    #[must_use]
    pub fn new(context: Arc<Context>, stores: Arc<dyn Stores>, gauge: ChannelStates) -> Self {
        Self {
            context,
            stores,
            states: Mutex::new(Channels::default()),
            slots: RwLock::default(),
            changed: watch::Sender::new(()),
            gauge,
            origin: Instant::now(),
        }
    }

    /// Opens all channels with a store concurrently. A channel that cannot be opened is listed as
    /// failed and delays none of the others. The store of an unfinished join is deleted: its caller
    /// got no answer.
    ///
    /// # Errors
    /// The stores cannot be listed.
    pub async fn open_all(self: &Arc<Self>) -> Result<(), KvError> {
        let stored = self.stores.list()?;
        let runs = self.change(|states| {
            stored.iter().filter_map(|channel| states.found(channel)).collect::<Vec<_>>()
        });
        let opening = runs.into_iter().map(|run| self.work(run, None));
        futures::future::join_all(opening).await;
        Ok(())
    }

    /// The channel of this name, if it is running or has failed since it was opened last.
    pub fn find(&self, name: &str) -> Option<Arc<Channel>> {
        self.slots.read().get(name)?.channel.clone()
    }

    /// What the channels share.
    pub(crate) fn context(&self) -> &Context {
        &self.context
    }

    /// The address of each other orderer of a channel, with its unverified copy of these blocks.
    pub fn other_copies(
        &self,
        id: &ChannelId,
        numbers: &Range<BlockNumber>,
    ) -> Vec<(String, BlockStream)> {
        let Some(channel) = self.find(id.as_str()) else { return Vec::new() };
        replication::copies(&self.context, &channel.bundle(), numbers)
    }

    /// Names of all channels, in any state.
    pub fn names(&self) -> Vec<ChannelId> {
        self.states.lock().iter().map(|(channel, _)| channel.clone()).collect()
    }

    /// Joins the channel of this genesis block or later config block.
    ///
    /// With a genesis block that names this orderer as a consenter it takes part at once. Otherwise
    /// it replicates blocks first. The join continues if the caller stops waiting.
    ///
    /// # Errors
    /// [`JoinError`]; an existing ledger is unchanged then.
    pub async fn join(self: &Arc<Self>, join_block: Block) -> Result<ChannelInfo, JoinError> {
        let bundle = join::check(&join_block)?;
        bundle.check_node(&*self.context.identity.current()).map_err(JoinError::Suite)?;
        let number = join::number_of(&join_block);
        let run = self.change(|states| states.join(bundle.channel_id()));
        let run = run.map_err(JoinError::Refused)?;
        self.work(run, Some(join_block)).await.map_err(JoinError::Open)?;
        info!(channel = %bundle.channel_id(), "joined a channel");
        // The state before the first block is fetched or ordered.
        Ok(ChannelInfo {
            name: bundle.channel_id().as_str().to_owned(),
            relation: Relation::of(&bundle, &self.context.node_identity()).as_str(),
            status: if number == 0 { "active" } else { "onboarding" },
            height: BlockNumber::from(number == 0),
            equivocations: Vec::new(),
            trouble: None,
            doubt: None,
            offered: None,
            peers: None,
            failure: None,
        })
    }

    /// Leaves a running or failed channel and deletes its store. The removal continues if the
    /// caller stops waiting.
    ///
    /// # Errors
    /// [`RemoveError`].
    pub async fn remove(self: &Arc<Self>, name: &str) -> Result<(), RemoveError> {
        let id = ChannelId::new(name).map_err(|_| RemoveError::Unknown)?;
        let registrar = self.clone();
        let work = self.context.runtime.spawn(async move {
            let (run, removal) = registrar.begin_to_leave(&id).await?;
            registrar.close(&id).await;
            Channel::retract(&registrar.context, &id);
            registrar.delete(run, removal).await.map_err(RemoveError::Kv)?;
            info!(channel = %id, "removed a channel");
            Ok(())
        });
        work.await.unwrap_or(Err(RemoveError::Broken))
    }

    /// Waits while another attempt at the channel is in progress.
    async fn begin_to_leave(&self, id: &ChannelId) -> Result<(Run, Removal), RemoveError> {
        let mut changed = self.changed.subscribe();
        loop {
            let tried = self.states.lock().leave(id);
            match tried {
                Ok(leaving) => {
                    self.change(|_| ());
                    return Ok(leaving);
                }
                Err(LeaveRefused::Unknown) => return Err(RemoveError::Unknown),
                Err(LeaveRefused::Busy) => {
                    let _ = changed.changed().await;
                }
            }
        }
    }

    /// Deletes a channel's store.
    async fn delete(self: &Arc<Self>, run: Run, removal: Removal) -> Result<(), KvError> {
        let registrar = self.clone();
        let work = self.context.runtime.spawn_blocking(move || registrar.discard(&run, &removal));
        let broken = |error| KvError::Write { source: Arc::new(error) };
        work.await.map_err(broken)?
    }

    fn discard(&self, run: &Run, removal: &Removal) -> Result<(), KvError> {
        let removed = self.stores.remove(removal);
        match &removed {
            Ok(()) => {
                self.slots.write().remove(removal.channel());
                self.change(|states| states.left(run));
            }
            Err(error) => {
                warn!(channel = %removal.channel(), %error, "failed to delete a ledger");
                self.change(|states| states.not_left(run, error.to_string()));
            }
        }
        removed
    }

    /// Opens a channel on a thread that may block on the disk, and puts it into service.
    fn work(
        self: &Arc<Self>,
        run: Run,
        join_block: Option<Block>,
    ) -> impl Future<Output = Result<(), OpenError>> + use<> {
        let attempt = Attempt { registrar: self.clone(), run: Some(run) };
        let work = self.context.runtime.spawn_blocking(move || attempt.open(join_block));
        async move { work.await.unwrap_or(Err(OpenError::Broken)) }
    }

    /// Changes states and publishes them.
    fn change<T>(&self, change: impl FnOnce(&mut Channels) -> T) -> T {
        let mut states = self.states.lock();
        let changed = change(&mut states);
        self.gauge.show(states.iter().map(|(id, state)| (id.as_str(), state.word())));
        drop(states);
        self.changed.send_replace(());
        changed
    }

    fn now(&self) -> Duration {
        self.origin.elapsed()
    }

    /// Puts an opened channel into service, and watches it.
    fn serve(self: &Arc<Self>, run: &Run, channel: &Arc<Channel>) -> bool {
        let mut slots = self.slots.write();
        if !self.change(|states| states.opened(run, self.now())) {
            return false;
        }
        slots.entry(run.channel().clone()).or_default().channel = Some(channel.clone());
        let (registrar, watched, run) = (Arc::downgrade(self), channel.clone(), run.clone());
        self.context.runtime.spawn(async move {
            watched.until_closed().await;
            let failure = watched.status().failure;
            drop(watched);
            if let (Some((reason, cure)), Some(registrar)) = (failure, registrar.upgrade()) {
                registrar.fail(&run, Left::Ledger, &reason, cure);
            }
        });
        true
    }

    fn fail(self: &Arc<Self>, run: &Run, left: Left, reason: &dyn std::fmt::Display, cure: Cure) {
        let channel = run.channel();
        let (now, text) = (self.now(), reason.to_string());
        match self.change(|states| states.failed(run, now, left, text, cure)) {
            Aftermath::Listed(at) => {
                warn!(%channel, %reason, again = at.is_some(), "a channel has failed");
                if let Some(at) = at {
                    self.reopen_at(at);
                }
            }
            Aftermath::Discard(removal) => {
                warn!(%channel, %reason, "deletes the store that a failed join created");
                let _ = self.discard(run, &removal);
            }
            Aftermath::Forgotten | Aftermath::Stale => {}
        }
    }

    fn reopen_at(self: &Arc<Self>, at: Duration) {
        let (registrar, at) = (Arc::downgrade(self), self.origin + at);
        self.context.runtime.spawn(async move {
            sleep_until(at).await;
            let Some(registrar) = registrar.upgrade() else { return };
            let now = registrar.now();
            for run in registrar.change(|states| states.due(now)) {
                let registrar = registrar.clone();
                tokio::spawn(async move { registrar.reopen(run).await });
            }
        });
    }

    async fn reopen(self: &Arc<Self>, run: Run) {
        info!(channel = %run.channel(), "reopens a failed channel");
        self.close(run.channel()).await;
        let _ = self.work(run, None).await;
    }

    /// Takes a channel out of service, and waits until its store is released.
    async fn close(&self, id: &ChannelId) {
        let channel = self.slots.write().get_mut(id).and_then(|slot| {
            let channel = slot.channel.take()?;
            (slot.relation, slot.height) = (channel.status().relation, channel.store().height());
            Some(channel)
        });
        let Some(channel) = channel else { return };
        channel.stop().await;
        let store = Arc::downgrade(channel.store());
        drop(channel);
        wait_for_last(&store).await;
    }

    /// A channel in the participation API.
    pub fn info(&self, name: &str) -> Option<ChannelInfo> {
        let state = self.states.lock().get(name)?.clone();
        let slot = self.slots.read().get(name).cloned().unwrap_or_default();
        let status = slot.channel.as_ref().map(|channel| channel.status());
        let failure = match &state {
            State::Failed(failure) => Some(failure.reason.clone()),
            _ => status.as_ref().and_then(|status| Some(status.failure.clone()?.0)),
        };
        let onboarding = status.as_ref().is_some_and(|status| status.onboarding);
        let height = slot.channel.as_ref().map_or(slot.height, |one| one.store().height());
        Some(ChannelInfo {
            name: name.to_owned(),
            relation: slot.channel.as_ref().map_or(slot.relation, |one| one.relation()).as_str(),
            status: match state {
                _ if failure.is_some() => "failed",
                State::Leaving => "inactive",
                State::Running if !onboarding => "active",
                _ => "onboarding",
            },
            height,
            trouble: status.as_ref().and_then(|status| status.trouble.clone()),
            doubt: status.as_ref().and_then(|status| status.doubt),
            offered: status.as_ref().and_then(|status| status.offered),
            peers: status
                .as_ref()
                .map(|status| status.peers.iter().map(ToString::to_string).collect()),
            equivocations: status.map(|status| status.equivocations).unwrap_or_default(),
            failure,
        })
    }

    /// Hash of the header of the channel's block 0, hexadecimal; `None` before that block is
    /// stored.
    pub async fn genesis_hash(&self, name: &str) -> Option<String> {
        let slot = self.slots.read().get(name)?.clone();
        if let Some(known) = slot.genesis.get() {
            return Some(known.clone());
        }
        let block = slot.channel?.block(0).await.ok()??;
        let hash = block::config_block_hash(&block)?.to_string();
        Some(slot.genesis.get_or_init(|| hash).clone())
    }

    /// Refuses further joins, waits for attempts in progress, and stops all channels.
    pub async fn stop(&self) {
        let mut changed = self.changed.subscribe();
        self.change(Channels::stop);
        while self.states.lock().is_busy() {
            let _ = changed.changed().await;
        }
        let slots: Vec<Slot> = self.slots.read().values().cloned().collect();
        let channels = slots.iter().filter_map(|slot| slot.channel.as_ref());
        futures::future::join_all(channels.map(|channel| channel.stop())).await;
    }

    /// Whether a channel has failed by a fault of this orderer, such as a full disk.
    pub fn has_own_fault(&self) -> bool {
        self.states.lock().has_own_fault()
    }

    /// The failed channels, each with the reason.
    pub fn failures(&self) -> Vec<(String, String)> {
        let states = self.states.lock();
        let failures = states.failures();
        failures.map(|(channel, failure)| (channel.to_string(), failure.reason.clone())).collect()
    }
}

impl Attempt {
    fn open(mut self, join_block: Option<Block>) -> Result<(), OpenError> {
        let Some(run) = self.run.clone() else { return Ok(()) };
        let registrar = self.registrar.clone();
        let (mut left, opened) = registrar.open_store(&run, join_block);
        let served = opened.and_then(|channel| match registrar.serve(&run, &channel) {
            true => {
                info!(channel = %run.channel(), height = channel.store().height(), "opened a channel");
                Ok(())
            }
            false => {
                left = Left::Ledger;
                Err(OpenError::Broken)
            }
        });
        self.run = None;
        if let Err(error) = &served {
            registrar.fail(&run, left, error, error.cure());
        }
        served
    }
}

impl Registrar {
    fn open_store(
        &self,
        run: &Run,
        join_block: Option<Block>,
    ) -> (Left, Result<Arc<Channel>, OpenError>) {
        let id = run.channel();
        open_store(&*self.stores, id, join_block, |store| {
            Channel::start(id.clone(), store, self.context.clone()).map_err(OpenError::Start)
        })
    }
}

/// Readers release a store as soon as they notice that its channel is closed.
async fn wait_for_last(store: &Weak<ChainStore>) {
    let deadline = Instant::now() + RELEASE;
    while store.strong_count() > 0 && Instant::now() < deadline {
        sleep(Duration::from_millis(5)).await;
    }
}
