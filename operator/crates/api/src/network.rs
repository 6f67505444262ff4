//! `LedgerNetwork`: the ordering service, and the defaults of everything in the network.

#[cfg(feature = "kube")]
use kube::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::access::{Address, EgressSpec};
use crate::ca::CaSpec;
use crate::destination::RestoreFrom;
use crate::engines::{KafkaOptions, PaxosOptions, WorkOptions};
use crate::patterns::{DURATION, HOST_PORT, MSP_ID};
use crate::rules::{FIXED_ENGINE, FIXED_ORDERER_MSP, fixed, numbers, rule, rule_about};
use crate::shared::{
    BatchSpec, CertificateSpec, ConfigMapRef, CryptoSuite, DeletionPolicy, NodeSpec,
};
#[cfg(feature = "kube")]
use crate::status::LedgerNetworkStatus;

/// A network of organizations that share ledgers: its ordering service, and the defaults for
/// the organizations, channels and chaincodes that name it in `networkRef`.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq)]
#[cfg_attr(feature = "kube", derive(CustomResource))]
#[cfg_attr(
    feature = "kube",
    kube(
        group = "weft.dev",
        version = "v1alpha1",
        kind = "LedgerNetwork",
        plural = "ledgernetworks",
        shortname = "ln",
        category = "weft",
        namespaced,
        status = "LedgerNetworkStatus",
        scale(
            spec_replicas_path = ".spec.ordering.replicas",
            status_replicas_path = ".status.replicas",
            label_selector_path = ".status.selector"
        ),
        doc = "A network of organizations that share ledgers.",
        validation = ("self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$') && size(self.metadata.name) <= 40", "the name must start with a letter and have at most 40 of a-z, 0-9 and inner dashes"),
        validation = ("has(oldSelf.spec.ordering.consensus) || !has(self.spec.ordering.consensus) || !has(oldSelf.status) || !has(oldSelf.status.consensus) || self.spec.ordering.consensus == oldSelf.status.consensus || [self.spec.ordering.consensus, oldSelf.status.consensus].all(one, one in ['BFT', 'ProofOfStake'])", "the consensus type can change only between BFT and ProofOfStake, and status.consensus has the present one"),
        printcolumn = r#"{"name":"Orderers","type":"string","jsonPath":".status.orderers","description":"Orderers ready / wanted"}"#,
        printcolumn = r#"{"name":"Organizations","type":"integer","jsonPath":".status.organizations"}"#,
        printcolumn = r#"{"name":"Channels","type":"integer","jsonPath":".status.channels"}"#,
        printcolumn = r#"{"name":"Ready","type":"string","jsonPath":".status.conditions[?(@.type=='Ready')].status"}"#,
        printcolumn = r#"{"name":"Status","type":"string","jsonPath":".status.message"}"#,
        printcolumn = r#"{"name":"Crypto","type":"string","jsonPath":".spec.crypto","priority":1}"#,
        printcolumn = r#"{"name":"Leader","type":"string","jsonPath":".status.leader","priority":1}"#,
        printcolumn = r#"{"name":"Expires","type":"string","jsonPath":".status.soonestExpiry","priority":1}"#,
        printcolumn = r#"{"name":"Age","type":"date","jsonPath":".metadata.creationTimestamp"}"#
    )
)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
#[schemars(transform = numbers)]
#[schemars(transform = rule("!has(self.libraryCryptography) || !self.libraryCryptography || ((!has(self.crypto) || self.crypto != 'GM') && (!has(self.ordering) || !has(self.ordering.consensus) || self.ordering.consensus != 'ProofOfStake'))", "libraryCryptography excludes GM and ProofOfStake, which only Weft's own code implements"))]
pub struct LedgerNetworkSpec {
    /// The ordering service.
    #[serde(default)]
    pub ordering: OrderingSpec,
    /// When blocks are cut, unless a channel says otherwise.
    #[serde(default)]
    pub batch: BatchSpec,
    /// The cryptography of all CAs and nodes, and of the channels and users that name no other.
    #[serde(default)]
    #[schemars(transform = fixed("the crypto suite of a network cannot change"))]
    pub crypto: CryptoSuite,
    /// Gives a GM network TLS certificates of P-256 and the usual cipher suites, for clients that do
    /// not know RFC 8998. Identities stay SM2.
    #[serde(default)]
    #[schemars(transform = fixed("the TLS of a network cannot change"))]
    pub standard_tls: bool,
    /// Whether the network's programs leave all algorithms to libraries. It sets `limits.keyTables` to
    /// 0, which costs CPU, and refuses GM and ProofOfStake, which only Weft's own code implements.
    /// A change restarts the nodes, one at a time.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub library_cryptography: bool,
    /// Lifetimes of certificates, unless an organization says otherwise.
    #[serde(default)]
    pub certificates: CertificateSpec,
    /// How nodes run, unless `ordering` or an organization says otherwise.
    #[serde(default)]
    pub node: NodeSpec,
    /// What happens to volumes, CA keys and genesis blocks when this object is deleted.
    #[serde(default)]
    pub deletion_policy: DeletionPolicy,
    /// Whether the operator leaves the whole network alone, as with the annotation `weft.dev/paused`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub paused: bool,
    /// Whether all pods are stopped and the volumes kept, as with the annotation `weft.dev/hibernate`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub hibernate: bool,
    /// Where nodes of other clusters are dialled; the first entry that fits counts. A change restarts
    /// the nodes, one at a time.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 200))]
    pub addresses: Vec<Address>,
    /// Lets the network's pods reach DNS, each other and these targets, and nothing else. Set it, if only
    /// to `{}`, in a namespace that denies egress by default. For clusters only.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub egress: Option<EgressSpec>,
    /// A backup from which the network gets the CAs, objects and ledgers that it lacks, once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restore_from: Option<RestoreFrom>,
}

