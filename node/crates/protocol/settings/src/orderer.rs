//! Settings of an orderer.

use std::path::PathBuf;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::addresses::AddressOverride;
use crate::shared::{Backup, ClientAuth, Limits, Logging, Msp, Operations, Storage, Tls};

/// Settings of an orderer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct OrdererSettings {
    /// The node's identity.
    pub msp: Msp,
    /// `host:port` of the gRPC listener (AtomicBroadcast, Cluster). Default `0.0.0.0:7050`.
    pub listen: String,
    /// `host:port` at which clients and other orderers reach this node; the channels'
    /// configurations name it as endpoint and consenter. Required.
    pub external_address: String,
    /// TLS of the gRPC listener and of connections to other orderers.
    pub tls: Tls,
    /// The operations port.
    pub operations: Operations,
    /// The participation API (HTTPS, admin).
    pub participation: Participation,
    /// Directory of the ledgers and of the consensus logs. Required.
    pub data_dir: PathBuf,
    /// Traffic between orderers.
    pub cluster: Cluster,
    /// The block cutter.
    pub batching: Batching,
    /// Overrides of Raft options that the channels' configurations set.
    pub raft: RaftOverrides,
    /// Access to the brokers of channels that Kafka orders.
    pub kafka: Kafka,
    /// Mining in channels that proof of work orders.
    pub mining: Mining,
    /// Store on disk.
    pub storage: Storage,
    /// Copies of the stores.
    pub backup: Backup,
    /// Where other nodes are dialled, if not where they announce; the first that fits counts. Default
    /// none.
    pub address_overrides: Vec<AddressOverride>,
    /// Limits of every connection.
    pub limits: Limits,
    /// Limits of an orderer's own services.
    pub orderer_limits: OrdererLimits,
    /// Exceptions for a network whose certificates have expired.
    pub recovery: Recovery,
    /// Logging.
    pub logging: Logging,
}

impl Default for OrdererSettings {
    fn default() -> Self {
        Self {
            msp: Msp::default(),
            listen: "0.0.0.0:7050".to_owned(),
            external_address: String::new(),
            tls: Tls::default(),
            operations: Operations { listen: "127.0.0.1:8443".to_owned(), ..Operations::default() },
            participation: Participation::default(),
            data_dir: PathBuf::new(),
            cluster: Cluster::default(),
            batching: Batching::default(),
            raft: RaftOverrides::default(),
            kafka: Kafka::default(),
            mining: Mining::default(),
            storage: Storage::default(),
            backup: Backup::default(),
            address_overrides: Vec::new(),
            limits: Limits::default(),
            orderer_limits: OrdererLimits::default(),
            recovery: Recovery::default(),
            logging: Logging::default(),
        }
    }
}

/// The participation API: joining and leaving channels. Always TLS.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Participation {
    /// `host:port` of the HTTPS listener; empty turns it off. Default `127.0.0.1:7053`.
    pub listen: String,
    /// The listener's certificate. Default: the one in `tls`.
    pub tls: KeyPair,
    /// Whether clients must present a certificate. Default `required`. `optional` is
    /// refused by validation: the API has no other authentication.
    pub client_auth: ClientAuth,
    /// PEM files with CAs whose TLS certificates are all let in. Default: `tls.clientRootCas`, and
    /// only the administrators of the orderer's organization.
    pub root_cas: Vec<PathBuf>,
    /// Largest request body, bytes. Default 1 MiB, as Fabric.
    pub max_request_body_bytes: usize,
}

impl Default for Participation {
    fn default() -> Self {
        Self {
            listen: "127.0.0.1:7053".to_owned(),
            tls: KeyPair::default(),
            client_auth: ClientAuth::Required,
            root_cas: Vec::new(),
            max_request_body_bytes: 1024 * 1024,
        }
    }
}

