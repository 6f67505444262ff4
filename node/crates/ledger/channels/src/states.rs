//! The states of a node's channels, and their transitions.

use std::collections::BTreeMap;
use std::time::Duration;

use weft_base::{Backoff, Restarts};
use weft_types::ChannelId;

use crate::cure::Cure;
use crate::stores::{Created, Removal};

/// The state of a channel on this node. All times are relative to a fixed origin that the owner
/// chooses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum State {
    /// Being joined, or opened for the first time since the node started.
    Joining,
    /// In service.
    Running,
    /// Out of service; its ledger is unchanged.
    Failed(Failure),
    /// Being removed, with its ledger.
    Leaving,
}

impl State {
    /// Names of all states, as [`State::word`] gives them.
    pub const WORDS: [&'static str; 4] = ["joining", "running", "failed", "leaving"];

    /// The name of the state, for metrics.
    #[must_use]
    pub fn word(&self) -> &'static str {
        match self {
            Self::Joining => "joining",
            Self::Running => "running",
            Self::Failed(_) => "failed",
            Self::Leaving => "leaving",
        }
    }
}

/// Why a channel is out of service, and when it is reopened.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The error with its causes.
    pub reason: String,
    /// When it is reopened.
    pub retry: Retry,
    /// Whether the fault is [the node's own](Cure::is_own).
    pub is_own: bool,
}

/// When a failed channel is reopened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Retry {
    /// At this time.
    At(Duration),
    /// It is being reopened.
    Now,
    /// Not before a restart of the node: the data needs a repair.
    Never,
}

/// One attempt at a channel: a join, an opening including the service after it, or a removal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Run {
    channel: ChannelId,
    number: u64,
}

impl Run {
    /// The channel.
    #[must_use]
    pub fn channel(&self) -> &ChannelId {
        &self.channel
    }
}

/// What a failed run leaves behind.
#[derive(Debug, PartialEq, Eq)]
pub enum Left {
    /// No ledger: none existed, and none was created.
    Nothing,
    /// A ledger that this run created.
    Created(Created),
    /// A ledger that existed before, or an unknown state.
    Ledger,
}

impl From<Option<Created>> for Left {
    fn from(created: Option<Created>) -> Self {
        created.map_or(Self::Ledger, Self::Created)
    }
}

/// The consequence of a failure.
#[derive(Debug, PartialEq, Eq)]
pub enum Aftermath {
    /// The channel is listed as failed. Call [`Channels::due`] at this time, if any.
    Listed(Option<Duration>),
    /// Delete the ledger that the run created, then report [`Channels::left`].
    Discard(Removal),
    /// The channel is not listed any more: it has no ledger.
    Forgotten,
    /// The run had already ended.
    Stale,
}

/// Why a join is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum JoinRefused {
    /// The node has the channel, in any state.
    #[error("channel already exists")]
    Exists,
    /// The node is shutting down.
    #[error("the node is shutting down")]
    Stopping,
}

/// Why a removal is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LeaveRefused {
    /// The node does not have the channel.
    #[error("channel does not exist")]
    Unknown,
    /// The channel is being joined, opened or removed; retry after its state has changed.
    #[error("channel is being opened or left")]
    Busy,
}

/// Times between attempts to reopen a failed channel.
const BACKOFF: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(60));

/// The channels of a node.
#[derive(Debug, Default)]
pub struct Channels {
    channels: BTreeMap<ChannelId, Entry>,
    runs: u64,
    stopping: bool,
}

#[derive(Debug)]
struct Entry {
    run: u64,
    state: State,
    restarts: Restarts,
    /// The start of its service.
    since: Duration,
}

impl Entry {
    /// Whether a run has to report its result.
    fn is_busy(&self) -> bool {
        match &self.state {
            State::Joining | State::Leaving => true,
            State::Failed(failure) => failure.retry == Retry::Now,
            State::Running => false,
        }
    }
}

impl Channels {
    /// Starts to join a channel.
    ///
    /// # Errors
    /// [`JoinRefused`], also for a failed channel.
    pub fn join(&mut self, channel: &ChannelId) -> Result<Run, JoinRefused> {
        match self.channels.contains_key(channel) {
            _ if self.stopping => Err(JoinRefused::Stopping),
            true => Err(JoinRefused::Exists),
            false => Ok(self.begin(channel)),
        }
    }

    /// Starts to open a channel whose ledger was found when the node started; `None` if the channel
    /// is listed.
    pub fn found(&mut self, channel: &ChannelId) -> Option<Run> {
        let new = !self.stopping && !self.channels.contains_key(channel);
        new.then(|| self.begin(channel))
    }

    fn begin(&mut self, channel: &ChannelId) -> Run {
        let run = self.next_run(channel);
        let (state, since) = (State::Joining, Duration::ZERO);
        let entry = Entry { run: run.number, state, restarts: Restarts::default(), since };
        self.channels.insert(channel.clone(), entry);
        run
    }

    fn next_run(&mut self, channel: &ChannelId) -> Run {
        self.runs += 1;
        Run { channel: channel.clone(), number: self.runs }
    }

    fn current(&mut self, run: &Run) -> Option<&mut Entry> {
        self.channels.get_mut(&run.channel).filter(|entry| entry.run == run.number)
    }

