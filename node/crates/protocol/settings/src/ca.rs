//! Settings of a CA server.

use std::path::PathBuf;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::shared::{Backup, Limits, Logging, Operations, Storage, Tls};

const YEAR: Duration = Duration::from_secs(365 * 24 * 3600);

/// Settings of a CA server.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct CaSettings {
    /// `host:port` of the REST API. Default `0.0.0.0:7054`.
    pub listen: String,
    /// Hosts by which clients reach the server. Without `tls.cert` the first CA issues and renews a TLS
    /// certificate for them. Default `localhost` and `127.0.0.1`.
    pub hosts: Vec<String>,
    /// TLS of the listener, with a certificate from elsewhere.
    pub tls: Tls,
    /// The CAs. The first one answers requests that name none. At least one.
    pub cas: Vec<Ca>,
    /// Enrollment ids that no CA registers or enrolls, because certificates with these common names
    /// come from elsewhere. `{n}` stands for a number, as in `peer{n}.org1`. Default none.
    pub reserved_names: Vec<String>,
    /// The most certificates that a CA revokes, so that its list fits where it is published. The last
    /// quarter is kept for registrars and revokers. Default 0, which is no limit.
    pub max_revoked: usize,
    /// The operations port.
    pub operations: Operations,
    /// Directory of the registries. Required.
    pub data_dir: PathBuf,
    /// Store on disk.
    pub storage: Storage,
    /// Copies of the stores.
    pub backup: Backup,
    /// Limits of every connection.
    pub limits: Limits,
    /// Logging.
    pub logging: Logging,
}

impl Default for CaSettings {
    fn default() -> Self {
        Self {
            listen: "0.0.0.0:7054".to_owned(),
            hosts: vec!["localhost".to_owned(), "127.0.0.1".to_owned()],
            tls: Tls::default(),
            cas: Vec::new(),
            reserved_names: Vec::new(),
            max_revoked: 0,
            operations: Operations::default(),
            data_dir: PathBuf::new(),
            storage: Storage::default(),
            backup: Backup::default(),
            limits: Limits::default(),
            logging: Logging::default(),
        }
    }
}

/// One CA of a server, with a registry of its own.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Ca {
    /// The name by which requests choose it, and the common name of a new root. Required.
    pub name: String,
    /// PEM file: its certificate, followed by those above it. If it does not exist at the first
    /// start, a root is created. Required.
    pub cert: PathBuf,
    /// File with its key, or with the URI of a key in a token or at a signer. It is created with the
    /// certificate if it does not exist. Required.
    pub key: PathBuf,
    /// For an intermediate CA: while `cert` does not exist, a signing request is written to this file
    /// and the server does not start.
    pub request: PathBuf,
    /// The certificate of another CA that issues the profile `tls`. Default: `cert`.
    pub tls_cert: PathBuf,
    /// The key of `tlsCert`.
    pub tls_key: PathBuf,
    /// What a new registry begins with.
    pub bootstrap: Bootstrap,
    /// What the CA issues, and to whom.
    pub policy: IssuingPolicy,
}

/// What a new registry begins with. Later changes have no effect, except with a higher `generation`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Bootstrap {
    /// Enrollment id of the first registrar, who has all rights. Default `admin`.
    pub registrar: String,
    /// File with its enrollment secret. A random one is written if the file does not exist. Required.
    pub secret_file: PathBuf,
    /// Affiliations, such as `org1.department1`. Default none.
    pub affiliations: Vec<String>,
    /// Raise it after a leak, with a new secret in `secretFile`. The registry then keeps its identities,
    /// accepts none of their secrets and certificates, and gets its first registrar again. Default 0.
    pub generation: u32,
}

impl Default for Bootstrap {
    fn default() -> Self {
        Self {
            registrar: "admin".to_owned(),
            secret_file: PathBuf::new(),
            affiliations: Vec::new(),
            generation: 0,
        }
    }
}

/// What a CA issues, and to whom.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct IssuingPolicy {
    /// Lifetime of a certificate; none outlives its CA. Default 8760 h, as Fabric.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub lifetime: Duration,
    /// Lifetime of a certificate of the profile `ca`; a new root lives twice as long. Default 43800 h.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub ca_lifetime: Duration,
    /// How often a secret can be used at most; -1 for no limit, 0 for never. Default -1.
    pub max_enrollments: i64,
    /// How many certificates that have not expired an identity may have, unless it is a registrar.
    /// Revoked ones count: they fill the channels' revocation lists. Default 500.
    pub max_certificates: usize,
    /// Wrong secrets in a row after which an identity is locked out. Default 10.
    pub max_attempts: u32,
    /// How long it stays locked out, unless a registrar gives it a new secret. Default 15 m.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub lockout: Duration,
    /// Whether an expired certificate authorizes its own renewal. Default false.
    pub reenroll_expired: bool,
    /// Whether registrars may remove identities and affiliations. Default false, as Fabric.
    pub allow_removal: bool,
    /// Types of the identities that get TLS certificates. Name them for a CA whose certificates open
    /// the participation API of orderers. Default none, which means all.
    pub tls_types: Vec<String>,
    /// Types of the identities whose TLS certificates name hosts. Those of all others name none, and
    /// serve no server. Default `peer` and `orderer`.
    pub host_types: Vec<String>,
    /// The hosts that they may ask for: names, addresses, or endings such as `*.org1.example`.
    /// Default `*`.
    pub hosts: Vec<String>,
}

impl Default for IssuingPolicy {
    fn default() -> Self {
        Self {
            lifetime: YEAR,
            ca_lifetime: 5 * YEAR,
            max_enrollments: -1,
            max_certificates: 500,
            max_attempts: 10,
            lockout: Duration::from_secs(15 * 60),
            reenroll_expired: false,
            allow_removal: false,
            tls_types: Vec::new(),
            host_types: vec!["peer".to_owned(), "orderer".to_owned()],
            hosts: vec!["*".to_owned()],
        }
    }
}
