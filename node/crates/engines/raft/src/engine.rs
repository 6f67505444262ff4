//! Events: what each does to the engine's state.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use raft::eraftpb::{Entry as RaftEntry, Message, MessageType};
use raft::{ProgressState, RawNode, SnapshotStatus, StateRole};

use super::elections::{EarlyCampaign, Lateness, Timeout};
use super::guard::{self, Guard};
use super::log::{Base, Log};
use super::options::Options;
use super::store::Quarantine;
use super::transit::Transit;
use super::voters::Voters;
use weft_engine::block::Applied;
use weft_engine::consenter_set::{Change, ConsenterSet, ConsenterSetError, Difference};
use weft_engine::engine::{Action, Engine, Event, Progress, Properties, Role, Status};
use weft_engine::entry::{Entry, ReadKind};
use weft_engine::error::{EngineError, MessageError};
use weft_engine::link::{Lane, SMALL_BYTES};
use weft_engine::units::{Index, Millis, NodeId};

/// More elections than can take place without any other node knowing.
const ELECTIONS: u64 = 1 << 20;

/// How far a rejoining node advances beyond a term that it learns of. A node that rejoins twice must
/// not come close to the terms after its first return, so it is random.
const LEAP: Range<u64> = ELECTIONS..1 << 31;

/// The Raft engine of one channel on one node.
pub struct RaftEngine {
    pub(super) node: NodeId,
    pub(super) options: Options,
    /// The memory that the orderer has for this log.
    pub(super) log_bytes: usize,
    pub(super) read_kind: ReadKind,
    pub(super) raw: RawNode<Log>,
    pub(super) actions: Vec<Action>,
    /// Entries that are committed, not yet delivered.
    pub(super) pending: VecDeque<RaftEntry>,
    /// The end of the ledger once all actions so far are executed.
    pub(super) delivered: Applied,
    /// The voters by the log's entries so far.
    pub(super) voters: Voters,
    /// The index up to which changes of the voters are in the `raft` crate's configuration.
    pub(super) configured: Index,
    /// Term and vote as last persisted.
    pub(super) promised: (u64, NodeId),
    /// The base whose blocks are being fetched.
    pub(super) catch_up: Option<Base>,
    /// The highest commit index that each other node reported.
    pub(super) commits: BTreeMap<NodeId, Index>,
    /// The index up to which commits were searched for changes of the voters.
    pub(super) commit_seen: Index,
    pub(super) quarantine: Quarantine,
    pub(super) joined_at: Index,
    pub(super) in_flight: InFlight,
    /// Leader and term as last announced.
    pub(super) announced: (Option<NodeId>, u64),
    /// The term of the last [`Action::Leading`].
    pub(super) leading: Option<u64>,
    pub(super) evicted: bool,
    pub(super) broken: Option<String>,
    /// The time of the last event, and the time up to which the `raft` crate has ticked.
    pub(super) now: Millis,
    pub(super) ticked: Millis,
    /// When this node last had work, and when it last sent a heartbeat while resting.
    pub(super) worked: Millis,
    pub(super) beat: Millis,
    pub(super) timeout: Timeout,
    pub(super) early: Option<EarlyCampaign>,
    pub(super) lateness: Lateness,
    pub(super) transit: Transit,
    pub(super) leaderless_since: Option<Millis>,
    pub(super) heard: BTreeMap<NodeId, Millis>,
    pub(super) snapshots_since: BTreeMap<NodeId, Millis>,
}

impl std::fmt::Debug for RaftEngine {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RaftEngine").field("status", &self.status()).finish_non_exhaustive()
    }
}

/// Proposals of this leader that are not yet delivered.
#[derive(Debug, Default)]
pub(super) struct InFlight {
    queue: VecDeque<(Index, usize)>,
    bytes: usize,
    config: Option<Index>,
}

impl InFlight {
    /// Bytes of their envelopes.
    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    fn push(&mut self, index: Index, bytes: usize, config: bool) {
        self.queue.push_back((index, bytes));
        self.bytes += bytes;
        if config {
            self.config = Some(index);
        }
    }

    pub(super) fn delivered(&mut self, index: Index) {
        while let Some(&(first, bytes)) = self.queue.front() {
            if first > index {
                break;
            }
            self.queue.pop_front();
            self.bytes -= bytes;
        }
        self.config = self.config.filter(|config| *config > index);
        debug_assert!(!self.queue.is_empty() || self.bytes == 0);
    }

    pub(super) fn clear(&mut self) {
        *self = Self::default();
    }

    /// Whether a config block, or the change of the voters behind it, is in flight.
    pub(super) fn has_config(&self) -> bool {
        self.config.is_some()
    }

    pub(super) fn set_config(&mut self, index: Index) {
        self.config = Some(index);
    }
}

