//! When elections take place: timeouts with a random part, campaigns right after a start, and
//! leaders that commit too late. Pure values; the engine applies them.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use raft::{Raft, StateRole};

use super::log::Log;
use super::options::Options;
use weft_engine::consenter_set::ConsenterSet;
use weft_engine::engine::Start;
use weft_engine::link::transfer_ms;
use weft_engine::rng::Rng;
use weft_engine::units::{Index, Millis, NodeId};

/// The part of the `raft` crate's state that a drawn timeout belongs to: term, role and leader.
type State = (u64, StateRole, NodeId);

fn is_campaigning(role: StateRole) -> bool {
    matches!(role, StateRole::Candidate | StateRole::PreCandidate)
}

/// The election timeout. It is drawn here and not by the `raft` crate, whose generator cannot be
/// replayed.
#[derive(Debug)]
pub(super) struct Timeout {
    rng: Rng,
    /// The state for which it was drawn; `None` before the first draw.
    drawn_for: Option<State>,
    ticks: usize,
    /// When this node began to campaign, until it knows a leader.
    asked: Option<Millis>,
    /// The milliseconds from then to each node's first answer.
    round_trips: BTreeMap<NodeId, u64>,
}

impl Timeout {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            rng: Rng::new(seed),
            drawn_for: None,
            ticks: 0,
            asked: None,
            round_trips: BTreeMap::new(),
        }
    }

    /// Notes a node's answer to a pre-vote.
    pub(super) fn on_pre_vote(&mut self, from: NodeId, now: Millis) {
        if let Some(asked) = self.asked {
            self.round_trips.entry(from).or_insert(now.since(asked));
        }
    }

    /// The timeout in ticks of the `raft` crate.
    pub(super) fn ticks(&self) -> usize {
        self.ticks
    }

    /// A number from the same generator.
    pub(super) fn draw(&mut self, range: Range<u64>) -> u64 {
        self.rng.range(range.start, range.end)
    }

    /// Draws a timeout if the `raft` crate drew one, and sets it there.
    pub(super) fn redraw(&mut self, options: &Options, raft: &mut Raft<Log>, now: Millis) {
        if is_campaigning(raft.state) {
            self.asked.get_or_insert(now);
        } else if raft.leader_id != raft::INVALID_ID && self.asked.take().is_some() {
            self.round_trips.clear();
        }
        let (before, state) = (self.drawn_for, (raft.term, raft.state, raft.leader_id));
        let just_reset = raft.election_elapsed == 0;
        if before != Some(state) {
            let low = options.fine_election_ticks() as u64;
            let high = options.fine_max_election_ticks() as u64;
            self.drawn_for = Some(state);
            self.ticks = self.rng.range(low, high) as usize;
        }
        raft.set_randomized_election_timeout(self.ticks);
        let lost = before.is_some_and(|(term, role, _)| {
            is_campaigning(role) && state == (term, StateRole::Follower, raft::INVALID_ID)
        });
        if just_reset && (lost || is_campaigning(state.1)) {
            self.shorten_backoff(options, raft);
        }
    }

    /// Repeats a vote that was split or unanswered before a whole timeout has passed: the node
    /// already knows that there is no leader. A new campaign voids the votes of the last one, so a
    /// candidate also waits for their round trip. Its random part grows too: candidates that begin
    /// within half a round trip of each other split the vote again.
    fn shorten_backoff(&mut self, options: &Options, raft: &mut Raft<Log>) {
        let timeout = options.fine_election_ticks() as u64;
        let slowest =
            self.round_trips.values().max().filter(|_| raft.state == StateRole::Candidate);
        let round_trip = slowest.map_or(0, |ms| ms / options.fine_tick_ms());
        let wait =
            self.rng.range(timeout / 6 + round_trip, timeout * 2 / 5 + 2 * round_trip) as usize;
        raft.election_elapsed = self.ticks.saturating_sub(wait.max(1));
    }
}

/// Campaigns right after a start, before the election timeout: in a cluster that starts, one node
/// has to begin, and nobody has to wait for a leader that never was. Pre-vote keeps a leader that
/// there is in office.
#[derive(Debug)]
pub(super) struct EarlyCampaign {
    next: Millis,
    until: Millis,
}

impl EarlyCampaign {
    /// Time between two attempts, milliseconds.
    const INTERVAL: u64 = 100;

    /// Early campaigns of the one node that has to begin: the sole consenter, or the first one
    /// unless it has to rejoin.
    pub(super) fn new(
        options: &Options,
        node: NodeId,
        consenters: &ConsenterSet,
        start: Start,
        now: Millis,
    ) -> Option<Self> {
        let first = consenters.ids().min() == Some(node) && start != Start::Rejoin;
        let begins = first || consenters.len() == 1;
        let until = now.plus(options.early_campaign_ms);
        (begins && options.early_campaign_ms > 0).then_some(Self { next: now, until })
    }

    /// When the next attempt is due.
    pub(super) fn next(&self) -> Millis {
        self.next
    }

    /// Whether it is time for no more attempts.
    pub(super) fn is_over(&self, now: Millis) -> bool {
        self.until <= now
    }

    /// Whether an attempt is due; schedules the next one.
    pub(super) fn is_due(&mut self, now: Millis) -> bool {
        let due = self.next <= now;
        if due {
            self.next = now.plus(Self::INTERVAL);
        }
        due
    }
}

/// How late a leader's entries get committed.
#[derive(Debug, Default)]
pub(super) struct Lateness {
    committed: Index,
    /// When the commit index last advanced.
    advanced: Millis,
    ends: VecDeque<End>,
}

/// An end of the log that is not committed.
#[derive(Debug)]
struct End {
    index: Index,
    reached: Millis,
    /// The uncommitted bytes at that time, which travel before it.
    bytes: usize,
}

/// What a leader has not committed.
pub(super) struct Backlog {
    pub committed: Index,
    pub last: Index,
    pub bytes: usize,
    /// Whether throughput is the limit.
    pub is_much: bool,
}

impl Lateness {
    /// Records a leader's backlog. Returns the milliseconds that its oldest entry has waited beyond
    /// the time of a slow link; for much data, at most those since the last commit.
    pub(super) fn record(&mut self, now: Millis, backlog: &Backlog) -> u64 {
        let Backlog { committed, last, bytes, is_much } = *backlog;
        if committed != self.committed {
            (self.committed, self.advanced) = (committed, now);
        }
        while self.ends.front().is_some_and(|end| end.index <= committed) {
            self.ends.pop_front();
        }
        if last > self.ends.back().map_or(committed, |end| end.index) {
            self.ends.push_back(End { index: last, reached: now, bytes });
        }
        let Some(oldest) = self.ends.front() else { return 0 };
        let since = if is_much { oldest.reached.max(self.advanced) } else { oldest.reached };
        now.since(since).saturating_sub(transfer_ms(bytes.max(oldest.bytes)))
    }
}
