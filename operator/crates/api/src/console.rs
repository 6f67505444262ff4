//! The console of an organization: its pages, HTTP API and SQL index.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::container::ResourceRequirements;
use crate::patterns::{
    CHANNEL_ID, CHANNEL_IDS, COLLECTION_PATH, FUNCTION_PATH, HOST_NAME, IMAGE, OBJECT_NAME,
    QUANTITY, URL, URL_PATH, USER_NAME,
};
use crate::pod::PodOptions;
use crate::references::SecretRef;
use crate::rules::{by_name, quantities, rule};

/// A console in a cluster.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
#[schemars(transform = rule("has(self.oidc) || (has(self.tokens) && size(self.tokens) > 0)", "a console needs a login: set oidc or tokens"))]
#[schemars(transform = rule("!has(self.replicas) || self.replicas == 1 || has(self.database)", "several replicas need a PostgreSQL database: set database"))]
pub struct ConsoleSpec {
    /// Its pods; 1 when absent. Several need a `database`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 5))]
    pub replicas: Option<u16>,
    /// The address at which people open it, such as `https://ledger.example`. `oidc` needs it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = URL), length(max = 300))]
    pub url: Option<String>,
    /// Names by which it is reached besides the host of `url`, its Service's names and `localhost`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 20), inner(regex(pattern = HOST_NAME), length(max = 253)))]
    pub hosts: Vec<String>,
    /// Origins whose pages may call the API with a token, such as `https://app.example`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 20), inner(regex(pattern = URL), length(max = 300)))]
    pub origins: Vec<String>,
    /// The organization's user that reads the ledger. When absent it is `console`, a client that the
    /// operator adds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = USER_NAME), length(max = 40))]
    pub user: Option<String>,
    /// Ids of the channels that it follows; all that the organization's peers have when absent.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 1000), inner(regex(pattern = CHANNEL_ID), length(max = 249)))]
    pub channels: Vec<String>,
    /// Collections whose private values it stores in its index; none when absent.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 200), inner(regex(pattern = COLLECTION_PATH), length(max = 512)))]
    pub collections: Vec<String>,
    /// A PostgreSQL database for the index and the audit log; SQLite on a volume when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub database: Option<ConsoleDatabase>,
    /// Deletes a channel's index if the peers have another ledger, and indexes theirs. The audit log
    /// stays.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replace_other_ledger: Option<bool>,
    /// The volume with the index and the audit log. A console with a `database` has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub storage: Option<ConsoleStorage>,
    /// Secret with `tls.crt` and `tls.key`, with which it serves HTTPS; plain HTTP when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls_secret_ref: Option<SecretRef>,
    /// Login of people by OpenID Connect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub oidc: Option<ConsoleOidc>,
    /// API tokens.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100), transform = by_name)]
    pub tokens: Vec<ConsoleToken>,
    /// Who may see and do what. A person or token without a role sees nothing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100), transform = by_name)]
    pub roles: Vec<ConsoleRole>,
    /// Where webhooks may go; nowhere when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub webhooks: Option<ConsoleWebhooks>,
    /// Limits of requests.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limits: Option<ConsoleLimits>,
    /// Container image with the program `weft`; the operator's own when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = IMAGE))]
    pub image: Option<String>,
    /// CPU and memory requests and limits of the container.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(transform = quantities)]
    pub resources: Option<ResourceRequirements>,
    /// Where and how its pods run. What is absent comes from the organization's peers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pod: Option<PodOptions>,
}

impl ConsoleSpec {
    /// The key of every `caSecretRef`.
    pub const CA: &str = "ca.crt";
    /// The key of the certificate in `tlsSecretRef`.
    pub const TLS_CERT: &str = "tls.crt";
    /// The key of the private key in `tlsSecretRef`.
    pub const TLS_KEY: &str = "tls.key";

    /// The user that reads the ledger unless the spec names another.
    pub const USER: &str = "console";

    /// The user that reads the ledger.
    #[must_use]
    pub fn reader(&self) -> &str {
        self.user.as_deref().unwrap_or(Self::USER)
    }

    /// The users that sign the calls of roles.
    pub fn signers(&self) -> impl Iterator<Item = &str> {
        self.roles.iter().filter_map(|role| role.identity.as_deref())
    }
}

/// A PostgreSQL database.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
pub struct ConsoleDatabase {
    /// Secret with `url`, such as `postgres://USER:PASSWORD@HOST/DATABASE`.
    pub secret_ref: SecretRef,
    /// Secret with `ca.crt`, the CAs of the server's certificate; the public ones when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca_secret_ref: Option<SecretRef>,
    /// Secret with `tls.crt` and `tls.key`, for a server that asks for a client certificate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls_secret_ref: Option<SecretRef>,
}

impl ConsoleDatabase {
    /// The key of the Secret.
    pub const URL: &str = "url";
}

/// The volume of a console.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
pub struct ConsoleStorage {
    /// Size of the volume; `10Gi` when absent. It may grow later and never shrinks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = QUANTITY))]
    pub size: Option<String>,
    /// Name of the StorageClass; the peers' when absent. An existing volume keeps its class.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = OBJECT_NAME), length(max = 253))]
    pub class_name: Option<String>,
}

