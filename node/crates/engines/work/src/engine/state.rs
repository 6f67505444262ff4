//! The engine's state, its start, and its contract with the orderer.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use tracing::debug;
use weft_base::FormatError;
use weft_engine::leaderless::{Batch, Outbox};
use weft_engine::rng::Rng;
use weft_engine::{
    Action, Applied, Change, ConsenterSet, ConsenterSetError, Engine, EngineError, Entry, Event,
    Millis, Mining, NodeId, Persist, Properties, ReadKind, Role, Spec, Status,
};

use crate::block::Block;
use crate::evidence::Evidence;
use crate::hash::Hash;
use crate::header::Header;
use crate::message::{Body, Heartbeat, Summary};
use crate::options::{Bug, Options};
use crate::pool::{Pool, WINDOW};
use crate::tree::Tree;
use crate::{seal, store};

/// The term in which every consenter leads.
pub(super) const TERM: u64 = 1;

/// Nakamoto consensus for one channel on one node.
pub struct WorkEngine {
    pub(super) node: NodeId,
    pub(super) options: Options,
    pub(super) read: ReadKind,
    pub(super) rng: Rng,
    pub(super) now: Millis,
    pub(super) next_tick: Millis,
    pub(super) applied: Applied,
    pub(super) tree: Tree,
    pub(super) pool: Pool,
    pub(super) outbox: Outbox,
    pub(super) peers: BTreeMap<NodeId, Peer>,
    /// Since when this node may be behind. It does not mine until it knows better.
    pub(super) syncing: Option<Millis>,
    /// What a consenter has to echo to count for that.
    pub(super) challenge: u64,
    /// Whether it has been in sync once, and accepts proposals.
    pub(super) leading: bool,
    /// The height of the pending catch-up, and the headers that lead there as far as they are known.
    pub(super) catch_up: Option<(u64, Vec<Header>)>,
    pub(super) job: Option<Job>,
    /// Whether the job has to be planned again.
    pub(super) replan: bool,
    pub(super) end: Option<End>,
    pub(super) mining: Mining,
    pub(super) actions: Vec<Action>,
}

/// What is known of another consenter.
#[derive(Default)]
pub(super) struct Peer {
    pub summary: Summary,
    pub heard: Millis,
    /// Its last one.
    pub heartbeat: Heartbeat,
    /// The earliest times to ask it for blocks, and to send it batches again.
    pub next_ask: Millis,
    pub next_offer: Millis,
    /// A tip of it that turned out to be on a lighter fork below the root.
    pub dismissed: Option<Hash>,
}

/// The block that is being mined.
pub(super) struct Job {
    pub ticket: u64,
    pub block: Block,
    /// Since when this node mines on the block's parent.
    pub since: Millis,
}

/// Why the engine is finished.
pub(super) enum End {
    Evicted,
    Forked(Evidence),
}

/// Why a [`WorkEngine`] cannot be restored.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RestoreError {
    /// The node is not a consenter.
    #[error("failed to start proof of work: node {0} is not a consenter")]
    NotAConsenter(NodeId),
    /// The engine data of the last block is not this engine's.
    #[error("failed to start proof of work: the ledger's last block has no valid seal")]
    Seal,
    /// A newer Weft wrote the records, or the last block's seal.
    #[error("failed to start proof of work: {0}")]
    Version(#[source] FormatError),
    /// A record does not decode.
    #[error("failed to start proof of work: a record of the log is damaged")]
    Damaged,
    /// The channel was stopped, and stays so.
    #[error("{0}")]
    Forked(Evidence),
}

