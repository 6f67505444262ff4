//! Which peer of the gateway's organization runs a call: its own, unless that is busy and another one
//! has less to do and is about as fast. Pure: the time is an input.
//!
//! A peer that is slower, such as a distant one, or that misses calls, *rests*. After each rest, which
//! doubles, one call tries it again.

use std::collections::HashMap;
use std::time::Duration;

use tokio::time::Instant;
use weft_base::Backoff;

/// Calls at the gateway's own peer from which on it is busy.
const BUSY_CALLS: usize = 8;
/// Another peer may take this many times as long as the gateway's own.
const SLOWDOWN: u32 = 2;
/// Least time for another peer's answer.
const MIN_PATIENCE: Duration = Duration::from_millis(500);
/// Misses in a row after which a peer rests. A single one may be the contract's own error.
const MAX_MISSES: u32 = 3;
/// First and longest rest.
const REST: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(30));
/// A new latency has this part in the average.
const SMOOTHING: u32 = 8;
/// Most peers that are remembered while they have no call.
const MAX_PEERS: usize = 1024;

/// The calls of one gateway at the peers of its organization.
#[derive(Debug, Default)]
pub(super) struct Load {
    own: Meter,
    /// By endpoint.
    others: HashMap<String, Other>,
}

/// How a call has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Ending {
    /// With an answer, after this time.
    Answered(Duration),
    /// Without an answer that the gateway can use.
    Missed,
    /// Its client has left.
    Cancelled,
}

#[derive(Debug, Default)]
struct Meter {
    pending: usize,
    /// A moving average; `None` before the first answer.
    latency: Option<Duration>,
}

#[derive(Debug, Default)]
struct Other {
    meter: Meter,
    misses: u32,
    /// Rests since it last kept up.
    rests: u32,
    rests_until: Option<Instant>,
}

impl Load {
    /// Starts a call at one of the `others`, and returns its position; `None` if none should take it.
    pub(super) fn begin_elsewhere<'a>(
        &mut self,
        others: impl Iterator<Item = &'a str>,
        now: Instant,
    ) -> Option<usize> {
        if self.own.pending < BUSY_CALLS || self.own.latency.is_none() {
            return None;
        }
        let unknown = Other::default();
        let (position, endpoint, _) = others
            .enumerate()
            .map(|(position, name)| (position, name, self.others.get(name).unwrap_or(&unknown)))
            .filter(|(.., other)| other.takes_calls(now) && other.meter.pending < self.own.pending)
            .min_by_key(|(.., other)| other.meter.pending)?;
        if self.others.len() >= MAX_PEERS {
            self.others.retain(|_, other| other.meter.pending > 0);
        }
        self.others.entry(endpoint.to_owned()).or_default().meter.pending += 1;
        Some(position)
    }

    /// Starts a call at the gateway's own peer.
    pub(super) fn begin_here(&mut self) {
        self.own.pending += 1;
    }

    /// How long to wait for another peer, before the call runs here after all.
    pub(super) fn patience(&self) -> Duration {
        self.slowest_accepted().max(MIN_PATIENCE)
    }

    pub(super) fn on_ended_here(&mut self, ending: Ending) {
        self.own.on_ended(ending);
    }

    pub(super) fn on_ended_elsewhere(&mut self, endpoint: &str, ending: Ending, now: Instant) {
        let slowest = self.slowest_accepted();
        let Some(other) = self.others.get_mut(endpoint) else { return };
        // Calls from before a rest neither end nor prolong it.
        let ending = if other.is_resting(now) { Ending::Cancelled } else { ending };
        other.meter.on_ended(ending);
        match ending {
            Ending::Answered(_) if other.meter.latency > Some(slowest) => other.rest(now),
            Ending::Answered(_) => {
                other.misses = 0;
                other.rests = 0;
            }
            Ending::Missed if other.is_on_trial() || other.misses + 1 >= MAX_MISSES => {
                other.rest(now);
            }
            Ending::Missed => other.misses += 1,
            Ending::Cancelled => {}
        }
    }

    fn slowest_accepted(&self) -> Duration {
        self.own.latency.unwrap_or_default().saturating_mul(SLOWDOWN)
    }
}