/// An OpenID Connect provider, and the console as its client.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
pub struct ConsoleOidc {
    /// The provider's issuer URL.
    #[schemars(regex(pattern = URL_PATH), length(max = 2048))]
    pub issuer: String,
    /// The client's id.
    #[schemars(length(min = 1, max = 253))]
    pub client_id: String,
    /// Secret with `clientSecret`; a public client has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_secret_ref: Option<SecretRef>,
    /// Secret with `ca.crt`, the CAs of the provider's certificate; the public ones when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca_secret_ref: Option<SecretRef>,
    /// Scopes besides `openid`. When absent: `email`, `profile`, and `groups` if the provider lists it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 20), inner(length(min = 1, max = 253)))]
    pub scopes: Option<Vec<String>>,
    /// The claim that names a person; `email` when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub name_claim: Option<String>,
    /// The claim that lists a person's groups, or a path such as `realm_access.roles`; `groups` when
    /// absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub groups_claim: Option<String>,
    /// Accepts an address that the provider does not mark as verified. Set it only if nobody can
    /// choose their own address there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trust_unverified_email: Option<bool>,
}

impl ConsoleOidc {
    /// The key of the client's Secret.
    pub const CLIENT_SECRET: &str = "clientSecret";
}

/// An API token.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
pub struct ConsoleToken {
    /// Its name in roles and in the audit log.
    #[schemars(regex(pattern = USER_NAME), length(min = 1, max = 63))]
    pub name: String,
    /// Secret with `token`: at least 32 random characters.
    pub secret_ref: SecretRef,
}

impl ConsoleToken {
    /// The key of the Secret.
    pub const TOKEN: &str = "token";
}

/// Where webhooks may go.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
pub struct ConsoleWebhooks {
    /// A webhook's URL must be one of these, or lie below one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100), inner(regex(pattern = URL_PATH), length(max = 2048)))]
    pub allow: Vec<String>,
    /// Secret with `ca.crt`, the CAs of the receivers' certificates; the public ones when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca_secret_ref: Option<SecretRef>,
}

/// What some people and API tokens may see and do. The roles of one person add up.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
pub struct ConsoleRole {
    /// Its name, for messages.
    #[schemars(length(min = 1, max = 63))]
    pub name: String,
    /// People who have it, by the name claim of their OpenID Connect login.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 1000), inner(length(min = 1, max = 320)))]
    pub people: Vec<String>,
    /// Groups whose members have it, by the groups claim of their login.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 200), inner(length(min = 1, max = 512)))]
    pub groups: Vec<String>,
    /// Names of the API tokens that have it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100), inner(regex(pattern = USER_NAME), length(max = 63)))]
    pub tokens: Vec<String>,
    /// Ids of the channels that it may read; `*` stands for all.
    #[schemars(length(max = 1000), inner(regex(pattern = CHANNEL_IDS), length(max = 249)))]
    pub channels: Vec<String>,
    /// Collections whose indexed private values it may read, each as `CHAINCODE/COLLECTION`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 200), inner(regex(pattern = COLLECTION_PATH), length(max = 512)))]
    pub collections: Vec<String>,
    /// What it may do besides reading.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 10))]
    pub allow: Vec<ConsolePermission>,
    /// Limits `Query` and `Submit` to these, each as `CHAINCODE` or `CHAINCODE/FUNCTION`; all when
    /// absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 200), inner(regex(pattern = FUNCTION_PATH), length(max = 512)))]
    pub contracts: Option<Vec<String>>,
    /// The ledger identity that signs its calls, which `Query` and `Submit` need. In a manifest, a
    /// user of the organization.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = USER_NAME), length(max = 40))]
    pub identity: Option<String>,
}

/// What a role may do besides reading.
#[derive(
    Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord,
)]
pub enum ConsolePermission {
    /// Call a contract without a transaction.
    Query,
    /// Submit transactions.
    Submit,
    /// Create, list and delete webhooks.
    Webhooks,
    /// Read the audit log, and the organization's record of issued certificates.
    Audit,
}

/// The limits of a console.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", default)]
#[schemars(deny_unknown_fields)]
pub struct ConsoleLimits {
    /// Largest request body, bytes.
    #[schemars(range(min = 1))]
    pub body_bytes: u32,
    /// Requests a second of one person or token. A burst may have four times as many.
    #[schemars(range(min = 1))]
    pub requests_per_second: u32,
    /// Event streams and exports that are open at once. One person or token gets a share of them.
    #[schemars(range(min = 1))]
    pub streams: u32,
    /// Seconds after which it closes an idle connection; 620 when absent. It must be above the idle
    /// time of a load balancer.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 86400))]
    pub idle_seconds: Option<u32>,
}

impl Default for ConsoleLimits {
    fn default() -> Self {
        Self { body_bytes: 1024 * 1024, requests_per_second: 50, streams: 256, idle_seconds: None }
    }
}
