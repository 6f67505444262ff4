//! The common settings of orderers and peers.

use std::path::PathBuf;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::pruning::{Archive, Keep};

/// The node's own identity.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Msp {
    /// MSP id of the organization, such as `Org1MSP`. Required.
    pub id: String,
    /// The MSP directory in Fabric's layout (`signcerts`, `keystore`, `cacerts`, …). Required. The
    /// running node adopts a renewed certificate and changed revocation lists; see
    /// `tls.reloadInterval`.
    pub dir: PathBuf,
}

/// Whether a server requests certificates from its clients.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ClientAuth {
    /// Requested but not required. A presented certificate must be valid.
    #[default]
    Optional,
    /// A handshake without a valid client certificate fails.
    Required,
}

/// TLS of the node's main listener and of the connections it makes. Always on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Tls {
    /// PEM file: this node's TLS certificate, followed by intermediates if any. It is used
    /// as server and as client certificate. Required.
    pub cert: PathBuf,
    /// PEM file: the PKCS#8 private key of `cert`. Required.
    pub key: PathBuf,
    /// PEM files with the CA certificates that servers are checked against, beside those
    /// that the channels' configurations name. At least one.
    pub root_cas: Vec<PathBuf>,
    /// Whether clients must present a certificate. Default `optional`: client applications of
    /// Fabric networks usually have none; services between nodes require one themselves.
    pub client_auth: ClientAuth,
    /// PEM files with the CA certificates that clients are checked against, beside those
    /// that the channels' configurations name. Default: the same as `rootCas`.
    pub client_root_cas: Vec<PathBuf>,
    /// PEM or DER files with certificate revocation lists for TLS certificates. Default none.
    pub crls: Vec<PathBuf>,
    /// How often the files above and the MSP directory (`msp.dir`) are checked for changes, which
    /// apply without a restart. Default 10 s; `0s` never.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub reload_interval: Duration,
}

impl Default for Tls {
    fn default() -> Self {
        Self {
            cert: PathBuf::new(),
            key: PathBuf::new(),
            root_cas: Vec::new(),
            client_auth: ClientAuth::Optional,
            client_root_cas: Vec::new(),
            crls: Vec::new(),
            reload_interval: Duration::from_secs(10),
        }
    }
}

impl Tls {
    /// The files whose certificates client certificates are checked against.
    pub fn effective_client_root_cas(&self) -> &[PathBuf] {
        if self.client_root_cas.is_empty() { &self.root_cas } else { &self.client_root_cas }
    }
}

/// The operations port: `/healthz`, `/metrics`, `/logspec`, `/version`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Operations {
    /// `host:port` to listen at; empty turns the port off. Default `127.0.0.1:9443`, for an
    /// orderer `127.0.0.1:8443`.
    pub listen: String,
    /// TLS of the port.
    pub tls: OperationsTls,
}

impl Default for Operations {
    fn default() -> Self {
        Self { listen: "127.0.0.1:9443".to_owned(), tls: OperationsTls::default() }
    }
}

/// TLS of the operations port. It may be off, as monitoring often reaches the port over
/// loopback or a pod network.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct OperationsTls {
    /// Whether the port speaks TLS. Default false.
    pub enabled: bool,
    /// PEM file of the server certificate. Default: the node's `tls.cert`.
    pub cert: PathBuf,
    /// PEM file of the server key. Default: the node's `tls.key`.
    pub key: PathBuf,
    /// Whether clients must present a certificate. Default `optional`. With `optional`, `/metrics`
    /// and `/logspec` still require one (with TLS on).
    pub client_auth: ClientAuth,
    /// PEM files with the CA certificates that clients are checked against. Default: the
    /// node's `tls.rootCas`.
    pub client_root_cas: Vec<PathBuf>,
}

/// HTTP/2 keepalive, for servers and for connections that the node makes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Keepalive {
    /// A ping is sent after this long without one. Default 60 s; `0s` sends none.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub interval: Duration,
    /// The connection is closed when a ping is not answered in this time. Default 20 s.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub timeout: Duration,
}

impl Default for Keepalive {
    fn default() -> Self {
        Self { interval: Duration::from_secs(60), timeout: Duration::from_secs(20) }
    }
}