impl WorkEngine {
    /// An engine that continues from the end of the ledger. It promises nothing to anybody, so it
    /// starts alike with a log and without one.
    ///
    /// # Errors
    /// [`RestoreError`].
    pub fn restore(options: Options, read: ReadKind, spec: Spec) -> Result<Self, RestoreError> {
        let Spec { node, applied, records, seed, now, .. } = spec;
        store::check_version(&records).map_err(RestoreError::Version)?;
        seal::check_version(&applied.engine_data).map_err(RestoreError::Version)?;
        let stored = store::read(records).ok_or(RestoreError::Damaged)?;
        if let Some(evidence) = stored.evidence.filter(|_| !options.has(Bug::EvidenceForgotten)) {
            let [own, other] = evidence.to_hex();
            debug!(own, other, "the headers of both branches");
            return Err(RestoreError::Forked(evidence));
        }
        if !applied.consenters.contains(node) {
            return Err(RestoreError::NotAConsenter(node));
        }
        let root = seal::decode(&applied, &options).ok_or(RestoreError::Seal)?;
        let mut rng = Rng::new(seed);
        let mut engine = Self {
            node,
            options,
            read,
            challenge: rng.draw(),
            rng,
            now,
            next_tick: now,
            applied,
            tree: Tree::new(root, stored.blocks, options, read),
            pool: Pool::default(),
            outbox: Outbox::new(node, WINDOW),
            peers: BTreeMap::new(),
            syncing: Some(now),
            leading: false,
            catch_up: None,
            job: None,
            replan: true,
            end: None,
            mining: Mining::default(),
            actions: Vec::new(),
        };
        engine.pass_time(now);
        engine.end_sync();
        Ok(engine)
    }

    fn pass_time(&mut self, now: Millis) {
        if now.since(self.now) > self.options.silence_ms() {
            // The process was suspended, and the others went on.
            self.challenge = self.rng.draw();
            self.begin_sync();
        }
        self.now = self.now.max(now);
        if self.next_tick <= self.now {
            self.next_tick = self.now.plus(self.options.tick_ms());
            self.replan = true;
            self.send_heartbeats();
            if self.syncing.is_some_and(|since| self.now.since(since) > self.options.silence_ms()) {
                // The consenters that this node waits for may have been removed.
                self.actions.push(Action::LookAhead);
            }
        }
    }

    fn propose(&mut self, entry: Entry) -> Result<(), EngineError> {
        entry.check().map_err(EngineError::Entry)?;
        let (size, limit) = (entry.size(), self.options.max_entry_bytes);
        if size > limit {
            return Err(EngineError::EntryTooLarge { size, limit });
        }
        self.check_room()?;
        if let Change::To(next) = entry.change() {
            self.check_change(next).map_err(EngineError::Consenters)?;
        }
        let batch = self.outbox.accept(entry, &self.tree.root().marks)?;
        self.broadcast(&Body::Batches(vec![batch.clone()]));
        self.add_to_pool(batch);
        Ok(())
    }

    /// Nothing is accepted during a catch-up: the orderer may be under a later config than the marks.
    fn check_room(&self) -> Result<(), EngineError> {
        if !self.leading || self.catch_up.is_some() || self.end.is_some() {
            return Err(EngineError::LeaderNotReady { term: TERM });
        }
        self.outbox.check_room()
    }

    /// No write needs a sync of its own: that of the next ledger block covers it.
    pub(super) fn save(&mut self) {
        let writes = self.tree.take_writes();
        if !writes.is_empty() {
            self.actions.push(Action::Persist(Persist { writes, sync: false }));
        }
    }

    /// The refusal of an event after the end. The orderer learns of a fork with a tick, once it has
    /// stored the evidence.
    fn refuse(&self, end: &End, event: &Event) -> Result<(), EngineError> {
        match (end, event) {
            (End::Evicted, _) => Err(EngineError::Evicted { node: self.node }),
            (End::Forked(evidence), Event::Tick) if self.actions.is_empty() => {
                Err(EngineError::Forked { evidence: evidence.to_string() })
            }
            (End::Forked(_), Event::Propose(_)) => self.check_room(),
            (End::Forked(_), _) => Ok(()),
        }
    }
}

