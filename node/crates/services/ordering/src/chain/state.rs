//! The core's state, and its main functions.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use tracing::debug;
use weft_config::Bundle;
use weft_engine::{
    Action, ConsenterSet, Engine, EngineError, Event, MessageError, Millis, NodeId, Proposal, Role,
    Severity, Spec,
};
use weft_ledger::block_store::Tip;
use weft_protos::common::{Block, BlockHeader};
use weft_settings::OrdererSettings;
use weft_types::{BlockNumber, ChannelId};

use super::batch::Batcher;
use super::cores::{self, Cores};
use super::custody::Custody;
use super::error::ChainError;
use super::hashed::Hashed;
use super::inquiry::Inquiry;
use super::io::{Effect, Input, Now, Ticket};
use super::pool::Pool;
use super::status::{ChannelStatus, Doubt};
use super::stored::Stored;
use crate::consenters::{ClusterView, Relation};
use crate::evidence::Witness;
use crate::protocol::{NodeIdentity, Protocol};

/// Time to hand leadership over before a stop, milliseconds.
const HAND_OVER: u64 = 1000;

/// The published state of a channel.
#[derive(PartialEq)]
pub struct View {
    /// The status; without a failure, which the runner adds.
    pub status: ChannelStatus,
    /// The engine's status.
    pub engine: Option<weft_engine::Status>,
    /// Its figures, if it mines.
    pub mining: Option<weft_engine::Mining>,
    /// Whether the node is in contact with its cluster.
    pub available: bool,
}

/// A running engine.
pub(super) struct Running {
    pub engine: Box<dyn Engine>,
    /// Its consensus type.
    pub protocol: &'static dyn Protocol,
    /// Whether the store names the owner of its log.
    pub recorded: bool,
    /// This node's role with it.
    pub relation: Relation,
}

/// The missing information before this node can start.
pub(super) enum Starting {
    /// The stored log, which the runner reads at once. These inputs wait for the engine.
    Log(Vec<Input>),
    /// The heights of the other consenters of a new channel.
    Others(Spec),
}

/// The check whether this node was removed unnoticed.
pub(super) struct EvictionCheck {
    pub pending: bool,
    pub next: Millis,
    /// When another consenter sent its last message, or the engine started.
    pub heard: Millis,
    /// Whether the engine continues an earlier log, and no message has arrived since.
    pub returns: bool,
}

/// One channel.
pub struct Core {
    pub(super) channel: ChannelId,
    pub(super) settings: OrdererSettings,
    pub(super) cores: Cores,
    pub(super) now: Now,
    /// The end of the chain, and the consenter metadata of its newest block.
    pub(super) tip: Tip,
    pub(super) metadata: Bytes,
    /// That block.
    pub(super) newest: Option<Block>,
    /// The last proposal that was found to have the only encoding of its block.
    pub(super) well_formed: Option<Arc<Proposal>>,
    /// The envelopes of the last proposal that this node wrote or accepted, until the next block.
    pub(super) hashed: Option<Hashed>,
    /// The hash of the last proposed block's header, while blocks are in flight.
    pub(super) proposed_hash: Bytes,
    /// The configuration after the newest block; `None` before the genesis block.
    pub(super) bundle: Option<Arc<Bundle>>,
    /// The same; before the genesis block, that of the join block.
    pub(super) published: Arc<Bundle>,
    pub(super) join_block: Option<Block>,
    /// This node's role by the join block.
    pub(super) onboards_as: Relation,
    pub(super) engine: Option<Running>,
    pub(super) pulling: Option<(Ticket, Option<BlockNumber>)>,
    pub(super) batcher: Batcher,
    pub(super) custody: Custody,
    /// Holds accepted envelopes instead of `custody`, if the leader may lie.
    pub(super) pool: Option<Pool>,
    /// Compares what the other consenters sign.
    pub(super) witness: Witness,
    /// When this node proposes to expel a consenter, if it has evidence.
    pub(super) next_expulsion: Millis,
    pub(super) leading: bool,
    pub(super) leader: Option<NodeId>,
    /// The leader's term, and the last one in which this node led.
    pub(super) term: u64,
    pub(super) led: Option<u64>,
    pub(super) config_in_flight: bool,
    /// Whether this node may have become a consenter.
    pub(super) reconsider: bool,
    /// When a follower checks again whether it is a consenter.
    pub(super) next_role_check: Millis,
    pub(super) starting: Option<Starting>,
    pub(super) eviction: EvictionCheck,
    pub(super) inquiry: Inquiry,
    /// The first block for which offers count; `None` until this node has been a consenter.
    pub(super) offers_from: Option<BlockNumber>,
    /// The header of an offered block while the chain lacks it, and when it was offered.
    pub(super) offered: Option<(BlockHeader, Millis)>,
    /// The keys with which the engine started, while the config has others for this consenter.
    pub(super) unlisted_keys: Option<NodeIdentity>,
    pub(super) is_suspended: bool,
    /// The consenters of other orderers' newest configuration with its sequence, while this node is
    /// behind: the consenters it knows may have other certificates by now.
    pub(super) later: Option<(u64, ClusterView)>,
    /// The consenters of the present links, former ones among them, and how they are reached.
    pub(super) linked: Option<(Arc<ConsenterSet>, Vec<NodeId>)>,
    pub(super) view: ClusterView,
    pub(super) stopping: Option<Millis>,
    pub(super) tickets: Ticket,
    pub(super) effects: Vec<Effect>,
}

