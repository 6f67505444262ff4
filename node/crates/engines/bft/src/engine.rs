//! The engine: its state, and how an event reaches the part that handles it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;

use super::clock::{Alarm, Clock, Service};
use super::message::{Message, Metadata, SignedReport, Slot};
use super::options::Options;
use super::promises::{Entrance, Promises};
use super::protobuf;
use super::reports::{Binding, Reports};
use super::round::Round;
use super::store::Store;
use super::voters::Voters;
use weft_engine::block::{Applied, ConsenterSignature, Delivered, ProposedBlock};
use weft_engine::consenter_set::{ConsenterSet, ConsenterSetError};
use weft_engine::engine::{Action, Engine, Event, Properties, Role, Status};
use weft_engine::error::{EngineError, MessageError};
use weft_engine::link::Lane;
use weft_engine::proposal::Decision;
use weft_engine::units::{Index, Millis, NodeId};

/// Operators name this target in log filters.
const LOG_TARGET: &str = "weft_consensus::bft::engine";

/// The longest time for an attempt, in times of the first one. After a long outage, the channel must
/// not wait even longer for a leader that is still gone.
const MOST_PATIENCE: u64 = 16;

/// The BFT engine of one channel on one node.
pub struct BftEngine {
    pub(super) node: NodeId,
    pub(super) options: Options,
    /// The most bytes of an entry.
    pub(super) limit: usize,
    /// The end of the ledger once all actions so far are executed.
    pub(super) applied: Applied,
    pub(super) voters: Voters,
    pub(super) promises: Promises,
    pub(super) store: Store,
    /// The work on the next block.
    pub(super) round: Round,
    /// Where that block was proposed, if it is of an earlier view (SmartBFT's view changes only).
    pub(super) finishing: Option<Slot>,
    /// The seed in this leader's next block, where leaders are drawn.
    pub(super) next_seed: Option<ConsenterSignature>,
    /// The reports for the view that this node waits for.
    pub(super) reports: Reports,
    /// The view that this node asks for; above [`Promises::view`] while it complains.
    pub(super) wanted: u64,
    /// The highest view that each other node asked for, or has.
    pub(super) wishes: BTreeMap<NodeId, u64>,
    /// The highest view and last decision that each other node showed.
    pub(super) views: BTreeMap<NodeId, u64>,
    pub(super) sequences: BTreeMap<NodeId, Index>,
    /// What each other node stated last (SmartBFT's view changes only).
    pub(super) states: BTreeMap<NodeId, Slot>,
    /// When each other node was heard last.
    pub(super) heard: BTreeMap<NodeId, Millis>,
    /// Consenters that were removed. They leave once they know that the others can do without them.
    pub(super) former: BTreeSet<NodeId>,
    /// When this node last did each service for each other one.
    pub(super) served: BTreeMap<(NodeId, Service), Millis>,
    /// Messages that this node cannot use yet: the last one of each kind and sender.
    pub(super) later: BTreeMap<(u8, NodeId), Message>,
    /// What the orderer was asked, by ticket, and for which slot.
    pub(super) asked: BTreeMap<u64, (Slot, Question)>,
    pub(super) tickets: u64,
    /// The height up to which the orderer fetches blocks.
    pub(super) catch_up: Option<u64>,
    pub(super) clock: Clock,
    /// Failed attempts since the last decision.
    pub(super) failures: u64,
    /// The leader is silent.
    pub(super) silent: bool,
    pub(super) leaderless_since: Option<Millis>,
    /// Leader and view as last announced.
    pub(super) announced: Option<(Option<NodeId>, u64)>,
    /// The view for which this node announced that it leads.
    pub(super) leading: Option<u64>,
    /// What the timers are about: view, whether it has begun, and sequence.
    pub(super) goal: (Slot, bool),
    pub(super) evicted: bool,
    pub(super) actions: Vec<Action>,
}