impl RaftEngine {
    fn handle(&mut self, event: Event) -> Result<(), EngineError> {
        match event {
            Event::Tick => Ok(()),
            Event::Propose(entry) => self.propose(entry),
            Event::Message { from, message } => self
                .take_message(from, &message)
                .map_err(|reason| EngineError::BadMessage { from, reason }),
            Event::CaughtUp { applied } => self.caught_up(applied),
            Event::Unreachable { node } => {
                self.unreachable(node);
                Ok(())
            }
            Event::TransferLeadership { to } => self.transfer(to),
            Event::Suspected { .. } | Event::Outdated { .. } => Ok(()),
            answer => Err(answer.unsolicited()),
        }
    }

    fn check_proposable(&self) -> Result<(), EngineError> {
        let raft = &self.raw.raft;
        let Self { node, in_flight, .. } = self;
        if raft.state != StateRole::Leader {
            return Err(EngineError::NotLeader { node: *node, leader: self.leader() });
        }
        if let Some(to) = raft.lead_transferee {
            return Err(EngineError::Transferring { to });
        }
        if self.leading != Some(raft.term) {
            return Err(EngineError::LeaderNotReady { term: raft.term });
        }
        if let Some(index) = in_flight.config {
            return Err(EngineError::ConfigInFlight { index });
        }
        if in_flight.queue.len() >= self.options.max_inflight_entries
            || in_flight.bytes >= self.options.max_inflight_bytes
        {
            let (in_flight, bytes) = (in_flight.queue.len(), in_flight.bytes);
            return Err(EngineError::Busy { in_flight, bytes });
        }
        Ok(())
    }

    fn propose(&mut self, entry: Entry) -> Result<(), EngineError> {
        entry.check().map_err(EngineError::Entry)?;
        self.check_proposable()?;
        if let Change::To(next) = entry.change() {
            self.check_change(next).map_err(EngineError::Consenters)?;
            let difference = self.delivered.consenters.difference(next);
            self.check_stays(difference.map_err(EngineError::Consenters)?)?;
        }
        let (config, bytes) = (entry.is_config(), entry.size());
        let number = self.delivered.height + self.in_flight.queue.len() as u64;
        let data = entry.into_block(number).encode();
        let (size, limit) = (data.len(), self.options.max_entry_bytes);
        if size > limit {
            return Err(EngineError::EntryTooLarge { size, limit });
        }
        let index = self
            .add_to_log(RaftEntry { data, ..RaftEntry::default() })
            .map_err(|e| EngineError::Broken { what: e.to_string() })?;
        self.in_flight.push(index, bytes, config);
        Ok(())
    }

    /// Adds an entry to the log of this leader.
    pub(super) fn add_to_log(&mut self, entry: RaftEntry) -> raft::Result<Index> {
        let message = Message {
            msg_type: MessageType::MsgPropose as i32,
            from: self.node,
            entries: vec![entry],
            ..Message::default()
        };
        self.raw.raft.step(message)?;
        Ok(self.raw.raft.raft_log.last_index())
    }

    /// A leader hands over instead of proposing its own removal. Otherwise the others would have to
    /// wait for an election timeout.
    fn check_stays(&mut self, difference: Difference) -> Result<(), EngineError> {
        match self.best_successor() {
            Some(to) if difference == Difference::Removed(self.node) => {
                self.raw.transfer_leader(to);
                Err(EngineError::Transferring { to })
            }
            _ => Ok(()),
        }
    }

    fn take_message(&mut self, from: NodeId, bytes: &Bytes) -> Result<(), MessageError> {
        let mut message = guard::decode(bytes, self.options.max_message_bytes())?;
        let guard = Guard {
            node: self.node,
            consenters: &self.delivered.consenters,
            raft: &self.raw.raft,
            quarantined: self.quarantine != Quarantine::None,
            max_entry_bytes: self.options.max_entry_bytes,
        };
        guard.check(from, &mut message)?;
        self.heard.insert(from, self.now);
        let known = self.commits.entry(from).or_default();
        *known = (*known).max(message.commit);
        let kind = MessageType::from_i32(message.msg_type).unwrap_or_default();
        if self.quarantine != Quarantine::None && !self.admit_to_quarantine(&message, kind) {
            return Ok(());
        }
        if self.transit.on_answer(&message, self.now, self.options.election_timeout_ms()) {
            if let Some(progress) = self.raw.raft.mut_prs().get_mut(from) {
                progress.recent_active = true;
            }
            return Ok(());
        }
        if kind == MessageType::MsgRequestPreVoteResponse {
            self.timeout.on_pre_vote(from, self.now);
        }
        match kind {
            // Nothing is applied while blocks are fetched, so the log only grows. A leader that
            // gets no answer sends less.
            MessageType::MsgAppend if self.is_log_full() => return Ok(()),
            MessageType::MsgAppend | MessageType::MsgHeartbeat => {}
            _ => self.flush_ready(),
        }
        let stepped = self.raw.step(message);
        self.redraw_timeout();
        if kind == MessageType::MsgSnapshot {
            self.process();
        }
        match stepped {
            Ok(()) => Ok(()),
            Err(raft::Error::StepPeerNotFound) => Err(MessageError::UnknownSender),
            Err(other) => Err(MessageError::Undecodable(other.to_string())),
        }
    }

