//! Settings of a peer.

use std::path::PathBuf;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::addresses::AddressOverride;
use crate::builders::{ExternalBuilder, SourcePackages};
use crate::orderer::KeyPair;
use crate::shared::{Backup, Limits, Logging, Msp, Operations, Storage, Tls};

/// Settings of a peer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct PeerSettings {
    /// The node's identity.
    pub msp: Msp,
    /// `host:port` of the gRPC listener. Default `0.0.0.0:7051`.
    pub listen: String,
    /// `host:port` at which clients and other peers reach this node; discovery returns it.
    /// Required.
    pub external_address: String,
    /// TLS of the listeners and of connections to orderers and other peers.
    pub tls: Tls,
    /// The certificate with which this peer calls other nodes. Default: the one in `tls`.
    pub client_tls: KeyPair,
    /// The operations port.
    pub operations: Operations,
    /// Directory of the ledgers and of installed chaincode packages. Required.
    pub data_dir: PathBuf,
    /// Chaincode runtime.
    pub chaincode: Chaincode,
    /// Gateway service.
    pub gateway: Gateway,
    /// Discovery service.
    pub discovery: Discovery,
    /// Other peers, beside the anchor peers that the channels' configurations name.
    /// Default none.
    pub known_peers: Vec<KnownPeer>,
    /// Blocks from orderers.
    pub deliver_client: DeliverClient,
    /// Validation of blocks.
    pub validation: Validation,
    /// Private data collections.
    pub private_data: PrivateData,
    /// Ledger options.
    pub ledger: LedgerOptions,
    /// Store on disk.
    pub storage: Storage,
    /// Encryption of the ledgers on disk.
    pub encryption: Encryption,
    /// Copies of the stores.
    pub backup: Backup,
    /// Where other nodes are dialled, if not where they announce; the first that fits counts. Default
    /// none.
    pub address_overrides: Vec<AddressOverride>,
    /// Limits of every connection.
    pub limits: Limits,
    /// Limits of a peer's own services.
    pub peer_limits: PeerLimits,
    /// Logging.
    pub logging: Logging,
}

impl Default for PeerSettings {
    fn default() -> Self {
        Self {
            msp: Msp::default(),
            listen: "0.0.0.0:7051".to_owned(),
            external_address: String::new(),
            tls: Tls::default(),
            client_tls: KeyPair::default(),
            operations: Operations::default(),
            data_dir: PathBuf::new(),
            chaincode: Chaincode::default(),
            gateway: Gateway::default(),
            discovery: Discovery::default(),
            known_peers: Vec::new(),
            deliver_client: DeliverClient::default(),
            validation: Validation::default(),
            private_data: PrivateData::default(),
            ledger: LedgerOptions::default(),
            storage: Storage::default(),
            encryption: Encryption::default(),
            backup: Backup::default(),
            address_overrides: Vec::new(),
            limits: Limits::default(),
            peer_limits: PeerLimits::default(),
            logging: Logging::default(),
        }
    }
}

/// Encryption of the ledgers on disk. A new ledger gets AES-256-GCM, or SM4-GCM if the peer
/// has a certificate of SM2.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Encryption {
    /// What is encrypted. A ledger keeps the scope with which it was created, and the peer does not
    /// start with another. Default `none`.
    pub scope: EncryptionScope,
    /// A file with one key in each line: 32 or more random hexadecimal digits, or the `pkcs11:` URI
    /// of an AES key. The first is the current key; a ledger under one of the others changes to it
    /// at the start. Required unless the scope is `none`.
    pub key_file: PathBuf,
}

/// What is encrypted.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum EncryptionScope {
    /// Nothing.
    #[default]
    None,
    /// Private values and the names of their keys.
    PrivateData,
    /// Private data, the state, its history and the blocks.
    All,
}