/// How the orderers agree on the order of transactions.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ConsensusType {
    /// One orderer, no fault tolerance: for development.
    Solo,
    /// Crash fault tolerant: n orderers survive the loss of (n − 1) / 2.
    #[default]
    Raft,
    /// Byzantine fault tolerant: n orderers, four or more, survive (n − 1) / 3 that fail or lie.
    #[serde(rename = "BFT")]
    Bft,
    /// As BFT, but votes are weighted by stake, and each block's leader is drawn by it. Those that
    /// fail or lie may have less than a third of the stake.
    ProofOfStake,
    /// A Kafka cluster of yours orders, and each orderer forms the same blocks from it: for those who
    /// run Kafka already. It survives what the brokers survive; one orderer is enough.
    Kafka,
    /// Multi-Paxos, with the guarantees of Raft: for learning and comparing.
    Paxos,
    /// Orderers mine, and a block counts once it lies deep enough: for learning and comparing. It
    /// takes seconds, and the channel stops if a fork goes deeper.
    ProofOfWork,
}

impl std::fmt::Display for ConsensusType {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.serialize(f)
    }
}

/// The ordering service of a network.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
#[schemars(transform = rule("!has(self.consensus) || self.consensus != 'Solo' || self.replicas <= 1", "Solo runs with exactly one orderer: set replicas to 1 or consensus to Raft"))]
#[schemars(transform = rule("!has(self.consensus) || self.consensus != 'BFT' || self.replicas >= 4 || self.replicas == 0 || (has(self.shared) && self.shared)", "BFT needs four orderers or more, of which one may fail or lie: set replicas to 4"))]
#[schemars(transform = rule("!has(self.consensus) || self.consensus != 'ProofOfStake' || self.replicas >= 4 || self.replicas == 0 || (has(self.shared) && self.shared)", "ProofOfStake needs four orderers or more, of which one may fail or lie: set replicas to 4"))]
#[schemars(transform = rule("(has(self.consensus) && self.consensus == 'Kafka') == has(self.kafka)", "kafka must be set if consensus is Kafka, and only then"))]
#[schemars(transform = rule("self.replicas > 0 || has(self.external) || (has(self.shared) && self.shared)", "replicas must be at least 1, unless external or shared is set"))]
#[schemars(transform = rule("!has(self.external) || self.replicas == 0 || (has(self.external.handOver) && self.external.handOver) || (has(self.shared) && self.shared)", "an external ordering service runs its own orderers: set replicas to 0, or set shared"))]
#[schemars(transform = rule("!(has(self.shared) && self.shared) || self.replicas == 0 || !has(self.consensus) || self.consensus in ['Raft', 'BFT', 'ProofOfStake']", "only Raft, BFT and ProofOfStake can have consenters of several owners: leave out shared, or set replicas to 0"))]
#[schemars(transform = rule("!(has(self.shared) && self.shared) || !has(self.external) || !(has(self.external.handOver) && self.external.handOver)", "a hand-over leaves no consenter here: leave out shared or external.handOver"))]
#[schemars(transform = rule("!(has(self.shared) && self.shared) || !has(self.external) || self.external.mspId != self.mspId", "each owner's orderers need an MSP id of their own: set mspId to another than external.mspId"))]
#[schemars(transform = rule_about(".consensus", FIXED_ENGINE, "the consensus type can change only between BFT and ProofOfStake"))]
#[schemars(transform = rule_about(".mspId", FIXED_ORDERER_MSP, "an MSP id cannot change"))]
pub struct OrderingSpec {
    /// How the orderers agree. When absent, a network with a channel keeps its type, and a new one gets
    /// BFT with `shared`, and Raft without. Paxos and ProofOfWork are for learning and comparing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "ConsensusType")]
    pub consensus: Option<ConsensusType>,
    /// Number of orderers. With Raft and Paxos, three survive the loss of one, five of two. With BFT,
    /// four survive one that is Byzantine, seven two. With Kafka and ProofOfWork, one has to run.
    #[serde(default = "default_replicas")]
    #[schemars(range(min = 0, max = 25))]
    pub replicas: u32,
    /// MSP id of the organization that runs the orderers.
    #[serde(default = "default_orderer_msp")]
    #[schemars(regex(pattern = MSP_ID), length(min = 1, max = 253))]
    pub msp_id: String,
    /// Timing of Raft; written into each channel's config.
    #[serde(default)]
    pub raft: RaftOptions,
    /// Timing of BFT and ProofOfStake; written into each channel's config.
    #[serde(default)]
    pub bft: BftOptions,
    /// The orderers' stakes, for ProofOfStake; written into each channel's config.
    #[serde(default)]
    pub stake: StakeOptions,
    /// The brokers, for Kafka; written into each channel's config, except for the Secrets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kafka: Option<KafkaOptions>,
    /// Timing of Paxos; written into each channel's config.
    #[serde(default)]
    pub paxos: PaxosOptions,
    /// The rules of mining, for ProofOfWork; written into each channel's config. A transaction takes
    /// about `confirmations` + 1 times `blockInterval`.
    #[serde(default)]
    #[schemars(transform = fixed("the rules of mining cannot change"))]
    pub work: WorkOptions,
    /// Where the CAs of the organization that runs the orderers come from.
    #[serde(default)]
    pub ca: CaSpec,
    /// How the orderers run; what is absent comes from the network's `node`.
    #[serde(default)]
    pub node: NodeSpec,
    /// Whether other owners run consenters of the same channels. `replicas` then counts this owner's
    /// alone, and may be lower than the consensus type needs, or 0. An owner whose channels `external`
    /// alone has ordered may choose `consensus` and `mspId` when it sets this.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub shared: bool,
    /// Set where another owner runs the orderers, and its bundle is here. For clusters only.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub external: Option<ExternalOrdering>,
}

