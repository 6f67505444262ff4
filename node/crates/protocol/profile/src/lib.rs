//! Fabric's connection profile: the one document that the command line and the operator write, and
//! that the console reads.
//!
//! Fields are written in their order here. Those with `skip_deserializing` serve other programs, so
//! whatever a tool has put there is no fault. The console's reader takes care of other spellings.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

/// A network as the clients of one organization reach it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Document {
    /// The network's name.
    pub name: String,
    /// The version of the format.
    #[serde(skip_deserializing)]
    pub version: String,
    /// Who uses it.
    pub client: Client,
    /// By name.
    pub organizations: BTreeMap<String, Organization>,
    /// By id.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub channels: Option<BTreeMap<String, Channel>>,
    /// By name.
    pub peers: BTreeMap<String, Endpoint>,
    /// By name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub orderers: Option<BTreeMap<String, Endpoint>>,
    /// By name.
    #[serde(skip_deserializing, skip_serializing_if = "BTreeMap::is_empty")]
    pub certificate_authorities: BTreeMap<String, CaEndpoint>,
    /// The Go SDK's rules that change addresses.
    #[serde(skip_serializing)]
    pub entity_matchers: Matchers,
    /// Weft's addition for the gateway clients.
    #[serde(skip_deserializing, skip_serializing_if = "Option::is_none")]
    pub gateway: Option<Gateway>,
    /// Weft's addition: a user.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub identity: Option<WalletEntry>,
    /// Weft's addition: the user's TLS certificate, for nodes that require one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tls_identity: Option<Credentials>,
}

impl Document {
    /// A profile without nodes, for the clients of an organization.
    #[must_use]
    pub fn new(network: &str, organization: &str) -> Self {
        Self {
            name: network.to_owned(),
            version: "1.0.0".to_owned(),
            client: Client { organization: organization.to_owned(), ..Client::default() },
            ..Self::default()
        }
    }
}

/// Who uses a profile.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Client {
    /// The name of its organization.
    pub organization: String,
    /// For Explorer: whether the nodes use TLS.
    #[serde(skip_deserializing, skip_serializing_if = "Option::is_none")]
    pub tls_enable: Option<bool>,
    /// For Explorer: whether its pages need a login.
    #[serde(skip_deserializing, skip_serializing_if = "Option::is_none")]
    pub enable_authentication: Option<bool>,
    /// For Explorer: that login.
    #[serde(skip_deserializing, skip_serializing_if = "Option::is_none")]
    pub admin_credential: Option<Login>,
    /// The Go SDK's place for a TLS certificate.
    #[serde(skip_serializing)]
    pub tls_certs: ClientTls,
}

/// A name and a password.
#[derive(Clone, PartialEq, Serialize)]
pub struct Login {
    /// The name.
    pub id: String,
    /// The password.
    pub password: String,
}

/// The TLS settings of a client of the Go SDK.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default)]
pub struct ClientTls {
    /// Its certificate and key.
    pub client: KeyPair,
}

/// A member of the network.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Organization {
    /// Its MSP id.
    pub mspid: String,
    /// The names of its peers.
    pub peers: Vec<String>,
    /// The names of its CA servers.
    #[serde(skip_deserializing, skip_serializing_if = "Vec::is_empty")]
    pub certificate_authorities: Vec<String>,
    /// A user's certificate.
    #[serde(skip_serializing_if = "Pem::is_empty")]
    pub signed_cert: Pem,
    /// That user's key. Despite the name, any user will do.
    #[serde(skip_serializing_if = "Pem::is_empty")]
    pub admin_private_key: Pem,
    /// The users of the Go and Python SDKs, by name.
    #[serde(skip_serializing)]
    pub users: BTreeMap<String, KeyPair>,
}

impl Organization {
    /// An organization with the names of its peers.
    #[must_use]
    pub fn new(msp_id: &str, peers: Vec<String>) -> Self {
        Self { mspid: msp_id.to_owned(), peers, ..Self::default() }
    }
}

/// The nodes of a channel.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Channel {
    /// By name.
    pub peers: BTreeMap<String, Roles>,
    /// Their names.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub orderers: Vec<String>,
}

/// What an SDK may ask of a peer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Roles {
    #[serde(skip_deserializing)]
    chaincode_query: bool,
    #[serde(skip_deserializing)]
    endorsing_peer: bool,
    #[serde(skip_deserializing)]
    event_source: bool,
    #[serde(skip_deserializing)]
    ledger_query: bool,
}

impl Roles {
    /// Everything.
    pub const ALL: Self = Self {
        chaincode_query: true,
        endorsing_peer: true,
        event_source: true,
        ledger_query: true,
    };
}

/// A peer or an orderer.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Endpoint {
    /// `grpcs://host:port`.
    pub url: String,
    /// The CAs of its TLS certificate.
    #[serde(rename = "tlsCACerts")]
    pub tls_ca_certs: Pem,
    /// The name in that certificate.
    #[serde(skip_serializing_if = "GrpcOptions::is_empty")]
    pub grpc_options: GrpcOptions,
    /// Weft's addition: the `host:port` that channel configs and gossip have for it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub announced_address: Option<String>,
    /// Weft's addition: the URL of its operations service.
    #[serde(skip_serializing)]
    pub operations_url: Option<String>,
    /// The Python SDK's place for the client's TLS certificate.
    #[serde(skip_serializing)]
    pub client_cert: Pem,
    /// The key of that certificate.
    #[serde(skip_serializing)]
    pub client_key: Pem,
}