impl Core {
    /// A channel with its stored state, on the node with this identity.
    ///
    /// # Errors
    /// [`ChainError::NotJoined`].
    pub fn new(
        channel: ChannelId,
        settings: &OrdererSettings,
        stored: Stored,
        identity: &NodeIdentity,
        now: Now,
    ) -> Result<Self, ChainError> {
        let published = Arc::new(stored.first_bundle()?.clone());
        let mut batcher = Batcher::new(settings.batching.cut_when_idle);
        if let Some(orderer) = stored.bundle.as_ref().and_then(Bundle::orderer) {
            batcher.configure(orderer);
        }
        let joined = stored.joined.as_ref();
        Ok(Self {
            onboards_as: joined.map_or(Relation::Follower, |joined| Relation::of(joined, identity)),
            channel,
            settings: settings.clone(),
            cores: cores::one,
            now,
            tip: stored.tip,
            metadata: stored.metadata,
            newest: stored.newest,
            next_expulsion: now.at,
            witness: Witness::new(stored.equivocations, stored.bundle.as_ref()),
            well_formed: None,
            hashed: None,
            proposed_hash: Bytes::new(),
            bundle: stored.bundle.map(Arc::new),
            published,
            join_block: stored.join_block,
            engine: None,
            pulling: None,
            batcher,
            custody: Custody::new(now.at),
            pool: None,
            leading: false,
            leader: None,
            term: 0,
            led: None,
            config_in_flight: false,
            reconsider: true,
            next_role_check: now.at,
            starting: None,
            eviction: EvictionCheck { pending: false, next: now.at, heard: now.at, returns: false },
            unlisted_keys: None,
            inquiry: Inquiry::begin(stored.peers.into(), now.at),
            offers_from: stored.offers_from,
            offered: stored.offered.map(|header| (header, now.at)),
            is_suspended: stored.is_suspended,
            later: None,
            linked: None,
            view: ClusterView::default(),
            stopping: None,
            tickets: 0,
            effects: Vec::new(),
        })
    }

    /// The same channel, which checks the envelopes in other consenters' proposals on these cores.
    #[must_use]
    pub fn on(self, cores: Cores) -> Self {
        Self { cores, ..self }
    }

    /// Processes an input. Its effects are in the next [`Self::drain`].
    ///
    /// # Errors
    /// [`ChainError`] ends the channel.
    pub fn take(&mut self, now: Now, input: Input) -> Result<(), ChainError> {
        self.now = now;
        if let Some(Starting::Log(early)) = &mut self.starting
            && matches!(input, Input::Message { .. } | Input::Submit(_) | Input::Reprocessed(..))
        {
            early.push(input);
            return Ok(());
        }
        match input {
            Input::Time => self.handle_time()?,
            Input::Message { .. } if self.is_deaf() => {}
            Input::Message { from, message } => {
                self.eviction.heard = now.at;
                self.eviction.returns = false;
                self.hear(from, &message);
                self.receive(Event::Message { from, message })?;
            }
            Input::Unreachable(node) => self.receive(Event::Unreachable { node })?,
            Input::Partition(ticket, reply) => self.receive(Event::Partition { ticket, reply })?,
            Input::Submit(submit) => self.submit(submit),
            Input::Report { pause_ms } => self.batcher.report(pause_ms, now.at),
            Input::Stop => {
                self.stopping = Some(now.at.plus(HAND_OVER));
                self.receive(Event::TransferLeadership { to: None })?;
            }
            Input::Command(ticket, command) => self.obey(ticket, command)?,
            Input::PeersAnswered(answers) => self.peers_answered(answers),
            Input::Loaded(loaded) => self.loaded(loaded)?,
            Input::Probed { ahead } => self.probed(ahead)?,
            Input::Pulled(ticket, pulled) => self.pulled(ticket, pulled)?,
            Input::PullEnded(ticket) => self.pull_ended(ticket)?,
            Input::PullForked(ticket, fork) if self.pulls(ticket) => {
                return Err(ChainError::Fork(fork));
            }
            Input::PullForked(..) => {}
            Input::EvictionChecked(newest) => self.handle_eviction_check(newest)?,
            Input::Answered(ticket, answer) => self.answered(ticket, answer),
            Input::Reprocessed(submit, result) => self.reprocessed(submit, result),
            Input::Hashed(ticket, data_hash) => self.batcher.set_hash(ticket, data_hash),
            Input::Mined(ticket, nonce) => self.receive(Event::Mined { ticket, nonce })?,
            Input::Signed(ticket, signature) => {
                self.receive(Event::Signed { ticket, signature })?
            }
        }
        Ok(())
    }

