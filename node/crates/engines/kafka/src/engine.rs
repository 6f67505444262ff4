//! The engine: proposals, timers, and the other consenters.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use prost::Message as _;
use weft_engine::leaderless::{Batch, Outbox, Verdict};
use weft_engine::partition::{Reply, Request};
use weft_engine::rng::Rng;
use weft_engine::{
    Action, Applied, Change, ConsenterSet, ConsenterSetError, Delivered, Engine, EngineError,
    Entry, Event, MessageError, Millis, NodeId, Properties, Role, Spec, Start, Status,
};

use crate::cutter::{BookmarkError, Cutter, Formed};
use crate::options::Options;
use crate::session::{Session, Trouble};
use crate::wire::{Body, Record, Report};

/// The only term.
const TERM: u64 = 1;

/// The engine of one channel on one node.
#[derive(Debug)]
pub struct KafkaEngine {
    node: NodeId,
    options: Options,
    rng: Rng,
    now: Millis,
    phase: Phase,
    pub(crate) cutter: Cutter,
    outbox: Outbox,
    /// Whether it accepts proposals. It goes on to during a short interruption.
    leading: bool,
    /// Since when it does not keep up with the partition, and the last reason.
    interrupted: Option<Millis>,
    trouble: Option<Trouble>,
    /// The oldest own batch that was not read back by then. The interruption lasts until it is:
    /// brokers may serve reads and refuse appends.
    awaited: Option<Batch>,
    /// The last report of each other consenter.
    reports: BTreeMap<NodeId, Report>,
    report_at: Millis,
    /// When the outbox is appended again, unless a block takes from it.
    repeat_at: Millis,
    wish: Option<Wish>,
    actions: Vec<Action>,
}

#[derive(Debug)]
enum Phase {
    /// It waits for the others' first reports: they may know that the partition has lost records.
    Listening {
        until: Millis,
    },
    Reading(Session),
    /// It waits for the next attempt to read.
    Resting {
        until: Millis,
    },
    CatchingUp {
        height: u64,
    },
    Evicted,
}

/// This node's wish to cut the open block.
#[derive(Clone, Copy, Debug)]
struct Wish {
    number: u64,
    /// When it is appended, or appended again.
    due: Millis,
    appended: bool,
}

/// Why a [`KafkaEngine`] cannot be restored.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RestoreError {
    /// This node is no consenter.
    #[error("failed to order by Kafka: node {0} is not a consenter")]
    NoConsenter(NodeId),
    /// The last block is not this engine's.
    #[error(transparent)]
    Bookmark(BookmarkError),
}

impl KafkaEngine {
    /// An engine that continues from the end of the ledger. The engine data of a genesis block is
    /// [`first_bookmark`](crate::first_bookmark).
    ///
    /// # Errors
    /// [`RestoreError`].
    pub fn restore(options: Options, spec: Spec) -> Result<Self, RestoreError> {
        let Spec { node, applied, start, seed, now, .. } = spec;
        if !applied.consenters.contains(node) {
            return Err(RestoreError::NoConsenter(node));
        }
        let (height, unused) = (applied.height, applied.index == 0);
        let mut engine = Self {
            node,
            options,
            rng: Rng::new(seed),
            now,
            phase: Phase::Listening { until: now.plus(2 * options.beat_ms()) },
            cutter: Cutter::behind(applied, options).map_err(RestoreError::Bookmark)?,
            outbox: Outbox::new(node, options.window),
            leading: false,
            interrupted: Some(now),
            trouble: None,
            awaited: None,
            reports: BTreeMap::new(),
            report_at: now,
            repeat_at: now,
            wish: None,
            actions: Vec::new(),
        };
        if start == Start::Rejoin && unused {
            // Others have blocks, and only a block tells their log from another one.
            engine.catch_up(height + 1);
        }
        Ok(engine)
    }

    fn consenters(&self) -> &Arc<ConsenterSet> {
        &self.cutter.applied.consenters
    }

    fn others(&self) -> impl Iterator<Item = NodeId> {
        self.consenters().ids().filter(|id| *id != self.node)
    }

    fn is_current(&self) -> bool {
        matches!(&self.phase, Phase::Reading(session) if session.is_current())
    }

    fn has_loss(&self) -> bool {
        self.trouble.as_ref().is_some_and(Trouble::is_loss)
    }

