//! Which certificates a network needs, and when each is issued again. Pure, but that new keys are
//! drawn at random: the caller keeps keys and certificates (files for `weft up`, Secrets for the
//! operator) and passes the time.
//!
//! Every organization has two roots, one for identities and one for TLS, as Fabric's MSP folders
//! expect (`cacerts`, `tlscacerts`). Roles are organizational units (NodeOUs). A leaf is renewed
//! before it expires, with the same key, so that a pinned key stays valid.
//!
//! A CA's key is of the suite that the network has for its use, and a leaf's key of its CA's suite,
//! unless a user names another one.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use serde::Deserialize;
use serde_json::json;
use weft_api::{CryptoSuite, UserRole, UserSpec};
use weft_crypto::{
    ATTRIBUTES, CaError, CaProfile, Certificate, CertificateAuthority, KeyAlgorithm, KeyError,
    LeafProfile, LeafUsage, Name, PrivateKey, SubjectAltName, Suite, Validity,
};
use weft_package::PackageId;
use weft_types::{MspId, Timestamp};

use crate::network::{Certificates, NodeKind, crypto_of, suite_of};

mod chain;
pub mod external;
mod register;
pub mod renewal;
mod revocation;
pub mod rollover;
mod subject;

pub use chain::{CaChain, CaFault, check_suite, define_msp, msp_parts};
pub use register::{Barred, Entry, Holding, Register};
pub use revocation::{
    Cause, MAX_REVOKED, cause_in, is_key_revoked, is_named, is_revoked, on_purpose,
    read_revocation_list, revocation_lists, serial_of,
};
pub use subject::{CaSubject, check_successor};

/// Which of an organization's two roots.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum RootUse {
    /// Signs identities.
    Identity,
    /// Signs TLS certificates.
    Tls,
}

impl RootUse {
    /// Both, in the order of every pair of CAs.
    pub const ALL: [RootUse; 2] = [RootUse::Identity, RootUse::Tls];

    /// [`label`](Self::label), and after a roll-over the CA's generation: `tlsca-2`.
    pub fn label_of(self, generation: u32) -> String {
        match generation {
            0 => self.label().to_owned(),
            _ => format!("{}-{generation}", self.label()),
        }
    }

    /// The suite of its CAs.
    pub fn suite(self, certificates: &Certificates) -> Suite {
        match self {
            RootUse::Identity => certificates.suite,
            RootUse::Tls => certificates.tls_suite,
        }
    }

    /// Its CA in user-facing text.
    pub fn name(self) -> &'static str {
        match self {
            RootUse::Identity => "identity CA",
            RootUse::Tls => "TLS CA",
        }
    }

    /// The word in the root's common name and in folder names: `ca` or `tlsca`.
    pub fn label(self) -> &'static str {
        match self {
            RootUse::Identity => "ca",
            RootUse::Tls => "tlsca",
        }
    }
}

/// The subject of a managed CA. Each TLS CA has its own: some TLS libraries try only the first root
/// of a name. An identity CA after the first has [that of its predecessor](CaSubject::after).
pub fn ca_name(msp_id: &MspId, use_: RootUse, generation: u32) -> Name {
    let name = Name::common(format!("{}.{msp_id}", use_.label_of(generation)));
    Name { organization: Some(msp_id.to_string()), ..name }
}

/// The profile of a managed root, valid from shortly before `now`.
pub fn root_profile(name: Name, now: Timestamp, certificates: &Certificates) -> CaProfile {
    CaProfile {
        name,
        validity: Validity::starting(now, certificates.ca_duration),
        // A root that issues leaves only: CAs below it are the user's own.
        max_path_len: None,
    }
}

/// The role that a certificate's organizational unit states (Fabric: `msp/mspimplsetup.go`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Role {
    /// A peer.
    Peer,
    /// An orderer.
    Orderer,
    /// An administrator.
    Admin,
    /// Anyone else.
    Client,
}

impl Role {
    /// The organizational unit.
    pub fn unit(self) -> &'static str {
        match self {
            Role::Peer => "peer",
            Role::Orderer => "orderer",
            Role::Admin => "admin",
            Role::Client => "client",
        }
    }
}

impl From<NodeKind> for Role {
    fn from(kind: NodeKind) -> Self {
        match kind {
            NodeKind::Orderer => Role::Orderer,
            NodeKind::Peer => Role::Peer,
        }
    }
}

impl From<UserRole> for Role {
    fn from(role: UserRole) -> Self {
        match role {
            UserRole::Client => Role::Client,
            UserRole::Admin => Role::Admin,
        }
    }
}

