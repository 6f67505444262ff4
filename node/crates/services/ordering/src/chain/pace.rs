//! The time between two blocks that are cut before they are full. Pure.
//!
//! Every block costs every node signatures, syncs and wake-ups: as much as three transactions. So a
//! single envelope is cut at once, and blocks grow with the load, of which there are two signs.
//!
//! - *Many envelopes.* Each one in a block lengthens the pace a little, so few clients hardly wait.
//! - *Old envelopes.* An orderer cannot see that the peers are saturated, but transactions then queue
//!   before they are endorsed, some longer than others. When a longer pace leaves the peers idle, the
//!   queues shrink, and the pace with them.
//!
//! An envelope's age is by its client's clock. So only differences between recent ages count: a late
//! clock, a distant client and a slow contract add the same to all (as in LEDBAT, RFC 6817, 2.4.2).
//! Clients that differ in these can cost each other [`LONGEST`] at most.
//!
//! Transactions on hot keys are old for another reason: gateways hold them back until a block is
//! committed, so a longer pace would make them older still. They are known by having read a block
//! that is younger than their proposal.

use std::collections::VecDeque;

/// The base of the pace after a block of several envelopes, milliseconds.
const SHORTEST: u64 = 5;
/// The longest that follows from the number of envelopes, each of which adds a millisecond.
const BUSY: u64 = 25;
/// The longest of all.
const LONGEST: u64 = 100;
/// Blocks whose ages are compared.
const WINDOW: usize = 32;
/// An envelope that is older was signed ahead, and says nothing about the load.
const STALE: u64 = 5000;

/// Blocks for which ages are ignored after a transaction that was held back.
const HOT_BLOCKS: u32 = 16;

/// The first envelope of a batch.
#[derive(Debug, Clone, Copy)]
pub struct Sample {
    /// Milliseconds since its proposal was made.
    pub age: u64,
    /// The newest block that wrote a key which it has read.
    pub newest_read: Option<u64>,
}

/// What is known of the load. All times are milliseconds.
#[derive(Debug, Default)]
pub struct Pace {
    /// Envelopes in the last block.
    envelopes: u64,
    /// Those of the first envelopes of the last blocks.
    ages: VecDeque<u64>,
    /// How much longer than the quickest of them most have queued, and the newest too.
    queued: u64,
    /// The chain's height when the last blocks began, with the time; the newest first.
    heights: VecDeque<(u64, u64)>,
    /// What is left of [`HOT_BLOCKS`].
    hot_blocks: u32,
}

impl Pace {
    /// A block's first envelope has arrived, and the chain has `height` blocks.
    pub fn began(&mut self, sample: Sample, height: u64, now: u64) {
        self.hot_blocks = match self.was_held_back(sample, now) {
            true => HOT_BLOCKS,
            false => self.hot_blocks.saturating_sub(1),
        };
        self.heights.truncate(WINDOW - 1);
        self.heights.push_front((height, now));
        self.queued = 0;
        let age = sample.age;
        if age < STALE && self.hot_blocks == 0 {
            self.ages.truncate(WINDOW - 1);
            self.ages.push_front(age);
            let mut sorted = Vec::from(self.ages.clone());
            sorted.sort_unstable();
            self.queued = age.min(sorted[sorted.len() / 2]) - sorted[0];
        }
    }

    fn was_held_back(&self, sample: Sample, now: u64) -> bool {
        let Some(block) = sample.newest_read else { return false };
        let before_block = self.heights.iter().find(|(height, _)| *height <= block);
        before_block.is_some_and(|(_, at)| now.saturating_sub(*at) < sample.age)
    }

    /// A block of this many envelopes was cut.
    pub fn cut(&mut self, envelopes: usize) {
        self.envelopes = envelopes as u64;
    }

    /// The time from the last cut to the next. The quickest envelope has queued too, hence the factor.
    pub fn get(&self) -> u64 {
        let busy = match self.envelopes {
            0 | 1 => 0,
            several => SHORTEST.saturating_add(several - 1).min(BUSY),
        };
        busy.max((2 * self.queued).min(LONGEST))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The pace after blocks of one envelope each, of these ages.
    fn after(ages: impl IntoIterator<Item = u64>) -> u64 {
        let mut pace = Pace::default();
        ages.into_iter().for_each(|age| pace.began(Sample { age, newest_read: None }, 1, 0));
        pace.cut(1);
        pace.get()
    }

    #[test]
    fn blocks_wait_while_envelopes_queue() {
        assert_eq!([3, 22, 900].map(|age| after([2, age, age])), [2, 40, LONGEST]);
        assert_eq!(after([2, 900, 900, 900, 3]), 2, "the queue is gone");
        assert_eq!(after([2, 3, 2, 900]), 2, "one slow transaction is no queue");
    }

    #[test]
    fn a_late_clock_is_no_queue() {
        assert_eq!(after([3000, 3001, 3002]), 2);
        assert_eq!(after([2].into_iter().chain([3000; WINDOW])), 0);
        assert_eq!(after([2, 60_000, 60_000]), 0);
    }

    #[test]
    fn blocks_do_not_wait_for_transactions_that_wait_for_blocks() {
        let after_reading = |block| {
            let mut pace = Pace::default();
            for (height, age) in [(7, 2), (8, 900), (9, 900)] {
                pace.began(Sample { age, newest_read: Some(block) }, height, height * 10);
            }
            pace.get()
        };
        assert_eq!(after_reading(3), LONGEST);
        assert_eq!(after_reading(8), 0);
    }
}
