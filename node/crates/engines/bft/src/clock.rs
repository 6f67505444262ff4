//! The engine's timers.

use std::collections::BTreeMap;

use weft_engine::units::Millis;

/// What costs much more than the message that causes it. A node does it at most once an interval for
/// each other one, as that may lie.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Service {
    /// Send the last block.
    Block,
    /// Send the beginning of the view.
    View,
    /// Verify the signatures of a block that it has.
    Learn,
    /// Verify the reports with which it begins a view.
    Follow,
}

/// What a timer is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Alarm {
    /// A leader's next heartbeat is due.
    Heartbeat,
    /// The leader was silent for too long.
    Silence,
    /// A decision, or the beginning of a view, takes too long.
    Delay,
    /// Messages may have been lost.
    Repeat,
}

/// The running timers.
#[derive(Debug, Default)]
pub struct Clock {
    now: Millis,
    deadlines: BTreeMap<Alarm, Millis>,
}

impl Clock {
    /// A clock without timers.
    pub fn new(now: Millis) -> Self {
        Self { now, deadlines: BTreeMap::new() }
    }

    /// The time.
    pub fn now(&self) -> Millis {
        self.now
    }

    /// Advances the time; removes and returns the timers that are due.
    pub fn advance(&mut self, now: Millis) -> Vec<Alarm> {
        self.now = self.now.max(now);
        let now = self.now;
        let due = self.deadlines.iter().filter(|(_, deadline)| **deadline <= now);
        let due: Vec<Alarm> = due.map(|(alarm, _)| *alarm).collect();
        due.iter().for_each(|alarm| self.stop(*alarm));
        due
    }

    /// Starts a timer that is needed, unless it runs; stops one that is not.
    pub fn run(&mut self, alarm: Alarm, needed: bool, delay_ms: u64) {
        if needed {
            self.deadlines.entry(alarm).or_insert(self.now.plus(delay_ms));
        } else {
            self.stop(alarm);
        }
    }

    /// Stops a timer. The next [`Clock::run`] starts it with the full delay.
    pub fn stop(&mut self, alarm: Alarm) {
        self.deadlines.remove(&alarm);
    }

    /// The next deadline.
    pub fn wakeup(&self) -> Option<Millis> {
        self.deadlines.values().min().copied()
    }
}