/// A TLS certificate that replaces the node's own for one purpose.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct KeyPair {
    /// PEM file of the certificate chain, leaf first.
    pub cert: PathBuf,
    /// PEM file of its private key.
    pub key: PathBuf,
}

impl KeyPair {
    /// Whether it names a file.
    #[must_use]
    pub fn is_set(&self) -> bool {
        *self != Self::default()
    }
}

impl OrdererSettings {
    /// The certificates beside the one in `tls`, each with the path of its setting.
    pub fn key_pairs_mut(&mut self) -> [(&'static str, &mut KeyPair); 3] {
        [
            ("participation.tls", &mut self.participation.tls),
            ("cluster.serverTls", &mut self.cluster.server_tls),
            ("cluster.clientTls", &mut self.cluster.client_tls),
        ]
    }
}

/// Traffic between orderers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Cluster {
    /// `host:port` of a second gRPC listener, for channels that name another port for the consenter
    /// than for clients. It requires client certificates. Default none.
    pub listen: String,
    /// That listener's certificate. Default: the one in `tls`.
    pub server_tls: KeyPair,
    /// The certificate with which this orderer calls others, by which Raft channels know it.
    /// Default: the one in `cluster.serverTls`.
    pub client_tls: KeyPair,
    /// Time for a connection to be made. Default 5 s.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub dial_timeout: Duration,
    /// Timeout of a call, and of a stream that makes no progress. Default 7 s.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub rpc_timeout: Duration,
    /// Queue of messages to another orderer for each channel; more are dropped (Raft repeats them).
    /// Default 100, as Fabric.
    pub send_buffer: usize,
    /// Replication of blocks from other orderers.
    pub replication: Replication,
}

impl Default for Cluster {
    fn default() -> Self {
        Self {
            listen: String::new(),
            server_tls: KeyPair::default(),
            client_tls: KeyPair::default(),
            dial_timeout: Duration::from_secs(5),
            rpc_timeout: Duration::from_secs(7),
            send_buffer: 100,
            replication: Replication::default(),
        }
    }
}

/// Replication of blocks from other orderers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Replication {
    /// Time without a block until another source is tried. Default 5 s.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub pull_timeout: Duration,
    /// Wait between rounds of attempts. Default 1 s.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub retry_interval: Duration,
    /// How often a node that is not a consenter of a channel checks whether it has become one.
    /// Default 10 s.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub refresh_interval: Duration,
    /// Memory for received blocks that are not yet written, bytes. Default 20 MiB.
    pub buffer_bytes: usize,
}

impl Default for Replication {
    fn default() -> Self {
        Self {
            pull_timeout: Duration::from_secs(5),
            retry_interval: Duration::from_secs(1),
            refresh_interval: Duration::from_secs(10),
            buffer_bytes: 20 * 1024 * 1024,
        }
    }
}

/// Exceptions for a network whose certificates have expired. Set them on all orderers, and remove them
/// once the certificates are replaced; `/healthz` shows them until then.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Recovery {
    /// Whether expired identities may send envelopes, sign config updates and read blocks. Default
    /// false.
    pub accept_expired_identities: bool,
    /// An expired TLS certificate of a client or an orderer counts if it was valid this long ago.
    /// Default 0s.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub tls_time_shift: Duration,
    /// The same for the clients of the participation API. Default 0s.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub admin_tls_time_shift: Duration,
}

/// How blocks are cut. Their sizes and the timeout come from the channel's configuration.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Batching {
    /// Cut a batch as soon as nothing is in flight, so that BatchTimeout is a ceiling.
    /// `false` always waits for a full batch or BatchTimeout, as Fabric. Default true.
    pub cut_when_idle: bool,
    /// Batches proposed and not yet written, for each channel. Default 5 (Fabric's
    /// MaxInflightBlocks).
    pub max_in_flight: usize,
}

impl Default for Batching {
    fn default() -> Self {
        Self { cut_when_idle: true, max_in_flight: 5 }
    }
}