impl Meter {
    fn on_ended(&mut self, ending: Ending) {
        debug_assert!(self.pending > 0, "a call ends once");
        self.pending = self.pending.saturating_sub(1);
        if let Ending::Answered(took) = ending {
            let earlier = self.latency.unwrap_or(took);
            self.latency = Some(earlier - earlier / SMOOTHING + took / SMOOTHING);
        }
    }
}

impl Other {
    fn takes_calls(&self, now: Instant) -> bool {
        !self.is_resting(now) && (!self.is_on_trial() || self.meter.pending == 0)
    }

    fn is_resting(&self, now: Instant) -> bool {
        self.rests_until.is_some_and(|until| now < until)
    }

    fn is_on_trial(&self) -> bool {
        self.meter.latency.is_none()
    }

    fn rest(&mut self, now: Instant) {
        self.rests_until = Some(now + REST.delay(self.rests));
        self.rests = self.rests.saturating_add(1);
        self.misses = 0;
        self.meter.latency = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const USUAL: Duration = Duration::from_millis(10);

    /// A gateway whose own peer has so many calls.
    fn with_pending(calls: usize) -> Load {
        let mut load = Load::default();
        (0..=calls).for_each(|_| load.begin_here());
        load.on_ended_here(Ending::Answered(USUAL));
        load
    }

    fn begins(load: &mut Load, now: Instant) -> bool {
        load.begin_elsewhere(["other"].into_iter(), now).is_some()
    }

    fn call(load: &mut Load, ending: Ending, now: Instant) {
        assert!(begins(load, now));
        load.on_ended_elsewhere("other", ending, now);
    }

    #[test]
    fn a_peer_that_is_not_busy_keeps_its_calls() {
        assert!(!begins(&mut with_pending(BUSY_CALLS - 1), Instant::now()));
    }

    #[test]
    fn a_new_peer_gets_one_call_and_then_as_many_as_the_own_one_has() {
        let now = Instant::now();
        let mut load = with_pending(20);
        assert!(begins(&mut load, now));
        assert!(!begins(&mut load, now));
        load.on_ended_elsewhere("other", Ending::Answered(USUAL), now);
        assert_eq!((0..100).filter(|_| begins(&mut load, now)).count(), 20);
    }

    #[test]
    fn the_peer_with_the_fewest_calls_is_next() {
        let now = Instant::now();
        let mut load = with_pending(BUSY_CALLS);
        call(&mut load, Ending::Answered(USUAL), now);
        assert!(begins(&mut load, now));
        assert_eq!(load.begin_elsewhere(["other", "idle"].into_iter(), now), Some(1));
    }

    #[test]
    fn a_distant_peer_is_tried_less_and_less_often() {
        let start = Instant::now();
        let mut load = with_pending(BUSY_CALLS);
        let mut tried = Vec::new();
        for second in 0..100 {
            let now = start + Duration::from_secs(second);
            if begins(&mut load, now) {
                load.on_ended_elsewhere("other", Ending::Answered(8 * USUAL), now);
                tried.push(second);
            }
        }
        assert_eq!(tried, [0, 1, 3, 7, 15, 31, 61, 91]);
    }

    #[test]
    fn a_peer_rests_after_a_missed_trial_or_several_misses_in_a_row() {
        let now = Instant::now();
        let mut load = with_pending(BUSY_CALLS);
        call(&mut load, Ending::Missed, now);
        assert!(!begins(&mut load, now));

        let later = now + REST.first;
        for _ in 0..2 {
            call(&mut load, Ending::Answered(USUAL), later);
            (1..MAX_MISSES).for_each(|_| call(&mut load, Ending::Missed, later));
        }
        call(&mut load, Ending::Cancelled, later);
        call(&mut load, Ending::Missed, later);
        assert!(!begins(&mut load, later));
    }
}
