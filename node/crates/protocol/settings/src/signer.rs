//! Settings of a remote signer.

use std::path::PathBuf;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::shared::{Limits, Logging, Operations, Tls};

/// Settings of a remote signer.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct SignerSettings {
    /// `host:port` of the gRPC listener. Required.
    pub listen: String,
    /// TLS of the listener. Clients always need a certificate.
    pub tls: Tls,
    /// The keys.
    pub keys: Vec<SignerKey>,
    /// The operations port.
    pub operations: Operations,
    /// Limits of every connection.
    pub limits: Limits,
    /// Logging.
    pub logging: Logging,
}

/// A key of a remote signer.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct SignerKey {
    /// The name by which clients ask for it. Required.
    pub name: String,
    /// File with the key, or with the URI of a key in a token. Required.
    pub key: PathBuf,
    /// Who may use it: the common names of their TLS certificates, or `sha256:` and the hash of their
    /// public keys (DER). Use hashes if others choose names at the clients' CA, as the registrars of a
    /// CA server do. At least one.
    pub clients: Vec<String>,
}
