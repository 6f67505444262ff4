//! Waiting for what may still come: a port, a leader, a block. Everything that waits does it by
//! these rules: for a bounded time since the last progress, and with pauses that grow.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::{Instant, sleep};

/// First pause between two looks.
const FIRST: Duration = Duration::from_millis(10);
/// Longest pause between two looks.
const LONGEST: Duration = Duration::from_millis(100);

/// A time that is spent waiting. The loop that waits looks first and then asks whether to go on, so
/// that it looks once more when the time is up.
#[derive(Clone, Debug)]
pub struct Patience {
    limit: Duration,
    began: Instant,
    pause: Duration,
    /// The nodes that are followed, by name.
    nodes: BTreeMap<String, Best>,
}

/// The furthest that a node has come.
#[derive(Clone, Copy, Debug)]
struct Best {
    height: u64,
    lag: u64,
    /// The newest height when the node was first seen.
    target: u64,
}

impl Patience {
    /// Patience for `limit` from now on.
    pub fn new(limit: Duration) -> Patience {
        Patience::since(Instant::now(), limit)
    }

    /// Patience for `limit` since a moment in the past.
    pub fn since(began: Instant, limit: Duration) -> Patience {
        Patience { limit, began, pause: FIRST, nodes: BTreeMap::new() }
    }

    /// Starts over: something has moved.
    pub fn renew(&mut self) {
        self.began = Instant::now();
        self.pause = FIRST;
    }

    /// Starts over if a node catches up: it gains on `newest`, or on what was the newest at first. New
    /// blocks of a busy channel are no progress, so a wait for another node still ends.
    pub fn follow(&mut self, node: &str, height: u64, newest: u64) {
        let lag = newest.saturating_sub(height);
        let first = Best { height, lag, target: newest };
        let best = self.nodes.entry(node.to_owned()).or_insert(first);
        let gains = lag < best.lag || (height > best.height && best.height < best.target);
        best.height = best.height.max(height);
        best.lag = best.lag.min(lag);
        if gains {
            self.renew();
        }
    }

    /// How long it lasts in all.
    pub fn limit(&self) -> Duration {
        self.limit
    }

    /// Pauses for a moment; `false` when the time is up.
    pub async fn lasts(&mut self) -> bool {
        let left = self.limit.saturating_sub(self.began.elapsed());
        if left.is_zero() {
            return false;
        }
        sleep(self.pause.min(left)).await;
        self.pause = (self.pause * 3 / 2).min(LONGEST);
        true
    }
}

/// The result of `work`; `None` if `interruption` comes first, which drops it.
pub async fn unless<T>(
    work: impl Future<Output = T>,
    interruption: impl Future<Output = ()>,
) -> Option<T> {
    tokio::select! {
        biased;
        done = work => Some(done),
        () = interruption => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_last_look_is_after_the_time_is_up() {
        let began = Instant::now();
        let mut patience = Patience::new(FIRST * 3);
        let mut looks = Vec::new();
        while patience.lasts().await {
            looks.push(began.elapsed());
        }
        assert!(looks.len() > 1 && looks.last().is_some_and(|last| *last >= patience.limit()));
        patience.renew();
        assert!(patience.lasts().await);
        assert!(!Patience::new(Duration::ZERO).lasts().await);
    }

    /// Whether the last of a node's heights, each with the newest one, renews a wait.
    fn renews(heights: &[(u64, u64)]) -> bool {
        let mut patience = Patience::new(LONGEST);
        let long_ago = patience.began - FIRST;
        for (height, newest) in heights {
            patience.began = long_ago;
            patience.follow("peer0", *height, *newest);
        }
        patience.began > long_ago
    }

    #[test]
    fn a_node_that_catches_up_renews_the_wait() {
        assert!(renews(&[(100, 773), (696, 773)]));
        assert!(renews(&[(100, 773), (101, 900)]), "the channel grows faster");
        assert!(renews(&[(0, 10), (500, 600), (695, 700)]), "it closes the gap");
    }

    #[test]
    fn a_node_that_stands_or_only_keeps_its_distance_does_not() {
        assert!(!renews(&[(696, 773), (696, 773)]));
        assert!(!renews(&[(696, 773), (696, 900)]));
        assert!(!renews(&[(696, 773), (0, 773), (696, 773)]), "it has restarted");
        assert!(!renews(&[(773, 773), (900, 900)]), "it is not the one that is waited for");
        assert!(!renews(&[(0, 100), (100, 300), (200, 500)]), "it will never catch up");
    }
}
