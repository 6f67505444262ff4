//! The wait of a batch that is cut before it is full. Pure.
//!
//! Every block costs every node signatures, syncs and wake-ups: as much as three transactions. So a
//! single envelope is cut at once, and blocks grow with the load, of which there are two signs.
//!
//! - *Many envelopes.* Each one in a block lengthens the time to the next cut a little, so few clients
//!   hardly wait.
//! - *Gateways' reports.* An orderer cannot see that the peers are saturated. A gateway can, by its own
//!   clock, and reports the pause that would cost its clients little. It counts from a batch's first
//!   envelope, because queues end in waves. The longest report counts, unless one is 0: that gateway's
//!   calls wait for hot keys, and so for blocks.
//!
//! No timestamp of a client is read. A member can cost the others [`LONGEST`] at most.

use std::collections::VecDeque;

use weft_engine::Millis;

/// The base of the pace after a block of several envelopes, milliseconds.
const SHORTEST: u64 = 5;
/// The longest that follows from the number of envelopes, each of which adds a millisecond.
const BUSY: u64 = 25;
/// The longest of all.
const LONGEST: u64 = 250;
/// A gateway repeats its report three times within this time.
const REPORT_LIFETIME_MS: u64 = 600;

/// What is known of the load. All times are milliseconds.
#[derive(Debug, Default)]
pub struct Pace {
    /// Envelopes in the last block.
    envelopes: u64,
    /// The reported pauses that are or can become the longest, descending, each with its expiry.
    reports: VecDeque<(u64, Millis)>,
    /// The expiry of the last report of 0.
    hurried_until: Option<Millis>,
}

impl Pace {
    /// A gateway has reported the pause that it wishes for.
    pub fn report(&mut self, pause_ms: u64, now: Millis) {
        let expiry = now.plus(REPORT_LIFETIME_MS);
        if pause_ms == 0 {
            self.hurried_until = Some(expiry);
            return;
        }
        let pause_ms = pause_ms.min(LONGEST);
        self.reports.retain(|(earlier_ms, until)| *earlier_ms > pause_ms && *until > now);
        self.reports.push_back((pause_ms, expiry));
        debug_assert!(self.reports.len() as u64 <= LONGEST);
    }

    /// A block of this many envelopes was cut.
    pub fn cut(&mut self, envelopes: usize) {
        self.envelopes = envelopes as u64;
    }

    /// The time from the last cut to the next.
    pub fn after_cut(&self) -> u64 {
        match self.envelopes {
            0 | 1 => 0,
            several => SHORTEST.saturating_add(several - 1).min(BUSY),
        }
    }

    /// The time from a batch's first envelope to its cut.
    pub fn after_first_envelope(&self, now: Millis) -> u64 {
        if self.hurried_until.is_some_and(|until| until > now) {
            return 0;
        }
        let longest = self.reports.iter().find(|(_, expiry)| *expiry > now);
        longest.map_or(0, |(pause_ms, _)| *pause_ms)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The pause at a time, after reports of a pause at a time.
    fn pause_at(now: u64, reports: &[(u64, u64)]) -> u64 {
        let mut pace = Pace::default();
        for (pause_ms, at) in reports {
            pace.report(*pause_ms, Millis(*at));
        }
        pace.after_first_envelope(Millis(now))
    }

    #[test]
    fn blocks_wait_while_a_gateway_reports_a_queue() {
        assert_eq!(pause_at(0, &[]), 0);
        assert_eq!(pause_at(599, &[(60, 0)]), 60);
        assert_eq!(pause_at(600, &[(60, 0)]), 0);
        assert_eq!(pause_at(0, &[(u64::MAX, 0)]), LONGEST);
    }

    #[test]
    fn the_longest_present_report_counts_unless_one_is_zero() {
        let reports = [(90, 0), (0, 100), (80, 200), (40, 300)];
        assert_eq!([300, 700, 800, 900].map(|now| pause_at(now, &reports)), [0, 80, 40, 0]);
    }
}
