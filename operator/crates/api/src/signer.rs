//! The signer of an organization or an ordering service, which keeps its signing keys out of Secrets.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::container::ResourceRequirements;
use crate::patterns::{ABSOLUTE_PATH, URL};
use crate::pod::PodOptions;
use crate::shared::SecretRef;

/// Where the keys of managed CAs and the signing keys of nodes and administrators are generated and kept.
/// Set either `vault` or `pkcs11`.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
pub struct SignerSpec {
    /// The transit engine of Vault.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub vault: Option<VaultSpec>,
    /// A hardware security module.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pkcs11: Option<Pkcs11Spec>,
    /// Number of pods; 2 when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 9))]
    pub replicas: Option<u16>,
    /// An image of `weft-node` that also has the PKCS#11 library; the nodes' image when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512))]
    pub image: Option<String>,
    /// CPU and memory of its container; small requests and a limit of 256Mi when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resources: Option<ResourceRequirements>,
    /// Where and how its pods run. What is absent comes from the group's nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pod: Option<PodOptions>,
}

/// A transit engine.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
pub struct VaultSpec {
    /// The server, such as `https://vault.example.com:8200`.
    #[schemars(regex(pattern = URL), length(max = 300))]
    pub address: String,
    /// The path at which the engine is mounted; `transit` when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub mount: Option<String>,
    /// The namespace of Vault Enterprise or OpenBao.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub namespace: Option<String>,
    /// Secret with the key `token`. A new token applies without a restart.
    pub token_secret_ref: SecretRef,
    /// Secret with the key `ca.crt`: the CAs of the server's certificate. The public CAs when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca_secret_ref: Option<SecretRef>,
}

impl VaultSpec {
    /// The key of the token's Secret.
    pub const TOKEN: &str = "token";
    /// The key of the CAs' Secret.
    pub const CA: &str = "ca.crt";
}

/// A PKCS#11 token.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
pub struct Pkcs11Spec {
    /// The absolute path of the library in the signer's container.
    #[schemars(regex(pattern = ABSOLUTE_PATH), length(max = 512))]
    pub module: String,
    /// The token's label.
    #[schemars(length(min = 1, max = 32))]
    pub token: String,
    /// Secret with the key `pin`: the user's PIN.
    pub pin_secret_ref: SecretRef,
}

impl Pkcs11Spec {
    /// The key of the PIN's Secret.
    pub const PIN: &str = "pin";
}