/// Raft options. Absent ones are taken from the channel's configuration.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct RaftOverrides {
    /// Length of a tick.
    #[serde(with = "crate::duration::option")]
    #[schemars(with = "Option<String>")]
    pub tick_interval: Option<Duration>,
    /// Bytes of log after which a snapshot is taken.
    pub snapshot_interval_bytes: Option<u64>,
    /// Entries kept in the log behind a snapshot for followers that lag. Default 20000.
    pub catch_up_entries: Option<u64>,
}

/// Access to Kafka's brokers. Their addresses are in the channels' configurations.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Kafka {
    /// TLS of connections to brokers.
    pub tls: KafkaTls,
    /// Authentication by name and password.
    pub sasl: KafkaSasl,
    /// Allows brokers beyond loopback without TLS. Anybody on the way to them can then read the
    /// transactions, and decide the blocks. Default false.
    pub plaintext: bool,
}

impl Kafka {
    /// Whether an orderer may connect to the broker at `host:port`.
    #[must_use]
    pub fn allows(&self, broker: &str) -> bool {
        self.tls.enabled || self.plaintext || crate::addresses::is_loopback(broker)
    }
}

/// TLS of connections to brokers.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct KafkaTls {
    /// Whether brokers are reached by TLS. Default false.
    pub enabled: bool,
    /// PEM files with the CA certificates of the brokers' certificates. Required with TLS.
    pub root_certificates: Vec<PathBuf>,
    /// PEM file with the certificate for brokers that ask for one. Default: none.
    pub certificate: PathBuf,
    /// PEM file with the key of that certificate.
    pub key: PathBuf,
}

/// Authentication at brokers by name and password.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct KafkaSasl {
    /// `PLAIN`, `SCRAM-SHA-256` or `SCRAM-SHA-512`. Default: no authentication.
    pub mechanism: Option<SaslMechanism>,
    /// File with the user's name. Required with a mechanism.
    pub username_file: PathBuf,
    /// File with the password. Required with a mechanism.
    pub password_file: PathBuf,
}

/// A mechanism of SASL.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum SaslMechanism {
    /// The password itself is sent (RFC 4616).
    #[serde(rename = "PLAIN")]
    Plain,
    /// A proof of the password is sent (RFC 7677).
    #[serde(rename = "SCRAM-SHA-256")]
    ScramSha256,
    /// The same with SHA-512.
    #[serde(rename = "SCRAM-SHA-512")]
    ScramSha512,
}

/// Mining in channels that proof of work orders.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Mining {
    /// Most hashes a second, for each channel. Without a limit, retargeting would raise the
    /// difficulty until mining takes the whole machine. Default 2000.
    pub hash_rate: u64,
}

impl Default for Mining {
    fn default() -> Self {
        Self { hash_rate: 2000 }
    }
}

/// Limits of an orderer's own services.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct OrdererLimits {
    /// Open Broadcast streams, shared by organizations. Default 3125, of which one organization
    /// alone gets 2500.
    pub broadcast_streams: usize,
    /// Envelopes of one Broadcast stream in progress; further ones are not read from the
    /// connection. Default 256.
    pub broadcast_in_flight: usize,
    /// Envelopes a second that Broadcast takes, in equal shares for the organizations that send, and
    /// then for their identities. A faster sender waits. Default 0: no limit.
    pub broadcast_rate: u32,
    /// Queue of envelopes to be ordered, for each channel. When it is full, senders get
    /// SERVICE_UNAVAILABLE. Default 10000.
    pub queue_length: usize,
    /// Bytes in the queue of envelopes to be ordered, for each channel. Default 256 MiB.
    pub queue_bytes: usize,
}

impl Default for OrdererLimits {
    fn default() -> Self {
        Self {
            broadcast_streams: 3125,
            broadcast_in_flight: 256,
            broadcast_rate: 0,
            queue_length: 10_000,
            queue_bytes: 256 * 1024 * 1024,
        }
    }
}