    /// Reports that the run has opened its channel, which is in service from now on. `false` if the
    /// run had already ended: then the caller has to close the channel.
    #[must_use]
    pub fn opened(&mut self, run: &Run, now: Duration) -> bool {
        let Some(entry) = self.current(run) else { return false };
        let opening = entry.is_busy() && entry.state != State::Leaving;
        if opening {
            (entry.state, entry.since) = (State::Running, now);
        }
        opening
    }

    /// Reports that the run has failed, while it opened or served its channel.
    pub fn failed(
        &mut self,
        run: &Run,
        now: Duration,
        left: Left,
        reason: String,
        cure: Cure,
    ) -> Aftermath {
        let stopping = self.stopping;
        let Some(entry) = self.current(run) else { return Aftermath::Stale };
        let served = match (&entry.state, left) {
            (State::Leaving, _) => return Aftermath::Stale,
            (State::Failed(failure), _) if failure.retry != Retry::Now => {
                return Aftermath::Stale;
            }
            (State::Joining, Left::Nothing) => {
                self.channels.remove(&run.channel);
                return Aftermath::Forgotten;
            }
            (State::Joining, Left::Created(created)) if *created.channel() == run.channel => {
                entry.state = State::Leaving;
                return Aftermath::Discard(Removal::new(run.channel.clone()));
            }
            (State::Running, _) => now.saturating_sub(entry.since),
            _ => Duration::ZERO,
        };
        let next = now.saturating_add(BACKOFF.delay(entry.restarts.record_failure(served)));
        let at = (cure.retries() && !stopping).then_some(next);
        let retry = at.map_or(Retry::Never, Retry::At);
        entry.state = State::Failed(Failure { reason, retry, is_own: cure.is_own() });
        Aftermath::Listed(at)
    }

    /// The failed channels that are due, each with the run that reopens it.
    pub fn due(&mut self, now: Duration) -> Vec<Run> {
        if self.stopping {
            return Vec::new();
        }
        let mut runs = Vec::new();
        for (channel, entry) in &mut self.channels {
            let State::Failed(failure) = &mut entry.state else { continue };
            if matches!(failure.retry, Retry::At(at) if at <= now) {
                failure.retry = Retry::Now;
                self.runs += 1;
                entry.run = self.runs;
                runs.push(Run { channel: channel.clone(), number: entry.run });
            }
        }
        runs
    }

    /// The next time at which a channel is [due](Channels::due).
    #[must_use]
    pub fn wakeup(&self) -> Option<Duration> {
        let retries = self.channels.values().filter_map(|entry| match &entry.state {
            State::Failed(Failure { retry: Retry::At(at), .. }) => Some(*at),
            _ => None,
        });
        retries.min().filter(|_| !self.stopping)
    }

    /// Starts to remove a running or failed channel. Stop it, delete its ledger,
    /// then report [`Channels::left`] or [`Channels::not_left`].
    ///
    /// # Errors
    /// [`LeaveRefused`].
    pub fn leave(&mut self, channel: &ChannelId) -> Result<(Run, Removal), LeaveRefused> {
        let entry = self.channels.get(channel).ok_or(LeaveRefused::Unknown)?;
        if entry.is_busy() {
            return Err(LeaveRefused::Busy);
        }
        let run = self.next_run(channel);
        if let Some(entry) = self.channels.get_mut(channel) {
            (entry.run, entry.state) = (run.number, State::Leaving);
        }
        Ok((run, Removal::new(channel.clone())))
    }

    /// Reports that the ledger is deleted.
    pub fn left(&mut self, run: &Run) {
        if self.current(run).is_some_and(|entry| entry.state == State::Leaving) {
            self.channels.remove(&run.channel);
        }
    }

    /// Reports that the ledger could not be deleted: the channel stays listed, and its removal can
    /// be retried.
    pub fn not_left(&mut self, run: &Run, reason: String) {
        if let Some(entry) = self.current(run).filter(|entry| entry.state == State::Leaving) {
            entry.state = State::Failed(Failure { reason, retry: Retry::Never, is_own: true });
        }
    }

    /// Refuses joins and openings from now on. Runs in progress still finish: wait until
    /// [`Channels::is_busy`] is false before closing the running channels.
    pub fn stop(&mut self) {
        self.stopping = true;
    }

    /// Whether any run has to report its result.
    #[must_use]
    pub fn is_busy(&self) -> bool {
        self.channels.values().any(Entry::is_busy)
    }

    /// A channel's state.
    #[must_use]
    pub fn get(&self, channel: &str) -> Option<&State> {
        self.channels.get(channel).map(|entry| &entry.state)
    }

    /// All channels, by name.
    pub fn iter(&self) -> impl Iterator<Item = (&ChannelId, &State)> {
        self.channels.iter().map(|(channel, entry)| (channel, &entry.state))
    }

    /// Whether a channel has failed by a fault of this node.
    #[must_use]
    pub fn has_own_fault(&self) -> bool {
        self.failures().any(|(_, failure)| failure.is_own)
    }

    /// The failed channels, each with its failure.
    pub fn failures(&self) -> impl Iterator<Item = (&ChannelId, &Failure)> {
        self.iter().filter_map(|(channel, state)| match state {
            State::Failed(failure) => Some((channel, failure)),
            _ => None,
        })
    }
}
