//! Delays between attempts. Callers own the clock, the jitter and the decision to give up.

use std::time::Duration;

/// A delay that doubles with each failure, up to a limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Backoff {
    /// The delay after the first failure.
    pub first: Duration,
    /// The limit. No computed delay is longer, even if `first` is.
    pub longest: Duration,
}

impl Backoff {
    /// Delays from `first` to `longest`.
    #[must_use]
    pub const fn new(first: Duration, longest: Duration) -> Self {
        Self { first, longest }
    }

    /// The delay after a failure that follows `earlier_failures` in a row.
    #[must_use]
    pub fn delay(self, earlier_failures: u32) -> Duration {
        // A duration's nanoseconds fit in a `u128`, so further doublings change nothing.
        let doublings = earlier_failures.min(u128::BITS);
        (0..doublings).fold(self.first.min(self.longest), |delay, _| self.after(delay))
    }

    /// The delay that follows `previous`.
    #[must_use]
    pub fn after(self, previous: Duration) -> Duration {
        previous.saturating_mul(2).min(self.longest)
    }
}

/// The failures in a row of a process or a channel that is restarted whenever it fails.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Restarts {
    failures: u32,
}

impl Restarts {
    /// Time in service after which earlier failures no longer count.
    const STABLE_AFTER: Duration = Duration::from_secs(60);

    /// Records a failure after `served` in service, and returns the number of earlier failures for
    /// [`Backoff::delay`]. A minute in service resets that number.
    pub fn record_failure(&mut self, served: Duration) -> u32 {
        let earlier_failures = if served < Self::STABLE_AFTER { self.failures } else { 0 };
        self.failures = earlier_failures.saturating_add(1);
        earlier_failures
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn the_delay_doubles_up_to_the_limit() {
        let backoff = Backoff::new(SECOND, 10 * SECOND);
        let seconds = [0, 1, 2, 3, 4, u32::MAX].map(|failures| backoff.delay(failures).as_secs());
        assert_eq!(seconds, [1, 2, 4, 8, 10, 10]);
        assert_eq!(backoff.after(3 * SECOND), 6 * SECOND);
        assert_eq!(backoff.after(Duration::MAX), 10 * SECOND);
    }

    #[test]
    fn extreme_settings_neither_overflow_nor_pass_the_limit() {
        let widest = Backoff::new(Duration::from_nanos(1), Duration::MAX);
        assert_eq!(widest.delay(40), Duration::from_nanos(1 << 40));
        assert_eq!(widest.delay(u32::MAX), Duration::MAX);
        assert_eq!(Backoff::new(5 * SECOND, SECOND).delay(0), SECOND);
    }

    #[test]
    fn a_minute_in_service_resets_the_failures() {
        let mut restarts = Restarts::default();
        let earlier = [0, 1, 59, 60, 0].map(|seconds| restarts.record_failure(seconds * SECOND));
        assert_eq!(earlier, [0, 1, 2, 0, 1]);
    }
}
