//! Limits the rate of each caller's requests. Pure: the time is an input.

use std::num::NonZeroUsize;
use std::time::{Duration, Instant};

use lru::LruCache;

/// A caller may send this many seconds' worth of requests at once.
const BURST: Duration = Duration::from_secs(4);
const CALLERS: NonZeroUsize = NonZeroUsize::MIN.saturating_add(9_999);

/// For each recent caller, the time until which its requests have used up its rate.
pub(crate) struct Rate {
    interval: Duration,
    busy_until: LruCache<String, Instant>,
}

impl Rate {
    pub(crate) fn new(per_second: u32) -> Self {
        Self {
            interval: Duration::from_secs(1) / per_second.max(1),
            busy_until: LruCache::new(CALLERS),
        }
    }

    /// Counts a request, unless it is one too many.
    pub(crate) fn admits(&mut self, caller: String, now: Instant) -> bool {
        let busy_until = self.busy_until.get_or_insert_mut(caller, || now);
        let next = now.max(*busy_until) + self.interval;
        let is_admitted = next <= now + BURST;
        if is_admitted {
            *busy_until = next;
        }
        is_admitted
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_caller_gets_a_burst_and_then_its_rate() {
        let mut rate = Rate::new(10);
        let start = Instant::now();
        let mut admitted = |caller: &str, seconds: u64| {
            let now = start + Duration::from_secs(seconds);
            (0..100).filter(|_| rate.admits(caller.to_owned(), now)).count()
        };
        assert_eq!(admitted("ada", 0), 40);
        assert_eq!(admitted("ada", 1), 10);
        assert_eq!(admitted("bert", 1), 40);
        assert_eq!(admitted("ada", 60), 40);
    }
}
