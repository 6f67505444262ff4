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
    /// The keys that clients ask for by name. At least one, unless `clientKeys` is set.
    pub keys: Vec<SignerKey>,
    /// Whether each client with a valid certificate may create one key of its own, in `vault` or
    /// `pkcs11`. Use it only with a CA that issues nothing but such certificates.
    pub client_keys: bool,
    /// The transit engine of Vault, which holds the keys without a file.
    pub vault: SignerVault,
    /// The PKCS#11 token that holds them in place of Vault.
    pub pkcs11: SignerToken,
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
    /// File with the key, or with the URI of a key in a token. Default: the key of this name in `vault`
    /// or `pkcs11`.
    pub key: PathBuf,
    /// Who may use it: the common names of their TLS certificates, or `sha256:` and the hash of their
    /// public keys (DER). Use hashes if others choose names at the clients' CA, as the registrars of a
    /// CA server do. At least one.
    pub clients: Vec<String>,
}

/// The transit engine of a Vault server.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct SignerVault {
    /// The server, such as `https://vault.example.com:8200`. Only `http://127.0.0.1` may lack TLS.
    /// Default none.
    pub address: String,
    /// The path at which the engine is mounted. Default `transit`.
    pub mount: String,
    /// The namespace of Vault Enterprise or OpenBao. Default none.
    pub namespace: String,
    /// File with the token, which is read for each request. Required with `address`.
    pub token_file: PathBuf,
    /// PEM files with the CAs of the server's certificate. Default: the public CAs.
    pub root_cas: Vec<PathBuf>,
}

impl Default for SignerVault {
    fn default() -> Self {
        Self {
            address: String::new(),
            mount: "transit".to_owned(),
            namespace: String::new(),
            token_file: PathBuf::new(),
            root_cas: Vec::new(),
        }
    }
}

impl SignerVault {
    /// What is wrong with an address that [`is_protected`](Self::is_protected) refuses.
    pub const UNPROTECTED: &str =
        "must begin with https:// or http://127.0.0.1:, because each request has the token";

    /// Whether nobody on the network can read a request to this address.
    #[must_use]
    pub fn is_protected(address: &str) -> bool {
        let port = address.trim_end_matches('/').strip_prefix("http://127.0.0.1:");
        address.starts_with("https://") || port.is_some_and(|port| port.parse::<u16>().is_ok())
    }
}

/// A PKCS#11 token.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct SignerToken {
    /// The library of the token's maker. Default none.
    pub module: PathBuf,
    /// The token's label. Required with `module`.
    pub token: String,
    /// File with the user's PIN. Required with `module`.
    pub pin_file: PathBuf,
}
