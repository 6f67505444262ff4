//! `Organization`: a member of the network, with its CAs, peers and users.

use std::collections::BTreeMap;

#[cfg(feature = "kube")]
use kube::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::ca::CaSpec;
use crate::console::ConsoleSpec;
use crate::patterns::{CHANNEL_ID, HOST_PORT, MSP_ID, OBJECT_NAME, SERIAL, USER_NAME};
use crate::rules::{by_name, fixed, keeps_crypto, numbers, rule};
use crate::shared::{
    CertificateSpec, ConfigMapRef, CryptoSuite, DeletionPolicy, NodeSpec, SecretRef,
};
#[cfg(feature = "kube")]
use crate::status::OrganizationStatus;

/// A member of a network: its CAs, peers and users.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq)]
#[cfg_attr(feature = "kube", derive(CustomResource))]
#[cfg_attr(
    feature = "kube",
    kube(
        group = "weft.dev",
        version = "v1alpha1",
        kind = "Organization",
        plural = "organizations",
        shortname = "org",
        category = "weft",
        namespaced,
        status = "OrganizationStatus",
        scale(
            spec_replicas_path = ".spec.peers.replicas",
            status_replicas_path = ".status.replicas",
            label_selector_path = ".status.selector"
        ),
        doc = "A member of a network: its CAs, peers and users.",
        validation = ("self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$') && size(self.metadata.name) <= 40", "the name must start with a letter and have at most 40 of a-z, 0-9, and inner dots and dashes"),
        printcolumn = r#"{"name":"MSP","type":"string","jsonPath":".spec.mspId"}"#,
        printcolumn = r#"{"name":"Network","type":"string","jsonPath":".spec.networkRef"}"#,
        printcolumn = r#"{"name":"Peers","type":"string","jsonPath":".status.peers","description":"Peers ready / wanted"}"#,
        printcolumn = r#"{"name":"Ready","type":"string","jsonPath":".status.conditions[?(@.type=='Ready')].status"}"#,
        printcolumn = r#"{"name":"Status","type":"string","jsonPath":".status.message"}"#,
        printcolumn = r#"{"name":"Expires","type":"string","jsonPath":".status.soonestExpiry","priority":1}"#,
        printcolumn = r#"{"name":"Age","type":"date","jsonPath":".metadata.creationTimestamp"}"#
    )
)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
#[schemars(transform = numbers)]
// An API server sets `peers.replicas` to 1 where it is absent, before it checks the rules.
#[schemars(transform = rule("!has(self.external) || self.peers.replicas <= 1", "an external organization runs its own peers: leave out peers.replicas"))]
#[schemars(transform = rule("!has(self.console) || (self.peers.replicas > 0 && !has(self.external))", "a console reads from the organization's own peers: remove console, or run a peer"))]
pub struct OrganizationSpec {
    /// Name of the LedgerNetwork, in the same namespace.
    #[schemars(transform = fixed("an organization cannot move to another network"))]
    pub network_ref: String,
    /// The organization's MSP id: its name in policies and certificates, such as `Org1MSP`.
    #[schemars(regex(pattern = MSP_ID), length(min = 1, max = 253))]
    #[schemars(transform = fixed("an MSP id cannot change"))]
    pub msp_id: String,
    /// The organization's peers.
    #[serde(default)]
    pub peers: PeersSpec,
    /// Where the organization's CAs come from.
    #[serde(default)]
    pub ca: CaSpec,
    /// People and programs that get an identity, besides `admin`, which is always there. Removing a
    /// user, the role `Admin` or an attribute revokes the certificates that state it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 200), transform = by_name)]
    pub users: Vec<UserSpec>,
    /// Lifetimes of certificates; the network's when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificates: Option<CertificateSpec>,
    /// Set for an organization that runs elsewhere. `{}` is enough for a member of the channels: their
    /// configs have its MSP and its anchor peers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub external: Option<ExternalOrganization>,
    /// Runs a console in the cluster: web pages, an HTTP API and a SQL index of the organization's
    /// channels. `weft up` ignores it: run `weft console` there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub console: Option<ConsoleSpec>,
    /// What happens to volumes and CA keys when this object is deleted.
    #[serde(default)]
    pub deletion_policy: DeletionPolicy,
    /// Whether the operator leaves this organization alone, as with the annotation `weft.dev/paused`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub paused: bool,
}

/// The peers of an organization.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
pub struct PeersSpec {
    /// Number of peers. An external organization has none here.
    #[serde(default = "default_peers")]
    #[schemars(range(min = 0, max = 50))]
    pub replicas: u32,
    /// How the peers run; what is absent comes from the network's `node`.
    #[serde(default)]
    pub node: NodeSpec,
    /// The peers encrypt their ledgers on disk; not when absent. A peer that has ledgers
    /// does not start after this was added or removed, or with another scope.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub encryption: Option<EncryptionSpec>,
    /// How a peer without a ledger joins a channel; from the genesis block when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub join: Option<JoinSpec>,
    /// Where the peers take blocks from; each from the orderers when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub block_source: Option<BlockSource>,
    /// Addresses `host:port` of the organization's peers that run elsewhere. Each stays an anchor peer
    /// of the channels that have it, beside the peers here.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 50), inner(regex(pattern = HOST_PORT)))]
    pub kept_anchor_peers: Vec<String>,
}

