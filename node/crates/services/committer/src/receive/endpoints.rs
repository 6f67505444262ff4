//! The endpoints of a source with their records, and the choice of the next one.

use std::time::Duration;

use tokio::time::Instant;
use weft_base::Backoff;

use super::source::ServerEndpoint;

/// The severity of a failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Severity {
    /// The endpoint may recover soon.
    Transient,
    /// The endpoint sent an invalid block: the others come first for the longest wait.
    Distrust,
}

/// The next step.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Next {
    /// Ask this endpoint.
    Ask(ServerEndpoint),
    /// All endpoints have failed lately.
    Wait(Duration),
    /// The configuration names no endpoint.
    None,
}

/// The endpoints of a channel.
#[derive(Debug)]
pub(crate) struct Endpoints {
    list: Vec<Entry>,
    min: Duration,
    max: Duration,
    random: SplitMix,
}

#[derive(Debug)]
struct Entry {
    endpoint: ServerEndpoint,
    failures: u32,
    not_before: Option<Instant>,
}

impl Endpoints {
    /// Without endpoints. Waits go from `min` to `max`; `seed` sets the order of endpoints with equal
    /// records, so that the peers of a network spread over them.
    pub(crate) fn new(min: Duration, max: Duration, seed: u64) -> Self {
        Self { list: Vec::new(), min, max: max.max(min), random: SplitMix(seed) }
    }

    /// Replaces the endpoints by those of a configuration. Endpoints that stay keep their record.
    pub(crate) fn update(&mut self, endpoints: Vec<ServerEndpoint>) {
        let mut before = std::mem::take(&mut self.list);
        let fresh = |endpoint| Entry { endpoint, failures: 0, not_before: None };
        self.list = endpoints
            .into_iter()
            .map(|endpoint| {
                let known = before.iter().position(|entry| entry.endpoint == endpoint);
                known.map(|at| before.swap_remove(at)).unwrap_or_else(|| fresh(endpoint))
            })
            .collect();
    }

    /// Whether an endpoint is in the configuration, with the same CAs.
    pub(crate) fn contains(&self, endpoint: &ServerEndpoint) -> bool {
        self.list.iter().any(|entry| entry.endpoint == *endpoint)
    }

    /// Whether an address is in the configuration, with any CAs.
    pub(crate) fn lists(&self, address: &str) -> bool {
        self.list.iter().any(|entry| entry.endpoint.address == address)
    }

    /// All endpoints but the one at this address.
    pub(crate) fn others(&self, than: &str) -> Vec<ServerEndpoint> {
        let others = self.list.iter().filter(|entry| entry.endpoint.address != than);
        others.map(|entry| entry.endpoint.clone()).collect()
    }

    /// The endpoint to ask: of those that need not wait, one with the fewest failures.
    pub(crate) fn next(&mut self, now: Instant) -> Next {
        let waiting = |entry: &Entry| entry.not_before.filter(|until| *until > now);
        let ready: Vec<_> = self.list.iter().filter(|s| waiting(s).is_none()).collect();
        if let Some(fewest) = ready.iter().map(|entry| entry.failures).min() {
            let best: Vec<_> = ready.iter().filter(|s| s.failures == fewest).collect();
            let pick = self.random.below(best.len());
            if let Some(entry) = best.get(pick) {
                return Next::Ask(entry.endpoint.clone());
            }
        }
        match self.list.iter().filter_map(waiting).min() {
            Some(until) => Next::Wait(until.duration_since(now)),
            None => Next::None,
        }
    }

    /// One of the endpoints at these addresses that need not wait.
    pub(crate) fn among(&mut self, addresses: &[String], now: Instant) -> Option<ServerEndpoint> {
        let is_ready = |entry: &&Entry| entry.not_before.is_none_or(|until| until <= now);
        let ready = self.list.iter().filter(is_ready).map(|entry| &entry.endpoint);
        let wanted: Vec<_> = ready.filter(|one| addresses.contains(&one.address)).collect();
        wanted.get(self.random.below(wanted.len())).copied().cloned()
    }