/// An ordering service whose orderers and keys are elsewhere.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
pub struct ExternalOrdering {
    /// Its MSP id.
    #[schemars(regex(pattern = MSP_ID), length(min = 1, max = 253))]
    pub msp_id: String,
    /// ConfigMap with its public bundle: its MSP without keys.
    pub bundle_ref: ConfigMapRef,
    /// `host:port` of its orderers, as they announce it.
    #[schemars(length(min = 1, max = 25), inner(regex(pattern = HOST_PORT)))]
    pub endpoints: Vec<String>,
    /// Gives it the ordering of all channels, for good: it replaces the orderers here with its own.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub hand_over: bool,
}

#[cfg(feature = "kube")]
impl LedgerNetworkStatus {
    /// The recorded consensus type; `None` also for one that only a newer version knows.
    pub fn consensus_type(&self) -> Option<ConsensusType> {
        serde_json::from_value(self.consensus.clone()?.into()).ok()
    }
}

impl OrderingSpec {
    /// The type that it names, or that of a new network.
    pub fn consensus_type(&self) -> ConsensusType {
        // Companies that share orderers need not trust each other, which only BFT allows.
        let usual = if self.shared { ConsensusType::Bft } else { ConsensusType::Raft };
        self.consensus.unwrap_or(usual)
    }

