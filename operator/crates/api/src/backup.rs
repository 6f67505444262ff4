//! `LedgerBackup` and `ScheduledLedgerBackup`.

use std::collections::BTreeMap;

use kube::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::destination::Destination;
use crate::rules::{fixed, numbers};
use crate::status::Condition;
use crate::stored::Stored;

/// One backup of a network, taken while it serves: its CAs, identities, genesis blocks, objects and
/// ledgers, sealed with a key of yours. Deleting this object leaves the backup where it is.
#[derive(CustomResource, Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq)]
#[kube(
    group = "weft.dev",
    version = "v1alpha1",
    kind = "LedgerBackup",
    plural = "ledgerbackups",
    shortname = "lb",
    namespaced,
    status = "LedgerBackupStatus",
    doc = "One backup of a network.",
    printcolumn = r#"{"name":"Network","type":"string","jsonPath":".spec.networkRef"}"#,
    printcolumn = r#"{"name":"Taken","type":"date","jsonPath":".status.takenAt"}"#,
    printcolumn = r#"{"name":"Id","type":"string","jsonPath":".status.id","priority":1}"#,
    printcolumn = r#"{"name":"Ready","type":"string","jsonPath":".status.conditions[?(@.type=='Ready')].status"}"#,
    printcolumn = r#"{"name":"Status","type":"string","jsonPath":".status.message"}"#,
    printcolumn = r#"{"name":"Age","type":"date","jsonPath":".metadata.creationTimestamp"}"#
)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
pub struct LedgerBackupSpec {
    /// Name of the LedgerNetwork, in the same namespace.
    #[schemars(transform = fixed("a backup cannot move to another network"))]
    pub network_ref: String,
    /// Where the backup is kept.
    pub destination: Destination,
}

/// The last observed state of a backup.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq)]
#[serde(rename_all = "camelCase")]
#[schemars(transform = numbers)]
pub struct LedgerBackupStatus {
    /// The `metadata.generation` that this status describes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// Its name at the destination, for `restoreFrom.backup`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    /// When it began, RFC 3339: it has every transaction that was committed before. Absent until it is
    /// whole.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub taken_at: Option<String>,
    /// Its size at the destination, in bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bytes: Option<u64>,
    /// The part of `bytes` that was uploaded. The destination had the rest from an earlier backup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub uploaded_bytes: Option<u64>,
    /// Number of blocks that it has of each channel.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub heights: BTreeMap<String, u64>,
    /// For each channel, it has no private value that a block below this number has purged.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub erased_below: BTreeMap<String, u64>,
    /// What its copies of peers lack: early blocks, private data, archive segments or packages. The
    /// first 20.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lacks: Vec<String>,
    /// Failures in a row to write or discard it. Each doubles the pause before the next attempt.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failures: Option<u32>,
    /// Ids of failed attempts whose data is not deleted at the destination yet; the last 100.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub undeleted: Vec<String>,
    /// A summary in one sentence.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    /// `Ready` and its parts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub conditions: Vec<Condition>,
    /// Fields that a newer version wrote. They are written back unchanged.
    #[serde(flatten)]
    #[schemars(skip)]
    pub newer: BTreeMap<String, serde_json::Value>,
}

