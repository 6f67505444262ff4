//! `Chaincode`: a contract on a channel.

#[cfg(feature = "kube")]
use kube::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::container::{EnvVar, ResourceRequirements};
use crate::patterns::{
    CHAINCODE_NAME, CHAINCODE_VERSION, COLLECTION_NAME, DURATION, HOST_PORT, IMAGE, PACKAGE_ID,
};
use crate::pod::{PodOptions, Verbatim};
use crate::references::SecretRef;
use crate::rules::{by_name, fixed, numbers, quantities, rule, set, variables};
#[cfg(feature = "kube")]
use crate::status::ChaincodeStatus;

/// A contract on a channel: packaged, installed, approved by every managed organization,
/// committed, started, and upgraded when its version, policy, collections or program changes.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq)]
#[cfg_attr(feature = "kube", derive(CustomResource))]
#[cfg_attr(
    feature = "kube",
    kube(
        group = "weft.dev",
        version = "v1alpha1",
        kind = "Chaincode",
        plural = "chaincodes",
        shortname = "cc",
        category = "weft",
        namespaced,
        status = "ChaincodeStatus",
        scale(
            spec_replicas_path = ".spec.replicas",
            status_replicas_path = ".status.replicas",
            label_selector_path = ".status.selector"
        ),
        doc = "A contract on a channel.",
        validation = ("self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$') && size(self.metadata.name) <= 40", "the name must start with a letter and have at most 40 of a-z, 0-9 and inner dashes"),
        validation = ("has(self.spec.name) || !(self.metadata.name in ['cscc', 'escc', 'lscc', 'qscc', 'vscc'])", "that is the name of a system chaincode: set spec.name"),
        printcolumn = r#"{"name":"Channel","type":"string","jsonPath":".spec.channelRef"}"#,
        printcolumn = r#"{"name":"Version","type":"string","jsonPath":".spec.version"}"#,
        printcolumn = r#"{"name":"Sequence","type":"integer","jsonPath":".status.sequence"}"#,
        printcolumn = r#"{"name":"Pods","type":"string","jsonPath":".status.pods","priority":1}"#,
        printcolumn = r#"{"name":"Ready","type":"string","jsonPath":".status.conditions[?(@.type=='Ready')].status"}"#,
        printcolumn = r#"{"name":"Status","type":"string","jsonPath":".status.message"}"#,
        printcolumn = r#"{"name":"Age","type":"date","jsonPath":".metadata.creationTimestamp"}"#
    )
)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
#[schemars(transform = numbers)]
// `package` is a reserved word of CEL, which Kubernetes escapes as `__package__`.
#[schemars(transform = rule("[has(self.command), has(self.source), has(self.__package__), has(self.address), has(self.image), has(self.register) && self.register].filter(x, x).size() == 1", "set exactly one of command, source, package, address, image and register"))]
#[schemars(transform = rule("!(has(self.shared) && self.shared && has(self.register) && self.register)", "a contract that registers has a process for each peer: leave out shared"))]
#[schemars(transform = rule("self.replicas == 1 || has(self.command) || has(self.image) || has(self.source) || has(self.__package__)", "replicas are of a program that is started here: leave them out"))]
#[schemars(transform = rule("!(has(self.shared) && self.shared && (has(self.source) || has(self.__package__)))", "a source package has a process for each peer: leave out shared"))]
#[schemars(transform = rule("!(has(self.indexes) && size(self.indexes) > 0 && (has(self.source) || has(self.__package__)))", "a source package has its indexes in META-INF/statedb/couchdb: leave out indexes"))]
#[schemars(transform = rule("!(has(self.env) && size(self.env) > 0 && has(self.source))", "peers start a contract from source with a clean environment: leave out env"))]
#[schemars(transform = rule("!has(self.workingDir) || has(self.command)", "workingDir is for command: leave it out"))]
#[schemars(transform = rule("!(has(self.prebuilt) && self.prebuilt) || has(self.source)", "prebuilt is for source: leave it out"))]
#[schemars(transform = rule("!has(self.registrySecretRef) || has(self.__package__)", "registrySecretRef is for package: leave it out"))]
#[schemars(transform = rule("!has(self.tls) || has(self.address)", "tls is for address: leave it out"))]
#[schemars(transform = rule("!(has(self.plaintext) && self.plaintext) || has(self.address) || has(self.image)", "plaintext is for address and image: leave it out"))]
#[schemars(transform = rule("!(has(self.tls) && has(self.plaintext) && self.plaintext)", "set either tls or plaintext"))]
pub struct ChaincodeSpec {
    /// Name of the Channel, in the same namespace.
    #[schemars(transform = fixed("a chaincode cannot move to another channel"))]
    pub channel_ref: String,
    /// Name of the chaincode on the channel; the object's name when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = CHAINCODE_NAME), length(min = 1, max = 200))]
    #[schemars(transform = rule("!(self in ['cscc', 'escc', 'lscc', 'qscc', 'vscc'])", "that is the name of a system chaincode"))]
    pub name: Option<String>,
    /// Version of the contract, such as `1.0`. A change upgrades it.
    #[schemars(regex(pattern = CHAINCODE_VERSION), length(min = 1, max = 100))]
    pub version: String,
    /// Program and arguments of the contract, run as a service by `weft up` with
    /// `CHAINCODE_ID` and `CHAINCODE_SERVER_ADDRESS` in its environment. A relative path is
    /// looked up beside the manifest, a bare name beside the `weft` program and on the path.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 100))]
    pub command: Option<Vec<String>>,
    /// Directory in which `command` runs, relative to the manifest; the manifest's own when absent.
    /// A relative program is then looked up there, and the index files in its
    /// `META-INF/statedb/couchdb` go into the package.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 4096))]
    pub working_dir: Option<String>,
    /// Directory of the source in Go, JavaScript, TypeScript or Java, relative to the manifest.
    /// `weft up` packs it with its indexes, and the peers build and run it. For a cluster, use
    /// `kubectl weft chaincode deploy`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 4096))]
    pub source: Option<String>,
    /// Whether the compiled output in `source` is packed and run as it is: the JavaScript of a Node
    /// project, or the jars of a Java project. When absent, the peers compile the source.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub prebuilt: bool,
    /// Id (`LABEL:HASH`) of a source or `k8s` package that is installed at a member's peer in a
    /// cluster. The operator copies it to the other peers, and runs it in a pod for each.
    /// `kubectl weft chaincode deploy` installs a directory and sets this field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = PACKAGE_ID))]
    pub package: Option<String>,
    /// A Secret with the settings and credentials of private registries, which only the build of
    /// `package` gets. Its keys are any of `npmrc`, `npm-ca.pem`, `netrc`, `settings.xml`,
    /// `settings-security.xml` and `env`. `weft up` uses your own files instead.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub registry_secret_ref: Option<SecretRef>,
    /// How long `weft up` waits until the program of `command` listens, such as `5m` for one that
    /// is built first; or until a contract of `source` runs, after its build.
    #[serde(default = "default_startup_timeout")]
    #[schemars(regex(pattern = DURATION))]
    pub startup_timeout: String,
    /// Address `host:port` where the contract already listens. One beyond loopback needs `tls` or
    /// `plaintext`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = HOST_PORT))]
    pub address: Option<String>,
    /// Mutual TLS with the contract at `address`: a peer checks its certificate, and shows its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<ContractTls>,
    /// Whether peers reach the contract of `address` or `image` without TLS. Anybody on the way can
    /// then read private data, and answer in the contract's place.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub plaintext: bool,
    /// Container image of the contract, run as a Deployment in a cluster. A second container of each
    /// pod ends the peers' mutual TLS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = IMAGE))]
    pub image: Option<String>,
    /// Whether the contract registers with the peers, rather than being dialled: its processes run
    /// elsewhere, one for each peer, and show a TLS certificate for its package.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub register: bool,
    /// Whether one program serves the peers of all organizations. By default each organization that
    /// runs peers has its own, as in Fabric, which finds the organization's MSP id in
    /// `CORE_PEER_LOCALMSPID`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub shared: bool,
    /// Processes of the contract, over which the peers spread their transactions: for each
    /// organization with `command` or `image`, for each peer with `source` or `package`. In a cluster
    /// each is a pod. A change upgrades nothing, and fails no call.
    #[serde(default = "default_replicas")]
    #[schemars(range(min = 1, max = 100))]
    pub replicas: u32,
    /// Environment of the contract, besides what the operator sets.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(transform = variables)]
    pub env: Vec<EnvVar>,
    /// CPU and memory requests and limits of the contract's container.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(transform = quantities)]
    pub resources: Option<ResourceRequirements>,
    /// Where the contract's pod runs, and what it may use; what is absent comes from the network's
    /// `node.pod`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pod: Option<PodOptions>,
    /// Who must endorse the contract's transactions, as policy text such as
    /// `AND('Org1MSP.peer', 'Org2MSP.peer')`, or the path of a channel policy such as
    /// `/Channel/Application/Endorsement`, which is the default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 10000))]
    pub endorsement_policy: Option<String>,
    /// Whether the contract's `Init` must be called before anything else.
    #[serde(default)]
    pub init_required: bool,
    /// Function and arguments of that first call, such as `[InitLedger]`. It is made once for each
    /// version, in the name of the administrator of a member that runs its peers here. Sets
    /// `initRequired`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100))]
    pub init: Vec<String>,
    /// Collections of private data: values that only the peers of some members hold, while the
    /// channel has their hashes. A change upgrades the contract's definition. One that was
    /// committed cannot be removed, and its `blockToLive` cannot change.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 1000), transform = by_name)]
    pub collections: Vec<CollectionSpec>,
    /// Fabric's file of collections, such as `collections_config.json`, relative to the manifest.
    /// `weft up` reads it in the place of `collections`. For a cluster, use
    /// `kubectl weft chaincode deploy --collections-config`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 4096))]
    pub collections_config: Option<String>,
    /// Indexes for the contract's rich queries. They are part of its package, so a change installs
    /// a new package. A contract of `source` or `package` has its indexes in
    /// `META-INF/statedb/couchdb` instead.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100))]
    pub indexes: Vec<IndexSpec>,
    /// Whether the peers drop every index that the contract's current package lacks, so that old
    /// and new peers have the same indexes. When absent, a peer keeps the indexes of earlier
    /// packages, as in Fabric. A `sort` that needs a dropped index fails.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub drop_leftover_indexes: bool,
    /// Whether the operator leaves this chaincode alone, as with the annotation `weft.dev/paused`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub paused: bool,
}