/// A leaf certificate that a network needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Leaf {
    /// Common name: the node's or user's name.
    pub common_name: String,
    /// Role, stated by identity certificates.
    pub role: Role,
    /// Its purpose, which also determines the root that signs it.
    pub usage: LeafUsage,
    /// The suite of its key, where that need not be its CA's.
    pub suite: Option<Suite>,
    /// Hosts by which the subject is reached; for TLS.
    pub hosts: Vec<String>,
    /// Other names, as URIs: what a contract may speak for.
    pub uris: Vec<String>,
    /// What contracts may ask about a user.
    pub attributes: BTreeMap<String, String>,
}

impl Leaf {
    /// One with a name and a role alone.
    pub fn new(common_name: String, role: Role, usage: LeafUsage) -> Leaf {
        let (hosts, uris, attributes) = Default::default();
        Leaf { common_name, role, usage, suite: None, hosts, uris, attributes }
    }

    /// The root that signs it.
    pub fn root(&self) -> RootUse {
        match self.usage {
            LeafUsage::Identity | LeafUsage::Encryption => RootUse::Identity,
            LeafUsage::Tls => RootUse::Tls,
        }
    }

    /// The suite of its key.
    pub fn key_suite(&self, issuer: &Certificate) -> Suite {
        self.suite.unwrap_or(issuer.public_key().suite())
    }

    /// A certificate for encryption states no role, so no MSP takes it for a second identity of its holder.
    fn unit(&self) -> &'static str {
        if self.usage == LeafUsage::Encryption { "encryption" } else { self.role.unit() }
    }

    /// What the certificate says when it is issued now. It never outlives its issuer.
    pub fn profile(
        &self,
        issuer: &Certificate,
        now: Timestamp,
        certificates: &Certificates,
    ) -> LeafProfile {
        LeafProfile {
            name: Name {
                organization: None,
                units: vec![self.unit().to_owned()],
                common_name: self.common_name.clone(),
            },
            sans: self.alternative_names(),
            usage: self.usage,
            validity: Validity::starting(now, certificates.duration).within(issuer),
            attributes: self.attributes(),
        }
    }

    /// The attributes as fabric-ca writes them (`lib/attrmgr`); empty for none.
    fn attributes(&self) -> Vec<u8> {
        let attributes = Some(&self.attributes).filter(|attributes| !attributes.is_empty());
        attributes
            .map_or(Vec::new(), |attributes| json!({ "attrs": attributes }).to_string().into())
    }

    fn has_attributes_of(&self, certificate: &Certificate) -> bool {
        stated_attributes(certificate, |name| self.attributes.contains_key(name)) == self.attributes
    }

    /// Its hosts and URIs.
    pub fn alternative_names(&self) -> Vec<SubjectAltName> {
        let hosts = self.hosts.iter().map(|host| SubjectAltName::host(host));
        hosts.chain(self.uris.iter().cloned().map(SubjectAltName::Uri)).collect()
    }
}

/// The attributes that a certificate states. fabric-ca adds some about the enrollment, `hf.*`, to every
/// certificate; they count only if the manifest names them.
pub fn stated_attributes(
    certificate: &Certificate,
    is_named: impl Fn(&str) -> bool,
) -> BTreeMap<String, String> {
    #[derive(Default, Deserialize)]
    struct Extension {
        attrs: BTreeMap<String, String>,
    }
    let stated = certificate.extension(ATTRIBUTES);
    let stated = stated.and_then(|json| serde_json::from_slice::<Extension>(json).ok());
    let mut stated = stated.unwrap_or_default().attrs;
    stated.retain(|name, _| is_named(name) || !name.starts_with("hf."));
    stated
}

/// The two certificates of a node that is reached by `hosts`: identity, then TLS.
pub fn node_leaves(name: &str, kind: NodeKind, hosts: Vec<String>) -> [Leaf; 2] {
    let leaf = |usage| Leaf::new(name.to_owned(), kind.into(), usage);
    [leaf(LeafUsage::Identity), Leaf { hosts, ..leaf(LeafUsage::Tls) }]
}

/// The two certificates of a user of an organization or ordering service: identity, then TLS.
pub fn user_leaves(user: &str, role: Role, group: &str) -> [Leaf; 2] {
    [LeafUsage::Identity, LeafUsage::Tls]
        .map(|usage| Leaf::new(format!("{user}@{group}"), role, usage))
}

/// The two certificates of a user as its organization describes it.
pub fn leaves_of(user: &UserSpec, group: &str) -> [Leaf; 2] {
    let [identity, tls] = user_leaves(&user.name, user.role.into(), group);
    let (suite, attributes) = (user.crypto.map(suite_of), user.attributes.clone());
    [Leaf { suite, attributes, ..identity }, tls]
}

/// The third certificate of the holder of these two, where there are double certificates.
pub fn encryption_leaf([_, tls]: &[Leaf; 2], certificates: &Certificates) -> Option<Leaf> {
    certificates.encryption.then(|| Leaf { usage: LeafUsage::Encryption, ..tls.clone() })
}