    fn propose(&mut self, entry: Entry) -> Result<(), EngineError> {
        if !self.leading {
            return Err(EngineError::NotLeader { node: self.node, leader: None });
        }
        if let Change::To(next) = entry.change() {
            self.check_change(next).map_err(EngineError::Consenters)?;
        }
        let batch = self.outbox.accept(entry, &self.cutter.settled)?;
        if self.outbox.batches().len() == 1 {
            self.repeat_at = self.now.plus(self.options.timeout_ms);
        }
        if self.is_current() {
            self.append(Body::Batch(batch.to_bytes()));
        }
        Ok(())
    }

    fn append(&mut self, body: Body) {
        let (chain, nonce) = (self.cutter.chain.clone(), self.rng.draw());
        let record = Record { chain, nonce, body: Some(body) }.encode_to_vec();
        self.actions.push(Action::Partition(Request::Append(record.into())));
    }

    /// Whether an own batch was read back, or is void.
    fn is_past(&self, batch: &Batch) -> bool {
        self.cutter.marks.verdict(batch) == Verdict::Past
    }

    /// Appends the own batches that have not been read back.
    fn repeat(&mut self) {
        self.repeat_at = self.now.plus(self.options.timeout_ms);
        let unread = self.outbox.batches().filter(|batch| !self.is_past(batch));
        for batch in unread.map(|batch| batch.to_bytes()).collect::<Vec<_>>() {
            self.append(Body::Batch(batch));
        }
    }

    /// The origin of a batch has waited for its envelopes already, so it has the block cut at once.
    /// The others step in if it has failed.
    fn wish_to_cut(&mut self) {
        let (number, later) = (self.cutter.applied.height, self.now.plus(self.options.beat_ms()));
        let wish = self.wish.take().filter(|wish| wish.number == number);
        if self.cutter.origins().len() == 0 {
            return;
        }
        let mut wish = wish.unwrap_or(Wish { number, due: later, appended: false });
        let own = self.cutter.origins().any(|origin| origin == self.node);
        if wish.due <= self.now || (own && !wish.appended) {
            self.append(Body::Cut(number));
            wish = Wish { number, due: later, appended: true };
        }
        self.wish = Some(wish);
    }

    fn open(&mut self) {
        let reported = self.reports.values().map(|report| report.index).max().unwrap_or(0);
        let (session, request) = Session::open(self.rng.draw(), &self.cutter, reported);
        self.phase = Phase::Reading(session);
        self.actions.push(Action::Partition(request));
    }

    fn read(&mut self, ticket: u64, reply: Reply) {
        let Phase::Reading(session) = &mut self.phase else { return };
        if session.ticket != ticket {
            return;
        }
        let was_current = session.is_current();
        match session.take(reply, &mut self.cutter) {
            Ok(blocks) => blocks.into_iter().for_each(|formed| self.deliver(formed)),
            Err(trouble) => self.rest(trouble),
        }
        if self.is_current() && !was_current {
            self.trouble.take_if(|trouble| trouble.is_loss());
            self.repeat_at = self.now;
        }
        let appends = self.awaited.as_ref().is_none_or(|batch| self.is_past(batch));
        if self.is_current() && appends && self.interrupted.take().is_some() {
            (self.trouble, self.awaited) = (None, None);
            self.lead(true);
        }
    }

    pub(crate) fn deliver(&mut self, formed: Formed) {
        let Formed { block, batches, marks } = formed;
        let consenters = Arc::clone(&block.consenters);
        self.actions.push(Action::Deliver(Delivered { block, signatures: Vec::new() }));
        self.actions.extend(self.outbox.settle(&batches, &marks));
        if batches.iter().any(|batch| batch.origin == self.node) {
            self.repeat_at = self.now.plus(self.options.timeout_ms);
        }
        self.follow(&consenters);
    }

    /// Goes on among these consenters, or ends.
    fn follow(&mut self, consenters: &ConsenterSet) {
        self.reports.retain(|id, _| consenters.contains(*id));
        if !consenters.contains(self.node) {
            self.interrupt(Phase::Evicted);
            self.leading = false;
            self.actions.extend(self.outbox.give_up());
            self.actions.push(Action::Evicted);
        }
    }