    /// Returns the effects to execute, in order. Empty if there is nothing to do before the next
    /// input.
    ///
    /// # Errors
    /// [`ChainError`] ends the channel.
    pub fn drain(&mut self, now: Now) -> Result<Vec<Effect>, ChainError> {
        self.now = now;
        self.watch_offers();
        self.watch_leader()?;
        self.expel();
        if self.pool.is_some() || self.is_leaderless() {
            // The engine may have another term or config by now, for which batches are formed again.
            self.act_for_engine()?;
        }
        self.release();
        self.cut_and_propose()?;
        self.act_for_engine()?;
        // After the last writes of an engine that ended.
        self.start_engine_or_follow();
        self.find_superseded();
        self.follow_consenters();
        self.inquire();
        Ok(std::mem::take(&mut self.effects))
    }

    fn act_for_engine(&mut self) -> Result<(), ChainError> {
        // An action may have an answer at once, and further actions follow.
        while let Some(actions) = self.engine_actions() {
            for action in actions {
                self.act(action)?;
            }
        }
        Ok(())
    }

    fn engine_actions(&mut self) -> Option<Vec<Action>> {
        let actions = self.engine.as_mut()?.engine.drain();
        (!actions.is_empty()).then_some(actions)
    }

    /// The latest time for the next [`Input::Time`].
    pub fn wakeup(&self) -> Option<Millis> {
        let engine = self.engine.as_ref().and_then(|running| running.engine.wakeup());
        let batch = self.batcher.deadline().filter(|_| self.leading);
        let role = self.engine.is_none().then_some(self.next_role_check);
        let custody = self.custody.wakeup(self.now.at, self.leads_or_follows());
        let pool = self.pool.as_ref().and_then(Pool::wakeup);
        let expulsion = self.accused().map(|_| self.next_expulsion);
        let eviction = self.next_eviction_check();
        [
            engine,
            batch,
            self.stopping,
            role,
            custody,
            pool,
            expulsion,
            eviction,
            self.inquiry_wakeup(),
        ]
        .into_iter()
        .flatten()
        .min()
    }

    /// Whether the core accepts [`Input::Submit`]. Envelopes stay in the queue, where they count,
    /// until they can be ordered or forwarded, or no leader is expected any more.
    pub fn takes_submits(&self) -> bool {
        if self.doubt().is_some() {
            false
        } else if let Some(pool) = &self.pool {
            pool.has_room()
        } else if self.leading {
            self.has_room()
        } else if self.leader.is_some() {
            self.custody.may_send(self.now.at)
        } else {
            self.custody.gave_up(self.now.at)
        }
    }

    /// The same for a config envelope that does not wait for room among the held envelopes.
    pub fn takes_urgent(&self) -> bool {
        self.pool.is_some() && self.doubt().is_none() || self.takes_submits()
    }

    /// Sets how many bytes of delivered entries the engine may keep in memory.
    pub fn limit_log(&mut self, bytes: usize) {
        if let Some(running) = &mut self.engine {
            running.engine.limit_log(bytes);
        }
    }

    /// Sets the round trip to the farthest consenter.
    pub fn set_round_trip(&mut self, round_trip_ms: u64) {
        // The engines of leaders that may lie decide one block at a time.
        self.batcher.set_round_trip(if self.pool.is_some() { round_trip_ms } else { 0 });
    }

    /// Whether the channel has ended after [`Input::Stop`]. `queued`: whether the queue contains
    /// accepted envelopes.
    pub fn is_done(&self, queued: bool) -> bool {
        let Some(deadline) = self.stopping else { return false };
        let held = self.pool.as_ref().is_some_and(|pool| !pool.is_empty());
        let kept = queued || held || !self.batcher.is_empty() || !self.custody.is_empty();
        deadline <= self.now.at || (!kept && self.may_leave())
    }

    fn may_leave(&self) -> bool {
        self.engine.as_ref().is_none_or(|running| {
            let status = running.engine.status();
            let alone = status.consenters.len() == 1;
            if self.is_leaderless() {
                let passed_on = self.passed_on();
                self.custody.entrusted().all(|envelope| passed_on.contains(envelope))
            } else if alone {
                status.in_flight == 0
            } else {
                status.role != Role::Leader
            }
        })
    }