impl Default for PeersSpec {
    fn default() -> Self {
        PeersSpec {
            replicas: default_peers(),
            node: NodeSpec::default(),
            encryption: None,
            join: None,
            block_source: None,
            kept_anchor_peers: Vec::new(),
        }
    }
}

fn default_peers() -> u32 {
    1
}

/// Where an organization's peers take blocks from.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum BlockSource {
    /// Each from the orderers.
    #[default]
    Orderers,
    /// From the peer that they elect for each channel.
    ElectedLeader,
    /// From the first peer, and from the orderers while it is away.
    StaticLeader,
}

/// How peers join a channel.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
pub struct JoinSpec {
    /// What the ledger begins with. After `Snapshot` a peer has no earlier blocks and no history of
    /// keys. Where no peer can give a snapshot, it begins with the genesis block.
    pub from: JoinFrom,
    /// While no peer of this organization has the channel, a snapshot of another one is used if the
    /// organizations that report its hash satisfy this signature policy, such as
    /// `AND('Org1MSP.peer', 'Org2MSP.peer')`. Only own snapshots are used when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 4096))]
    pub policy: Option<String>,
}

/// What a peer's ledger begins with.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
pub enum JoinFrom {
    /// Block 0. The peer validates every block.
    Genesis,
    /// The state of another peer. The peer validates the blocks after it.
    Snapshot,
}

/// Encryption of ledgers on disk.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
pub struct EncryptionSpec {
    /// Secret with `keys`: one key of 32 or more hexadecimal digits in each line, the current one
    /// first. With `weft up`, the file `ORGANIZATION/secrets/NAME/keys` of the network's directory.
    pub secret_ref: SecretRef,
    /// What is encrypted.
    #[serde(default)]
    pub scope: EncryptionScope,
}

impl EncryptionSpec {
    /// The key of the Secret.
    pub const KEYS: &str = "keys";
}

/// What is encrypted on disk.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum EncryptionScope {
    /// Private values and the names of their keys.
    #[default]
    PrivateData,
    /// Private data, the state, its history and the blocks.
    All,
}

/// What a user's certificate allows.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum UserRole {
    /// Sends transactions and queries.
    #[default]
    Client,
    /// Also approves chaincodes and signs changes of channels.
    Admin,
}

/// A user, person or program, with an identity.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
#[schemars(transform = keeps_crypto)]
pub struct UserSpec {
    /// Name: the common name of the certificate and the name of its files or Secret.
    #[schemars(regex(pattern = USER_NAME), length(min = 1, max = 40))]
    #[schemars(transform = rule("self != 'admin'", "\"admin\" is always there: leave it out"))]
    pub name: String,
    /// What the certificate allows.
    #[serde(default)]
    pub role: UserRole,
    /// The kind of the user's signing key; the network's when absent. In a GM network `P256` is for
    /// clients that know no SM2, on channels of `P256`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(transform = fixed("the kind of a user's key cannot change"))]
    #[schemars(with = "CryptoSuite")]
    pub crypto: Option<CryptoSuite>,
    /// What contracts may ask about the user, such as `department: sales`. The identity's certificate
    /// states it, as those of fabric-ca do.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub attributes: BTreeMap<String, String>,
    /// A serial number of this user that `ca.revoked` has revoked. With it the user gets a new key, and
    /// without it no certificate. It does not undo a later revocation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = SERIAL))]
    pub replaces: Option<String>,
    /// Secrets with the user's identity and connection, for applications. For clusters only.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 10))]
    pub bindings: Vec<BindingSpec>,
}

/// A Secret in the layout of the Service Binding specification, which is renewed with the user's
/// certificates.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
pub struct BindingSpec {
    /// Name of the Secret.
    #[schemars(regex(pattern = OBJECT_NAME), length(max = 253))]
    pub name: String,
    /// Its namespace; the organization's when absent. Another namespace consents by naming the
    /// organization's namespace in its annotation `weft.dev/accept-bindings-from`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = USER_NAME), length(max = 63))]
    pub namespace: Option<String>,
    /// The channel that the application uses.
    #[schemars(regex(pattern = CHANNEL_ID), length(max = 249))]
    pub channel: String,
}

impl UserSpec {
    /// The user that a console needs beside its organization's `users`.
    #[must_use]
    pub fn of_console(console: &ConsoleSpec, users: &[UserSpec]) -> Option<UserSpec> {
        let is_listed = users.iter().any(|user| user.name == ConsoleSpec::USER);
        let is_needed = console.user.is_none() && !is_listed;
        is_needed.then(|| UserSpec::new(ConsoleSpec::USER, UserRole::Client))
    }

    /// A user without attributes.
    #[must_use]
    pub fn new(name: &str, role: UserRole) -> Self {
        Self {
            name: name.to_owned(),
            role,
            crypto: None,
            attributes: BTreeMap::new(),
            replaces: None,
            bindings: Vec::new(),
        }
    }
}

/// An organization whose nodes and keys are elsewhere.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
#[schemars(transform = rule("has(self.bundleRef) || !has(self.anchorPeers) || size(self.anchorPeers) == 0", "anchorPeers go with bundleRef: leave them out, and the channel's config names them"))]
pub struct ExternalOrganization {
    /// ConfigMap with the organization's public bundle: its MSP without keys. With it, a Channel can
    /// add the organization without an invitation. For clusters only.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bundle_ref: Option<ConfigMapRef>,
    /// Addresses `host:port` of its anchor peers. Needs `bundleRef`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 50), inner(regex(pattern = HOST_PORT)))]
    pub anchor_peers: Vec<String>,
}