impl Engine for WorkEngine {
    fn receive(&mut self, now: Millis, event: Event) -> Result<(), EngineError> {
        if let Some(end) = &self.end {
            return self.refuse(end, &event);
        }
        self.pass_time(now);
        match event {
            // No delivery may come between two proposals that were validated under one config.
            Event::Propose(entry) => return self.propose(entry),
            Event::Message { from, message } => {
                self.hear(from, message)
                    .map_err(|reason| EngineError::BadMessage { from, reason })?;
            }
            Event::Mined { ticket, nonce } => self.mined(ticket, nonce)?,
            Event::CaughtUp { applied } => self.caught_up(applied)?,
            Event::Outdated { height } => self.begin_catch_up(height, Vec::new()),
            Event::Tick
            | Event::Unreachable { .. }
            | Event::TransferLeadership { .. }
            | Event::Suspected { .. } => {}
            answer => return Err(answer.unsolicited()),
        }
        self.end_sync();
        Ok(())
    }

    fn drain(&mut self) -> Vec<Action> {
        // Behind a config entry the orderer sets the limits of the next block first.
        let is_config =
            |action: &Action| matches!(action, Action::Deliver(it) if it.block.entry.is_config());
        if self.end.is_none() {
            self.save();
            if !self.actions.iter().any(is_config) && std::mem::take(&mut self.replan) {
                self.plan();
            }
        }
        std::mem::take(&mut self.actions)
    }

    fn limit_entries(&mut self, bytes: usize) {
        self.options.max_entry_bytes = bytes;
    }

    fn limit_blocks(&mut self, envelopes: usize, bytes: usize) {
        (self.options.max_block_envelopes, self.options.max_block_bytes) = (envelopes, bytes);
    }

    fn wakeup(&self) -> Option<Millis> {
        match self.end {
            None => Some(self.next_tick),
            Some(End::Forked(_)) => Some(self.now),
            Some(End::Evicted) => None,
        }
    }

    fn properties(&self) -> Properties {
        let election_timeout_ms = self.options.silence_ms();
        Properties { durable_log: false, election_timeout_ms, leaderless: true }
    }

    fn status(&self) -> Status {
        let role = match (&self.end, self.syncing) {
            (Some(End::Evicted), _) => Role::Evicted,
            (None, None) => Role::Leader,
            _ => Role::Follower,
        };
        Status {
            node: self.node,
            role,
            term: TERM,
            leader: self.leading.then_some(self.node),
            accepts_proposals: self.check_room().is_ok(),
            committed: self.applied.index,
            applied: self.applied.index,
            height: self.applied.height,
            last_index: self.tree.tip().height,
            first_index: self.applied.index + 1,
            in_flight: self.outbox.batches().len(),
            catching_up_to: self.catch_up.as_ref().map(|(height, _)| *height),
            leaderless_since: self.syncing,
            followers: self.progress(),
            consenters: Arc::clone(&self.applied.consenters),
            leaving: Vec::new(),
        }
    }

    fn passed_on(&self) -> BTreeSet<Bytes> {
        let is_elsewhere = |batch: &&Batch| {
            let mut heartbeats = self.present().map(|(_, peer)| peer.heartbeat);
            heartbeats.any(|it| it.epoch == batch.epoch && it.sequence > batch.sequence)
        };
        // After a fork, the others' numbers are those of another chain.
        let batches = self.outbox.batches().filter(|_| self.end.is_none());
        batches.filter(is_elsewhere).flat_map(|batch| batch.envelopes.clone()).collect()
    }

    fn mining(&self) -> Option<Mining> {
        let difficulty = u64::try_from(self.tree.tip().target.work()).unwrap_or(u64::MAX);
        Some(Mining { difficulty, ..self.mining })
    }

    /// A majority has to stay present, since no consenter starts without one.
    fn check_change(&self, next: &ConsenterSet) -> Result<(), ConsenterSetError> {
        let active = self.present().map(|(id, _)| *id).chain([self.node]).collect();
        self.applied.consenters.check_change(next, &active).map(|_| ())
    }
}