    /// Whether it only names another owner's service, so that nothing has used its consensus type.
    pub fn is_ordered_elsewhere(&self) -> bool {
        self.external.is_some() && self.replicas == 0 && !self.shared
    }
}

impl Default for OrderingSpec {
    fn default() -> Self {
        OrderingSpec {
            consensus: None,
            replicas: default_replicas(),
            msp_id: default_orderer_msp(),
            raft: RaftOptions::default(),
            bft: BftOptions::default(),
            stake: StakeOptions::default(),
            kafka: None,
            paxos: PaxosOptions::default(),
            work: WorkOptions::default(),
            ca: CaSpec::default(),
            node: NodeSpec::default(),
            shared: false,
            external: None,
        }
    }
}

fn default_replicas() -> u32 {
    3
}

fn default_orderer_msp() -> String {
    "OrdererMSP".to_owned()
}

/// Timing of Raft (Fabric: `orderer/etcdraft/configuration.proto`, `Options`).
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
#[schemars(transform = rule("self.electionTicks > self.heartbeatTicks", "electionTicks must be larger than heartbeatTicks"))]
pub struct RaftOptions {
    /// Length of a tick, such as `100ms`.
    #[serde(default = "default_tick_interval")]
    #[schemars(regex(pattern = DURATION))]
    pub tick_interval: String,
    /// Ticks without a heartbeat after which a follower asks for an election.
    #[serde(default = "default_election_ticks")]
    #[schemars(range(min = 2))]
    pub election_ticks: u32,
    /// Ticks between a leader's heartbeats. An idle leader waits 0.6 election timeouts.
    #[serde(default = "default_heartbeat_ticks")]
    #[schemars(range(min = 1))]
    pub heartbeat_ticks: u32,
    /// Blocks that a leader proposes before the first of them is committed.
    #[serde(default = "default_max_inflight_blocks")]
    #[schemars(range(min = 1))]
    pub max_inflight_blocks: u32,
    /// Bytes of log after which a snapshot is taken and the log is cut.
    #[serde(default = "default_snapshot_interval")]
    #[schemars(range(min = 1))]
    pub snapshot_interval_bytes: u32,
}

impl Default for RaftOptions {
    fn default() -> Self {
        RaftOptions {
            tick_interval: default_tick_interval(),
            election_ticks: default_election_ticks(),
            heartbeat_ticks: default_heartbeat_ticks(),
            max_inflight_blocks: default_max_inflight_blocks(),
            snapshot_interval_bytes: default_snapshot_interval(),
        }
    }
}

fn default_tick_interval() -> String {
    "100ms".to_owned()
}

fn default_election_ticks() -> u32 {
    10
}

fn default_heartbeat_ticks() -> u32 {
    1
}

fn default_max_inflight_blocks() -> u32 {
    5
}

fn default_snapshot_interval() -> u32 {
    16 * 1024 * 1024
}