/// The TLS certificate with which an organization's contract registers with its peers: for this
/// package and no other.
pub fn contract_leaf(chaincode: &str, package: &PackageId, group: &str) -> Leaf {
    let leaf = Leaf::new(format!("{chaincode}@{group}"), Role::Client, LeafUsage::Tls);
    Leaf { uris: vec![package.certificate_name()], ..leaf }
}

/// Why a certificate is issued (again).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    /// There is none.
    Missing,
    /// It expires soon, or has expired.
    Expiring,
    /// It was issued by a clock that was ahead.
    NotValidYet,
    /// Another CA signed it.
    OtherIssuer,
    /// It lacks a host, or the package, that it should name.
    Hosts,
    /// It states another name or role, or its key is of another suite.
    Subject,
    /// It states other attributes.
    Attributes,
    /// It is older than the renewed certificate of its CA: an MSP with the renewed certificate
    /// alone finds no path for it.
    IssuerRenewed,
    /// It is revoked, and [perhaps its key](is_key_revoked).
    Revoked,
    /// Those who renew it have put another one into its Secret.
    Replaced,
    /// Its key [may have leaked](rollover::Rollover::has_leaked).
    Leaked,
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Reason::Missing => "there was none",
            Reason::Expiring => "it was about to expire",
            Reason::NotValidYet => "it was not valid yet",
            Reason::OtherIssuer => "another CA had signed it",
            Reason::Revoked => "it was revoked",
            Reason::Replaced => "its Secret had another one",
            Reason::Leaked => "all keys were replaced",
            Reason::Hosts => "it did not name every host or package",
            Reason::Subject => "it stated another name or role",
            Reason::Attributes => "it stated other attributes",
            Reason::IssuerRenewed => "the certificate of its CA was renewed",
        })
    }
}

/// When [`due`] starts to return [`Reason::Expiring`]; never for a certificate that expires with
/// its issuer, as a new one would expire then too.
pub fn renew_at(
    current: &Certificate,
    issuer: &Certificate,
    certificates: &Certificates,
) -> Option<Timestamp> {
    (current.not_after() < issuer.not_after())
        .then(|| current.not_after().saturating_sub(certificates.renew_before))
}

/// Whether it is time to replace a CA; see [`ca_notice`].
pub fn ca_expires_soon(ca: &Certificate, now: Timestamp) -> bool {
    let life = ca.not_after().since(ca.not_before()).unwrap_or_default();
    now.saturating_add(ca_notice(life)) >= ca.not_after()
}

/// How long before its end a CA should be replaced: a twentieth of its life, and at least 30 days, if
/// those are at most half of it.
pub fn ca_notice(life: Duration) -> Duration {
    const MONTH: Duration = Duration::from_secs(30 * 24 * 3600);
    (life / 20).max(MONTH.min(life / 2))
}

/// Whether the certificate at hand serves, or why a new one is due.
pub fn due(
    wanted: &Leaf,
    current: Option<&Certificate>,
    issuer: &Certificate,
    now: Timestamp,
    certificates: &Certificates,
) -> Option<Reason> {
    let Some(current) = current else { return Some(Reason::Missing) };
    if current.verify_signed_by(issuer).is_err() {
        return Some(Reason::OtherIssuer);
    }
    if renew_at(current, issuer, certificates).is_some_and(|at| now >= at) {
        return Some(Reason::Expiring);
    }
    // Before its CA is valid, a new certificate would not be valid either.
    if issuer.not_before() <= now && now < current.not_before() {
        return Some(Reason::NotValidYet);
    }
    // TLS validates each certificate of a chain at the present time alone.
    if wanted.root() == RootUse::Identity && current.not_before() < issuer.not_before() {
        return Some(Reason::IssuerRenewed);
    }
    if current.subject_cn() != Some(wanted.common_name.as_str())
        || !current.subject_ous().iter().any(|unit| unit == wanted.unit())
        || current.public_key().suite() != wanted.key_suite(issuer)
    {
        return Some(Reason::Subject);
    }
    if !wanted.has_attributes_of(current) {
        return Some(Reason::Attributes);
    }
    let named = current.sans();
    if !wanted.alternative_names().iter().all(|name| named.contains(name)) {
        return Some(Reason::Hosts);
    }
    None
}

