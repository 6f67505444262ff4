//! The acceptor: promises and votes. The caller syncs both before it sends an answer.

use crate::ballot::Ballot;
use crate::log::Log;
use crate::message::Promise;
use crate::value::{Slot, Value, Vote, page};

/// One acceptor for all slots. Its votes are in the [`Log`].
#[derive(Debug)]
pub(crate) struct Acceptor {
    promised: Ballot,
    seen: Ballot,
}

impl Acceptor {
    pub fn new(promised: Ballot, seen: Ballot) -> Self {
        Self { promised, seen }
    }

    /// It accepts no proposal below this ballot.
    pub fn promised(&self) -> Ballot {
        self.promised
    }

    /// The highest ballot that it knows of.
    pub fn seen(&self) -> Ballot {
        self.seen
    }

    /// Notes a ballot without promising anything.
    pub fn see(&mut self, ballot: Ballot) {
        self.seen = self.seen.max(ballot);
    }

    /// Promises this ballot unless a higher one is promised. Whether it did.
    pub fn promise(&mut self, ballot: Ballot) -> bool {
        self.see(ballot);
        self.promised = self.promised.max(ballot);
        self.promised == ballot
    }

    /// Phase 1b: promises, and reports up to `bytes` of its votes from slot `from` on (P2c).
    pub fn prepare(
        &mut self,
        log: &Log,
        ballot: Ballot,
        from: Slot,
        bytes: usize,
    ) -> Option<Promise> {
        self.promise(ballot).then(|| {
            let open = log.since(from.max(log.chosen() + 1));
            let votes: Vec<Vote> = page(open, |vote| vote.value.size(), bytes).cloned().collect();
            let more = votes.last().is_some_and(|vote| vote.slot < log.last());
            Promise { from, votes, more }
        })
    }

    /// Phase 2b: accepts proposals for the slots from `first` on, unless it has promised a higher
    /// ballot (P1a). Whether it did.
    pub fn accept(&mut self, log: &mut Log, ballot: Ballot, first: Slot, values: &[Value]) -> bool {
        if !self.promise(ballot) {
            return false;
        }
        for (slot, value) in (first..).zip(values) {
            let repeated = log.get(slot).is_some_and(|vote| vote.ballot == ballot);
            // A vote in a chosen slot is never reported, so it need not be stored.
            if slot > log.chosen() && !repeated {
                log.put(Vote { slot, ballot, value: value.clone() });
            }
        }
        true
    }
}
