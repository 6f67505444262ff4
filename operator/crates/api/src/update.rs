//! `ChannelUpdate`: a change of a channel's config that several owners sign.

use std::collections::BTreeMap;

use k8s_openapi::ByteString;
use kube::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::patterns::BASE64;
use crate::rules::{fixed, numbers};
use crate::status::Condition;

/// A change of a channel's config that needs signatures from elsewhere. The operator that prepares the
/// change creates it; a copy goes to the next owner's cluster. There the label
/// `approve.weft.dev/ORGANIZATION`, with the object's uid as its value, has that organization's
/// administrator sign. The first operator that has enough signatures sends it to the orderers.
#[derive(CustomResource, Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq)]
#[kube(
    group = "weft.dev",
    version = "v1alpha1",
    kind = "ChannelUpdate",
    plural = "channelupdates",
    shortname = "cu",
    namespaced,
    status = "ChannelUpdateStatus",
    doc = "A change of a channel's config that several owners sign.",
    printcolumn = r#"{"name":"Channel","type":"string","jsonPath":".spec.channelRef"}"#,
    printcolumn = r#"{"name":"Change","type":"string","jsonPath":".status.changes[0]","priority":1}"#,
    printcolumn = r#"{"name":"Ready","type":"string","jsonPath":".status.conditions[?(@.type=='Ready')].status"}"#,
    printcolumn = r#"{"name":"Status","type":"string","jsonPath":".status.message"}"#,
    printcolumn = r#"{"name":"Age","type":"date","jsonPath":".metadata.creationTimestamp"}"#
)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
pub struct ChannelUpdateSpec {
    /// Name of the Channel, in the same namespace.
    #[schemars(transform = fixed("an update cannot move to another channel"))]
    pub channel_ref: String,
    /// The encoded `common.ConfigUpdate`. Read `status.changes` before you approve it.
    #[schemars(with = "String", regex(pattern = BASE64), length(max = 1_000_000))]
    #[schemars(transform = fixed("what is approved cannot change"))]
    pub update: ByteString,
    /// The signatures that it came with, each an encoded `common.ConfigSignature`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(with = "Vec<String>", length(max = 200), inner(regex(pattern = BASE64)))]
    pub signatures: Vec<ByteString>,
}

/// The last observed state of an update.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq)]
#[serde(rename_all = "camelCase")]
#[schemars(transform = numbers)]
pub struct ChannelUpdateStatus {
    /// The `metadata.generation` that this status describes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// Everything that it changes, in words, as this operator has read it from the update itself.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<String>,
    /// MSP ids of the organizations whose administrators have signed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub signed: Vec<String>,
    /// MSP ids of those whose signature can help.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missing: Vec<String>,
    /// The signatures that were added here.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(with = "Vec<String>")]
    pub signatures: Vec<ByteString>,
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
