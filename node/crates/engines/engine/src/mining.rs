//! What an engine that mines asks of the orderer, and what it reports.

use std::ops::RangeInclusive;

use bytes::Bytes;

/// A search for a nonce. It brings its own test, so the miner knows no format and no hash function.
#[derive(Clone, Debug)]
pub struct Puzzle {
    /// Identifies it in [`Event::Mined`](crate::Event::Mined).
    pub ticket: u64,
    /// What is hashed.
    pub header: Bytes,
    /// Returns the first of the nonces that solves the header, at one hash for each. Pure.
    pub search: fn(&[u8], RangeInclusive<u32>) -> Option<u32>,
    /// The next nonce to try.
    pub nonce: u32,
}

impl Puzzle {
    /// Tries the next nonces: this many, and at least one. Returns the solution, if one is among them.
    pub fn attempt(&mut self, hashes: u32) -> Option<u32> {
        let last = self.nonce.saturating_add(hashes.saturating_sub(1));
        let found = (self.search)(&self.header, self.nonce..=last);
        self.nonce = found.unwrap_or(last).wrapping_add(1);
        found
    }
}

impl PartialEq for Puzzle {
    fn eq(&self, other: &Self) -> bool {
        (self.ticket, &self.header, self.nonce) == (other.ticket, &other.header, other.nonce)
    }
}

impl Eq for Puzzle {}

/// The figures of an engine that mines, since its start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Mining {
    /// The expected number of hashes for the next block.
    pub difficulty: u64,
    /// Valid blocks of all miners, empty ones included.
    pub blocks: u64,
    /// Those that this node mined.
    pub mined: u64,
    /// Those of all miners that a delivery left on a side branch.
    pub orphaned: u64,
    /// The most blocks that left the heaviest chain at once.
    pub deepest_reorganization: u64,
}
