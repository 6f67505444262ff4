//! The time between two blocks that are cut because nothing is in flight. Pure.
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

use std::collections::VecDeque;

/// The shortest pace, milliseconds.
const SHORTEST: u64 = 5;
/// The longest that follows from the number of envelopes, each of which adds a millisecond.
const BUSY: u64 = 25;
/// The longest of all.
const LONGEST: u64 = 100;
/// Blocks whose ages are compared.
const WINDOW: usize = 32;
/// An envelope that is older was signed ahead, and says nothing about the load.
const STALE: u64 = 5000;

/// What is known of the load. All times are milliseconds.
#[derive(Debug, Default)]
pub struct Pace {
    /// Envelopes in the last block.
    envelopes: u64,
    /// Those of the first envelopes of the last blocks.
    ages: VecDeque<u64>,
    /// How much longer than the quickest of them most have queued, and the newest too.
    queued: u64,
}

impl Pace {
    /// A block's first envelope has arrived, so long after its proposal was made.
    pub fn began(&mut self, age: u64) {
        self.queued = 0;
        if age < STALE {
            self.ages.truncate(WINDOW - 1);
            self.ages.push_front(age);
            let mut sorted = Vec::from(self.ages.clone());
            sorted.sort_unstable();
            self.queued = age.min(sorted[sorted.len() / 2]) - sorted[0];
        }
    }

    /// A block of this many envelopes was cut.
    pub fn cut(&mut self, envelopes: usize) {
        self.envelopes = envelopes as u64;
    }

    /// The time from the last cut to the next. The quickest envelope has queued too, hence the factor.
    pub fn get(&self) -> u64 {
        let busy = SHORTEST.saturating_add(self.envelopes.saturating_sub(1)).min(BUSY);
        busy.max((2 * self.queued).min(LONGEST))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The pace after blocks of one envelope each, of these ages.
    fn after(ages: impl IntoIterator<Item = u64>) -> u64 {
        let mut pace = Pace::default();
        ages.into_iter().for_each(|age| pace.began(age));
        pace.cut(1);
        pace.get()
    }

    #[test]
    fn blocks_wait_while_envelopes_queue() {
        assert_eq!([3, 22, 900].map(|age| after([2, age, age])), [SHORTEST, 40, LONGEST]);
        assert_eq!(after([2, 900, 900, 900, 3]), SHORTEST, "the queue is gone");
        assert_eq!(after([2, 3, 2, 900]), SHORTEST, "one slow transaction is no queue");
    }

    #[test]
    fn a_late_clock_is_no_queue() {
        assert_eq!(after([3000, 3001, 3002]), SHORTEST);
        assert_eq!(after([2].into_iter().chain([3000; WINDOW])), SHORTEST);
        assert_eq!(after([2, 60_000, 60_000]), SHORTEST);
    }
}
