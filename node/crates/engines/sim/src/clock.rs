//! The clocks of nodes, none of which runs like another.

use weft_engine::rng::Rng;
use weft_engine::units::{Millis, NodeId};

/// The time that a miner takes for one hash, milliseconds.
pub const HASH_MS: u64 = 25;

/// A node's monotonic clock. It may be fast, slow and jump forward, but never goes back.
#[derive(Clone, Copy, Debug)]
pub struct Clock {
    /// Its milliseconds in a thousand real ones.
    speed: u64,
    /// How far it has jumped, in its milliseconds.
    jumped: u64,
}

impl Clock {
    /// A clock that is fast or slow by up to `drift` per thousand, always the same for a node.
    pub fn new(node: NodeId, drift: u64) -> Self {
        let speed = 1_000 - drift + Rng::new(node).range(0, 2 * drift + 1);
        Self { speed, jumped: 0 }
    }

    /// What it shows at `now`.
    pub fn read(&self, now: u64) -> Millis {
        Millis(now * self.speed / 1_000 + self.jumped)
    }

    /// When it shows `time`; 0 if it has jumped beyond that.
    pub fn when(&self, time: Millis) -> u64 {
        (time.0.saturating_sub(self.jumped) * 1_000).div_ceil(self.speed)
    }

    /// Advances it at once.
    pub fn jump(&mut self, ms: u64) {
        self.jumped += ms;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_timer_rings_when_the_clock_shows_its_time() {
        for node in 1..50 {
            let mut clock = Clock::new(node, 200);
            clock.jump(node * 7);
            let due = clock.read(1_000 + node);
            let at = clock.when(due);
            assert!(at <= 1_000 + node && clock.read(at) >= due, "{clock:?}");
            assert!(clock.read(at - 1) < due, "{clock:?}");
        }
    }

    #[test]
    fn speeds_differ_within_the_drift() {
        let speeds: Vec<u64> = (1..50).map(|node| Clock::new(node, 100).speed).collect();
        assert!(speeds.iter().all(|speed| (900..=1_100).contains(speed)));
        assert!(
            speeds.iter().any(|speed| *speed < 950) && speeds.iter().any(|speed| *speed > 1_050)
        );
        assert_eq!(Clock::new(1, 0).speed, 1_000);
    }
}