fn default_startup_timeout() -> String {
    "60s".to_owned()
}

fn default_replicas() -> u32 {
    1
}

fn default_member_only() -> bool {
    true
}

/// TLS of connections to a contract that runs elsewhere.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
pub struct ContractTls {
    /// PEM: the CAs of the contract's certificate. When absent, each peer trusts the TLS CA of its
    /// own organization.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 65536))]
    pub root_cas: Option<String>,
}

/// An index for rich queries.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
pub struct IndexSpec {
    /// Name of the index.
    #[schemars(regex(pattern = COLLECTION_NAME), length(min = 1, max = 90))]
    pub name: String,
    /// Fields of the values by which the index is sorted, such as `[docType, owner.name]`. It
    /// serves both directions of `sort`. A peer accepts at most 32 fields.
    #[schemars(length(min = 1, max = 100), inner(length(min = 1, max = 1000)))]
    pub fields: Vec<String>,
    /// The design document by which a query's `use_index` names it; `name` when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 200))]
    pub design_document: Option<String>,
    /// Name of one of the contract's `collections`, whose private data is indexed. When absent, the
    /// public state is indexed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = COLLECTION_NAME), length(min = 1, max = 200))]
    pub collection: Option<String>,
    /// A selector, such as `{status: open}`: only values that match it are indexed. A query uses
    /// such an index only if its `use_index` names it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partial_filter: Option<Verbatim>,
}

