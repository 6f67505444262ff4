//! The health of the nodes that this peer calls, orderers and endorsers, as all its calls observe it:
//! which nodes answer, and how fast.
//!
//! [`Health`] and [`Budget`] are pure; the time is an input. A node is
//!
//! - *healthy* while it answers;
//! - *suspect* when calls are pending and none was answered for longer than [`Health::delay`], when it
//!   failed, or when another node, called later, was faster. A suspect is called last;
//! - *probing* when its rest, which doubles with every failure, is over: one call may try it again.
//!   Any answer makes it healthy.
//!
//! A [`PendingCall`] records a call. It stays with the task that awaits the answer, not with the
//! client, so that an answer counts even after the client has given up.
//!
//! The delay before another node is called follows the latest latencies (Dean and Barroso, "The Tail
//! at Scale", Communications of the ACM 56(2), 2013). Fabric's gateway waits for the whole timeout.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;
use weft_base::Backoff;

/// Latencies kept for each node.
const WINDOW: usize = 128;
/// The delay is this many times the 99th percentile.
const FACTOR: u32 = 3;
/// The delay of a suspect is divided by this.
const SUSPECT_PART: u32 = 4;
/// First and longest rest of a node that failed.
const REST: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(30));
/// Nodes in a table, at most.
const MAX_NODES: usize = 1024;

/// The state of a node at a moment; better ones are smaller.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Standing {
    /// It answers, or was not called yet.
    Healthy,
    /// It failed some time ago; one call may try it again.
    Probing,
    /// It failed, or does not answer.
    Suspect,
}

/// Bounds of the delay, by kind of call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Delays {
    /// The shortest.
    pub floor: Duration,
    /// The longest.
    pub ceiling: Duration,
}

/// The health of one node.
#[derive(Debug, Clone)]
pub struct Health {
    delays: Delays,
    /// The delay that the node's distance needs, whatever the bounds.
    least_delay: Duration,
    unanswered: usize,
    /// When calls became pending, or one was last answered while others are pending.
    silent_since: Option<Instant>,
    rest: Option<Rest>,
    latencies: Latencies,
}

/// The time in which a failed node is not called.
#[derive(Debug, Clone, Copy)]
struct Rest {
    failures: u32,
    until: Instant,
}

impl Health {
    /// A node that was not called yet.
    #[must_use]
    pub fn new(delays: Delays) -> Self {
        Self {
            delays,
            least_delay: Duration::ZERO,
            unanswered: 0,
            silent_since: None,
            rest: None,
            latencies: Latencies::default(),
        }
    }

    /// A call was sent.
    pub fn sent(&mut self, now: Instant) {
        self.unanswered += 1;
        self.silent_since.get_or_insert(now);
    }

    /// A call was answered, whatever the answer.
    pub fn answered(&mut self, now: Instant, took: Duration) {
        // The latencies of a suspect are not typical.
        if self.standing(now) == Standing::Healthy {
            self.latencies.record(took.min(self.delays.ceiling));
        }
        self.rest = None;
        self.gone();
        self.silent_since = (self.unanswered > 0).then_some(now);
    }

    /// A call ended without an answer: no connection, a broken one, or a timeout.
    pub fn failed(&mut self, now: Instant) {
        self.suspect(now);
        self.gone();
    }

    /// A call that was sent at `sent` was cancelled.
    pub fn withdrawn(&mut self, now: Instant, sent: Instant) {
        let silent = self.silent_since.map(|since| since.max(sent));
        if silent.is_some_and(|since| now.duration_since(since) >= self.usual()) {
            self.suspect(now);
        }
        self.gone();
    }

    /// Another node, called later, answered first.
    pub fn overtaken(&mut self, now: Instant) {
        self.suspect(now);
    }

    fn gone(&mut self) {
        self.unanswered = self.unanswered.saturating_sub(1);
        if self.unanswered == 0 {
            self.silent_since = None;
        }
    }

    /// Failures during one rest count once.
    fn suspect(&mut self, now: Instant) {
        let failures = match self.rest {
            Some(rest) if rest.until > now => return,
            Some(rest) => rest.failures.saturating_add(1),
            None => 1,
        };
        let wait = REST.delay(failures.saturating_sub(1));
        self.rest = Some(Rest { failures, until: now + wait });
    }

    /// Whether calls are pending and none was answered for the usual delay.
    #[must_use]
    pub fn is_silent(&self, now: Instant) -> bool {
        self.silent_since.is_some_and(|since| now.duration_since(since) >= self.usual())
    }

    /// The state of the node now.
    #[must_use]
    pub fn standing(&self, now: Instant) -> Standing {
        match self.rest {
            _ if self.is_silent(now) => Standing::Suspect,
            None => Standing::Healthy,
            Some(rest) if rest.until <= now && self.unanswered == 0 => Standing::Probing,
            Some(_) => Standing::Suspect,
        }
    }

    /// Time to wait for an answer before another node is called too.
    #[must_use]
    pub fn delay(&self, now: Instant) -> Duration {
        match self.standing(now) {
            Standing::Healthy => self.usual(),
            Standing::Probing | Standing::Suspect => self.usual() / SUSPECT_PART,
        }
    }

    fn usual(&self) -> Duration {
        let usual = self.latencies.high.saturating_mul(FACTOR);
        let usual = usual.clamp(self.delays.floor, self.delays.ceiling.max(self.delays.floor));
        usual.max(self.least_delay)
    }
}

