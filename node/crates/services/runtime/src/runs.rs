//! The runs of transactions on one stream, and whether its contract still answers. Time comes in as
//! ticks, so that a pause of the peer itself counts against no contract.
//!
//! A run is *abandoned* when the peer has given it up, after a timeout or for a cancelled call, and the
//! contract has not ended it. Its id stays taken: a second run would get the first one's messages.
//!
//! A contract is *unresponsive* in two cases:
//!
//! - It is silent: it sends nothing, not even for a [probe](crate::shim). Its process is stopped, or all
//!   its threads are stuck.
//! - It is stalled: its shim may answer, but several runs are overdue and none has completed since they
//!   began, as in a deadlock.
//!
//! It is *hung*, and loses its stream, if that lasts for twice the timeout of a call. A stall counts for
//! that only with runs of two clients, because one client can stall an idle contract with slow calls.

use std::collections::HashMap;

use tokio::sync::mpsc;
use weft_protos::peer::ChaincodeMessage;

/// Ticks in the timeout of a call.
pub(crate) const TICKS_PER_TIMEOUT: u32 = 10;
/// Ages at which a silence or a stall has consequences. The first tick can come at once.
const PROBE_TICKS: u64 = 11;
const UNRESPONSIVE_TICKS: u64 = 16;
const HUNG_TICKS: u64 = 21;
/// Age at which an abandoned run is forgotten. With default settings its proposal has expired by then.
const FORGET_TICKS: u64 = 600;
/// Overdue runs that make a stall.
const STALLED_RUNS: usize = 3;
/// Most abandoned runs that are remembered.
const MAX_ABANDONED: usize = 16_384;

/// A transaction on a stream.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct Key {
    pub(crate) channel: String,
    pub(crate) tx_id: String,
}

/// Takes the contract's messages to a run. They are boxed, as a channel allocates room for 32 of them.
pub(crate) type Inbox = mpsc::Sender<Box<ChaincodeMessage>>;

/// What a contract's message says about its run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Sign {
    /// The run continues.
    Request,
    /// The run has ended, with a result or an error.
    Completed,
    /// The shim has refused a probe.
    Failed,
    /// The shim had no room to begin the run.
    Overloaded,
}

/// How a contract answers.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Standing {
    #[default]
    Answering,
    Unresponsive,
    Hung,
}

/// A probe that is due.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Probe {
    First,
    Second,
}

/// The runs of a stream.
#[derive(Debug, Default)]
pub(crate) struct Runs {
    runs: HashMap<Key, Run>,
    abandoned: usize,
    now: u64,
    completions: u64,
    /// Since when a message of the contract is expected.
    silent_since: Option<u64>,
    standing: Standing,
}

#[derive(Debug)]
struct Run {
    /// `None` once it is abandoned.
    inbox: Option<Inbox>,
    /// Set while the contract executes it.
    start: Option<Start>,
}

#[derive(Debug, Clone, Copy)]
struct Start {
    at: u64,
    client: u64,
    /// The stream's completions before it.
    completions: u64,
}

impl Runs {
    pub(crate) fn contains(&self, key: &Key) -> bool {
        self.runs.contains_key(key)
    }

    pub(crate) fn is_abandoned(&self, key: &Key) -> bool {
        self.runs.get(key).is_some_and(|run| run.inbox.is_none())
    }

    /// The number of runs that the peer waits for.
    pub(crate) fn load(&self) -> usize {
        self.runs.len() - self.abandoned
    }

    pub(crate) fn standing(&self) -> Standing {
        self.standing
    }

    /// Takes an id that is free.
    pub(crate) fn insert(&mut self, key: Key, inbox: Inbox) {
        let earlier = self.runs.insert(key, Run { inbox: Some(inbox), start: None });
        debug_assert!(earlier.is_none(), "an id has one run at a time");
    }

    /// The first message of a run is sent.
    pub(crate) fn on_started(&mut self, key: &Key, client: u64) {
        let Some(run) = self.runs.get_mut(key) else { return };
        run.start = Some(Start { at: self.now, client, completions: self.completions });
        self.silent_since = self.silent_since.or(Some(self.now));
    }

    /// The contract has sent a message. Returns the inbox of its run, if the peer waits for that.
    pub(crate) fn on_message(&mut self, key: &Key, sign: Sign) -> Option<&Inbox> {
        match sign {
            Sign::Request => self.silent_since = Some(self.now),
            Sign::Completed | Sign::Failed => self.silent_since = None,
            Sign::Overloaded => {}
        }
        if sign == Sign::Completed {
            self.completions += 1;
            self.standing = Standing::Answering;
        }
        if sign != Sign::Request {
            self.end(key);
        }
        self.runs.get(key)?.inbox.as_ref()
    }

    fn end(&mut self, key: &Key) {
        let Some(run) = self.runs.get_mut(key) else { return };
        run.start = None;
        if run.inbox.is_none() {
            self.runs.remove(key);
            self.abandoned -= 1;
        }
    }

    /// The peer is done with a run. Returns whether the contract still executes it.
    pub(crate) fn on_dropped(&mut self, key: &Key) -> bool {
        let Some(run) = self.runs.get_mut(key) else { return false };
        let is_executed = run.start.is_some();
        if is_executed && self.abandoned < MAX_ABANDONED {
            run.inbox = None;
            self.abandoned += 1;
        } else {
            self.runs.remove(key);
        }
        is_executed
    }

