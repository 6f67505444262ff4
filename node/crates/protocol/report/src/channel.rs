//! A node's report on one channel.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::ordering::{Rules, Sighting, Standing};

/// One channel at one node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct ChannelReport {
    /// The number of blocks.
    pub height: u64,
    /// Why the node cannot write the next block, or does not serve the channel.
    pub fault: Option<Fault>,
    /// What it has beside the newest blocks.
    pub holdings: Holdings,
    /// The rules of ordering in its newest config.
    pub rules: Option<Rules>,
    /// An orderer's own part in consensus.
    pub standing: Option<Standing>,
    /// What it has seen of the other orderers, by address.
    pub orderers: BTreeMap<String, Sighting>,
    /// How a peer gets transactions endorsed and ordered.
    pub submitting: Option<Submitting>,
    /// The other peers that claim other results than this one has, by address.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub disagreements: BTreeMap<String, Disagreement>,
}

/// The first transaction for which two peers with the same blocks have different results.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Disagreement {
    /// Its block.
    pub block: u64,
    /// Its position in the block, from 0.
    pub index: usize,
    /// The id that it states.
    pub tx_id: String,
    /// This peer's validation code and the other's. `None` if all codes of the block agree and the
    /// commit hashes do not: the transaction is then the block's first valid one.
    pub codes: Option<[String; 2]>,
}

/// Why a node is stuck on a channel.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "camelCase")]
pub enum Fault {
    /// The channel has stopped, for example on a full disk.
    Failed {
        /// The error with its causes.
        reason: String,
    },
    /// The orderers have signed other blocks than this peer has.
    Forked {
        /// The first block that is known to differ.
        block: u64,
    },
    /// The ledger was rolled back, and the peer runs no contract until it has caught up.
    Rewound {
        /// The height to regain.
        height: u64,
    },
    /// The orderers have signed a config that this peer cannot accept.
    RefusedConfig {
        /// The error, which names the block.
        reason: String,
    },
    /// The peer has more blocks than every orderer, and submits nothing.
    Ahead {
        /// The greatest height at an orderer.
        height: u64,
    },
    /// The orderers refuse the peer, and it runs no contract.
    Excluded,
    /// The orderer's ledger is an old copy: it orders nothing until it has the later blocks.
    Outdated,
    /// An administrator has paused the channel at this peer.
    Paused,
    /// The orderer runs and orders nothing, for example without its Kafka brokers.
    Unavailable {
        /// The engine's reason.
        reason: String,
    },
    /// A fault that only a later release knows.
    #[serde(other)]
    Other,
}

/// What a node has of a channel. `None` is unknown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Holdings {
    /// The block from which on a peer serves all.
    pub first_block: Option<u64>,
    /// The current private values that a peer is entitled to and lacks.
    pub private_values_lacking: Option<u64>,
    /// Whether it has yet to ask other members for missing private writes.
    pub is_searching: bool,
    /// The indexes that it is still building.
    pub indexes_building: u64,
    /// The committed definitions whose approved package is not installed.
    pub packages_lacking: u64,
    /// The state of the archived blocks; `None` if there are none.
    pub archive: Option<Archive>,
    /// No file of a peer has a private value that a block below this number has purged.
    pub erased_below: Option<u64>,
}

/// The archived blocks of a ledger.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Archive {
    /// The segments that are missing or altered.
    pub damaged_segments: u64,
    /// Whether the archive is down, or refuses the node.
    pub is_failing: bool,
}

/// The path of a transaction from a peer's gateway.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Submitting {
    /// The endorsers of each defined chaincode.
    pub endorsers: BTreeMap<String, Endorsers>,
    /// What each orderer's acceptance of a transaction counts, by address.
    pub votes: BTreeMap<String, u64>,
    /// The votes that a transaction needs.
    pub needed: u64,
    /// Whether a stream of blocks is open.
    pub is_receiving: bool,
}

/// The ways to satisfy a chaincode's endorsement policy with the peers that gossip takes for alive.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Endorsers {
    /// The addresses of peers that can stand in for each other.
    pub groups: Vec<BTreeSet<String>>,
    /// Alternatives: each has the number of peers that it needs, by the index of their group.
    pub layouts: Vec<BTreeMap<usize, usize>>,
    /// Whether the policy has further layouts, which are left out.
    pub has_more: bool,
}