    /// Stops reading.
    fn interrupt(&mut self, next: Phase) {
        if let Phase::Reading(_) = std::mem::replace(&mut self.phase, next) {
            self.actions.push(Action::Partition(Request::Close));
        }
        self.interrupted.get_or_insert(self.now);
        self.awaited = self.outbox.batches().find(|batch| !self.is_past(batch)).cloned();
        self.wish = None;
    }

    fn rest(&mut self, trouble: Trouble) {
        let transient = trouble.is_transient();
        let pause = if transient { self.options.beat_ms() } else { self.options.timeout_ms };
        self.interrupt(Phase::Resting { until: self.now.plus(pause) });
        if !transient {
            self.lead(false);
        }
        if trouble.is_loss() {
            // The consenters that this node knows may all be gone.
            self.actions.push(Action::LookAhead);
            self.report_at = self.now;
        }
        self.trouble = Some(trouble);
    }

    fn lead(&mut self, leading: bool) {
        if std::mem::replace(&mut self.leading, leading) != leading {
            let leader = leading.then_some(self.node);
            self.actions.push(Action::LeaderChanged { leader, term: TERM });
            self.actions.extend(leading.then_some(Action::Leading { term: TERM }));
        }
    }

    fn report(&mut self) {
        self.report_at = self.now.plus(self.options.beat_ms());
        let Applied { height, index, .. } = self.cutter.applied;
        let message = Bytes::from(Report { height, index, loss: self.has_loss() }.encode_to_vec());
        let sends = self.others().map(|to| Action::Send { to, message: message.clone() });
        self.actions.extend(sends.collect::<Vec<_>>());
    }

    fn hear(&mut self, from: NodeId, message: Bytes) -> Result<(), MessageError> {
        if !self.others().any(|other| other == from) {
            return Err(MessageError::UnknownSender);
        }
        if message.is_empty() {
            return Err(MessageError::Empty);
        }
        let report = Report::decode(message);
        let report = report.map_err(|error| MessageError::Undecodable(error.to_string()))?;
        self.reports.insert(from, report);
        if report.loss || self.has_loss() {
            self.catch_up(report.height);
        }
        Ok(())
    }

    /// Fetches blocks up to this height, unless it has them or is at it already.
    fn catch_up(&mut self, height: u64) {
        if height > self.cutter.applied.height && !matches!(self.phase, Phase::CatchingUp { .. }) {
            self.interrupt(Phase::CatchingUp { height });
            self.lead(false);
            self.actions.push(Action::CatchUp { from: Vec::new(), height });
        }
    }

    fn caught_up(&mut self, applied: Applied) -> Result<(), EngineError> {
        let (height, expected) = (applied.height, self.catching_up_to());
        if expected != Some(height) {
            return Err(EngineError::CatchUpMismatch { height, expected });
        }
        let consenters = Arc::clone(&applied.consenters);
        self.cutter = Cutter::behind(applied, self.options)
            .map_err(|error| EngineError::Broken { what: error.to_string() })?;
        self.actions.extend(self.outbox.settle(&[], &self.cutter.settled));
        (self.phase, self.trouble) = (Phase::Resting { until: self.now }, None);
        self.follow(&consenters);
        Ok(())
    }

    fn catching_up_to(&self) -> Option<u64> {
        if let Phase::CatchingUp { height } = self.phase { Some(height) } else { None }
    }

    fn opens_at(&self) -> Option<Millis> {
        match self.phase {
            Phase::Listening { .. } if self.reports.len() == self.others().count() => {
                Some(self.now)
            }
            Phase::Listening { until } | Phase::Resting { until } => Some(until),
            Phase::Reading(_) | Phase::CatchingUp { .. } | Phase::Evicted => None,
        }
    }

    fn resigns_at(&self) -> Option<Millis> {
        self.interrupted.filter(|_| self.leading).map(|since| since.plus(self.options.timeout_ms))
    }

    fn repeats_at(&self) -> Option<Millis> {
        (self.is_current() && self.outbox.batches().len() > 0).then_some(self.repeat_at)
    }

    fn reports_at(&self) -> Option<Millis> {
        let needed = self.consenters().len() > 1 && !matches!(self.phase, Phase::Evicted);
        needed.then_some(self.report_at)
    }

    fn is_due(&self, at: Option<Millis>) -> bool {
        at.is_some_and(|at| at <= self.now)
    }
}