/// The last latencies.
#[derive(Debug, Clone, Default)]
struct Latencies {
    ring: Vec<Duration>,
    next: usize,
    /// The 99th percentile, which every call asks for several times.
    high: Duration,
}

impl Latencies {
    fn record(&mut self, took: Duration) {
        let oldest = self.ring.get(self.next);
        let keeps_high = oldest.is_some_and(|oldest| took.max(*oldest) < self.high);
        match self.ring.get_mut(self.next) {
            Some(oldest) => *oldest = took,
            None => self.ring.push(took),
        }
        self.next = (self.next + 1) % WINDOW;
        if !keeps_high {
            self.high = self.high();
        }
    }

    /// The 99th percentile: all but the slowest of a full window.
    fn high(&self) -> Duration {
        let (mut first, mut second) = (Duration::ZERO, Duration::ZERO);
        for took in self.ring.iter().copied() {
            second = second.max(took.min(first));
            first = first.max(took);
        }
        if self.ring.len() < WINDOW { first } else { second }
    }
}

/// Limits how many calls are sent twice only because an answer is slow: a share of all calls, and a
/// few at once. A token bucket that is filled by calls, not by time.
#[derive(Debug, Clone)]
pub struct Budget {
    credit: u32,
}

impl Budget {
    /// One call in this many may be sent twice.
    pub const ONE_IN: u32 = 20;
    /// Most calls that may be sent twice at once.
    pub const BURST: u32 = 10;

    /// A call was made.
    pub fn earn(&mut self) {
        self.credit = (self.credit + 1).min(Self::BURST * Self::ONE_IN);
    }

    /// Takes a permit to send a call twice, if there is one.
    pub fn spend(&mut self) -> bool {
        let left = self.credit.checked_sub(Self::ONE_IN);
        self.credit = left.unwrap_or(self.credit);
        left.is_some()
    }
}

impl Default for Budget {
    fn default() -> Self {
        Self { credit: Self::BURST * Self::ONE_IN }
    }
}

/// The health of all nodes of one kind, by address. Clones share it.
#[derive(Debug, Clone)]
pub struct HealthTable(Arc<Mutex<Table>>);

#[derive(Debug)]
struct Table {
    delays: Delays,
    nodes: HashMap<String, Health>,
    budget: Budget,
}

impl HealthTable {
    /// An empty table.
    #[must_use]
    pub fn new(delays: Delays) -> Self {
        let table = Table { delays, nodes: HashMap::new(), budget: Budget::default() };
        Self(Arc::new(Mutex::new(table)))
    }

    fn with<T>(&self, address: &str, act: impl FnOnce(&mut Health) -> T) -> T {
        let mut table = self.0.lock();
        let delays = table.delays;
        if !table.nodes.contains_key(address) {
            if table.nodes.len() >= MAX_NODES {
                // Addresses change with configurations. Pending calls end on new records.
                table.nodes.clear();
            }
            table.nodes.insert(address.to_owned(), Health::new(delays));
        }
        match table.nodes.get_mut(address) {
            Some(health) => act(health),
            None => act(&mut Health::new(delays)),
        }
    }

    /// Records a call to a node, until it is answered, fails, or is dropped.
    #[must_use]
    pub fn ask(&self, address: &str) -> PendingCall {
        let now = Instant::now();
        self.with(address, |health| health.sent(now));
        PendingCall { table: self.clone(), address: address.to_owned(), at: now, open: true }
    }

    /// The state of a node now.
    #[must_use]
    pub fn standing(&self, address: &str, now: Instant) -> Standing {
        self.with(address, |health| health.standing(now))
    }

    /// Time to wait for a node's answer before another one is called too.
    #[must_use]
    pub fn delay(&self, address: &str, now: Instant) -> Duration {
        self.with(address, |health| health.delay(now))
    }

    /// Another node, called later, answered first.
    pub fn overtaken(&self, address: &str) {
        self.with(address, |health| health.overtaken(Instant::now()));
    }

    /// Sets the delay that a node's distance needs. Without it a far node would always be a suspect,
    /// whose latencies are not recorded.
    pub fn set_least_delay(&self, address: &str, delay: Duration) {
        self.with(address, |health| health.least_delay = delay);
    }

    /// A call was made, to any node.
    pub fn earn(&self) {
        self.0.lock().budget.earn();
    }

    /// Whether a call that waits for this node may be sent to another one as well: always while the
    /// node is silent, else within the budget.
    #[must_use]
    pub fn may_hedge(&self, address: &str, now: Instant) -> bool {
        self.with(address, |health| health.is_silent(now)) || self.0.lock().budget.spend()
    }
}

/// A call without an answer yet.
#[derive(Debug)]
pub struct PendingCall {
    table: HealthTable,
    address: String,
    at: Instant,
    open: bool,
}

impl PendingCall {
    /// The node answered, whatever the answer.
    pub fn answered(mut self) {
        self.open = false;
        let now = Instant::now();
        let took = now.duration_since(self.at);
        self.table.with(&self.address, |health| health.answered(now, took));
    }

    /// There will be no answer.
    pub fn failed(mut self) {
        self.open = false;
        self.table.with(&self.address, |health| health.failed(Instant::now()));
    }
}

impl Drop for PendingCall {
    fn drop(&mut self) {
        if self.open {
            let at = self.at;
            self.table.with(&self.address, |health| health.withdrawn(Instant::now(), at));
        }
    }
}