/// A question to the orderer, by its purpose.
#[derive(Debug)]
pub enum Question {
    /// Assemble: this leader's block.
    Own,
    /// Examine: the leader's proposal.
    Proposal,
    /// Sign: this leader's seed.
    Seed,
    /// Verify: the seed in the leader's proposal.
    Seeded,
    /// Sign: the proposed block.
    Vote,
    /// Verify: the commits of these nodes.
    Commits(Vec<NodeId>),
    /// Recall: the last decision, for a report.
    Last,
    /// Recall: the last decision, for a node that lacks it.
    Help(NodeId),
    /// Sign: a report.
    Report(Box<SignedReport>),
    /// Verify: this report of another node.
    Reported(Box<SignedReport>),
    /// Examine: the proposal with which this leader's view has to begin.
    Binding(Box<Binding>),
    /// Verify: the reports of a new view.
    NewView(Vec<SignedReport>),
    /// Verify: the signatures of a block that others decided.
    Decided(Box<Decision>),
    /// Examine: that block.
    Learned(Vec<ConsenterSignature>),
}

impl BftEngine {
    /// The attempt to decide the next block.
    pub(super) fn slot(&self) -> Slot {
        let next = Slot { view: self.promises.view, sequence: self.applied.index + 1 };
        self.finishing.unwrap_or(next)
    }

    /// Whether the node knows with what the present view begins.
    pub(super) fn has_begun(&self) -> bool {
        self.promises.entrance.is_some() || self.finishing.is_some()
    }

    /// The leader of the present view, once it has begun.
    pub(super) fn leader(&self) -> Option<NodeId> {
        self.promises.entrance.as_ref().and_then(|_| self.leader_of(self.promises.view))
    }

    pub(super) fn leads(&self) -> bool {
        self.leader() == Some(self.node) && !self.promises.mute
    }

    /// The block that has to be next, by its [`identity`](super::message::identity).
    pub(super) fn bound(&self) -> Option<&Bytes> {
        let entrance = self.promises.entrance.as_ref()?;
        entrance.bound.as_ref().filter(|_| entrance.first == self.applied.index + 1)
    }

    /// Writes the promises. It precedes every message that makes one.
    pub(super) fn save(&mut self) {
        self.actions.extend(self.store.save(&self.promises).map(Action::Persist));
    }

    pub(super) fn send(&mut self, to: NodeId, message: &Message) {
        self.actions.push(Action::Send { to, message: message.encode() });
    }

    pub(super) fn broadcast(&mut self, message: &Message) {
        self.broadcast_bytes(&message.encode());
    }

    /// Sends an encoded message to all others.
    pub(super) fn broadcast_bytes(&mut self, message: &Bytes) {
        let others = self.voters.others(self.node);
        let sends = others.into_iter().map(|to| Action::Send { to, message: message.clone() });
        self.actions.extend(sends);
    }

    pub(super) fn ask(&mut self, question: Question, action: impl FnOnce(u64) -> Action) {
        self.tickets += 1;
        self.asked.insert(self.tickets, (self.slot(), question));
        self.actions.push(action(self.tickets));
    }

    /// The question that an event answers. An answer that comes too late counts as none, but is no
    /// error.
    fn answered(&mut self, ticket: u64, event: Event) -> Result<(), EngineError> {
        let Some((slot, question)) = self.asked.remove(&ticket) else {
            return Err(event.unsolicited());
        };
        if slot != self.slot() || self.catch_up.is_some() {
            return Ok(());
        }
        match (event, question) {
            (Event::Assembled { proposal, .. }, Question::Own) => self.assembled(proposal),
            (Event::Examined { block, .. }, Question::Proposal) => self.examined(block),
            (Event::Examined { block, .. }, Question::Binding(by)) => self.bind(*by, block),
            (Event::Examined { block, .. }, Question::Learned(by)) => self.learned(block, by),
            (Event::Signed { signature, .. }, Question::Seed) => self.next_seed = Some(signature),
            (Event::Signed { signature, .. }, Question::Vote) => self.signed(signature),
            (Event::Signed { signature, .. }, Question::Report(report)) => {
                self.reported(SignedReport { signature, ..*report });
            }
            (Event::Verified { valid, .. }, Question::Seeded) => {
                self.verified_seed(valid == [true])
            }
            (Event::Verified { valid, .. }, Question::Commits(by)) => self.verified(&by, &valid),
            (Event::Verified { valid, .. }, Question::Reported(report)) => {
                self.verified_report(&report, valid == [true]);
            }
            (Event::Verified { valid, .. }, Question::NewView(reports)) => {
                self.verified_view(&reports, valid.len() == reports.len() && all(&valid));
            }
            (Event::Verified { valid, .. }, Question::Decided(decision)) => {
                self.verified_decision(*decision, &valid);
            }
            (Event::Recalled { decision, .. }, Question::Last) => self.recalled(decision),
            (Event::Recalled { decision, .. }, Question::Help(node)) => self.help(node, decision),
            (event, _) => return Err(event.unsolicited()),
        }
        Ok(())
    }

