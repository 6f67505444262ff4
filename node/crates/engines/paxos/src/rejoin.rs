//! The quarantine of an acceptor that lost its log. The crate's page has the argument.

use std::collections::BTreeMap;

use weft_engine::{ConsenterSet, NodeId};

use crate::ballot::{self, Ballot};
use crate::message::Seen;
use crate::proposer::majority;
use crate::value::Slot;

/// The steps of a return. After a restart they begin again.
#[derive(Debug)]
pub(crate) enum Quarantine {
    /// It asks for the highest ballot. The nonce keeps out answers from before the loss. Each answer
    /// comes with the slots that its sender knows as chosen.
    Asking { nonce: u64, answers: BTreeMap<NodeId, (Ballot, Slot)> },
    /// It has promised the barrier, and waits for a leader beyond it.
    Barred,
    /// That leader has recovered the slots up to this one.
    Learning(Slot),
}

impl Quarantine {
    pub fn new(nonce: u64) -> Self {
        Self::Asking { nonce, answers: BTreeMap::new() }
    }

    /// The nonce, while forgotten promises may be higher than the present one.
    pub fn asks(&self) -> Option<u64> {
        if let Self::Asking { nonce, .. } = self { Some(*nonce) } else { None }
    }

    pub fn answered(&mut self, from: NodeId, chosen: Slot, seen: Seen) {
        if let Self::Asking { nonce, answers } = self
            && *nonce == seen.nonce
        {
            answers.entry(from).or_insert((seen.ballot, chosen));
        }
    }

    /// The barrier to promise, once a majority has answered. An answer counts when this node has
    /// `applied` what its sender knew: before that, `acceptors` may be out of date.
    pub fn barrier(&mut self, acceptors: &ConsenterSet, applied: Slot) -> Option<Ballot> {
        let Self::Asking { answers, .. } = self else { return None };
        let counts = |id| answers.get(&id).is_some_and(|(_, chosen)| *chosen <= applied);
        let highest = answers.values().map(|(ballot, _)| *ballot).max();
        let highest = highest.filter(|_| majority(acceptors, counts))?;
        *self = Self::Barred;
        // No proposer has the id 0.
        Some(ballot::after(highest, 0))
    }

    /// A leader that this acceptor follows has recovered the slots up to `chosen`.
    pub fn recovered(&mut self, chosen: Slot) {
        if matches!(self, Self::Barred) {
            *self = Self::Learning(chosen);
        }
    }

    pub fn is_over(&self, chosen: Slot) -> bool {
        matches!(self, Self::Learning(slot) if *slot <= chosen)
    }
}