/// Backups of a network at regular times; the first is taken at once. Deleting this object leaves them.
#[derive(CustomResource, Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq)]
#[kube(
    group = "weft.dev",
    version = "v1alpha1",
    kind = "ScheduledLedgerBackup",
    plural = "scheduledledgerbackups",
    shortname = "slb",
    namespaced,
    status = "ScheduledLedgerBackupStatus",
    doc = "Backups of a network at regular times.",
    validation = ("size(self.metadata.name) <= 52", "the name must have at most 52 characters"),
    printcolumn = r#"{"name":"Network","type":"string","jsonPath":".spec.networkRef"}"#,
    printcolumn = r#"{"name":"Schedule","type":"string","jsonPath":".spec.schedule"}"#,
    printcolumn = r#"{"name":"Last Good","type":"date","jsonPath":".status.lastGoodAt"}"#,
    printcolumn = r#"{"name":"Recovery Point","type":"date","jsonPath":".status.recoveryPoint","priority":1}"#,
    printcolumn = r#"{"name":"Ready","type":"string","jsonPath":".status.conditions[?(@.type=='Ready')].status"}"#,
    printcolumn = r#"{"name":"Status","type":"string","jsonPath":".status.message"}"#,
    printcolumn = r#"{"name":"Age","type":"date","jsonPath":".metadata.creationTimestamp"}"#
)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
#[schemars(transform = numbers)]
pub struct ScheduledLedgerBackupSpec {
    /// Name of the LedgerNetwork, in the same namespace.
    #[schemars(transform = fixed("a schedule cannot move to another network"))]
    pub network_ref: String,
    /// Where the backups are kept.
    pub destination: Destination,
    /// When, as in a CronJob and in UTC, such as `0 3 * * *` or `@hourly`. `@every 6h` counts from the
    /// creation of this object.
    #[schemars(length(min = 1, max = 100))]
    pub schedule: String,
    /// Number of good backups that are kept. Older ones are deleted, also at the destination,
    /// except the newest that lacks nothing.
    #[serde(default = "default_keep")]
    #[schemars(range(min = 1, max = 1000))]
    pub keep: u32,
    /// Whether no backups are begun, and no increments added. A backup that is under way is finished.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub suspend: bool,
    /// Whether new blocks, private writes and keys are added to the newest backup every few seconds; true
    /// when absent. A registry takes no such increments.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub continuous: Option<bool>,
}

impl Stored<ScheduledLedgerBackup> {
    /// A backup of the schedule's network, with every field of its destination.
    pub fn backup(&self, name: &str) -> Stored<LedgerBackup> {
        let known = LedgerBackupSpec {
            network_ref: self.object.spec.network_ref.clone(),
            destination: self.object.spec.destination.clone(),
        };
        let spec =
            json!({"networkRef": known.network_ref, "destination": self.spec["destination"]});
        Stored { object: LedgerBackup::new(name, known), spec }
    }
}

fn default_keep() -> u32 {
    7
}

/// The last observed state of a schedule.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq)]
#[serde(rename_all = "camelCase")]
#[schemars(transform = numbers)]
pub struct ScheduledLedgerBackupStatus {
    /// The `metadata.generation` that this status describes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// The time that the newest backup was begun for, RFC 3339.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_scheduled_at: Option<String>,
    /// Name of the newest LedgerBackup that is whole.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_good: Option<String>,
    /// When that one was taken, RFC 3339.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_good_at: Option<String>,
    /// The destination has everything that was committed before this time, RFC 3339. It stands still while
    /// nothing changes: the condition `Continuous` says whether anything is missing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recovery_point: Option<String>,
    /// When each good LedgerBackup will be deleted if all later backups succeed, RFC 3339. Absent while
    /// the schedule is suspended.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub kept_until: BTreeMap<String, String>,
    /// The network's newest 100 backups at the destination, the oldest first. Only with the annotation
    /// `weft.dev/list`, which `kubectl weft backup --list` sets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub listed: Option<Vec<ListedBackup>>,
    /// A summary in one sentence.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    /// `Ready` and its parts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub conditions: Vec<Condition>,
    /// Fields that a newer version wrote. They are written back unchanged.
    #[serde(flatten)]
    #[schemars(skip)]
    pub newer: BTreeMap<String, serde_json::Value>,
}

/// A backup as its destination has it.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[schemars(transform = numbers)]
pub struct ListedBackup {
    /// Its name, for `restoreFrom.backup`.
    pub id: String,
    /// It has everything that was committed before this time, RFC 3339.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recovery_point: Option<String>,
    /// Number of its increments.
    #[serde(default)]
    pub increments: u64,
    /// Number of blocks of each channel, with those increments.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub heights: BTreeMap<String, u64>,
    /// The beginnings of the hashes of its genesis blocks. Backups of one ledger have the same.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ledgers: Vec<String>,
    /// Why it cannot be read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
}