/// Chaincode runtime: chaincode is a service, either dialled by the peer (`Connect`) or
/// dialling it (`Register`).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Chaincode {
    /// `host:port` of the listener for contracts that dial the peer; empty turns it off.
    /// Default `127.0.0.1:7052`.
    pub listen: String,
    /// PEM files: CAs of the certificates of contracts that register. Default: `tls.clientRootCas`.
    /// Such a contract must present a certificate that one of these signed and that names its
    /// package, as the URI `weft:chaincode:LABEL:HASH`. The key of such a CA allows to pose as any
    /// contract, so list CAs of the peer's own organization only.
    pub client_root_cas: Vec<PathBuf>,
    /// DANGEROUS, for developing contracts on one's own machine only: any process that reaches
    /// `chaincode.listen` may register as any contract, with or without TLS, and the peer endorses its
    /// results. A process that registers as `NAME:VERSION` runs the chaincode defined with this name and
    /// version; no package is needed. `chaincode.listen` must be a loopback address. Default false.
    pub development: bool,
    /// Allows `chaincode.development` at addresses that other machines reach. Default false.
    pub development_anywhere: bool,
    /// Timeout of one invocation of a contract. Default 30 s.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub execute_timeout: Duration,
    /// Timeout for connecting to a contract and registering it. Default 10 s.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub startup_timeout: Duration,
    /// Interval of KEEPALIVE messages to a contract. Default `0s` (never), as in Fabric:
    /// fabric-shim for Node ends its process on that message.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub keepalive: Duration,
    /// Largest chaincode package that can be installed, bytes. Default 100 MiB.
    pub max_package_bytes: usize,
    /// Depth of calls from contract to contract. Default 16.
    pub max_call_depth: usize,
    /// Timeout for building a package. Default 10 m.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub install_timeout: Duration,
    /// Time for a contract that the peer has started to register; after that it is restarted.
    /// Default 2 m.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub launch_timeout: Duration,
    /// Packages of the types `golang`, `node` and `java`.
    pub source: SourcePackages,
    /// Builders that are offered each package at its install, in this order and before the peer's
    /// own. Default none.
    pub external_builders: Vec<ExternalBuilder>,
    /// `host:port` at which contracts that an external builder runs reach `chaincode.listen`; the
    /// peer's TLS certificate must name the host. Default: they get a loopback port.
    pub external_address: String,
}

impl Default for Chaincode {
    fn default() -> Self {
        Self {
            listen: "127.0.0.1:7052".to_owned(),
            client_root_cas: Vec::new(),
            development: false,
            development_anywhere: false,
            execute_timeout: Duration::from_secs(30),
            startup_timeout: Duration::from_secs(10),
            keepalive: Duration::ZERO,
            max_package_bytes: 100 * 1024 * 1024,
            max_call_depth: 16,
            install_timeout: Duration::from_secs(600),
            launch_timeout: Duration::from_secs(120),
            source: SourcePackages::default(),
            external_builders: Vec::new(),
            external_address: String::new(),
        }
    }
}

/// Gateway service.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Gateway {
    /// Whether the service is offered. Default true.
    pub enabled: bool,
    /// Timeout of one endorser. Default 30 s, as Fabric.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub endorsement_timeout: Duration,
    /// Timeout of an orderer that gets a transaction. Default 30 s, as Fabric.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub broadcast_timeout: Duration,
    /// Time for a connection to another node to be made. Default 3 s; Fabric waits 2 m, which
    /// delays the failover to another node.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub dial_timeout: Duration,
    /// Longest time that `Endorse` waits for uncommitted transactions on the same keys. With 0s no
    /// call waits, and such transactions fail in validation, as in Fabric. Default 10 s.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub hot_key_wait: Duration,
    /// Chaincodes whose transactions take no turns on hot keys at this peer, each as `NAME` or
    /// `CHANNEL.NAME`. Of two concurrent transactions on one of their keys only one is valid, as in
    /// Fabric. Default none.
    pub hot_key_exclusions: Vec<String>,
    /// Functions that put private values into their result or event on purpose, each as
    /// `CHAINCODE/FUNCTION` or `CHANNEL.CHAINCODE/FUNCTION`. The gateway refuses such a transaction
    /// of any other function. Default none.
    pub revealing_functions: Vec<String>,
    /// Whether a query that names no organizations goes to another organization's peers when none of
    /// this one can answer, as in Fabric. They see its arguments, and nothing checks their answer.
    /// Default false.
    pub query_other_organizations: bool,
}

impl Default for Gateway {
    fn default() -> Self {
        Self {
            enabled: true,
            endorsement_timeout: Duration::from_secs(30),
            broadcast_timeout: Duration::from_secs(30),
            hot_key_wait: Duration::from_secs(10),
            hot_key_exclusions: Vec::new(),
            revealing_functions: Vec::new(),
            query_other_organizations: false,
            dial_timeout: Duration::from_secs(3),
        }
    }
}