    /// Records a failure: the endpoint has to wait.
    pub(crate) fn failed(&mut self, address: &str, severity: Severity, now: Instant) {
        let wait = {
            let Some(entry) = self.list.iter_mut().find(|s| s.endpoint.address == address) else {
                return;
            };
            entry.failures = entry.failures.saturating_add(1);
            match severity {
                Severity::Transient => backoff(self.min, self.max, entry.failures),
                Severity::Distrust => self.max,
            }
        };
        // Half of the wait is fixed, the other half is random.
        let part = u32::try_from(self.random.below(1000)).unwrap_or_default();
        let wait = wait / 2 + wait * part / 2000;
        if let Some(entry) = self.list.iter_mut().find(|s| s.endpoint.address == address) {
            entry.not_before = Some(now + wait);
        }
    }

    /// Records a verified block.
    pub(crate) fn succeeded(&mut self, address: &str) {
        if let Some(entry) = self.list.iter_mut().find(|s| s.endpoint.address == address) {
            entry.failures = 0;
            entry.not_before = None;
        }
    }
}

fn backoff(min: Duration, max: Duration, failures: u32) -> Duration {
    Backoff::new(min, max).delay(failures.saturating_sub(1))
}

/// Random numbers for choices without relevance to security (Steele, Lea, Flood: SplitMix64).
#[derive(Debug)]
struct SplitMix(u64);

impl SplitMix {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    fn below(&mut self, limit: usize) -> usize {
        let limit = u64::try_from(limit).unwrap_or(u64::MAX).max(1);
        usize::try_from(self.next() % limit).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::time::Duration;

    use tokio::time::Instant;

    use super::{Endpoints, Next, ServerEndpoint, Severity, backoff};

    const MIN: Duration = Duration::from_millis(100);
    const MAX: Duration = Duration::from_secs(10);

    fn endpoint(address: &str) -> ServerEndpoint {
        ServerEndpoint { address: address.to_owned(), roots: Vec::new() }
    }

    fn three(seed: u64) -> Endpoints {
        let mut endpoints = Endpoints::new(MIN, MAX, seed);
        endpoints.update(vec![endpoint("a"), endpoint("b"), endpoint("c")]);
        endpoints
    }

    fn asked(next: Next) -> String {
        match next {
            Next::Ask(endpoint) => endpoint.address,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn spreads_over_the_endpoints() {
        let picks: BTreeSet<_> = (0..50).map(|s| asked(three(s).next(Instant::now()))).collect();
        assert_eq!(picks.len(), 3);
    }

    #[test]
    fn turns_to_others_and_comes_back_after_the_wait() {
        let now = Instant::now();
        let mut endpoints = three(1);
        endpoints.failed("a", Severity::Transient, now);
        endpoints.failed("b", Severity::Transient, now);
        assert_eq!(asked(endpoints.next(now)), "c");
        endpoints.failed("c", Severity::Distrust, now);
        let Next::Wait(wait) = endpoints.next(now) else { panic!("all failed") };
        assert!(wait <= MIN && wait >= MIN / 2, "{wait:?}");
        assert_ne!(asked(endpoints.next(now + MIN)), "c");
        assert!(matches!(endpoints.next(now + MAX), Next::Ask(_)));
    }

    #[test]
    fn prefers_the_one_with_fewest_failures() {
        let now = Instant::now();
        let mut endpoints = three(1);
        for address in ["a", "b"] {
            endpoints.failed(address, Severity::Transient, now);
        }
        assert_eq!(asked(endpoints.next(now + MAX)), "c");
        endpoints.failed("c", Severity::Transient, now);
        endpoints.succeeded("a");
        assert_eq!(asked(endpoints.next(now)), "a");
    }

    #[test]
    fn keeps_records_over_a_change_of_configuration() {
        let now = Instant::now();
        let mut endpoints = three(1);
        endpoints.failed("a", Severity::Transient, now);
        endpoints.update(vec![endpoint("a"), endpoint("d")]);
        assert_eq!(asked(endpoints.next(now)), "d");
        assert!(!endpoints.contains(&endpoint("b")));
        assert_eq!(endpoints.others("a"), vec![endpoint("d")]);
        endpoints.update(Vec::new());
        assert_eq!(endpoints.next(now), Next::None);
    }

    #[test]
    fn doubles_the_wait_up_to_the_longest() {
        let waits: Vec<_> = (1..10).map(|n| backoff(MIN, MAX, n).as_millis()).collect();
        assert_eq!(waits, [100, 200, 400, 800, 1600, 3200, 6400, 10000, 10000]);
        assert_eq!(backoff(MIN, MAX, u32::MAX), MAX);
    }
}
