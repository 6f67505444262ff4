//! The CAs of an organization or an ordering service.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::container::ResourceRequirements;
use crate::patterns::{AFFILIATION, DURATION, HOST, OBJECT_NAME, SERIAL, URL};
use crate::pod::PodOptions;
use crate::shared::{ConfigMapRef, SecretRef};
use crate::signer::SignerSpec;

/// Where an organization's two CAs (identities and TLS) come from, each by itself: one may be the
/// user's own and the other one managed.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
pub struct CaSpec {
    /// Secret with `tls.crt` and `tls.key` of the user's own CA for identities; a managed CA is
    /// made once when absent, also beside a TLS CA of the user's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub identity_secret_ref: Option<SecretRef>,
    /// Secret with `tls.crt` and `tls.key` of the user's own CA for TLS; a managed CA is made
    /// once when absent, also beside an identity CA of the user's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls_secret_ref: Option<SecretRef>,
    /// Who signs the certificates of managed CAs when they are made. They are roots when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub issuer_ref: Option<IssuerRef>,
    /// Replaces both CAs while the network runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rollover: Option<RolloverSpec>,
    /// Serial numbers of certificates to revoke, in hexadecimal. Removing one here does not undo it. A
    /// node or `admin` gets a new key. Any other user loses all certificates, and gets a new one only
    /// with `replaces`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 1000), inner(regex(pattern = SERIAL)))]
    pub revoked: Vec<String>,
    /// Runs a server with the REST API of Fabric CA, at which applications register and enroll users.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub server: Option<CaServerSpec>,
    /// Generates the keys of managed CAs and the signing keys of nodes and administrators in Vault or in
    /// hardware. Keys from before stay in their Secrets until a rollover with `newKeys`. For clusters only.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signer: Option<SignerSpec>,
    /// Set where the keys of both CAs stay outside the cluster. It excludes the other fields.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub external: Option<ExternalCaSpec>,
}

/// CAs that others run. A node or user takes a certificate from the Secret `HOLDER-signing` or
/// `HOLDER-tls` if there is one, and otherwise enrolls.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
pub struct ExternalCaSpec {
    /// ConfigMap with the MSP, in the form of a partner's bundle. A channel that has the MSP takes only
    /// new revocations from it.
    pub bundle_ref: ConfigMapRef,
    /// The Fabric CA at which nodes and users enroll, and enroll again before a certificate expires.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub enrollment: Option<EnrollmentSpec>,
}

/// Enrollment at a Fabric CA.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
pub struct EnrollmentSpec {
    /// Secret whose values are `ID:SECRET` of registered identities. A key is a holder, such as
    /// `org1-peer-0` or `org1-user-alice`; or `peer` or `orderer` for all other nodes; or `admin` for
    /// the user as whom the operator acts.
    pub secret_ref: SecretRef,
    /// The CA of signing certificates.
    pub identity: FabricCa,
    /// The CA of TLS certificates; the same one when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<FabricCa>,
    /// The CAs of the servers' own TLS certificates, in PEM; the bundle's CAs when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 65536))]
    pub server_roots: Option<String>,
}

/// A CA of a Fabric CA server.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
pub struct FabricCa {
    /// The server, such as `https://ca.org1.example.com:7054`.
    #[schemars(regex(pattern = URL), length(max = 300))]
    pub url: String,
    /// The CA's name; the server's default CA when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 253))]
    pub name: Option<String>,
    /// The signing profile; the default one for signing certificates, and `tls` for TLS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 253))]
    pub profile: Option<String>,
}

/// The CA above the managed ones.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
pub struct IssuerRef {
    /// The kind of an issuer of cert-manager, such as `Issuer` or `ClusterIssuer`; or `Manual`: a
    /// person signs the requests that the status names.
    #[serde(default = "default_kind")]
    pub kind: String,
    /// Its name; none for `Manual`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = OBJECT_NAME), length(max = 253))]
    pub name: Option<String>,
    /// Its API group; `cert-manager.io` when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
}

impl IssuerRef {
    /// Whether a person signs.
    #[must_use]
    pub fn is_manual(&self) -> bool {
        self.kind == "Manual"
    }
}

fn default_kind() -> String {
    "Issuer".to_owned()
}

/// The roll-over of both CAs: the new ones are trusted, then they issue, then the old ones are dropped.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
pub struct RolloverSpec {
    /// Raising it begins a rollover; the first CAs are generation 0. For CAs of your own, name their
    /// new Secrets in the same change.
    pub generation: u32,
    /// The least time that applications get to fetch the new roots, and again to fetch their new
    /// certificates.
    #[serde(default = "RolloverSpec::default_overlap")]
    #[schemars(regex(pattern = DURATION))]
    pub overlap: String,
    /// Whether all nodes and users get new keys too, as they must after a leak. The CA server then
    /// forgets all secrets. It counts when `generation` is raised; set a short `overlap` with it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub new_keys: bool,
    /// The subject of the next identity CA, such as `O=Org1MSP, CN=ca.Org1MSP`; the present CA's
    /// when absent. Another subject changes the id by which contracts know each user.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 1024))]
    pub identity_subject: Option<String>,
}

impl RolloverSpec {
    /// The overlap of a spec that names none.
    #[must_use]
    pub fn default_overlap() -> String {
        "24h".to_owned()
    }
}

/// A CA server. Its first registrar is `admin`, with a secret that is generated.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
pub struct CaServerSpec {
    /// Hosts besides its own by which the server is reached; its TLS certificate names them as well.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 20), inner(regex(pattern = HOST), length(max = 253)))]
    pub hosts: Vec<String>,
    /// Affiliations that its registry begins with, such as `org1.department1`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 200), inner(regex(pattern = AFFILIATION)))]
    pub affiliations: Vec<String>,
    /// Hosts for which peers and orderers that run elsewhere may enroll TLS certificates, such as
    /// `*.org1.example`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 20), inner(regex(pattern = HOST), length(max = 253)))]
    pub node_hosts: Vec<String>,
    /// Whether registrars may remove identities and affiliations.
    #[serde(default)]
    pub allow_removal: bool,
    /// CPU and memory of its container; small requests and a limit of 512Mi when absent. For clusters
    /// only.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resources: Option<ResourceRequirements>,
    /// Where and how its pod runs. What is absent comes from the group's nodes. For clusters only.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pod: Option<PodOptions>,
}
