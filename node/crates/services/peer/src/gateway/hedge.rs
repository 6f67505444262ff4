//! Calls to several nodes of which one answer is enough: which node to call next, and when. Pure:
//! events and the time are inputs.
//!
//! The nodes are called in the order given. The next one is called when the one before fails, or when
//! its answer takes longer than its delay and the caller permits a second call ([`Step::Hedge`]).
//! Nodes called before may still answer. When all nodes have failed, one of them only for the moment,
//! another round may help ([`Race::again`]).

use std::time::Duration;

use tokio::time::Instant;

/// The caller's next step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Step {
    /// Call this node, then report [`Race::asked`].
    Ask(usize),
    /// A node is late: call the next one too, if a second call is allowed. Report [`Race::asked`] or
    /// [`Race::postponed`].
    Hedge {
        /// The late node.
        late: usize,
        /// The node to call.
        next: usize,
    },
    /// Wait for an answer, at most until this time if there is one.
    Wait(Option<Instant>),
    /// All nodes have failed.
    Over,
}

/// The state of a node in the race.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Runner {
    Fresh,
    Asked(Instant),
    Failed,
    /// It failed, and may succeed in another round.
    Unable,
}

/// One call to the nodes `0..count`.
#[derive(Debug, Clone)]
pub struct Race {
    order: Vec<usize>,
    runners: Vec<Runner>,
    /// The last node called, the time from which it is late, and its delay.
    last: Option<(usize, Instant, Duration)>,
}

impl Race {
    /// A race of the nodes in `order`, each an index below its length.
    #[must_use]
    pub fn new(order: Vec<usize>) -> Self {
        let runners = vec![Runner::Fresh; order.len()];
        Self { order, runners, last: None }
    }

    /// A node was called, and is late after `delay`.
    pub fn asked(&mut self, node: usize, now: Instant, delay: Duration) {
        self.set(node, Runner::Asked(now));
        self.last = Some((node, now + delay, delay));
    }

    /// A second call is not allowed now.
    pub fn postponed(&mut self, now: Instant) {
        if let Some((_, late, delay)) = &mut self.last {
            *late = now + *delay;
        }
    }

    /// A node has failed; `transient` if another round may help.
    pub fn failed(&mut self, node: usize, transient: bool) {
        self.set(node, if transient { Runner::Unable } else { Runner::Failed });
    }

    fn set(&mut self, node: usize, runner: Runner) {
        if let Some(known) = self.runners.get_mut(node) {
            *known = runner;
        }
    }

    /// Begins another round over all failed nodes, if it can help.
    pub fn again(&mut self) -> bool {
        let helps = self.runners.contains(&Runner::Unable);
        for runner in self.runners.iter_mut().filter(|_| helps) {
            if matches!(runner, Runner::Unable | Runner::Failed) {
                *runner = Runner::Fresh;
            }
        }
        helps
    }

    /// The nodes called before `winner` that have not answered.
    pub fn overtaken_by(&self, winner: usize) -> impl Iterator<Item = usize> {
        let won = self.asked_at(winner);
        (0..self.runners.len()).filter(move |node| {
            let asked = self.asked_at(*node);
            asked.is_some_and(|asked| won.is_some_and(|won| asked < won))
        })
    }

    fn asked_at(&self, node: usize) -> Option<Instant> {
        match self.runners.get(node) {
            Some(Runner::Asked(at)) => Some(*at),
            _ => None,
        }
    }

    /// The next step at this time.
    #[must_use]
    pub fn step(&self, now: Instant) -> Step {
        let fresh = |node: &usize| self.runners.get(*node) == Some(&Runner::Fresh);
        let next = self.order.iter().copied().find(fresh);
        let waits = self.runners.iter().any(|runner| matches!(runner, Runner::Asked(_)));
        // The last node may have failed; those called before it are late already.
        let last = self.last.filter(|(node, ..)| self.asked_at(*node).is_some());
        match (next, last) {
            (None, _) if !waits => Step::Over,
            (Some(next), None) => Step::Ask(next),
            (_, Some((_, late, _))) if late > now => Step::Wait(Some(late)),
            (Some(next), Some((late, ..))) => Step::Hedge { late, next },
            // Another round is better than waiting for nodes that do not answer.
            (None, _) if self.runners.contains(&Runner::Unable) => Step::Over,
            (None, _) => Step::Wait(None),
        }
    }
}