/// Discovery service.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Discovery {
    /// Whether the service is offered. Default true.
    pub enabled: bool,
    /// Whether all members of the peer's organization may send queries without a channel, instead
    /// of its administrators only. Default false.
    pub org_members_allowed_access: bool,
    /// Interval at which other peers are queried for height and chaincodes. Default 5 s.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub refresh_interval: Duration,
}

impl Default for Discovery {
    fn default() -> Self {
        Self {
            enabled: true,
            org_members_allowed_access: false,
            refresh_interval: Duration::from_secs(5),
        }
    }
}

/// Another peer that this one can send proposals to.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct KnownPeer {
    /// MSP id of its organization. Required.
    pub msp_id: String,
    /// `host:port`. Required.
    pub address: String,
}

/// Blocks from orderers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct DeliverClient {
    /// Whether one peer takes the blocks from the orderers for its whole organization. Default
    /// `direct`.
    pub mode: DeliverMode,
    /// First wait after a failed connection; it doubles up to `maxBackoff`. Default 100 ms.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub min_backoff: Duration,
    /// Longest wait between attempts. Default 10 s.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub max_backoff: Duration,
    /// Time for a connection to be made. Default 3 s, as Fabric.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub dial_timeout: Duration,
    /// The peer switches to another orderer when the present one sends nothing for this long
    /// although others have newer blocks. Default 300 ms; Fabric's block censorship timeout is 30
    /// s.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub stall_timeout: Duration,
    /// Blocks received and not yet validated, for each channel. Default 16.
    pub buffer_blocks: usize,
    /// Bytes of blocks received and not yet validated, for each channel. Default 64 MiB.
    pub buffer_bytes: usize,
}

impl Default for DeliverClient {
    fn default() -> Self {
        Self {
            mode: DeliverMode::Direct,
            min_backoff: Duration::from_millis(100),
            max_backoff: Duration::from_secs(10),
            dial_timeout: Duration::from_secs(3),
            stall_timeout: Duration::from_millis(300),
            buffer_blocks: 16,
            buffer_bytes: 64 * 1024 * 1024,
        }
    }
}

/// A peer's part in bringing blocks to its organization.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum DeliverMode {
    /// It takes its own blocks from the orderers.
    Direct,
    /// It follows the elected leader of each channel, and may be elected.
    Elected,
    /// It always leads.
    Leader,
    /// It follows a leader, and goes to the orderers while there is none.
    Follower,
}

/// Validation of blocks.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Validation {
    /// Threads that verify signatures and hash blocks; 0 is one a core. Default 0.
    pub workers: usize,
    /// Threads that read the keys of a block together, at most 256; raise it where the state is much
    /// larger than the memory. Default 0: from 1 to 16, by the node's cores and memory.
    pub readers: usize,
    /// Channels on which the default rules and plugins decide every transaction. On other channels
    /// the peer stops where Fabric would apply its older lifecycle, an older capability or a custom
    /// plugin. List a channel only if all its peers are Weft's and list it. Default none.
    pub default_rules_on: Vec<String>,
    /// Channels whose blocks were validated by Fabric's peers, or `*` for all. The peer then gives the
    /// blocks without the marker `WeftValidationV2` Fabric's results instead of Weft's. It reads this
    /// when it joins a channel, and keeps the answer with the ledger. Default none; with Fabric's
    /// `core.yaml`, all.
    pub fabric_results_on: Vec<String>,
}

