//! Virtual time and a network with faults, for simulations of nodes of any kind.

use std::collections::{BTreeMap, BTreeSet};

use weft_engine::link::Lane;
use weft_engine::rng::Rng;

/// Planned events by virtual time in milliseconds; those of one time in the order of their
/// planning.
#[derive(Debug)]
pub struct Calendar<T> {
    now: u64,
    order: u64,
    events: BTreeMap<(u64, u64), T>,
}

impl<T> Default for Calendar<T> {
    fn default() -> Self {
        Self { now: 0, order: 0, events: BTreeMap::new() }
    }
}

impl<T> Calendar<T> {
    /// Milliseconds since the beginning.
    #[must_use]
    pub fn now(&self) -> u64 {
        self.now
    }

    /// Plans an event for `delay` milliseconds from now.
    pub fn after(&mut self, delay: u64, what: T) {
        self.order += 1;
        self.events.insert((self.now + delay, self.order), what);
    }

    /// Takes the next event if it is due by `end`, and advances the time to it.
    pub fn next(&mut self, end: u64) -> Option<T> {
        let entry = self.events.first_entry().filter(|entry| entry.key().0 <= end)?;
        self.now = self.now.max(entry.key().0);
        Some(entry.remove())
    }

    /// Advances the time to `end`.
    pub fn pass(&mut self, end: u64) {
        self.now = self.now.max(end);
    }
}

/// Delays and losses of messages.
#[derive(Clone, Copy, Debug)]
pub struct Network {
    /// The least delay in milliseconds.
    pub min_delay: u64,
    /// The greatest delay; messages overtake each other within these bounds.
    pub max_delay: u64,
    /// Lost messages per thousand.
    pub lost: u64,
    /// Repeated messages per thousand.
    pub repeated: u64,
}

impl Network {
    /// A network without faults.
    #[must_use]
    pub fn good() -> Self {
        Self { min_delay: 1, max_delay: 5, lost: 0, repeated: 0 }
    }

    /// One delay.
    pub fn delay(&self, rng: &mut Rng) -> u64 {
        rng.range(self.min_delay, self.max_delay + 1)
    }

    /// Whether a message is lost.
    pub fn loses(&self, rng: &mut Rng) -> bool {
        rng.range(0, 1000) < self.lost
    }

    /// The delays of the copies of a message that is not lost.
    pub fn copies(&self, rng: &mut Rng) -> Vec<u64> {
        let copies = if rng.range(0, 1000) < self.repeated { 2 } else { 1 };
        (0..copies).map(|_| self.delay(rng)).collect()
    }
}

/// Far links with a limited rate. Messages of one lane arrive in order, as on a connection.
#[derive(Clone, Debug)]
pub struct Distance {
    round_trip_ms: u64,
    bytes_per_ms: u64,
    /// When each lane has sent its last byte, in microseconds.
    busy_until: BTreeMap<(u64, u64, Lane), u64>,
}

impl Distance {
    /// The same link between any two nodes, in each direction.
    #[must_use]
    pub fn new(round_trip_ms: u64, megabits_per_second: u64) -> Self {
        assert!(megabits_per_second > 0, "a link carries something");
        Self { round_trip_ms, bytes_per_ms: megabits_per_second * 125, busy_until: BTreeMap::new() }
    }

    /// Sends bytes from one node to another, and returns the milliseconds until they have arrived.
    pub fn carry(&mut self, way: (u64, u64, Lane), bytes: usize, now: u64) -> u64 {
        let busy_until = self.busy_until.entry(way).or_default();
        *busy_until = (*busy_until).max(now * 1000) + bytes as u64 * 1000 / self.bytes_per_ms;
        *busy_until / 1000 - now + self.round_trip_ms / 2
    }
}

/// Cut links, each in one direction.
#[derive(Clone, Debug, Default)]
pub struct Cuts(BTreeSet<(u64, u64)>);

impl Cuts {
    /// Cuts the link from one node to another, in that direction.
    pub fn cut(&mut self, from: u64, to: u64) {
        self.0.insert((from, to));
    }

    /// Cuts all links between a group and the others, in both directions.
    pub fn partition(&mut self, all: &[u64], group: &BTreeSet<u64>) {
        for &a in all {
            for &b in all.iter().filter(|b| group.contains(&a) != group.contains(b)) {
                self.cut(a, b);
            }
        }
    }

    /// Restores all links.
    pub fn heal(&mut self) {
        self.0.clear();
    }

    /// Whether the link from one node to another is cut.
    #[must_use]
    pub fn is_cut(&self, from: u64, to: u64) -> bool {
        self.0.contains(&(from, to))
    }

    /// Whether two nodes reach each other.
    #[must_use]
    pub fn are_linked(&self, a: u64, b: u64) -> bool {
        !self.is_cut(a, b) && !self.is_cut(b, a)
    }
}
