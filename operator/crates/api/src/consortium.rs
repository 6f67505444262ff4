//! What an owner says about a channel that it shares with other owners, and what it remembers.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::patterns::{BLOCK_HASH, HOST_PORT, MSP_ID, PROPOSAL_ID};
use crate::rules::rule;

/// A channel that another owner has founded. `weft member join` writes this.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
pub struct InvitationSpec {
    /// Hash of the genesis block's header, hexadecimal. No other block is accepted.
    #[schemars(regex(pattern = BLOCK_HASH))]
    pub genesis_hash: String,
    /// `host:port` of orderers to ask first. Later the channel's config names them.
    #[schemars(length(min = 1, max = 100), inner(regex(pattern = HOST_PORT)))]
    pub orderers: Vec<String>,
    /// The TLS CAs of those orderers, in PEM.
    #[schemars(length(min = 1, max = 200_000))]
    pub tls_roots: String,
    /// The SHA-256 fingerprints of the CAs in `tlsRoots` that the inviter has chosen. They are trusted
    /// only until this owner has the config that admits it. Any other is trusted for all nodes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub inviter_roots: Vec<String>,
}

/// The capability that a channel demands of all its nodes.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChannelCapability {
    /// Nodes of Fabric 2.5 can take part. It needs Raft or Solo, and allows no keys of Ed25519.
    V2_0,
    /// Nodes of Fabric must be of version 3.
    V3_0,
}

/// What an owner signs without being asked.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
pub enum StandingConsent {
    /// Another owner adds, replaces or removes its own consenters within the seats that the channel
    /// gave it, or gives seats up. The consenters of an owner without seats are removed.
    Consenters,
}

/// One decision of this owner. `weft proposal` and `weft member` add them. Set one of `approve`,
/// `reject`, `admit`, `remove` and `carry`.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
#[schemars(transform = rule("[has(self.approve), has(self.reject), has(self.admit), has(self.remove), has(self.carry)].filter(x, x).size() == 1", "set exactly one of approve, reject, admit, remove and carry"))]
#[schemars(transform = rule("has(self.at) == (has(self.admit) || has(self.remove))", "at must be set with admit and remove, and only then"))]
pub struct DecisionSpec {
    /// Signs the proposal with this id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = PROPOSAL_ID))]
    pub approve: Option<String>,
    /// Rejects the proposal with this id, or withdraws it if it is this owner's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = PROPOSAL_ID))]
    pub reject: Option<String>,
    /// Proposes to admit the newcomer who wrote this answer. Needs `at`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 200_000))]
    pub admit: Option<String>,
    /// Proposes to remove the member with this MSP id, and its orderers. Needs `at`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = MSP_ID), length(min = 1, max = 253))]
    pub remove: Option<String>,
    /// Passes on a config update with its signatures, as `peer channel signconfigtx` leaves it, in
    /// base64. That approves nothing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 200_000))]
    pub carry: Option<String>,
    /// The ids of the items by which an admission differs from a standard one, as `weft proposal show`
    /// prints them. This owner signs an admission only if each of its items is accepted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(regex(pattern = PROPOSAL_ID)))]
    pub accept: Vec<String>,
    /// The version of the channel's list of members when this was decided. An old decision does not
    /// propose again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at: Option<u32>,
}

/// What the manifest said when it was last read. It tells an edit from a manifest that lags.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct ManifestRecord {
    /// Whether the channel has ever had another owner.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub shared: bool,
    /// Whether the channel is older than the manifest.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub adopted: bool,
    /// The shared settings, by name.
    #[serde(default)]
    pub items: BTreeMap<String, RecordedItem>,
    /// The ids that `reject` named.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rejections: Vec<String>,
    /// The ids that `approve` has named.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub approvals: BTreeMap<String, RecordedApproval>,
    /// The latest change that this owner has made without a proposal.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_change: Option<RecordedChange>,
}

/// How long an approval counts.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct RecordedApproval {
    /// The most decisions that have named it at once. One more renews it.
    pub lines: u32,
    /// When it ends, in seconds since 1970; 0 if it is older than the record.
    pub expires: i64,
}

/// A change of the config. It is made again only if somebody undoes it.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct RecordedChange {
    /// A digest of the values that it writes.
    pub digest: String,
    /// How many times in a row it was made.
    pub count: u32,
    /// The latest of those times, in seconds since 1970.
    pub at: i64,
}

/// One shared setting in a record.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct RecordedItem {
    /// A digest of the manifest's value; empty if it had none.
    #[serde(default)]
    pub seen: String,
    /// Set while that value is an edit that the ledger does not have yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pending: Option<PendingEdit>,
}

/// An edit that is proposed.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct PendingEdit {
    /// A digest of the ledger's value that it replaces.
    #[serde(default)]
    pub base: String,
    /// The latest version of the setting at which the ledger still had that value.
    pub version: u64,
    /// When it was made, in seconds since 1970.
    pub since: i64,
}

/// An open proposal, as this owner has read it from the signed bytes.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct ProposalStatus {
    /// The id by which it is approved or rejected.
    pub id: String,
    /// The chaincode that it defines; absent for a change of the config.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub chaincode: Option<String>,
    /// Everything that it changes, in words, the main thing first.
    #[serde(default)]
    pub changes: Vec<String>,
    /// MSP ids of the organizations that propose it, or pass it on.
    #[serde(default)]
    pub proposers: Vec<String>,
    /// MSP ids of the organizations that have signed or approved it.
    #[serde(default)]
    pub signed: Vec<String>,
    /// MSP ids of the organizations that have rejected it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rejected: Vec<String>,
    /// MSP ids of the organizations whose signature can help, and that have not decided.
    #[serde(default)]
    pub awaited: Vec<String>,
    /// How many of those have to sign at least; absent if it takes all of them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub needed: Option<u32>,
    /// The companies of the awaited organizations, each by the MSP id of its first member. Absent where
    /// each awaited organization is a company.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub awaited_companies: Vec<String>,
    /// How many of those companies can be enough; absent if it takes all of them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub needed_companies: Option<u32>,
    /// The company of each organization that has proposed, signed or rejected it, if the company goes by
    /// another MSP id.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub company_of: BTreeMap<String, String>,
}

impl ProposalStatus {
    /// The companies of these organizations, each once.
    pub fn companies(&self, msp_ids: &[String]) -> Vec<String> {
        let names = msp_ids.iter().map(|id| self.company_of.get(id).unwrap_or(id).clone());
        Vec::from_iter(names.collect::<BTreeSet<_>>())
    }

    /// The companies that it waits for, such as `2 of A, B, C`. `list` writes their names.
    pub fn waits_for(&self, list: impl FnOnce(&[String]) -> String) -> String {
        let (companies, needed) = self.awaited_companies();
        let names = list(companies);
        needed.map(|count| format!("{count} of {names}")).unwrap_or(names)
    }

    /// Those companies, and how many of them can be enough unless it takes all.
    pub fn awaited_companies(&self) -> (&[String], Option<u32>) {
        match self.awaited_companies.is_empty() {
            true => (&self.awaited, self.needed),
            false => (&self.awaited_companies, self.needed_companies),
        }
    }
}
