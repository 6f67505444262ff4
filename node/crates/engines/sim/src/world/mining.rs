//! Miners that hash for real under virtual time, and runs in which ledgers may fork.

use super::{What, World};
use crate::clock::HASH_MS;
use weft_engine::engine::Event;
use weft_engine::entry::Entry;
use weft_engine::mining::{Mining, Puzzle};
use weft_engine::units::NodeId;

impl World {
    pub(super) fn mine(&mut self, node: NodeId, puzzle: Option<Puzzle>) {
        let Some(life) = self.nodes.get(&node).map(|node| node.life) else { return };
        if self.puzzles.insert((node, life), puzzle).is_none() {
            self.at(HASH_MS, What::Hash { node, life });
        }
    }

    pub(super) fn hash(&mut self, node: NodeId, life: u64) {
        let puzzle = self.puzzles.remove(&(node, life)).flatten();
        let Some(mut puzzle) = puzzle.filter(|_| self.is_life(node, life)) else { return };
        let runs = self.nodes.get(&node).is_some_and(|node| !node.paused);
        match runs.then(|| puzzle.attempt(1)).flatten() {
            Some(nonce) => self.give(node, Event::Mined { ticket: puzzle.ticket, nonce }),
            None => self.mine(node, Some(puzzle)),
        }
    }

    /// The figures of a running engine that mines.
    #[must_use]
    pub fn mining(&self, id: NodeId) -> Option<Mining> {
        self.nodes.get(&id)?.engine.as_ref()?.mining()
    }

    /// From now on ledgers may differ and engines may stop. Each ledger still has to grow in order;
    /// the caller checks the rest, with [`Self::halt_of`] and [`Self::blocks_of`].
    pub fn allow_forks(&mut self) {
        self.halts.get_or_insert_default();
    }

    pub(super) fn allows_forks(&self) -> bool {
        self.halts.is_some()
    }

    /// Why a node's engine stopped or did not start the last time.
    #[must_use]
    pub fn halt_of(&self, id: NodeId) -> Option<&str> {
        self.halts.as_ref()?.get(&id).map(String::as_str)
    }

    /// Ends a process whose engine has failed.
    pub(super) fn halt(&mut self, id: NodeId, error: String) {
        self.halts.get_or_insert_default().insert(id, error);
        self.stop(id);
    }

    /// Whether a node's ledger has an entry, in a run without a common record.
    pub(super) fn is_on_fork(&self, id: NodeId, entry: &Entry) -> bool {
        let has = |block: &Entry| entry.envelopes.iter().all(|one| block.envelopes.contains(one));
        self.allows_forks() && self.entries_of(id).iter().any(has)
    }

    /// A removed orderer goes on as a follower, and serves its ledger. Miners rely on that: no quorum
    /// holds a block before one of them delivers it, so the removed one may be the only one to have it.
    pub(super) fn serves_after_removal(&self, source: NodeId, id: NodeId) -> bool {
        self.is_removed(source) && self.mining(id).is_some()
    }

    /// Whether the hashes of a real ledger would let a node fetch blocks from `source`.
    pub(super) fn continues(&self, source: NodeId, id: NodeId) -> bool {
        let ledger = |id| self.nodes.get(&id).map_or(&[][..], |node| node.disk.ledger());
        !self.allows_forks() || ledger(source).starts_with(ledger(id))
    }
}