/// Limits that hold for every connection of a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Limits {
    /// Memory that an orderer or a peer may use, bytes. Its default budgets are parts of it. Default
    /// 0: the limit of its container (cgroup), or else the machine's memory.
    pub memory_bytes: usize,
    /// Largest gRPC message received or sent, bytes. Default 100 MiB, as Fabric.
    pub max_message_bytes: usize,
    /// Largest query (Discovery, Deliver, CommitStatus, ChaincodeEvents) and largest first message
    /// between nodes, bytes. Default 256 KiB.
    pub max_query_bytes: usize,
    /// Open connections of clients with a valid TLS certificate, for each listener. More are closed
    /// immediately. The clients of one CA get at most four fifths, and less the more others hold;
    /// all limits that are shared by organizations work this way. Default 4096.
    pub max_connections: usize,
    /// Open connections of clients without a valid TLS certificate, for each listener, shared by
    /// address in the same way. As many more may be in the TLS handshake. Default 1024.
    pub stranger_connections: usize,
    /// Open streams (calls) of one connection. A client keeps further calls waiting, without an error.
    /// Default 0: more than `maxCalls` and `strangerCalls` together, which refuse a call with an error.
    pub max_concurrent_streams: u32,
    /// Open calls of the node, shared by organizations: the CA of the client's TLS certificate, or
    /// the MSP of the request's signer. Default 16384.
    pub max_calls: usize,
    /// Open calls of unauthenticated clients, shared by address. Default 2048.
    pub stranger_calls: usize,
    /// Memory for messages in receipt or processing, bytes, shared by organizations. The first 16
    /// KiB of each call do not count. Default 512 MiB, or less with little `memoryBytes`.
    pub receive_bytes: usize,
    /// The same for unauthenticated clients, shared by address. Clients without a TLS certificate
    /// send their transactions within it. Default 128 MiB, or less with little `memoryBytes`.
    pub stranger_receive_bytes: usize,
    /// Memory for responses in the send queue, bytes, shared by organizations; further responses
    /// wait. Default 512 MiB, or less with little `memoryBytes`.
    pub send_bytes: usize,
    /// The same for unauthenticated clients, shared by address. Default 32 MiB, or less with little
    /// `memoryBytes`.
    pub stranger_send_bytes: usize,
    /// Open Deliver streams of the node, shared by organizations. Default 3125, of which one
    /// organization alone gets 2500, as Fabric.
    pub deliver_streams: usize,
    /// Blocks read ahead for one Deliver stream, while they are less than 256 KiB. Default 8.
    pub deliver_buffer: usize,
    /// Public keys that have a table of 32 KiB at one time, with which their signatures are verified
    /// in less than half the time; those in use get one, and one in 32 of them another of 1 MiB.
    /// With 0, AWS-LC alone verifies P-256 and recognizes signatures that were verified before.
    /// Default 256.
    pub key_tables: usize,
    /// Reads of the stores that the calls of an orderer or a peer make at one time, from 2 to 256;
    /// more wait. Default 0: from 16 to 128 by the node's cores and memory, and at least twice
    /// `concurrentQueries`.
    pub concurrent_reads: usize,
    /// Rich queries and other long reads among them, at most 128. Default 0: a quarter of
    /// `concurrentReads`.
    pub concurrent_queries: usize,
    /// Timeout of the TLS handshake and the HTTP preface. Default 10 s.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub handshake_timeout: Duration,
    /// Time for the first message of any call to begin. When unset it is 10 s, and 15 m for
    /// Broadcast and Deliver streams, which Fabric's `peer` command opens before it endorses.
    /// Streams that wait longer than 10 s may take a quarter of `maxCalls` and `strangerCalls`.
    #[serde(with = "crate::duration::option")]
    #[schemars(with = "Option<String>")]
    pub first_message_timeout: Option<Duration>,
    /// Time for a message to arrive once it has begun. Default 60 s.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub message_timeout: Duration,
    /// Grace period for open calls when the node stops. Default 10 s.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub shutdown_timeout: Duration,
    /// Largest difference between a request's timestamp and the node's clock. Default 15 m,
    /// as Fabric.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub time_window: Duration,
    /// Keepalive of HTTP/2 connections.
    pub keepalive: Keepalive,
}