    /// Handles a message of another consenter, or keeps it for later.
    pub(super) fn handle(&mut self, from: NodeId, message: Message) -> Result<(), MessageError> {
        self.hear(from, &message);
        match message {
            Message::PrePrepare { slot, .. }
            | Message::Prepare { slot, .. }
            | Message::Commit { slot, .. }
                if slot != self.slot() || !self.has_begun() || self.catch_up.is_some() =>
            {
                let now = self.slot();
                let may_finish = slot.view >= now.view || self.is_between_views();
                if may_finish && slot.sequence >= now.sequence {
                    self.keep(from, message);
                }
            }
            Message::PrePrepare { proposal, .. } => self.pre_prepare(from, proposal)?,
            Message::Prepare { digest, .. } => self.prepare(from, digest),
            Message::Commit { digest, signature, .. } => self.commit(digest, signature),
            Message::ViewChange { next_view } => self.view_change(from, next_view),
            Message::ViewData(report) => self.view_data(from, report),
            Message::NewView(reports) => self.new_view(from, reports)?,
            Message::HeartBeat(slot) if slot.view < self.promises.view => {
                self.send(from, &Message::HeartBeatResponse { view: self.promises.view });
            }
            Message::StateRequest => self.answer_state(from),
            Message::HeartBeat(state) | Message::State(state) if self.is_smart() => {
                self.hear_state(from, state);
            }
            Message::HeartBeat(_) | Message::HeartBeatResponse { .. } | Message::State(_) => {}
        }
        Ok(())
    }

    /// Keeps a message for a later state. A newer one of the same kind and sender replaces it.
    pub(super) fn keep(&mut self, from: NodeId, message: Message) {
        self.later.insert((message.rank(), from), message);
    }

    /// Handles the kept messages after the state has changed.
    pub(super) fn replay(&mut self) {
        for ((_, from), message) in std::mem::take(&mut self.later) {
            if let Err(reason) = self.handle(from, message) {
                tracing::debug!(target: LOG_TARGET, node = self.node, from, %reason, "a kept message is refused");
            }
        }
    }

    /// This block is final.
    pub(super) fn deliver(&mut self, block: ProposedBlock, signatures: Vec<ConsenterSignature>) {
        debug_assert_eq!(
            (block.number, block.index),
            (self.applied.height, self.applied.index + 1)
        );
        let applied = block.applied();
        self.actions.push(Action::Deliver(Delivered { block, signatures }));
        self.failures = 0;
        if self.promises.entrance.is_some() {
            // The leader does its work. The others remember a complaint.
            self.wanted = self.promises.view;
        }
        self.advance(applied);
    }

    /// Continues behind a new end of the ledger.
    pub(super) fn advance(&mut self, applied: Applied) {
        if applied.consenters != self.applied.consenters {
            self.former.extend(self.applied.consenters.ids());
            self.voters = self.options.voters(&applied.consenters);
            self.former.retain(|node| !self.voters.contains(*node));
        }
        self.applied = applied;
        self.round = Round::default();
        self.next_seed = None;
        self.finished();
        if !self.voters.contains(self.node) {
            self.evicted = true;
            self.actions.push(Action::Evicted);
            return;
        }
        self.enter_by_ledger();
        self.review_reports();
        self.replay();
    }

