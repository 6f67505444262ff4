//! The log in memory: a snapshot, the chosen values behind it without a gap, then votes with gaps.

use std::collections::{BTreeMap, BTreeSet};

use crate::value::{Slot, Snapshot, Value, Vote};

/// What the acceptor and the learner of one consenter share.
#[derive(Debug)]
pub(crate) struct Log {
    base: Snapshot,
    chosen: Slot,
    votes: BTreeMap<Slot, Vote>,
    bytes: usize,
    /// The slots whose records are out of date.
    changed: BTreeSet<Slot>,
}

impl Log {
    /// A log whose votes are on disk.
    pub fn new(base: Snapshot, chosen: Slot, votes: BTreeMap<Slot, Vote>) -> Self {
        let bytes = votes.values().map(|vote| vote.value.size()).sum();
        Self { base, chosen, votes, bytes, changed: BTreeSet::new() }
    }

    /// The part that was dropped.
    pub fn base(&self) -> Snapshot {
        self.base
    }

    /// All slots up to this one are known as chosen.
    pub fn chosen(&self) -> Slot {
        self.chosen
    }

    /// The highest slot with a vote or a chosen value.
    pub fn last(&self) -> Slot {
        self.votes.last_key_value().map_or(self.chosen, |(slot, _)| *slot)
    }

    pub fn count(&self) -> u64 {
        self.votes.len() as u64
    }

    pub fn bytes(&self) -> usize {
        self.bytes
    }

    pub fn get(&self, slot: Slot) -> Option<&Vote> {
        self.votes.get(&slot)
    }

    /// The votes from this slot on.
    pub fn since(&self, slot: Slot) -> impl Iterator<Item = &Vote> {
        self.votes.range(slot..).map(|(_, vote)| vote)
    }

    /// The chosen values from this slot on, which lies behind the base.
    pub fn chosen_since(&self, slot: Slot) -> impl Iterator<Item = &Value> {
        self.since(slot).take_while(|vote| vote.slot <= self.chosen).map(|vote| &vote.value)
    }

    /// The votes from this slot on, for a planted bug to change.
    #[cfg(feature = "sim")]
    pub fn since_mut(&mut self, slot: Slot) -> impl Iterator<Item = &mut Vote> {
        self.votes.range_mut(slot..).map(|(_, vote)| vote)
    }

    /// Replaces the vote in a slot that is not known as chosen.
    pub fn put(&mut self, vote: Vote) {
        debug_assert!(vote.slot > self.chosen);
        self.bytes += vote.value.size();
        self.changed.insert(vote.slot);
        self.bytes -= self.votes.insert(vote.slot, vote).map_or(0, |old| old.value.size());
    }

    /// Marks the value in the slot behind the chosen ones as chosen.
    pub fn choose_next(&mut self) {
        self.chosen += 1;
        debug_assert!(self.votes.contains_key(&self.chosen));
    }

    /// Drops all slots of a later snapshot.
    pub fn truncate(&mut self, base: Snapshot) {
        debug_assert!(base.slot >= self.base.slot);
        let kept = self.votes.split_off(&(base.slot + 1));
        for (slot, vote) in std::mem::replace(&mut self.votes, kept) {
            self.bytes -= vote.value.size();
            self.changed.insert(slot);
        }
        (self.base, self.chosen) = (base, self.chosen.max(base.slot));
    }

    /// The slots that changed since the last call.
    pub fn take_changed(&mut self) -> BTreeSet<Slot> {
        std::mem::take(&mut self.changed)
    }
}