impl Limits {
    /// The limit of HTTP/2 on the streams of one connection.
    #[must_use]
    pub fn streams_of_connection(&self) -> u32 {
        let above_calls = self.max_calls.saturating_add(self.stranger_calls).saturating_add(1);
        match self.max_concurrent_streams {
            0 => u32::try_from(above_calls).unwrap_or(u32::MAX),
            chosen => chosen,
        }
    }
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            memory_bytes: 0,
            max_message_bytes: 100 * 1024 * 1024,
            max_query_bytes: 256 * 1024,
            max_connections: 4096,
            stranger_connections: 1024,
            max_concurrent_streams: 0,
            max_calls: 16384,
            stranger_calls: 2048,
            receive_bytes: 512 * 1024 * 1024,
            stranger_receive_bytes: 128 * 1024 * 1024,
            send_bytes: 512 * 1024 * 1024,
            stranger_send_bytes: 32 * 1024 * 1024,
            deliver_streams: 3125,
            deliver_buffer: 8,
            key_tables: 256,
            concurrent_reads: 0,
            concurrent_queries: 0,
            handshake_timeout: Duration::from_secs(10),
            first_message_timeout: None,
            message_timeout: Duration::from_secs(60),
            shutdown_timeout: Duration::from_secs(10),
            time_window: Duration::from_secs(15 * 60),
            keepalive: Keepalive::default(),
        }
    }
}

/// Options of the store on disk.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Storage {
    /// Cache of uncompressed blocks of the store, bytes, shared by all channels.
    /// Default 0: 16 MiB, plus a sixteenth of an orderer's or a peer's memory above 1 GiB, up to
    /// 4 GiB. Raise it where contracts read much of a large state.
    pub block_cache_bytes: usize,
    /// Memory that writes may take before they are flushed, bytes, for each channel.
    /// Default 0: from 16 to 64 MiB, by the node's cores and memory.
    pub write_buffer_bytes: usize,
    /// Size of each channel's write-ahead log at which writes are flushed, bytes. A node replays
    /// the log after a crash. Default 0: from 32 to 128 MiB, by the node's cores and memory.
    pub write_ahead_log_bytes: usize,
    /// Threads that flush and compact the stores, at most 256. Default 0: from 2 to 16, by the
    /// node's cores and memory.
    pub background_jobs: usize,
    /// Open files of the store, for each channel; 0 is no limit. Default 512.
    pub max_open_files: u32,
    /// The blocks that stay on an orderer or a peer; all by default.
    pub keep: Keep,
    /// Where pruned blocks are.
    pub archive: Archive,
}

impl Default for Storage {
    fn default() -> Self {
        Self {
            block_cache_bytes: 0,
            write_buffer_bytes: 0,
            write_ahead_log_bytes: 0,
            background_jobs: 0,
            max_open_files: 512,
            keep: Keep::default(),
            archive: Archive::default(),
        }
    }
}

/// How log lines are written.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum LogFormat {
    /// One line of text an event.
    #[default]
    Text,
    /// One JSON object an event.
    Json,
}

/// A log file that the node writes and rotates itself.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct LogFile {
    /// The file; empty logs to standard error. Default empty; `weft up` sets it. Other output of
    /// the process, such as a panic, goes there as well.
    pub path: PathBuf,
    /// A file is followed by a new one before it exceeds this many bytes. Default 16 MiB.
    pub max_bytes: u64,
    /// Number of files including the present one: `node.log`, then `node.log.1` to the oldest.
    /// Default 4.
    pub max_files: usize,
}

impl LogFile {
    /// The default of `maxBytes`.
    pub const DEFAULT_MAX_BYTES: u64 = 16 * 1024 * 1024;
}

impl Default for LogFile {
    fn default() -> Self {
        Self { path: PathBuf::new(), max_bytes: Self::DEFAULT_MAX_BYTES, max_files: 4 }
    }
}

/// Logging, to standard error or to a file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Logging {
    /// The filter: Fabric's form (`info:weft_peer,weft_rpc=debug`) or that of `tracing`
    /// (`info,weft_peer=debug`). Default `info`.
    pub spec: String,
    /// Form of the lines. Default `text`.
    pub format: LogFormat,
    /// A file instead of standard error.
    pub file: LogFile,
}

impl Default for Logging {
    fn default() -> Self {
        Self { spec: "info".to_owned(), format: LogFormat::Text, file: LogFile::default() }
    }
}

/// The port at which the organization's administrators copy the node's stores.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Backup {
    /// `host:port`. Clients need a TLS certificate with the unit `admin`, from the CA that issued the
    /// node's own. Default empty: no port.
    pub listen: String,
    /// Whether a node without stores waits for a copy at that port before it starts. Default false.
    pub await_copy: bool,
}