/// Timing of BFT (Fabric: `orderer/smartbft/configuration.proto`, `Options`).
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
pub struct BftOptions {
    /// Silence of the leader after which the other orderers replace it.
    #[serde(default = "default_leader_heartbeat_timeout")]
    #[schemars(regex(pattern = DURATION))]
    pub leader_heartbeat_timeout: String,
    /// Heartbeats that the leader sends within `leaderHeartbeatTimeout`.
    #[serde(default = "default_leader_heartbeat_count")]
    #[schemars(range(min = 2, max = 1000))]
    pub leader_heartbeat_count: u32,
    /// Longest time for the change to another leader. After that the next one is tried, with more
    /// time.
    #[serde(default = "default_view_change_timeout")]
    #[schemars(regex(pattern = DURATION))]
    pub view_change_timeout: String,
    /// Time after which an orderer repeats its request for another leader.
    #[serde(default = "default_view_change_resend_interval")]
    #[schemars(regex(pattern = DURATION))]
    pub view_change_resend_interval: String,
    /// Age at which the other orderers forward a transaction to the leader, which has not ordered it.
    #[serde(default = "default_request_forward_timeout")]
    #[schemars(regex(pattern = DURATION))]
    pub request_forward_timeout: String,
    /// Time after `requestForwardTimeout` at which they replace the leader, because it holds the
    /// transaction back.
    #[serde(default = "default_request_complain_timeout")]
    #[schemars(regex(pattern = DURATION))]
    pub request_complain_timeout: String,
    /// Time after `requestComplainTimeout` at which they drop the transaction.
    #[serde(default = "default_request_auto_remove_timeout")]
    #[schemars(regex(pattern = DURATION))]
    pub request_auto_remove_timeout: String,
    /// Blocks after which the next orderer leads. When absent, a leader stays until it fails. Without
    /// effect with ProofOfStake, which draws each block's leader.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub decisions_per_leader: Option<u32>,
}

impl Default for BftOptions {
    fn default() -> Self {
        BftOptions {
            leader_heartbeat_timeout: default_leader_heartbeat_timeout(),
            leader_heartbeat_count: default_leader_heartbeat_count(),
            view_change_timeout: default_view_change_timeout(),
            view_change_resend_interval: default_view_change_resend_interval(),
            request_forward_timeout: default_request_forward_timeout(),
            request_complain_timeout: default_request_complain_timeout(),
            request_auto_remove_timeout: default_request_auto_remove_timeout(),
            decisions_per_leader: None,
        }
    }
}

/// The stakes of the orderers: their votes, and their share of the blocks that they propose.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
pub struct StakeOptions {
    /// The stake of each orderer, that of the first one first. Orderers beyond the list have 100.
    /// Each has to have less than a third of the sum, so that ordering continues without it. With
    /// `shared`, the list has this owner's orderers alone, and the sum is not checked.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 25), inner(range(min = 1)))]
    pub orderers: Vec<u32>,
    /// The most by which one config update changes a stake. A larger change takes several updates.
    /// That includes the stake of an orderer that joins or leaves.
    #[serde(default = "default_max_change")]
    #[schemars(range(min = 1))]
    pub max_change: u32,
}

impl Default for StakeOptions {
    fn default() -> Self {
        StakeOptions { orderers: Vec::new(), max_change: default_max_change() }
    }
}

fn default_max_change() -> u32 {
    100
}

fn default_leader_heartbeat_timeout() -> String {
    "5s".to_owned()
}

fn default_leader_heartbeat_count() -> u32 {
    10
}

fn default_view_change_timeout() -> String {
    "10s".to_owned()
}

fn default_view_change_resend_interval() -> String {
    "2s".to_owned()
}

fn default_request_forward_timeout() -> String {
    "2s".to_owned()
}

fn default_request_complain_timeout() -> String {
    "10s".to_owned()
}

fn default_request_auto_remove_timeout() -> String {
    "3m".to_owned()
}
