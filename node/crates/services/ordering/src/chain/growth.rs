//! The size of batches where far consenters decide one block at a time. Pure.
//!
//! Such a channel orders one batch in a few round trips, however fast its links are. So batches grow
//! beyond PreferredMaxBytes, which Fabric's BFT leaders do not know, while the distance takes more of a
//! decision's time than the bytes. On a slow link they never grow.

use weft_engine::Millis;

/// Nearer consenters keep the preferred size.
const FAR_MS: u64 = 20;
/// A decision takes one and a half round trips without any bytes.
const QUICK_ROUND_TRIPS: u64 = 4;
const SLOW_ROUND_TRIPS: u64 = 8;
/// A block is in memory several times while it is decided.
const MAX_BYTES: usize = 16 << 20;

/// The present size, and the decision that is being timed.
#[derive(Debug, Default)]
pub struct Growth {
    round_trip_ms: u64,
    preferred_bytes: usize,
    most_bytes: usize,
    bytes: usize,
    /// When this leader's last batch was proposed, and its size.
    proposed: Option<(Millis, usize)>,
}

impl Growth {
    /// Begins again at the preferred size. A block holds at most `most_bytes`.
    pub fn limit(&mut self, preferred_bytes: usize, most_bytes: usize) {
        self.preferred_bytes = preferred_bytes;
        self.most_bytes = most_bytes.min(MAX_BYTES).max(preferred_bytes);
        self.bytes = preferred_bytes;
        self.proposed = None;
    }

    pub fn set_round_trip(&mut self, round_trip_ms: u64) {
        self.round_trip_ms = round_trip_ms;
    }

    pub fn is_far(&self) -> bool {
        self.round_trip_ms >= FAR_MS
    }

    pub fn on_proposed(&mut self, bytes: usize, now: Millis) {
        self.proposed = Some((now, bytes));
    }

    /// Returns the size of the next batches, if this leader has proposed the block.
    pub fn on_block(&mut self, now: Millis) -> Option<usize> {
        let (proposed, bytes) = self.proposed.take()?;
        let took_ms = now.since(proposed);
        let was_full = bytes >= self.bytes / 4 * 3;
        if !self.is_far() || took_ms > SLOW_ROUND_TRIPS * self.round_trip_ms {
            self.bytes = (self.bytes / 2).max(self.preferred_bytes);
        } else if was_full && took_ms <= QUICK_ROUND_TRIPS * self.round_trip_ms {
            self.bytes = self.bytes.saturating_mul(2).min(self.most_bytes);
        }
        debug_assert!((self.preferred_bytes..=self.most_bytes).contains(&self.bytes));
        Some(self.bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MB: usize = 1_000_000;

    /// The sizes in MB of full batches, of which each MB takes so long.
    fn sizes(round_trip_ms: u64, ms_per_mb: [u64; 5]) -> [usize; 5] {
        let mut growth = Growth::default();
        growth.limit(2 * MB, 10 * MB);
        growth.set_round_trip(round_trip_ms);
        let mut bytes = 2 * MB;
        ms_per_mb.map(|each_ms| {
            growth.on_proposed(bytes, Millis(0));
            let took_ms = round_trip_ms * 3 / 2 + (bytes / MB) as u64 * each_ms;
            bytes = growth.on_block(Millis(took_ms)).unwrap();
            bytes / MB
        })
    }

    #[test]
    fn batches_grow_only_where_the_distance_is_the_limit() {
        assert_eq!(sizes(150, [25; 5]), [4, 8, 10, 10, 10]);
        assert_eq!(sizes(150, [100; 5]), [4; 5]);
        assert_eq!(sizes(300, [480; 5]), [2; 5], "50 Mbit/s for three followers");
        assert_eq!(sizes(5, [1; 5]), [2; 5]);
    }

    #[test]
    fn they_shrink_when_the_link_slows_down() {
        assert_eq!(sizes(150, [25, 25, 900, 900, 900]), [4, 8, 4, 2, 2]);
    }
}
