//! Rate limits for log lines that unauthenticated callers can cause: the first of a kind is logged
//! immediately, later ones are counted.
//!
//! A kind is a place in the code and never under a caller's control, so that there are only as many
//! kinds as uses of [`sampled!`](crate::sampled).

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// For this long after a line of a kind, further ones are counted.
pub const INTERVAL: Duration = Duration::from_secs(60);

/// The lines of one kind.
#[derive(Debug)]
pub struct Kind(Mutex<State>);

#[derive(Debug)]
struct State {
    /// The end of the present interval.
    ends: Option<Instant>,
    left_out: u64,
}

impl Kind {
    /// The state before the first line.
    #[allow(clippy::new_without_default, reason = "made in a constant")]
    pub const fn new() -> Self {
        Self(Mutex::new(State { ends: None, left_out: 0 }))
    }

    /// Whether a line is written now. `report` logs the number of suppressed lines at the end of
    /// their interval or, without a runtime, with the next line.
    pub fn admits(&'static self, report: fn(u64)) -> bool {
        let now = Instant::now();
        let mut state = self.0.lock();
        if let Some(ends) = state.ends.filter(|ends| now < *ends) {
            state.left_out += 1;
            if state.left_out == 1
                && let Ok(runtime) = tokio::runtime::Handle::try_current()
            {
                runtime.spawn(async move {
                    tokio::time::sleep_until(ends).await;
                    self.report(report);
                });
            }
            return false;
        }
        state.ends = Some(now + INTERVAL);
        drop(state);
        self.report(report);
        true
    }

    fn report(&self, report: fn(u64)) {
        let left_out = std::mem::take(&mut self.0.lock().left_out);
        if left_out > 0 {
            report(left_out);
        }
    }
}

/// Logs an event that unauthenticated callers can cause, at a level and under the name of its kind:
/// the first line immediately, then one a minute with the count of the others.
///
/// ```
/// # let error = "no certificate";
/// weft_rpc::sampled!(warn, "TLS handshake", error, "a TLS handshake failed");
/// ```
#[macro_export]
macro_rules! sampled {
    ($level:ident, $kind:literal, $($line:tt)+) => {{
        static KIND: $crate::sample::Kind = $crate::sample::Kind::new();
        if KIND.admits(|count| {
            ::tracing::$level!(kind = $kind, count, "suppressed more of the same");
        }) {
            ::tracing::$level!($($line)+);
        }
    }};
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_flood_is_a_line_and_a_count() {
        static FLOOD: Kind = Kind::new();
        static OTHER: Kind = Kind::new();
        static REPORTED: AtomicU64 = AtomicU64::new(0);
        let report = |count| {
            assert_eq!(REPORTED.swap(count, Ordering::Relaxed), 0);
        };
        let written = (0..10_000).filter(|_| FLOOD.admits(report)).count();
        assert_eq!(written, 1);
        assert!(OTHER.admits(report), "kinds do not hide each other");
        tokio::time::sleep(INTERVAL * 2).await;
        assert_eq!(REPORTED.swap(0, Ordering::Relaxed), 9_999, "counted though none follows");
        assert!(FLOOD.admits(report));
        tokio::time::sleep(INTERVAL * 2).await;
        assert!(FLOOD.admits(report));
        assert_eq!(REPORTED.load(Ordering::Relaxed), 0, "nothing was left out");
    }
}
