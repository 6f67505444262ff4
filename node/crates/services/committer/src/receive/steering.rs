//! When a receiver leaves an orderer that works for a better one. Pure.
//!
//! A light load takes its blocks from the *quickest* orderers, such as the leader: a far follower has
//! them half a round trip later. A heavy load takes them from the *nearest* ones, so that peers do not
//! all share the leader's link.

use std::time::Duration;

use tokio::time::Instant;

/// The least time over which the load is measured.
const WINDOW: Duration = Duration::from_secs(1);
/// The least time between two moves. Each costs a connection, and an orderer may only seem good.
const HOLD: Duration = Duration::from_secs(30);
const LIGHT_BYTES_PER_SECOND: f64 = 250_000.0;
const HEAVY_BYTES_PER_SECOND: f64 = 1_000_000.0;

/// The addresses of a channel's best orderers. An empty list means that none is known to be better.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Best {
    /// By the round trip to them and from them to the leader.
    pub quickest: Vec<String>,
    /// By the round trip to them.
    pub nearest: Vec<String>,
}

/// The load of a channel, and the receiver's last move.
#[derive(Debug)]
pub(super) struct Steering {
    since: Instant,
    bytes: usize,
    moved: Option<Instant>,
    /// Whether that move was to the quickest orderers.
    has_hurried: bool,
}

impl Steering {
    pub fn new(now: Instant) -> Self {
        Self { since: now, bytes: 0, moved: None, has_hurried: false }
    }

    /// Counts a block of the orderer at `present`. Returns the orderers to choose among instead.
    pub fn on_block(
        &mut self,
        bytes: usize,
        present: &str,
        now: Instant,
        best: impl FnOnce() -> Best,
    ) -> Option<Vec<String>> {
        self.bytes = self.bytes.saturating_add(bytes);
        let measured = now.duration_since(self.since);
        if measured < WINDOW {
            return None;
        }
        let rate = std::mem::take(&mut self.bytes) as f64 / measured.as_secs_f64();
        self.since = now;
        if self.moved.is_some_and(|moved| now.duration_since(moved) < HOLD) {
            return None;
        }
        let Best { quickest, nearest } = best();
        let is_heavy = rate > HEAVY_BYTES_PER_SECOND;
        let hurries = !is_heavy && !quickest.is_empty();
        if hurries && rate > LIGHT_BYTES_PER_SECOND {
            return None;
        }
        let wanted = if hurries { quickest } else { nearest };
        let is_good = wanted.is_empty() || wanted.iter().any(|address| address == present);
        let spreads = is_heavy && self.has_hurried && wanted.len() > 1;
        if is_good && !spreads {
            return None;
        }
        self.moved = Some(now);
        self.has_hurried = hurries;
        Some(wanted)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIGHT: usize = 10_000;
    const HEAVY: usize = 5_000_000;

    struct Receiver {
        steering: Steering,
        now: Instant,
        best: Best,
    }

    impl Receiver {
        fn new(quickest: &str, nearest: &str) -> Self {
            let list = |names: &str| names.chars().map(String::from).collect();
            let best = Best { quickest: list(quickest), nearest: list(nearest) };
            let now = Instant::now();
            Self { steering: Steering::new(now), now, best }
        }

        /// The moves in so many seconds at one orderer.
        fn moves(&mut self, seconds: u32, bytes_per_second: usize, present: &str) -> Vec<String> {
            let mut second = |_| {
                self.now += Duration::from_secs(1);
                self.steering.on_block(bytes_per_second, present, self.now, || self.best.clone())
            };
            (0..seconds).filter_map(&mut second).map(|wanted| wanted.concat()).collect()
        }
    }

    #[test]
    fn a_light_load_goes_to_the_leader_and_a_heavy_one_spreads_again() {
        let mut receiver = Receiver::new("a", "abc");
        assert_eq!(receiver.moves(1, LIGHT, "b"), ["a"]);
        assert_eq!(receiver.moves(100, LIGHT, "a"), [""; 0]);
        assert_eq!(receiver.moves(100, HEAVY, "a"), ["abc"]);
        assert_eq!(receiver.moves(100, 500_000, "c"), [""; 0]);
    }

    #[test]
    fn an_orderer_beside_the_peer_serves_any_load() {
        for quickest in ["", "ab"] {
            let mut receiver = Receiver::new(quickest, "b");
            assert_eq!(receiver.moves(1, HEAVY, "c"), ["b"]);
            assert_eq!(receiver.moves(100, LIGHT, "b"), [""; 0]);
            assert_eq!(receiver.moves(100, HEAVY, "b"), [""; 0]);
        }
    }

    #[test]
    fn an_orderer_that_only_seems_good_is_tried_twice_a_minute() {
        assert_eq!(Receiver::new("a", "a").moves(60, LIGHT, "b"), ["a", "a"]);
        assert_eq!(Receiver::new("", "").moves(60, LIGHT, "b"), [""; 0]);
    }
}
