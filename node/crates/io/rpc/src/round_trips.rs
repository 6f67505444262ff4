//! The measured round trips to other nodes, and the time that timers add for them.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::RwLock;

/// A node can answer late on purpose, so timers follow no longer round trip.
const MAX_ROUND_TRIP: Duration = Duration::from_secs(1);
const ROUND_TRIPS_PER_DIAL: u32 = 3;
/// A request may have to connect first, and may lose a packet.
const ROUND_TRIPS_PER_REQUEST: u32 = ROUND_TRIPS_PER_DIAL + 2;
/// The smallest window of a receiver.
const BYTES_PER_ROUND_TRIP: usize = 256 << 10;
const MAX_ALLOWANCE: Duration = Duration::from_secs(30);

/// The round trips of one node, by the other node's address. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct RoundTrips(Arc<RwLock<BTreeMap<String, Measured>>>);

/// The last two measurements. The shorter one counts, because a queue can only add time.
#[derive(Clone, Copy, Debug)]
struct Measured {
    earlier: Duration,
    latest: Duration,
}

impl Measured {
    fn get(&self) -> Duration {
        self.earlier.min(self.latest)
    }
}

impl RoundTrips {
    /// The round trip to a node, up to one second; `None` before its first answer.
    #[must_use]
    pub fn to(&self, address: &str) -> Option<Duration> {
        self.0.read().get(address).map(|measured| measured.get().min(MAX_ROUND_TRIP))
    }

    /// The round trip to the farthest node, up to one second.
    #[must_use]
    pub fn longest(&self) -> Duration {
        self.0.read().values().map(Measured::get).max().unwrap_or_default().min(MAX_ROUND_TRIP)
    }

    /// The time that a limit adds for one exchange of this many bytes with a node.
    #[must_use]
    pub fn allowance(&self, address: &str, bytes: usize) -> Duration {
        let windows = u32::try_from(bytes / BYTES_PER_ROUND_TRIP).unwrap_or(u32::MAX);
        let round_trips = ROUND_TRIPS_PER_REQUEST.saturating_add(windows);
        self.to(address).unwrap_or_default().saturating_mul(round_trips).min(MAX_ALLOWANCE)
    }

    /// The part of a dial's time that the distance explains. The rest was an outage or a queue, and
    /// must not lengthen the timers of the connection for as long as it lasts.
    pub(crate) fn usual_dial_time(&self, address: &str, took: Duration) -> Duration {
        self.to(address).map_or(took, |round_trip| took.min(round_trip * ROUND_TRIPS_PER_DIAL))
    }

    /// Adds a measurement, and returns the round trip that counts now.
    pub fn record(&self, address: &str, latest: Duration) -> Duration {
        let mut all = self.0.write();
        let earlier = all.get(address).map_or(latest, |known| known.latest);
        let measured = Measured { earlier, latest };
        all.insert(address.to_owned(), measured);
        measured.get()
    }

    pub(crate) fn forget(&self, address: &str) {
        self.0.write().remove(address);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_late_answer_is_no_distance_but_two_are() {
        let round_trips = RoundTrips::default();
        let after = |ms| round_trips.record("a:1", Duration::from_millis(ms)).as_millis();
        assert_eq!([80, 400, 81, 300, 310, 20].map(after), [80, 80, 81, 81, 300, 20]);
    }

    #[test]
    fn a_dial_that_waited_for_an_outage_is_no_distance() {
        let round_trips = RoundTrips::default();
        round_trips.record("a:1", Duration::from_millis(80));
        let usual = |address, ms| {
            round_trips.usual_dial_time(address, Duration::from_millis(ms)).as_millis()
        };
        assert_eq!([usual("a:1", 170), usual("a:1", 2500), usual("b:1", 900)], [170, 240, 900]);
    }

    #[test]
    fn a_node_that_answers_late_gains_bounded_time() {
        let round_trips = RoundTrips::default();
        round_trips.record("far:1", Duration::from_millis(300));
        round_trips.record("late:1", Duration::from_secs(4));
        assert_eq!(round_trips.allowance("unknown:1", usize::MAX), Duration::ZERO);
        assert_eq!(round_trips.allowance("far:1", 100), Duration::from_millis(1500));
        assert_eq!(round_trips.allowance("far:1", 5 << 20), Duration::from_millis(7500));
        assert_eq!(round_trips.allowance("late:1", 100), Duration::from_secs(5));
        assert_eq!(round_trips.allowance("late:1", usize::MAX), MAX_ALLOWANCE);
        assert_eq!(round_trips.longest(), MAX_ROUND_TRIP);
    }
}