impl Endpoint {
    /// A node at `host:port` whose TLS certificate is from these CAs.
    #[must_use]
    pub fn new(address: impl fmt::Display, tls_roots: &str) -> Self {
        let url = format!("grpcs://{address}");
        Self { url, tls_ca_certs: Pem::of(tls_roots), ..Self::default() }
    }
}

/// The name in a node's TLS certificate, which each SDK takes from another option.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct GrpcOptions {
    #[serde(rename = "hostnameOverride", skip_serializing_if = "Option::is_none")]
    java: Option<String>,
    #[serde(rename = "ssl-target-name-override", skip_serializing_if = "Option::is_none")]
    node_and_go: Option<String>,
    #[serde(rename = "grpc.ssl_target_name_override", skip_serializing)]
    python: Option<String>,
}

impl GrpcOptions {
    /// Options that give this name to the Node, Go and Java SDKs.
    #[must_use]
    pub fn naming(server_name: &str) -> Self {
        let name = Some(server_name.to_owned());
        Self { java: name.clone(), node_and_go: name, python: None }
    }

    /// The name, if any option has one.
    #[must_use]
    pub fn server_name(&self) -> Option<&str> {
        self.node_and_go.as_deref().or(self.java.as_deref()).or(self.python.as_deref())
    }

    fn is_empty(&self) -> bool {
        self.server_name().is_none()
    }
}

/// Certificates or a key: the text, or else a file.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Pem {
    /// The text.
    pub pem: String,
    /// The file.
    #[serde(skip_serializing)]
    pub path: String,
    /// In a node's `tlsCACerts`, the Java SDK's place for the client's TLS certificate.
    #[serde(skip_serializing)]
    pub client: Option<Box<KeyPair>>,
}

impl Pem {
    /// This text.
    #[must_use]
    pub fn of(text: &str) -> Self {
        Self { pem: text.to_owned(), ..Self::default() }
    }

    /// Whether it has neither a text nor a file.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.pem.is_empty() && self.path.is_empty()
    }
}

/// A certificate and its key.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default)]
pub struct KeyPair {
    /// The certificate.
    pub cert: Pem,
    /// The key.
    pub key: Pem,
}

/// A CA server.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct CaEndpoint {
    /// `https://host:port`.
    pub url: String,
    /// The name of its CA.
    pub ca_name: String,
    /// The CAs of its TLS certificate.
    #[serde(rename = "tlsCACerts")]
    pub tls_ca_certs: Pem,
}

/// The Go SDK's `entityMatchers`. The first one that matches a node's name applies.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default)]
pub struct Matchers {
    /// For peers.
    pub peer: Vec<Matcher>,
    /// For orderers.
    pub orderer: Vec<Matcher>,
}

/// A rule for the nodes whose names match. Its texts may have the pattern's groups, as `${1}`.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Matcher {
    /// A regular expression.
    pub pattern: String,
    /// The name of the entry that describes the node.
    pub mapped_host: Option<String>,
    /// Replaces that entry's URL.
    pub url_substitution_exp: Option<String>,
    /// Replaces the name in its TLS certificate.
    pub ssl_target_override_url_substitution_exp: Option<String>,
    /// The node is not to be used.
    pub ignore_endpoint: bool,
}

/// What `fabric-gateway` is given.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Gateway {
    /// The client's MSP id.
    pub msp_id: String,
    /// A peer's `host:port`.
    pub endpoint: String,
    /// The name in its TLS certificate.
    pub tls_server_name: String,
    /// The CAs of that certificate, as PEM.
    pub tls_ca_cert: String,
    /// A channel of the peer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub channel: Option<String>,
    /// A chaincode of the channel.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub chaincode: Option<String>,
}

/// An identity in the form of `fabric-network`'s wallets.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct WalletEntry {
    #[serde(skip_deserializing)]
    r#type: String,
    #[serde(skip_deserializing)]
    version: u8,
    /// The MSP id of its organization.
    #[serde(default)]
    pub msp_id: String,
    /// Its certificate and key.
    pub credentials: Credentials,
}

impl WalletEntry {
    /// An identity with an X.509 certificate.
    #[must_use]
    pub fn new(msp_id: &str, credentials: Credentials) -> Self {
        Self { r#type: "X.509".to_owned(), version: 1, msp_id: msp_id.to_owned(), credentials }
    }
}

/// A certificate and its key, as PEM.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Credentials {
    /// The certificate.
    pub certificate: String,
    /// The key.
    pub private_key: String,
}

/// Hides the key.
impl fmt::Debug for Credentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Credentials").finish_non_exhaustive()
    }
}

/// Hides the text, which may be a key.
impl fmt::Debug for Pem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Pem").field("path", &self.path).finish_non_exhaustive()
    }
}

/// Hides the password.
impl fmt::Debug for Login {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Login").field("id", &self.id).finish_non_exhaustive()
    }
}