/// Private data collections: values that only the peers of a collection's members hold.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct PrivateData {
    /// How long a block waits for private values that this peer lacks and other members have. After
    /// that they are recorded as missing and the block is committed; `0s` does not wait. Default 5
    /// s; Fabric waits 60 s (`pvtData.pullRetryThreshold`).
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub pull_timeout: Duration,
    /// Timeout for passing the private values of an endorsement to other members. Default 3 s, as
    /// Fabric.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub push_timeout: Duration,
    /// Interval of requests to other members for missing private values. Default 60 s, as Fabric;
    /// `0s` never.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub reconcile_interval: Duration,
    /// The pause between two erasures of a channel's purged values. Each rewrites all private data of
    /// the channel. Default 10 minutes.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub erase_interval: Duration,
    /// Peers that must acknowledge an endorsement's values in the implicit collection of the peer's
    /// own organization, also of an approval. Default 0.
    pub implicit_required_peers: Option<usize>,
    /// Most peers that those values are passed to. Default 1.
    pub implicit_max_peers: Option<usize>,
    /// Largest private write set of one transaction in one collection, bytes; larger ones cannot be
    /// passed to other peers. Default 16 MiB.
    pub max_bytes: usize,
    /// Whether a range or rich query of a collection leaves out the values that this peer lacks, as
    /// in Fabric. Default false: the query fails until the peer has them all.
    pub partial_queries: bool,
    /// Chaincodes in which the clients of other organizations may read this organization's implicit
    /// collection, as in Fabric, each as `NAME` or `CHANNEL.NAME`. The contract then decides. Default
    /// none.
    pub open_implicit_collections: Vec<String>,
}

impl Default for PrivateData {
    fn default() -> Self {
        Self {
            pull_timeout: Duration::from_secs(5),
            push_timeout: Duration::from_secs(3),
            reconcile_interval: Duration::from_secs(60),
            erase_interval: Duration::from_secs(600),
            implicit_required_peers: None,
            implicit_max_peers: None,
            max_bytes: 16 * 1024 * 1024,
            partial_queries: false,
            open_implicit_collections: Vec::new(),
        }
    }
}

/// Ledger options.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct LedgerOptions {
    /// Whether the history of keys is kept (GetHistoryForKey). Default true.
    pub history: bool,
    /// Most results of one query, range, history or page; one with more fails. Default 100000.
    pub total_query_limit: usize,
    /// Bytes of keys and values in one page that a contract asked for; a page fails if it has
    /// results beyond them. Default 32 MiB.
    pub query_page_bytes: usize,
    /// Longest text of a rich query, bytes. Default 256 KiB.
    pub max_query_bytes: usize,
    /// Time that one rich query may work; it fails after that. Default 20 s.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub query_timeout: Duration,
    /// Whether contracts see their state as on a Fabric peer with CouchDB, so that the two endorse the
    /// same bytes: JSON values are read with sorted fields and rounded numbers, and keys and top-level
    /// fields that begin with `_` cannot be written. What is stored does not change. Rich queries work
    /// either way. Default false.
    pub couchdb_compatibility: bool,
    /// Where snapshots are written; `snapshots` in the data directory when empty. They are not
    /// encrypted, so a peer that encrypts its state writes none without this setting.
    pub snapshot_dir: PathBuf,
}

impl Default for LedgerOptions {
    fn default() -> Self {
        Self {
            history: true,
            total_query_limit: 100_000,
            query_page_bytes: 32 * 1024 * 1024,
            max_query_bytes: 256 * 1024,
            query_timeout: Duration::from_secs(20),
            couchdb_compatibility: false,
            snapshot_dir: PathBuf::new(),
        }
    }
}

/// Limits of a peer's own services.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct PeerLimits {
    /// Concurrent proposals, shared by organizations; more get RESOURCE_EXHAUSTED. Default 3125, of
    /// which one organization alone gets 2500, as Fabric.
    pub concurrent_endorsements: usize,
    /// Concurrent Gateway calls, including waiting CommitStatus calls, shared by organizations;
    /// more get RESOURCE_EXHAUSTED. Default 3125, of which one organization alone gets 2500;
    /// Fabric's 500 refuse an application that sends a thousand transactions at once.
    pub gateway_concurrency: usize,
    /// Concurrent Discovery requests, shared by organizations. Default 256.
    pub discovery_concurrency: usize,
    /// Largest answer to a discovery request, bytes. Default 16 MiB.
    pub discovery_answer_bytes: usize,
    /// Connections to other nodes kept open. Default 256.
    pub outgoing_connections: usize,
    /// Events (commit status, chaincode events) queued for one slow client before its stream is
    /// closed. Default 256.
    pub event_buffer: usize,
}

impl Default for PeerLimits {
    fn default() -> Self {
        Self {
            concurrent_endorsements: 3125,
            gateway_concurrency: 3125,
            discovery_concurrency: 256,
            discovery_answer_bytes: 16 * 1024 * 1024,
            outgoing_connections: 256,
            event_buffer: 256,
        }
    }
}