    /// Advances the time, and updates the standing.
    pub(crate) fn on_tick(&mut self) -> Option<Probe> {
        self.now += 1;
        self.forget_old_runs();
        let silence = self.silent_since.map_or(0, |since| self.now - since);
        let by_silence = match silence {
            HUNG_TICKS.. => Standing::Hung,
            UNRESPONSIVE_TICKS..HUNG_TICKS => Standing::Unresponsive,
            _ => Standing::Answering,
        };
        self.standing = by_silence.max(self.standing_by_stall());
        match silence {
            PROBE_TICKS => Some(Probe::First),
            UNRESPONSIVE_TICKS => Some(Probe::Second),
            _ => None,
        }
    }

    fn forget_old_runs(&mut self) {
        let now = self.now;
        let before = self.runs.len();
        self.runs.retain(|_, run| {
            run.inbox.is_some() || run.start.is_some_and(|start| now - start.at < FORGET_TICKS)
        });
        self.abandoned -= before - self.runs.len();
    }

    fn standing_by_stall(&self) -> Standing {
        let clients = self.stalled_clients(HUNG_TICKS);
        if clients.len() >= STALLED_RUNS && clients.windows(2).any(|pair| pair[0] != pair[1]) {
            Standing::Hung
        } else if self.stalled_clients(UNRESPONSIVE_TICKS).len() >= STALLED_RUNS {
            Standing::Unresponsive
        } else {
            Standing::Answering
        }
    }

    /// The client of each run of at least this age, since whose start no run has completed.
    fn stalled_clients(&self, age: u64) -> Vec<u64> {
        let starts = self.runs.values().filter_map(|run| run.start);
        starts
            .filter(|start| start.completions == self.completions && self.now - start.at >= age)
            .map(|start| start.client)
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(tx_id: &str) -> Key {
        Key { channel: "supply".to_owned(), tx_id: tx_id.to_owned() }
    }

    /// Starts a run whose client gives up.
    fn abandon(runs: &mut Runs, tx_id: &str, client: u64) {
        runs.insert(key(tx_id), mpsc::channel(1).0);
        runs.on_started(&key(tx_id), client);
        assert!(runs.on_dropped(&key(tx_id)));
    }

    /// Lets time pass for a shim that answers each probe with `answer`; returns the worst standing.
    fn pass(runs: &mut Runs, ticks: u64, answer: Option<Sign>) -> Standing {
        let mut worst = Standing::Answering;
        for _ in 0..ticks {
            if let (Some(_), Some(sign)) = (runs.on_tick(), answer) {
                runs.on_message(&key("probe"), sign);
            }
            worst = worst.max(runs.standing());
        }
        worst
    }

    #[test]
    fn a_silent_contract_is_probed_then_reported_then_hung() {
        for answer in [None, Some(Sign::Overloaded)] {
            let mut runs = Runs::default();
            assert_eq!(pass(&mut runs, 100, answer), Standing::Answering, "it is idle");
            abandon(&mut runs, "a", 1);
            assert_eq!(pass(&mut runs, 15, answer), Standing::Answering);
            assert_eq!(pass(&mut runs, 5, answer), Standing::Unresponsive);
            assert_eq!(pass(&mut runs, 1, answer), Standing::Hung);
        }
    }

    #[test]
    fn one_slow_call_is_no_fault() {
        let mut runs = Runs::default();
        abandon(&mut runs, "a", 1);
        assert_eq!(pass(&mut runs, 100, Some(Sign::Failed)), Standing::Answering);
    }

    #[test]
    fn a_stall_is_a_hang_only_with_a_second_client() {
        let mut runs = Runs::default();
        for tx_id in ["a", "b", "c", "d"] {
            abandon(&mut runs, tx_id, 1);
        }
        assert_eq!(pass(&mut runs, 100, Some(Sign::Failed)), Standing::Unresponsive);
        abandon(&mut runs, "e", 2);
        assert_eq!(pass(&mut runs, 20, Some(Sign::Failed)), Standing::Unresponsive);
        assert_eq!(pass(&mut runs, 1, Some(Sign::Failed)), Standing::Hung);
    }

    #[test]
    fn a_completed_call_shows_that_the_others_are_merely_slow() {
        let mut runs = Runs::default();
        for (tx_id, client) in [("a", 1), ("b", 2), ("c", 3), ("d", 4)] {
            abandon(&mut runs, tx_id, client);
        }
        assert_eq!(pass(&mut runs, 18, Some(Sign::Failed)), Standing::Unresponsive);
        runs.on_message(&key("d"), Sign::Completed);
        assert_eq!(runs.standing(), Standing::Answering);
        assert_eq!(pass(&mut runs, 100, Some(Sign::Failed)), Standing::Answering);
    }

    #[test]
    fn an_abandoned_id_is_taken_until_its_run_ends_or_is_old() {
        let mut runs = Runs::default();
        abandon(&mut runs, "a", 1);
        abandon(&mut runs, "b", 1);
        assert_eq!(runs.load(), 0);
        assert!(runs.on_message(&key("a"), Sign::Request).is_none());
        assert!(runs.is_abandoned(&key("a")));
        assert!(runs.on_message(&key("a"), Sign::Completed).is_none());
        assert!(!runs.contains(&key("a")));
        pass(&mut runs, FORGET_TICKS, Some(Sign::Failed));
        assert!(!runs.contains(&key("b")));

        runs.insert(key("unsent"), mpsc::channel(1).0);
        assert_eq!(runs.load(), 1);
        assert!(!runs.on_dropped(&key("unsent")));
        assert!(!runs.contains(&key("unsent")));
    }
}
