//! Why restored orderers may not return to a channel yet, and what a person does about it.

use std::collections::BTreeMap;

use weft_types::{ChannelId, MspId};

use super::others::Source;
use crate::consortium::exclusion::OUTDATED_KEYS;

/// The reason of a wait that ends when other members answer, or when a person accepts their loss.
pub const CONSENT_NEEDED: &str = "ConsentNeeded";

/// Why restored orderers may not return yet.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Obstacle {
    /// Members may have later blocks.
    #[error(
        "failed to ask {} for later blocks of {channel}: their transactions from block {height} on \
         may be lost, which would leave their nodes on a fork",
        names(.members)
    )]
    Unheard {
        /// The channel.
        channel: ChannelId,
        /// The height from which the orderers would continue.
        height: u64,
        /// The members, each with the reason.
        members: BTreeMap<MspId, String>,
        /// Whether every call failed. A refused certificate can look like a node that is down.
        may_be_locked_out: bool,
        /// Whether another owner's orderer is suspended already.
        is_awaited: bool,
    },
    /// Ledgers are on another branch than the backup.
    #[error(
        "the restored chain of {channel} is not the one at {}: their transactions on the other \
         branch would be lost",
        names(.members)
    )]
    Forked {
        /// The channel.
        channel: ChannelId,
        /// The members, each with its node and a block that differs.
        members: BTreeMap<MspId, String>,
    },
    /// A survivor would continue another branch.
    #[error(
        "orderer {} is on another branch of {channel}: its owner must stop it and set its ledger \
         aside",
        .orderer.endpoint
    )]
    ForkedSurvivor {
        /// The channel.
        channel: ChannelId,
        /// The survivor.
        orderer: Source,
    },
    /// Members may have joined later, and nothing names them.
    #[error(
        "the restored config of {channel} has no other member to ask, but {sign}: if one was \
         admitted later, all transactions from block {height} on are lost, and the channel forks"
    )]
    UnknownMembers {
        /// The channel.
        channel: ChannelId,
        /// The height from which the orderers would continue.
        height: u64,
        /// Why the channel may have other members.
        sign: String,
    },
    /// A member that the config does not name has proved that it has other blocks.
    #[error(
        "a peer that the config of {channel} does not name has block {number}, which the orderers \
         lack: its company was admitted after their ledgers were copied, and the channel would fork"
    )]
    Offered {
        /// The channel.
        channel: ChannelId,
        /// The block's number.
        number: u64,
    },
    /// The channel may have been founded after the backup, and may live on at other owners.
    #[error(
        "the backup lacks {channel}, but {sign}: if it was founded and shared after the backup, \
         founding it again forks it"
    )]
    FoundedLater {
        /// The channel.
        channel: ChannelId,
        /// Why the channel may have other members.
        sign: String,
    },
    /// A peer of the owner has blocks that the orderers cannot get.
    #[error("no peer has all blocks of {channel} from {first} to {last}")]
    Gap {
        /// The channel.
        channel: ChannelId,
        /// The first block that is missing.
        first: u64,
        /// The last one.
        last: u64,
    },
    /// Another owner's consenter does not know yet whether its ledger is an old copy too.
    #[error("orderer {} still compares its ledger of {channel} with the peers'", .orderer.endpoint)]
    Comparing {
        /// The channel.
        channel: ChannelId,
        /// That consenter.
        orderer: Source,
    },
    /// Another owner has to suspend its old copy, or has the turn to begin again.
    #[error(
        "orderer {} has an old copy of {channel} too, and {} has the next step",
        .orderer.endpoint, .orderer.msp_id
    )]
    Awaited {
        /// The channel.
        channel: ChannelId,
        /// Its consenter.
        orderer: Source,
    },
    /// A leader has not noticed the loss yet, or consenters run that were taken for lost.
    #[error("orderer {} still has a leader of {channel}", .orderer.endpoint)]
    Led {
        /// The channel.
        channel: ChannelId,
        /// A survivor.
        orderer: Source,
        /// Whether no survivor has the newest block, which would be the next obstacle.
        are_lagging: bool,
    },
    /// No survivor has the newest block, so the next leader could replace it.
    #[error(
        "{channel} has {height} blocks, but orderer {} has only {has} and would order others: its \
         owner must stop it and set its ledger aside, and then the loss at {} must be accepted",
        .orderer.endpoint, .orderer.msp_id
    )]
    Lagging {
        /// The channel.
        channel: ChannelId,
        /// Its number of blocks.
        height: u64,
        /// The survivor with most blocks.
        orderer: Source,
        /// Its number of blocks.
        has: u64,
    },
}

impl Obstacle {
    /// Whether only another member's help or a person's consent ends it.
    pub fn needs_consent(&self) -> bool {
        match self {
            Obstacle::Unheard { .. }
            | Obstacle::Forked { .. }
            | Obstacle::FoundedLater { .. }
            | Obstacle::UnknownMembers { .. }
            | Obstacle::Offered { .. }
            | Obstacle::Lagging { .. } => true,
            Obstacle::ForkedSurvivor { .. }
            | Obstacle::Gap { .. }
            | Obstacle::Comparing { .. }
            | Obstacle::Awaited { .. }
            | Obstacle::Led { .. } => false,
        }
    }

    /// The obstacle with its remedy and its causes. `consent` says how a person accepts a loss.
    pub fn explain(&self, consent: &str) -> String {
        match self {
            Obstacle::Unheard { members, may_be_locked_out: true, .. } => format!(
                "{self}; wait for them, use a newer backup, or accept the loss with {consent}. If \
                 their nodes run, neither waiting nor accepting helps; {OUTDATED_KEYS} ({})",
                reasons(members)
            ),
            Obstacle::Unheard { members, .. } => format!(
                "{self}; wait for them, use a newer backup, or accept the loss with {consent} ({})",
                reasons(members)
            ),
            Obstacle::Forked { members, .. } => format!(
                "{self}; use a backup of their branch or from before the fork, or accept the loss \
                 with {consent} ({})",
                reasons(members)
            ),
            Obstacle::ForkedSurvivor { .. } => self.to_string(),
            Obstacle::Comparing { .. } | Obstacle::Awaited { .. } => format!(
                "{self}; if that lasts, its operator or `weft up` must run, or it must stop the \
                 orderer and you accept the loss with {consent}"
            ),
            Obstacle::UnknownMembers { channel, .. } | Obstacle::Offered { channel, .. } => {
                format!(
                    "{self}; use a backup from after the admission, or accept the loss at {} with \
                 {consent}",
                    unknown_members(channel)
                )
            }
            Obstacle::FoundedLater { channel, .. } => format!(
                "{self}; use a later backup, or accept the loss at {} with {consent}",
                unknown_members(channel)
            ),
            Obstacle::Gap { .. } => format!(
                "{self}: use a newer backup, or save the peers' volumes and replace the peers too"
            ),
            Obstacle::Led { .. } => format!("{self}: if that lasts, stop the earlier orderers"),
            Obstacle::Lagging { .. } => format!("{self} with {consent}"),
        }
    }
}

/// The name under which a person accepts the loss at a channel's unknown members. It has the form of
/// an MSP id, and covers no other channel.
pub(super) fn unknown_members(channel: &ChannelId) -> String {
    format!("unknown.{channel}")
}

fn names(members: &BTreeMap<MspId, String>) -> String {
    members.keys().map(MspId::as_str).collect::<Vec<_>>().join(", ")
}

fn reasons(members: &BTreeMap<MspId, String>) -> String {
    members.values().map(String::as_str).collect::<Vec<_>>().join("; ")
}