/// A certificate and key that could not be made.
#[derive(Debug, thiserror::Error)]
pub enum IssueError {
    /// No key could be drawn.
    #[error("failed to make a key")]
    Key(#[source] KeyError),
    /// The key at hand is of another suite. It is kept: it may be the only copy.
    #[error(
        "its key is of {found}, and crypto is {wanted}: delete the key to have a new one created"
    )]
    Suite {
        /// The kind of the key.
        found: KeyAlgorithm,
        /// What the manifest says.
        wanted: CryptoSuite,
    },
    /// The CA could not issue.
    #[error("failed to issue a certificate")]
    Issue(#[source] CaError),
    /// Nodes would refuse the new certificate, and accept the present one.
    #[error("the present certificate stays")]
    Refused(#[source] Box<CaFault>),
}

/// A certificate that was issued, with its key. `Debug` does not show the key.
#[derive(Clone, Debug)]
pub struct Fresh {
    /// The certificate.
    pub certificate: Certificate,
    /// The key that was there before, or a new one.
    pub key: PrivateKey,
    /// Why it was issued.
    pub reason: Reason,
}

/// The certificate, if it belongs to the key. One without its key, or with another one, is useless.
pub fn usable(certificate: Option<Certificate>, key: Option<&PrivateKey>) -> Option<Certificate> {
    let key = key?;
    certificate.filter(|certificate| certificate.public_key() == key.public_key())
}

/// Issues a certificate: for the key at hand, else for a new one.
///
/// # Errors
/// [`IssueError`] when the key or certificate cannot be made.
pub fn issue(
    wanted: &Leaf,
    key: Option<PrivateKey>,
    ca: &CertificateAuthority,
    reason: Reason,
    now: Timestamp,
    certificates: &Certificates,
) -> Result<Fresh, IssueError> {
    let suite = wanted.key_suite(ca.certificate());
    let key = key.map_or_else(|| new_key(suite), Ok)?;
    if key.suite() != suite {
        return Err(IssueError::Suite { found: key.algorithm(), wanted: crypto_of(suite) });
    }
    let profile = wanted.profile(ca.certificate(), now, certificates);
    let certificate = ca.issue(key.public_key(), &profile).map_err(IssueError::Issue)?;
    Ok(Fresh { certificate, key, reason })
}

/// A new key of a suite.
///
/// # Errors
/// [`IssueError::Key`].
pub fn new_key(suite: Suite) -> Result<PrivateKey, IssueError> {
    PrivateKey::generate_for(KeyAlgorithm::for_suite(suite)).map_err(IssueError::Key)
}

/// A root made now.
///
/// # Errors
/// [`IssueError`] when the key or certificate cannot be made.
pub fn make_root(
    subject: impl Into<CaSubject>,
    use_: RootUse,
    now: Timestamp,
    certificates: &Certificates,
) -> Result<CaChain, IssueError> {
    root_for(new_key(use_.suite(certificates))?, &subject.into(), now, certificates)
}

/// The same for a given key.
///
/// # Errors
/// [`IssueError`] when the certificate cannot be made.
pub fn root_for(
    key: PrivateKey,
    subject: &CaSubject,
    now: Timestamp,
    certificates: &Certificates,
) -> Result<CaChain, IssueError> {
    let subject = subject.to_der().map_err(IssueError::Issue)?;
    let profile = root_profile(Name::default(), now, certificates);
    let root = CertificateAuthority::new_root_as(&subject, key, &profile);
    root.map(CaChain::from).map_err(IssueError::Issue)
}

/// Tries a CA with the nodes' own checks: sets up an MSP with it, issues those of `leaves` that are
/// for `use_`, and validates each. Called before a CA is recorded, because no other one can take its
/// place afterwards.
///
/// # Errors
/// [`CaFault`] names the MSP's fault, or the first certificate that nodes would refuse.
pub fn check_issuer(
    ca: &CaChain,
    use_: RootUse,
    msp_id: &MspId,
    leaves: &[Leaf],
    now: Timestamp,
    certificates: &Certificates,
) -> Result<(), CaFault> {
    // An MSP demands the same of the CAs of both uses, so each can be tried without the other.
    let define = || define_msp(msp_id, &msp_parts(ca, ca));
    for leaf in leaves.iter().filter(|leaf| leaf.root() == use_) {
        // A user's choice of another suite says nothing about the CA.
        let leaf = Leaf { suite: None, ..leaf.clone() };
        let trial = issue(&leaf, None, ca.issuer(), Reason::Missing, now, certificates);
        let Fresh { certificate, key, .. } = trial.map_err(|error| CaFault::Trial {
            holder: leaf.common_name.clone(),
            reason: weft_base::report(&error),
        })?;
        match leaf.usage {
            LeafUsage::Identity => chain::check_identity(&define()?, certificate, key, now)?,
            LeafUsage::Tls => ca.check_tls(&certificate, now)?,
            // No node validates it.
            LeafUsage::Encryption => {}
        }
    }
    define().map(drop)
}

/// Hash of a certificate, hexadecimal: the fingerprint of a CA.
pub fn fingerprint(certificate: &Certificate) -> String {
    certificate.fingerprint().to_string()
}

#[cfg(test)]
#[path = "pki_tests.rs"]
mod tests;