    fn passed_on(&self) -> BTreeSet<Bytes> {
        self.engine.as_ref().map(|running| running.engine.passed_on()).unwrap_or_default()
    }

    /// Drops the accepted envelopes that are not ordered, because the channel ends. Returns the
    /// number of those that no other consenter has taken over.
    pub fn abandon(&mut self) -> usize {
        self.custody.written(&Vec::from_iter(self.passed_on()));
        let held = self.pool.as_mut().map(|pool| pool.take_all().len());
        held.unwrap_or_else(|| self.batcher.take_all().envelopes.len()) + self.custody.abandon()
    }

    /// Sets the engine's limit on the size of an entry.
    #[cfg(feature = "sim")]
    pub fn limit_entries(&mut self, bytes: usize) {
        if let Some(running) = &mut self.engine {
            running.engine.limit_entries(bytes);
        }
    }

    /// Makes the running engine a liar.
    #[cfg(feature = "sim")]
    pub fn lie(&mut self) {
        let suite = self.published.suite();
        self.engine = self.engine.take().map(|running| Running {
            engine: Box::new(crate::protocol::liar::Liar::new(suite, running.engine)),
            ..running
        });
    }

    /// Proposed envelopes that may still be ordered.
    #[cfg(feature = "sim")]
    pub fn in_doubt(&self) -> BTreeSet<Bytes> {
        self.custody.in_doubt().cloned().chain(self.passed_on()).collect()
    }

    /// The state to publish.
    pub fn view(&self) -> View {
        let engine = self.engine.as_ref().map(|running| running.engine.status());
        let leading = self.leading && self.stopping.is_none();
        let doubt = self.doubt();
        let lasting = doubt.filter(|doubt| *doubt != Doubt::Asking);
        let accepts = match &self.pool {
            _ if lasting.is_some() => false,
            Some(_) => engine.is_some() && self.stopping.is_none(),
            None => leading,
        };
        let status = ChannelStatus {
            relation: self.relation(),
            node: engine.as_ref().map(|engine| engine.node),
            leader: self.leader,
            term: engine.as_ref().map_or(0, |engine| engine.term),
            leading,
            accepts,
            onboarding: self.join_block.is_some(),
            equivocations: self.witness.proved().cloned().collect(),
            trouble: (self.engine.as_ref().and_then(|running| running.engine.trouble()))
                .or_else(|| lasting.map(|doubt| doubt.to_string())),
            has_unlisted_keys: engine.is_some() && self.unlisted_keys.is_some(),
            doubt,
            peers: Arc::clone(&self.inquiry.peers),
            offered: self.offered.as_ref().map(|(header, _)| header.number),
            is_offer_overdue: self.is_offer_overdue(),
            failure: None,
        };
        let lost = engine.as_ref().and_then(|engine| engine.leaderless_since);
        let is_in_contact =
            lost.is_none_or(|since| self.now.at.since(since) < self.election_timeout());
        let available = is_in_contact && !self.is_suspended;
        let mining = self.engine.as_ref().and_then(|running| running.engine.mining());
        View { status, engine, mining, available }
    }

    /// The engine's election timeout, milliseconds.
    pub(super) fn election_timeout(&self) -> u64 {
        let properties = self.engine.as_ref().map(|running| running.engine.properties());
        properties.map_or(0, |properties| properties.election_timeout_ms)
    }

    pub(super) fn is_leaderless(&self) -> bool {
        self.engine.as_ref().is_some_and(|running| running.engine.properties().leaderless)
    }

    pub(super) fn node(&self) -> Option<NodeId> {
        self.engine.as_ref().map(|running| running.engine.status().node)
    }

    pub(super) fn ticket(&mut self) -> Ticket {
        self.tickets += 1;
        self.tickets
    }

    /// Passes an event to the engine. An event that the engine refuses for good is dropped; an
    /// engine that has to stop ends the channel.
    pub(super) fn receive(&mut self, event: Event) -> Result<(), ChainError> {
        let Some(running) = &mut self.engine else { return Ok(()) };
        match running.engine.receive(self.now.at, event) {
            Ok(()) | Err(EngineError::Evicted { .. }) => Ok(()),
            Err(error) if error.severity() == Severity::Stop => Err(ChainError::Engine(error)),
            Err(EngineError::BadMessage { reason: MessageError::LogLost { .. }, .. }) => {
                self.restart_without_log();
                Ok(())
            }
            Err(error) => {
                debug!(channel = %self.channel, %error, "the engine refused an event");
                Ok(())
            }
        }
    }

    fn handle_time(&mut self) -> Result<(), ChainError> {
        self.receive(Event::Tick)?;
        self.check_eviction_if_due();
        self.check_role_if_due();
        self.expire();
        Ok(())
    }
}
