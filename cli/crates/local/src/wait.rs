//! Waiting for what may still come: a port, a leader, a block. Everything that waits does it by
//! these rules: for a bounded time, and with pauses that grow.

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
}

impl Patience {
    /// Patience for `limit` from now on.
    pub fn new(limit: Duration) -> Patience {
        Patience::since(Instant::now(), limit)
    }

    /// Patience for `limit` since a moment in the past.
    pub fn since(began: Instant, limit: Duration) -> Patience {
        Patience { limit, began, pause: FIRST }
    }

    /// Starts over: something has moved.
    pub fn renew(&mut self) {
        *self = Patience::new(self.limit);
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
}
