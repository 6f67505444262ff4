//! Settings and consenters of Paxos channels.

use std::time::Duration;

use weft_base::duration;
use weft_protos::listed;

use super::fields::{ConsensusError, above_zero, positive, within};
use super::raft::{DEFAULT_SNAPSHOT_INTERVAL, RaftConsenter};

/// Settings and consenters of a Paxos channel.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PaxosConfig {
    /// The consenters, in the order of the configuration and of their ids in block metadata.
    pub consenters: Vec<RaftConsenter>,
    /// Timing and limits.
    pub options: PaxosOptions,
}

/// Timing and limits of a Paxos channel.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PaxosOptions {
    /// Time between the leader's heartbeats; above zero.
    pub heartbeat_interval: Duration,
    /// Time without a leader before a consenter begins a higher ballot; more than
    /// [`Self::heartbeat_interval`].
    pub election_timeout: Duration,
    /// α (Lamport 2001, section 3): how many instances the leader may run ahead of those that are
    /// chosen, and so how far ahead a change of consenters takes effect. From 1 to
    /// [`Self::MAX_WINDOW`]; it cannot change in a running channel.
    pub window: u32,
    /// Bytes of log after which it is cut; above zero.
    pub snapshot_interval_bytes: u32,
}

impl Default for PaxosOptions {
    /// The times and limits of [Raft's defaults](super::RaftOptions), so that the two compare.
    fn default() -> Self {
        Self {
            heartbeat_interval: Duration::from_millis(500),
            election_timeout: Duration::from_secs(5),
            window: 5,
            snapshot_interval_bytes: DEFAULT_SNAPSHOT_INTERVAL,
        }
    }
}

impl PaxosOptions {
    /// The largest window: every instance in it may hold a batch in memory.
    pub const MAX_WINDOW: u32 = 256;

    pub(super) fn read(options: &listed::PaxosOptions) -> Result<Self, ConsensusError> {
        let heartbeat_interval = positive("heartbeat_interval", &options.heartbeat_interval)?;
        let election_timeout = positive("election_timeout", &options.election_timeout)?;
        if election_timeout <= heartbeat_interval {
            return Err(ConsensusError::Relation {
                smaller: "heartbeat_interval",
                relation: "below",
                larger: "election_timeout",
            });
        }
        let window = within("window", options.window, 1..=Self::MAX_WINDOW)?;
        let snapshot_interval_bytes = options.snapshot_interval_bytes;
        above_zero("snapshot_interval_bytes", snapshot_interval_bytes.into())?;
        Ok(Self { heartbeat_interval, election_timeout, window, snapshot_interval_bytes })
    }

    /// The options as a message.
    #[must_use]
    pub fn to_message(&self) -> listed::PaxosOptions {
        listed::PaxosOptions {
            heartbeat_interval: duration::format(self.heartbeat_interval),
            election_timeout: duration::format(self.election_timeout),
            window: self.window,
            snapshot_interval_bytes: self.snapshot_interval_bytes,
        }
    }
}