/// A collection of private data.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
#[schemars(transform = rule("has(self.organizations) != has(self.policy)", "set exactly one of organizations and policy"))]
pub struct CollectionSpec {
    /// Name of the collection, by which the contract knows it.
    #[schemars(regex(pattern = COLLECTION_NAME), length(min = 1, max = 200))]
    pub name: String,
    /// Names of the Organizations whose peers hold the values. Each is a member of the channel.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 100), transform = set)]
    pub organizations: Option<Vec<String>>,
    /// The same as policy text, such as `OR('Org1MSP.member', 'Org2MSP.member')`: nothing but an
    /// `OR` of members of the channel, by MSP id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 10000))]
    pub policy: Option<String>,
    /// Other peers that must have the values before an endorsement succeeds. With 0, the endorser's
    /// disk may have the only copy. An endorser outside the collection always needs at least 1.
    #[serde(default)]
    #[schemars(range(max = 10000))]
    pub required_peer_count: u32,
    /// Other peers that an endorser sends the values to, at most; those that get none then ask for
    /// them at the commit. When absent, as many as there are other organizations in the
    /// collection, and at least 1 and `requiredPeerCount`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(max = 10000))]
    pub max_peer_count: Option<u32>,
    /// Blocks after which the values are dropped from every peer, unless they are written again;
    /// 0 keeps them.
    #[serde(default)]
    #[schemars(transform = fixed("the blockToLive of a collection cannot change"))]
    pub block_to_live: u64,
    /// Whether only clients that satisfy the collection's policy, with its roles, may read its values.
    /// With `false` the contract decides, which is the default in Fabric's collection files.
    #[serde(default = "default_member_only")]
    pub member_only_read: bool,
    /// Whether only clients that satisfy the collection's policy, with its roles, may write its values.
    /// With `false` the contract decides, which is the default in Fabric's collection files.
    #[serde(default = "default_member_only")]
    pub member_only_write: bool,
    /// Who must endorse what writes into the collection: policy text, or the path of a channel
    /// policy; the contract's `endorsementPolicy` when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 10000))]
    pub endorsement_policy: Option<String>,
}