    /// A decided block proves that its view has begun. The sequences after it are not bound.
    pub(super) fn enter_by_ledger(&mut self) {
        let (Metadata { slot, decisions, .. }, smart) = (self.metadata_of_last(), self.is_smart());
        let promises = &mut self.promises;
        // By SmartBFT's rules a node may have entered without knowing where the view began.
        let unsure = promises.entrance.is_none() || smart;
        if slot.view > promises.view || slot.view == promises.view && unsure {
            let first = if slot.sequence == 0 { 1 } else { slot.sequence - decisions };
            self.reports.begun.take_if(|_| slot.view > promises.view);
            promises.view = slot.view;
            promises.entrance = Some(Entrance { first, bound: None });
            self.wanted = self.wanted.max(slot.view);
        }
    }

    /// The metadata of the last block; the default if the block was not made by this engine.
    pub(super) fn metadata_of_last(&self) -> Metadata {
        Metadata::decode(&self.applied.engine_data).unwrap_or_default()
    }

    fn receive_message(&mut self, from: NodeId, message: Bytes) -> Result<(), MessageError> {
        if self.former.contains(&from) {
            self.send_state(from);
            return Ok(());
        }
        if from == self.node || !self.voters.contains(from) {
            return Err(MessageError::UnknownSender);
        }
        let size = message.len();
        let message = Message::decode(from, message, self.options.digest)?;
        if message.has_whole_report() && !self.is_smart() {
            return Err(MessageError::Type("a report with whole blocks".into()));
        }
        let reported = if self.is_smart() { 2 } else { 0 };
        let limit = message.most_bytes(self.limit, self.applied.consenters.len(), reported);
        if size > limit {
            return Err(MessageError::TooLarge { size, limit });
        }
        self.handle(from, message)
    }

    fn caught_up(&mut self, applied: Applied) -> Result<(), EngineError> {
        let (height, expected) = (applied.height, self.catch_up);
        if expected != Some(height) {
            return Err(EngineError::CatchUpMismatch { height, expected });
        }
        self.catch_up = None;
        self.advance(applied);
        Ok(())
    }

    /// The leader of the present view is alive.
    pub(super) fn hear_leader(&mut self) {
        self.silent = false;
        self.clock.stop(Alarm::Silence);
    }

    fn ring(&mut self, alarm: Alarm) {
        match alarm {
            Alarm::Heartbeat => self.broadcast(&Message::HeartBeat(self.position())),
            Alarm::Silence => {
                self.silent = true;
                self.complain("it is silent");
            }
            Alarm::Delay => {
                self.failures += 1;
                self.complain("it takes too long");
            }
            Alarm::Repeat => self.repeat(),
        }
    }

    /// Sets the timers and reports changes of the leader, after every event.
    pub(super) fn settle(&mut self) {
        if self.evicted {
            self.clock = Clock::new(self.clock.now());
            return;
        }
        self.replace_silent();
        let begun = self.promises.entrance.is_some();
        let silence_ms = self.patience_with_leader();
        if self.goal != (self.slot(), begun) {
            self.goal = (self.slot(), begun);
            for alarm in [Alarm::Silence, Alarm::Delay, Alarm::Repeat] {
                self.clock.stop(alarm);
            }
        }
        let options = self.options;
        let votes = !self.promises.mute;
        let works = !begun || !self.round.is_open() || self.bound().is_some();
        let turns = options.leaders.take_turns();
        let follows = votes && !self.leads() && (begun || turns) && silence_ms > 0;
        let patience = options.view_change_timeout_ms * (self.failures + 1).min(MOST_PATIENCE);
        let clock = &mut self.clock;
        clock.run(Alarm::Silence, follows, silence_ms);
        clock.run(Alarm::Delay, votes && works, patience);
        let repeat_ms = options.repeat_ms(self.finishing.is_some());
        let (beats, repeats) = (self.leads() || turns && votes, works || self.is_behind());
        self.clock.run(Alarm::Heartbeat, beats, options.heartbeat_interval_ms());
        self.clock.run(Alarm::Repeat, repeats, repeat_ms);
        self.prepare_seed();
        self.announce();
    }

