//! The times and rules of a BFT channel.

use std::num::NonZeroU64;

use super::draw::Hash;
use super::message::Digest;
use super::voters::Voters;
use weft_engine::consenter_set::ConsenterSet;

/// The longest time that an option may have: a day, in milliseconds.
const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// Whose rules the consenters of a channel follow when they change the view.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ViewChanges {
    /// Those in the specification of [`bft`](super).
    Own,
    /// Those of SmartBFT, for a channel with orderers of Fabric.
    SmartBft,
}

/// How the lead passes from one consenter to another.
#[derive(Clone, Copy, Debug)]
pub enum Leaders {
    /// A leader stays until a view change replaces it by the next consenter.
    Stable,
    /// The next consenter also takes over after so many blocks.
    Rotating(NonZeroU64),
    /// Votes are stakes, and this hash [draws](super::draw()) each block's leader by them.
    Drawn(Hash),
}

impl Leaders {
    /// Whether a view has more than one leader.
    pub(super) fn take_turns(self) -> bool {
        !matches!(self, Self::Stable)
    }

    pub(super) fn are_drawn(self) -> bool {
        matches!(self, Self::Drawn(_))
    }
}

/// What the engine has to know about its channel (Fabric: `smartbft.Options` in the configuration).
#[derive(Clone, Copy, Debug)]
pub struct Options {
    /// Computes [`Proposal::digest`](weft_engine::Proposal::digest) from the proposal's other fields.
    pub digest: Digest,
    /// Who leads.
    pub leaders: Leaders,
    /// The rules of view changes. Those of SmartBFT need [`Leaders::Stable`].
    pub view_changes: ViewChanges,
    /// Milliseconds of silence after which a leader is replaced.
    pub heartbeat_timeout_ms: u64,
    /// Heartbeats that a leader sends in that time.
    pub heartbeat_count: u64,
    /// Milliseconds after which messages that had no effect are repeated.
    pub view_change_resend_ms: u64,
    /// Milliseconds for the first attempt to decide a block or to begin a view. Each failed attempt
    /// makes the next one longer.
    pub view_change_timeout_ms: u64,
}

/// What is wrong with [`Options`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("failed to use BFT options: {name} is {value}, not in 1..={limit}")]
pub struct OptionsError {
    /// The option.
    pub name: &'static str,
    /// Its value.
    pub value: u64,
    /// The highest value.
    pub limit: u64,
}

impl Options {
    /// Checks the values.
    ///
    /// # Errors
    /// The first one that is out of range.
    pub fn validate(&self) -> Result<(), OptionsError> {
        let values = [
            ("leader_heartbeat_timeout (ms)", self.heartbeat_timeout_ms, DAY_MS),
            ("leader_heartbeat_count", self.heartbeat_count, self.heartbeat_timeout_ms),
            ("view_change_resend_interval (ms)", self.view_change_resend_ms, DAY_MS),
            ("view_change_timeout (ms)", self.view_change_timeout_ms, DAY_MS),
        ];
        match values.into_iter().find(|(_, value, limit)| *value == 0 || value > limit) {
            Some((name, value, limit)) => Err(OptionsError { name, value, limit }),
            None => Ok(()),
        }
    }

    /// The voters of a consenter set.
    pub(super) fn voters(&self, consenters: &ConsenterSet) -> Voters {
        match self.leaders {
            Leaders::Stable | Leaders::Rotating(_) => Voters::new(consenters),
            Leaders::Drawn(_) => Voters::by_stake(consenters),
        }
    }

    /// Milliseconds after which messages that had no effect are repeated. SmartBFT's nodes listen to
    /// signatures for a block of an earlier view only after they read the NewView, so these are
    /// repeated sooner.
    pub(super) fn repeat_ms(&self, finishing: bool) -> u64 {
        let sooner = self.view_change_resend_ms.min(500);
        if finishing { sooner } else { self.view_change_resend_ms }
    }

    /// Milliseconds between two heartbeats.
    pub(super) fn heartbeat_interval_ms(&self) -> u64 {
        self.heartbeat_timeout_ms / self.heartbeat_count.max(1)
    }
}
