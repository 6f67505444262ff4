//! The proposer of one ballot: what it may propose, and when that is chosen.

use std::collections::{BTreeMap, BTreeSet};

use weft_engine::{ConsenterSet, NodeId};

use crate::ballot::Ballot;
use crate::message::Promise;
use crate::value::{Slot, Value, Vote};

/// Whether those that `agree` are a majority of the acceptors.
pub(crate) fn majority(acceptors: &ConsenterSet, agree: impl Fn(NodeId) -> bool) -> bool {
    acceptors.ids().filter(|id| agree(*id)).count() >= acceptors.quorum()
}

/// One ballot, for all slots from `next` on.
#[derive(Debug)]
pub(crate) struct Proposer {
    ballot: Ballot,
    /// The first slot without a proposal that is not known as chosen.
    next: Slot,
    reports: BTreeMap<NodeId, Report>,
    /// For slots from `next` on, the highest-numbered proposal that was reported.
    reported: BTreeMap<Slot, Vote>,
    /// The proposals that are not yet chosen, with the acceptors that voted for them.
    open: BTreeMap<Slot, BTreeSet<NodeId>>,
}

/// How far an acceptor has answered phase 1.
#[derive(Clone, Copy, Debug, Default)]
struct Report {
    /// It reports no votes up to this slot, as it knows them as chosen.
    chosen: Slot,
    /// Its votes are known below this slot; [`Slot::MAX`] if all are.
    until: Slot,
}

impl Proposer {
    pub fn new(ballot: Ballot, next: Slot) -> Self {
        let (reports, reported, open) = Default::default();
        Self { ballot, next, reports, reported, open }
    }

    pub fn ballot(&self) -> Ballot {
        self.ballot
    }

    pub fn next(&self) -> Slot {
        self.next
    }

    /// The highest slot with a reported value that is yet to be proposed, or 0.
    pub fn last_reported(&self) -> Slot {
        self.reported.last_key_value().map_or(0, |(slot, _)| *slot)
    }

    /// Whether all its proposals are chosen.
    pub fn is_idle(&self) -> bool {
        self.open.is_empty()
    }

    /// Whether this acceptor's promise counts for the next slot, and so for all later ones.
    pub fn has_promise(&self, acceptor: NodeId) -> bool {
        let counts = |report: &Report| report.until == Slot::MAX && report.chosen < self.next;
        self.reports.get(&acceptor).is_some_and(counts)
    }

    /// Whether phase 1 is complete with these acceptors.
    pub fn is_prepared(&self, acceptors: &ConsenterSet) -> bool {
        majority(acceptors, |id| self.has_promise(id))
    }

    /// Phase 1a: the slot from which this acceptor has yet to report.
    pub fn prepare(&self, acceptor: NodeId) -> Slot {
        let until = self.reports.get(&acceptor).map(|report| report.until);
        until.filter(|until| *until != Slot::MAX).unwrap_or_default().max(self.next)
    }

    /// Takes the promise of an acceptor that knows the slots up to `chosen`. Whether it was news.
    pub fn promised(&mut self, acceptor: NodeId, chosen: Slot, promise: Promise) -> bool {
        let Promise { from, votes, more } = promise;
        let until = votes.last().filter(|_| more).map_or(Slot::MAX, |vote| vote.slot + 1);
        let report = self.reports.entry(acceptor).or_default();
        if from > report.until.max(self.next) || until <= report.until {
            return false;
        }
        *report = Report { chosen: chosen.max(report.chosen), until };
        for vote in votes.into_iter().filter(|vote| vote.slot >= self.next) {
            if self.reported.get(&vote.slot).is_none_or(|known| known.ballot < vote.ballot) {
                self.reported.insert(vote.slot, vote);
            }
        }
        true
    }

    /// Passes over slots that were learned from others.
    pub fn skip(&mut self, chosen: Slot) {
        if chosen >= self.next {
            debug_assert!(self.is_idle());
            self.next = chosen + 1;
            self.reported = self.reported.split_off(&self.next);
        }
    }

    /// The value for the next slot that P2c demands, or a no-op if it demands none.
    pub fn recover(&mut self) -> Value {
        self.reported.remove(&self.next).map(|vote| vote.value).unwrap_or_default()
    }

    /// Phase 2a: takes the next slot for a proposal.
    pub fn propose(&mut self) -> Slot {
        debug_assert!(!self.reported.contains_key(&self.next), "P2c");
        self.open.insert(self.next, BTreeSet::new());
        self.next += 1;
        self.next - 1
    }

    /// Counts an acceptor's votes for `count` slots from `first` on.
    pub fn accepted(&mut self, acceptor: NodeId, first: Slot, count: u64) {
        for (_, voters) in self.open.range_mut(first..first + count) {
            voters.insert(acceptor);
        }
    }

    /// The first open slot without this acceptor's vote.
    pub fn missing(&self, acceptor: NodeId) -> Option<Slot> {
        self.open.iter().find(|(_, voters)| !voters.contains(&acceptor)).map(|(slot, _)| *slot)
    }

    /// Closes the first open slot if a majority has accepted its proposal: that value is chosen.
    pub fn take_chosen(&mut self, acceptors: &ConsenterSet) -> Option<Slot> {
        let first = self.open.first_entry()?;
        majority(acceptors, |id| first.get().contains(&id)).then(|| first.remove_entry().0)
    }
}