    fn is_log_full(&self) -> bool {
        let limit = self.options.snapshot_interval_bytes.saturating_mul(2);
        self.catch_up.is_some() && self.raw.raft.store().bytes() > limit
    }

    /// A node in quarantine replicates only, at terms beyond the barrier. The first message of a
    /// leader sets the barrier, and the answer has the leader campaign beyond it at once. So does a
    /// leader too far beyond the barrier to be elected because of it.
    fn admit_to_quarantine(&mut self, message: &Message, kind: MessageType) -> bool {
        let replication = matches!(
            kind,
            MessageType::MsgAppend | MessageType::MsgHeartbeat | MessageType::MsgSnapshot
        );
        let is_set = match self.quarantine {
            Quarantine::Barrier(barrier) => message.term <= barrier.saturating_add(ELECTIONS),
            _ => false,
        };
        if replication && !is_set {
            let barrier = message.term.saturating_add(self.timeout.draw(LEAP));
            self.quarantine = Quarantine::Barrier(barrier);
            self.raw.raft.become_follower(barrier, raft::INVALID_ID);
            self.raw.raft.send_timeout_now(message.from);
            self.redraw_timeout();
        }
        replication
    }

    fn caught_up(&mut self, applied: Applied) -> Result<(), EngineError> {
        let height = applied.height;
        let expected = self.catch_up.as_ref().map(|base| base.height);
        match self.catch_up.take() {
            Some(base) if base.height == height => {
                self.delivered = Applied { index: base.index, ..applied };
                self.deliver();
                self.process();
                Ok(())
            }
            other => {
                self.catch_up = other;
                Err(EngineError::CatchUpMismatch { height, expected })
            }
        }
    }

    fn unreachable(&mut self, node: NodeId) {
        if self.raw.raft.state != StateRole::Leader {
            return;
        }
        self.transit.on_unreachable(node);
        let state = self.raw.raft.prs().get(node).map(|progress| progress.state);
        match state {
            Some(ProgressState::Snapshot) => {
                self.raw.report_snapshot(node, SnapshotStatus::Failure);
            }
            Some(_) => self.raw.report_unreachable(node),
            None => {}
        }
    }

    fn transfer(&mut self, to: Option<NodeId>) -> Result<(), EngineError> {
        if self.raw.raft.state != StateRole::Leader {
            return Ok(());
        }
        let target = match to {
            Some(node) if !self.delivered.consenters.contains(node) => {
                return Err(EngineError::NotAVoter { node });
            }
            Some(node) => Some(node),
            None => self.best_successor(),
        };
        if let Some(target) = target.filter(|target| *target != self.node) {
            self.raw.transfer_leader(target);
        }
        Ok(())
    }

    /// The active follower with the longest log.
    pub(super) fn best_successor(&self) -> Option<NodeId> {
        let progress = self.raw.raft.prs().iter();
        progress
            .filter(|(id, _)| **id != self.node && self.is_active(**id))
            .max_by_key(|(id, progress)| (progress.matched, std::cmp::Reverse(**id)))
            .map(|(id, _)| *id)
    }

    pub(super) fn is_active(&self, node: NodeId) -> bool {
        let timeout = self.options.election_timeout_ms();
        node == self.node || self.heard.get(&node).is_some_and(|at| self.now.since(*at) <= timeout)
    }

    /// The leader that this node knows, possibly itself.
    pub(super) fn leader(&self) -> Option<NodeId> {
        Some(self.raw.raft.leader_id).filter(|id| *id != raft::INVALID_ID)
    }

    /// Requests the blocks up to the base, from `first` if possible.
    pub(super) fn ask_for_blocks(&mut self, first: Option<NodeId>) {
        let Some(base) = &self.catch_up else { return };
        let others = base.voters.ids().filter(|id| *id != self.node && Some(*id) != first);
        let from: Vec<NodeId> = first.into_iter().chain(others).collect();
        self.actions.push(Action::CatchUp { from, height: base.height });
    }

    fn note_leader(&mut self) {
        self.leaderless_since = match self.leader() {
            Some(_) => None,
            None => self.leaderless_since.or(Some(self.now)),
        };
    }