impl Engine for KafkaEngine {
    fn receive(&mut self, now: Millis, event: Event) -> Result<(), EngineError> {
        self.now = self.now.max(now);
        if let Phase::Evicted = self.phase {
            return Err(EngineError::Evicted { node: self.node });
        }
        match event {
            Event::Propose(entry) => self.propose(entry)?,
            Event::Partition { ticket, reply } => self.read(ticket, reply),
            Event::Message { from, message } => {
                let heard = self.hear(from, message);
                heard.map_err(|reason| EngineError::BadMessage { from, reason })?;
            }
            Event::Outdated { height } if self.has_loss() => self.catch_up(height),
            Event::CaughtUp { applied } => self.caught_up(applied)?,
            Event::Tick
            | Event::Outdated { .. }
            | Event::Unreachable { .. }
            | Event::TransferLeadership { .. }
            | Event::Suspected { .. } => {}
            answer => return Err(answer.unsolicited()),
        }
        Ok(())
    }

    /// What is due is done here, once for all the records that came together.
    fn drain(&mut self) -> Vec<Action> {
        if self.is_due(self.reports_at()) {
            self.report();
        }
        if self.is_due(self.opens_at()) {
            self.open();
        }
        if self.is_due(self.resigns_at()) {
            self.lead(false);
        }
        if self.is_due(self.repeats_at()) {
            self.repeat();
        }
        if self.is_current() {
            self.wish_to_cut();
        }
        std::mem::take(&mut self.actions)
    }

    fn wakeup(&self) -> Option<Millis> {
        let wish = self.wish.map(|wish| wish.due);
        let times =
            [self.reports_at(), self.opens_at(), self.resigns_at(), self.repeats_at(), wish];
        times.into_iter().flatten().min()
    }

    fn properties(&self) -> Properties {
        let election_timeout_ms = self.options.timeout_ms;
        Properties { durable_log: false, election_timeout_ms, leaderless: true }
    }

    fn status(&self) -> Status {
        let Applied { index, height, .. } = self.cutter.applied;
        Status {
            node: self.node,
            role: match self.phase {
                Phase::Evicted => Role::Evicted,
                _ if self.leading => Role::Leader,
                _ => Role::Follower,
            },
            term: TERM,
            leader: self.leading.then_some(self.node),
            accepts_proposals: self.leading && self.outbox.check_room().is_ok(),
            committed: index,
            applied: index,
            height,
            last_index: self.cutter.next,
            first_index: index.saturating_add(1),
            in_flight: self.outbox.batches().len(),
            catching_up_to: self.catching_up_to(),
            leaderless_since: self.interrupted.filter(|_| !self.leading),
            followers: BTreeMap::new(),
            consenters: Arc::clone(self.consenters()),
            leaving: Vec::new(),
        }
    }

    fn trouble(&self) -> Option<String> {
        self.trouble.as_ref().filter(|_| !self.leading).map(ToString::to_string)
    }

    /// No quorum is at stake: one consenter is enough.
    fn check_change(&self, next: &ConsenterSet) -> Result<(), ConsenterSetError> {
        self.consenters().difference(next).map(|_| ())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::testing::restore;

    fn engine(start: Start) -> KafkaEngine {
        let consenters = ConsenterSet::genesis(&["a".into(), "b".into()]).unwrap();
        let applied = Applied::genesis(consenters);
        restore(Spec { node: 1, applied, records: Vec::new(), start, seed: 1, now: Millis(0) })
            .unwrap()
    }

    #[test]
    fn a_consenter_that_lost_its_disk_fetches_a_block_before_it_reads() {
        let mut engine = engine(Start::Rejoin);
        engine.receive(Millis(60_000), Event::Tick).unwrap();
        let mut actions = engine.drain();
        actions.retain(|action| !matches!(action, Action::Send { .. }));
        assert_eq!(actions, [Action::CatchUp { from: Vec::new(), height: 2 }]);
    }

    proptest! {
        #[test]
        fn no_message_causes_a_panic(bytes: Vec<u8>, height: u64, index: u64, loss: bool) {
            let mut engine = engine(Start::Bootstrap);
            for message in [bytes, Report { height, index, loss }.encode_to_vec()] {
                let _ = engine.receive(Millis(0), Event::Message { from: 2, message: message.into() });
                engine.drain();
            }
        }
    }
}