    fn announce(&mut self) {
        let (leader, term) = (self.leader(), self.promises.view);
        if self.announced != Some((leader, term)) {
            self.announced = Some((leader, term));
            self.silent = false;
            self.actions.push(Action::LeaderChanged { leader, term });
        }
        let doubtful = leader.is_none() || self.silent || self.round.leaving;
        let since = self.leaderless_since.unwrap_or(self.clock.now());
        self.leaderless_since = doubtful.then_some(since);
        if !self.leads() {
            self.leading = None;
        } else if self.leading != Some(term) && self.is_ready() {
            self.leading = Some(term);
            self.actions.push(Action::Leading { term });
        }
    }

    /// Whether nothing precedes the next proposal of this leader.
    pub(super) fn is_ready(&self) -> bool {
        let free = self.round.is_open() && self.bound().is_none() && self.has_seed();
        free && self.catch_up.is_none() && !self.evicted
    }

    fn role(&self) -> Role {
        match () {
            () if self.evicted => Role::Evicted,
            () if self.promises.mute => Role::Quarantined,
            () if self.leads() => Role::Leader,
            () => Role::Follower,
        }
    }
}

fn all(valid: &[bool]) -> bool {
    valid.iter().all(|valid| *valid)
}

impl Engine for BftEngine {
    fn receive(&mut self, now: Millis, event: Event) -> Result<(), EngineError> {
        if self.evicted {
            return Err(EngineError::Evicted { node: self.node });
        }
        for alarm in self.clock.advance(now) {
            self.ring(alarm);
        }
        let received = match event {
            Event::Tick => Ok(()),
            Event::Unreachable { node } => {
                self.round.in_transit.remove(&node);
                Ok(())
            }
            Event::Propose(entry) => self.propose(entry),
            Event::Message { from, message } => self
                .receive_message(from, message)
                .map_err(|reason| EngineError::BadMessage { from, reason }),
            Event::CaughtUp { applied } => self.caught_up(applied),
            Event::Outdated { height } => {
                self.fetch_verified(height);
                Ok(())
            }
            Event::TransferLeadership { .. } => {
                if self.leads() {
                    self.complain("it resigns");
                }
                Ok(())
            }
            Event::Suspected { term } => {
                if term == self.promises.view {
                    self.complain("it does not order what it should");
                }
                Ok(())
            }
            Event::Assembled { ticket, .. }
            | Event::Examined { ticket, .. }
            | Event::Signed { ticket, .. }
            | Event::Verified { ticket, .. }
            | Event::Recalled { ticket, .. } => self.answered(ticket, event),
            answer => return Err(answer.unsolicited()),
        };
        self.settle();
        received
    }

    fn drain(&mut self) -> Vec<Action> {
        std::mem::take(&mut self.actions)
    }

    fn limit_entries(&mut self, bytes: usize) {
        self.limit = bytes;
    }

    fn lane(&self, message: &Bytes) -> Lane {
        // Fabric's orderers drop votes that arrive before the beginning of their view.
        protobuf::lane(message, !self.is_smart())
    }

    fn wakeup(&self) -> Option<Millis> {
        self.clock.wakeup()
    }

    fn properties(&self) -> Properties {
        let Options { heartbeat_timeout_ms, view_change_timeout_ms, .. } = self.options;
        let election_timeout_ms = heartbeat_timeout_ms.saturating_add(view_change_timeout_ms);
        Properties { durable_log: false, election_timeout_ms, leaderless: false }
    }

    fn status(&self) -> Status {
        let Applied { index, height, consenters, .. } = &self.applied;
        let in_flight = usize::from(self.leads() && !self.round.is_open());
        let holds = self.promises.adopted_in(self.slot()).is_some() || self.bound().is_some();
        Status {
            node: self.node,
            role: self.role(),
            term: self.promises.view,
            leader: self.leader(),
            accepts_proposals: self.leading == Some(self.promises.view) && self.is_ready(),
            committed: *index,
            applied: *index,
            height: *height,
            last_index: *index + u64::from(holds),
            first_index: *index + 1,
            in_flight,
            catching_up_to: self.catch_up,
            leaderless_since: self.leaderless_since,
            followers: BTreeMap::new(),
            consenters: Arc::clone(consenters),
            leaving: Vec::new(),
        }
    }

    fn check_change(&self, next: &ConsenterSet) -> Result<(), ConsenterSetError> {
        self.applied.consenters.compare(next).map(|_| ())
    }
}
