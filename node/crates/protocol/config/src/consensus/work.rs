//! Settings and consenters of channels that are ordered by proof of work.

use std::ops::RangeInclusive;
use std::time::Duration;

use weft_base::duration;
use weft_protos::listed;

use super::fields::{ConsensusError, above_zero, positive, within};
use super::raft::RaftConsenter;

/// Settings and consenters of a channel that is ordered by proof of work.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WorkConfig {
    /// The miners, in the order of the configuration and of their ids in block metadata.
    pub consenters: Vec<RaftConsenter>,
    /// The rules of mining.
    pub options: WorkOptions,
}

/// The rules of mining. They decide which chain is valid, so none can change in a running channel.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WorkOptions {
    /// The mean time between mined blocks that retargeting aims at; above zero.
    pub block_interval: Duration,
    /// How deep a mined block lies before it goes to the ledger; in [`Self::CONFIRMATIONS`].
    pub confirmations: u32,
    /// Mined blocks between changes of the target; in [`Self::RETARGET_INTERVALS`].
    pub retarget_interval: u32,
    /// Expected number of hashes for a block, until the first change of the target; above zero.
    pub difficulty: u64,
}

impl Default for WorkOptions {
    /// A block a second, at a difficulty that costs a machine next to nothing.
    fn default() -> Self {
        Self {
            block_interval: Duration::from_secs(1),
            confirmations: 6,
            retarget_interval: 32,
            difficulty: 4096,
        }
    }
}

impl WorkOptions {
    /// The permitted depths: blocks that are not confirmed are held in memory.
    pub const CONFIRMATIONS: RangeInclusive<u32> = 1..=100;
    /// The permitted periods: a time span needs two blocks.
    pub const RETARGET_INTERVALS: RangeInclusive<u32> = 2..=100_000;

    /// A time within which nearly every envelope reaches the ledger: three times the mean, which is
    /// that of its own block and the confirmations.
    #[must_use]
    pub fn patience(&self) -> Duration {
        self.block_interval.saturating_mul(self.confirmations.saturating_add(1).saturating_mul(3))
    }

    pub(super) fn read(options: &listed::WorkOptions) -> Result<Self, ConsensusError> {
        let &listed::WorkOptions { confirmations, retarget_interval: period, difficulty, .. } =
            options;
        above_zero("difficulty", difficulty)?;
        Ok(Self {
            block_interval: positive("block_interval", &options.block_interval)?,
            confirmations: within("confirmations", confirmations, Self::CONFIRMATIONS)?,
            retarget_interval: within("retarget_interval", period, Self::RETARGET_INTERVALS)?,
            difficulty,
        })
    }

    /// The options as a message.
    #[must_use]
    pub fn to_message(&self) -> listed::WorkOptions {
        listed::WorkOptions {
            block_interval: duration::format(self.block_interval),
            confirmations: self.confirmations,
            retarget_interval: self.retarget_interval,
            difficulty: self.difficulty,
        }
    }
}