    fn role(&self) -> Role {
        match self.raw.raft.state {
            _ if self.evicted => Role::Evicted,
            _ if self.quarantine != Quarantine::None => Role::Quarantined,
            StateRole::Leader => Role::Leader,
            StateRole::Follower => Role::Follower,
            StateRole::Candidate | StateRole::PreCandidate => Role::Candidate,
        }
    }

    fn followers(&self) -> BTreeMap<NodeId, Progress> {
        if self.raw.raft.state != StateRole::Leader {
            return BTreeMap::new();
        }
        let progress = self.raw.raft.prs().iter().filter(|(id, _)| **id != self.node);
        progress
            .map(|(id, progress)| {
                let follower = Progress {
                    matched: progress.matched,
                    active: self.is_active(*id),
                    needs_snapshot: progress.state == ProgressState::Snapshot,
                };
                (*id, follower)
            })
            .collect()
    }
}

impl Engine for RaftEngine {
    fn receive(&mut self, now: Millis, event: Event) -> Result<(), EngineError> {
        if self.evicted {
            return Err(EngineError::Evicted { node: self.node });
        }
        if let Some(what) = &self.broken {
            return Err(EngineError::Broken { what: what.clone() });
        }
        self.advance_time(now, &event);
        let taken = self.handle(event);
        self.note_work();
        self.note_leader();
        taken
    }

    fn drain(&mut self) -> Vec<Action> {
        if !self.evicted && self.broken.is_none() {
            self.process();
            self.note_leader();
        }
        std::mem::take(&mut self.actions)
    }

    fn limit_log(&mut self, bytes: usize) {
        self.log_bytes = bytes;
    }

    fn limit_entries(&mut self, bytes: usize) {
        self.options.max_entry_bytes = bytes;
    }

    fn lane(&self, message: &Bytes) -> Lane {
        let small = guard::decode(message, SMALL_BYTES).ok();
        match small.and_then(|message| MessageType::from_i32(message.msg_type)) {
            Some(MessageType::MsgAppend | MessageType::MsgSnapshot) | None => Lane::Data,
            Some(_) => Lane::Control,
        }
    }

    fn wakeup(&self) -> Option<Millis> {
        if self.evicted || self.broken.is_some() {
            return None;
        }
        let raft = &self.raw.raft;
        let ticks = match raft.state {
            StateRole::Leader => raft.heartbeat_timeout().saturating_sub(raft.heartbeat_elapsed()),
            _ => self.timeout.ticks().saturating_sub(raft.election_elapsed),
        };
        let tick = self.ticked.plus(self.options.fine_tick_ms() * ticks.max(1) as u64);
        let tick = self.next_resting_beat().map_or(tick, |beat| beat.max(self.now.plus(1)));
        let campaign = self.early.as_ref().map(EarlyCampaign::next);
        Some(campaign.map_or(tick, |campaign| campaign.min(tick)))
    }

    fn properties(&self) -> Properties {
        let election_timeout_ms = self.options.election_timeout_ms();
        Properties { durable_log: true, election_timeout_ms, leaderless: false }
    }

    fn status(&self) -> Status {
        let raft = &self.raw.raft;
        Status {
            node: self.node,
            role: self.role(),
            term: raft.term,
            leader: self.leader(),
            accepts_proposals: self.broken.is_none()
                && !self.evicted
                && self.check_proposable().is_ok(),
            committed: raft.raft_log.committed,
            applied: self.delivered.index,
            height: self.delivered.height,
            last_index: raft.raft_log.last_index(),
            first_index: raft.store().first(),
            in_flight: self.in_flight.queue.len(),
            catching_up_to: self.catch_up.as_ref().map(|base| base.height),
            leaderless_since: self.leaderless_since,
            followers: self.followers(),
            consenters: Arc::clone(&self.delivered.consenters),
            leaving: self.leaving(),
        }
    }

    fn check_change(&self, next: &ConsenterSet) -> Result<(), ConsenterSetError> {
        check_weights(next)?;
        let now = &self.delivered.consenters;
        if self.raw.raft.state != StateRole::Leader {
            // Only a leader knows which of the others are active.
            return now.difference(next).map(|_| ());
        }
        let active: BTreeSet<NodeId> = now.ids().filter(|id| self.is_active(*id)).collect();
        now.check_change(next, &active).map(|_| ())
    }
}

pub(super) fn check_weights(consenters: &ConsenterSet) -> Result<(), ConsenterSetError> {
    match consenters.iter().find(|consenter| consenter.weight != 1) {
        Some(m) => Err(ConsenterSetError::Unweighted { id: m.id, weight: m.weight }),
        None => Ok(()),
    }
}
