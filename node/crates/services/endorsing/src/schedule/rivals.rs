//! Gateways that want the same keys take the lead in turn.
//!
//! A block frees keys at all gateways at once, and each would wake a waiter for them. So only one
//! does. The others give it a head start, in which its claims arrive. Block numbers are the clock
//! that they share.

use std::collections::BTreeMap;

use weft_types::BlockNumber;

use super::entry::{GatewayId, Millis};

/// Blocks for which a gateway leads.
const TERM_BLOCKS: u64 = 16;
/// A gateway stays a rival for so long after it last took a key that was wanted here.
const MEMORY_MS: Millis = 2000;
const MAX_RIVALS: usize = 32;
const SHORTEST_HEAD_START_MS: Millis = 10;
const LONGEST_HEAD_START_MS: Millis = 500;
/// The average is of about so many endorsements.
const SMOOTHING: u64 = 8;

#[derive(Debug)]
pub(super) struct Rivals {
    own: GatewayId,
    last_seen: BTreeMap<GatewayId, Millis>,
    /// The average time from a wake-up to the answer, times [`SMOOTHING`].
    endorsing: Millis,
    /// The time that a transaction spends between nodes.
    transit: Millis,
}

impl Rivals {
    pub fn new(own: GatewayId) -> Self {
        Self { own, last_seen: BTreeMap::new(), endorsing: 0, transit: 0 }
    }

    pub fn set_transit(&mut self, transit: Millis) {
        self.transit = transit;
    }

    pub fn add(&mut self, gateway: GatewayId, now: Millis) {
        self.last_seen.insert(gateway, now);
        if self.last_seen.len() > MAX_RIVALS {
            self.last_seen.pop_last();
        }
    }

    /// Whether this gateway is the first to take the keys that a block frees.
    pub fn leads(&mut self, block: BlockNumber, now: Millis) -> bool {
        self.last_seen.retain(|_, seen| now < *seen + MEMORY_MS + self.transit);
        let rank = self.last_seen.range(..self.own).count() as u64;
        block / TERM_BLOCKS % (self.last_seen.len() as u64 + 1) == rank
    }

    pub fn on_endorsed(&mut self, took: Millis) {
        self.endorsing = self.endorsing - self.endorsing / SMOOTHING + took;
    }

    /// A rival is taken to be at least half as fast as this gateway.
    pub fn head_start(&self) -> Millis {
        let longest = LONGEST_HEAD_START_MS + self.transit / 2;
        (2 * self.endorsing / SMOOTHING).clamp(SHORTEST_HEAD_START_MS, longest)
    }
}
