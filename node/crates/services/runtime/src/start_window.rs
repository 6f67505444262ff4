//! Starts calls at the pace at which a contract takes them up.
//!
//! Node's shim reads all that arrives, and writes one message in each turn of its event loop. Given a
//! whole burst, it ends no call before it has begun all. The burst then stays together: the contract
//! idles while it is ordered, and the orderers while it is endorsed.
//!
//! So only a window of starts may be *unheard*: the contract has sent nothing for them, or for any
//! later one. That does not limit the calls that run. A contract may also be slow to send a call's
//! first message, so the window moves on by itself.
//!
//! With near orderers nothing idles for long, and a burst that stays together costs less CPU: its
//! calls share wake-ups and batches of signatures. So the window is only for [far](is_needed) nodes.

use std::collections::VecDeque;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Mutex as AsyncMutex, Notify};
use tokio::time::{Instant, timeout_at};

/// The window of a contract that answers at once.
const STARTS: usize = 32;
/// A far contract gets [`STARTS`] more for each such part of its quickest first message.
const DELAY_STEP: Duration = Duration::from_millis(10);
/// A contract that takes up no call for this long does not work through a queue.
const SILENCE: Duration = Duration::from_millis(50);
/// The longest time for which one start counts.
const PATIENCE: Duration = Duration::from_millis(250);
/// The round trip from which ordering leaves a contract idle for long.
const FAR: Duration = Duration::from_millis(20);

/// Whether calls pass the window, given the round trip to the farthest node.
pub(crate) fn is_needed(longest_round_trip: Duration) -> bool {
    longest_round_trip >= FAR
}

/// A call that has been let through.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Ticket {
    number: u64,
    at: Instant,
}

/// The window of one stream.
#[derive(Debug, Default)]
pub(crate) struct StartWindow {
    /// Calls wait here in the order of their arrival; only the first watches the window.
    line: AsyncMutex<()>,
    unheard: Mutex<Unheard>,
    moved: Notify,
}

impl StartWindow {
    /// Waits until a call may start.
    pub(crate) async fn enter(&self) -> Ticket {
        let _first = self.line.lock().await;
        loop {
            let entered = self.unheard.lock().enter(Instant::now());
            match entered {
                Ok(ticket) => return ticket,
                Err(moves_at) => _ = timeout_at(moves_at, self.moved.notified()).await,
            }
        }
    }

    /// The contract has sent a call's first message.
    pub(crate) fn on_heard(&self, ticket: Ticket) {
        self.unheard.lock().on_heard(ticket, Instant::now());
        self.moved.notify_one();
    }
}

#[derive(Debug, Default)]
struct Unheard {
    /// The oldest first.
    tickets: VecDeque<Ticket>,
    issued: u64,
    heard_at: Option<Instant>,
    /// The shortest time from a start to its first message.
    quickest: Option<Duration>,
}

impl Unheard {
    /// Fails with the time at which the window moves on by itself.
    fn enter(&mut self, now: Instant) -> Result<Ticket, Instant> {
        while self.tickets.len() >= self.size()
            && let Some((oldest, newest)) = self.tickets.front().zip(self.tickets.back())
        {
            let silent_at = self.heard_at.map_or(newest.at, |at| at.max(newest.at)) + SILENCE;
            let overdue_at = oldest.at + PATIENCE;
            if now >= silent_at {
                self.tickets.clear();
            } else if now >= overdue_at {
                self.tickets.pop_front();
            } else {
                return Err(silent_at.min(overdue_at));
            }
        }
        let ticket = Ticket { number: self.issued, at: now };
        self.issued += 1;
        self.tickets.push_back(ticket);
        Ok(ticket)
    }

    fn on_heard(&mut self, ticket: Ticket, now: Instant) {
        let delay = now - ticket.at;
        self.quickest = Some(self.quickest.map_or(delay, |quickest| quickest.min(delay)));
        self.heard_at = Some(now);
        let passed = self.tickets.partition_point(|other| other.number <= ticket.number);
        self.tickets.drain(..passed);
    }

    fn size(&self) -> usize {
        let steps = self.quickest.unwrap_or_default().as_millis() / DELAY_STEP.as_millis();
        usize::try_from(steps + 1).unwrap_or(usize::MAX).saturating_mul(STARTS)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    fn fill(window: &mut Unheard, now: Instant) -> Vec<Ticket> {
        std::iter::from_fn(|| window.enter(now).ok()).collect()
    }

    #[test]
    fn a_first_message_makes_room_for_its_call_and_the_slower_ones_before_it() {
        let mut window = Unheard::default();
        let start = Instant::now();
        let tickets = fill(&mut window, start);
        assert_eq!(tickets.len(), 32);
        window.on_heard(tickets[0], start + MS);
        assert_eq!(fill(&mut window, start + MS).len(), 1);
        window.on_heard(tickets[10], start + MS);
        assert_eq!(fill(&mut window, start + MS).len(), 10);
        window.on_heard(tickets[5], start + MS);
        assert_eq!(fill(&mut window, start + MS).len(), 0);
    }

    #[test]
    fn a_silent_contract_gets_a_new_window() {
        let mut window = Unheard::default();
        let start = Instant::now();
        fill(&mut window, start);
        assert_eq!(window.enter(start + 49 * MS), Err(start + 50 * MS));
        assert_eq!(fill(&mut window, start + 50 * MS).len(), 32);
    }

    #[test]
    fn a_contract_that_catches_up_after_a_pause_gets_no_more_until_calls_are_overdue() {
        let mut window = Unheard::default();
        let start = Instant::now();
        let quick = window.enter(start).unwrap();
        window.on_heard(quick, start);
        let before_pause = fill(&mut window, start);
        let mut now = start + 50 * MS;
        fill(&mut window, now);
        for ticket in &before_pause[..24] {
            now += 10 * MS;
            window.on_heard(*ticket, now);
            assert_eq!(fill(&mut window, now).len(), 0);
        }
        assert_eq!(window.enter(now), Err(start + 300 * MS));
        assert_eq!(fill(&mut window, start + 300 * MS).len(), 32);
    }

    #[test]
    fn the_window_follows_the_distance_and_not_the_queue() {
        let mut window = Unheard::default();
        let start = Instant::now();
        let tickets = fill(&mut window, start);
        window.on_heard(tickets[0], start + 80 * MS);
        window.on_heard(tickets[31], start + 200 * MS);
        assert_eq!(fill(&mut window, start + 200 * MS).len(), 9 * 32);
    }
}
