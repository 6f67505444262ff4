//! A CA that issues, with the certificates above it.
//!
//! Once a CA is recorded no other one takes its place. So it is checked before, by the rules that nodes
//! apply to what it issues: [`CaChain::read`] checks the chain, and
//! [`check_issuer`](super::check_issuer) tries it with `check_identity` and [`CaChain::check_tls`].

use std::time::Duration;

use rustls_pki_types::{CertificateDer, UnixTime};
use webpki::{ALL_VERIFICATION_ALGS, EndEntityCert, KeyUsage, anchor_from_trusted_cert};
use weft_api::CryptoSuite;
use weft_base::report;
use weft_crypto::{
    CaError, Certificate, CertificateAuthority, CertificateError, CrlError, KeyAlgorithm, KeyError,
    PrivateKey, SubjectAltName, Suite, pem,
};
use weft_msp::folder::{self, DefinitionError, FolderParts, NodeOus};
use weft_msp::{Msp, MspError, SigningIdentity};
use weft_protos::msp::FabricMspConfig;
use weft_types::{MspId, Signer as _, Timestamp};

use crate::network::crypto_of;

/// Paths of the issuing CA in an MSP's folder.
const ROOT_ISSUES: &str = "cacerts/ca.pem";
const INTERMEDIATE_ISSUES: &str = "intermediatecerts/ca.pem";

/// Identifiers of keys that no suite has, as they stand in certificates (RFC 5480).
const OTHER_KEYS: [(&[u8], &str); 3] = [
    (&[0x06, 0x05, 0x2b, 0x81, 0x04, 0x00, 0x21], "ECDSA on P-224"),
    (&[0x06, 0x05, 0x2b, 0x81, 0x04, 0x00, 0x23], "ECDSA on P-521"),
    (&[0x06, 0x05, 0x2b, 0x81, 0x04, 0x00, 0x0a], "ECDSA on secp256k1"),
];

/// Why a CA cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum CaFault {
    /// There is no certificate.
    #[error("it has no certificate")]
    Empty,
    /// A certificate cannot be read.
    #[error("failed to read its certificates")]
    Certificates(#[source] CertificateError),
    /// A key is not on the curve that nodes use.
    #[error(
        "its certificates must have keys of P-256, P-384, Ed25519, RSA or SM2: certificate {index} has {found}"
    )]
    Algorithm {
        /// Which certificate, from 1.
        index: usize,
        /// The key's algorithm, and its curve.
        found: &'static str,
    },
    /// A key is not of the suite that the manifest names.
    #[error("{subject:?} has a key of {found}, and the manifest asks for {wanted} here")]
    Suite {
        /// Which certificate.
        subject: String,
        /// The kind of its key.
        found: KeyAlgorithm,
        /// What the manifest says.
        wanted: CryptoSuite,
    },
    /// The private key cannot be read.
    #[error("failed to read its private key")]
    Key(#[source] KeyError),
    /// The certificate is no CA's, the key is not the certificate's, or nothing can be issued.
    #[error(transparent)]
    Unusable(CaError),
    /// A certificate is not signed by the one after it, or a root not by itself.
    #[error("failed to verify {subject:?} against the certificate above it")]
    Unsigned {
        /// The lower one.
        subject: String,
        /// What is wrong.
        #[source]
        source: CertificateError,
    },
    /// A certificate names another key than the one above it has. OpenSSL finds no path then.
    #[error(
        "the authority key identifier of {subject:?} is not the subject key identifier of the certificate above it"
    )]
    KeyIdentifier {
        /// The lower one.
        subject: String,
    },
    /// The chain ends below a root.
    #[error(
        "its chain ends with {subject:?}, which is not a root: add the certificates above it, up to the root"
    )]
    NoRoot {
        /// The last one.
        subject: String,
    },
    /// A CA of the chain may not have that many below it.
    #[error("{subject:?} allows {limit} CAs below it, and there are {below}")]
    PathLength {
        /// Whose limit it is.
        subject: String,
        /// The limit.
        limit: u32,
        /// How many there are.
        below: usize,
    },
    /// A certificate of the chain has expired.
    #[error("{subject:?} expired at {not_after}")]
    Expired {
        /// Which certificate.
        subject: String,
        /// When it expired.
        not_after: Timestamp,
    },
    /// A certificate of the chain is not valid yet.
    #[error("{subject:?} is valid from {not_before}")]
    NotYetValid {
        /// Which certificate.
        subject: String,
        /// When it becomes valid.
        not_before: Timestamp,
    },
    /// Nodes would ignore its revocation lists.
    #[error(
        "failed to revoke certificates that spec.ca.revoked names or whose users lost a right; undo that edit, and roll over to a CA with the key usage cRLSign first"
    )]
    Revocation(#[source] CrlError),
    /// Of the old and the new CA of a roll-over, one is above the other.
    #[error(
        "{subject:?} cannot issue identities while a CA below it is in the MSP: roll over to a CA under another root"
    )]
    Nested {
        /// The upper one.
        subject: String,
    },
    /// The next TLS CA after a leak has a root that is above the present one too.
    #[error(
        "the leaked TLS certificates would still verify under the root {subject:?}: replace the new TLS CA by one with another root"
    )]
    SameRoot {
        /// That root.
        subject: String,
    },
    /// The next identity CA of a roll-over has another subject than the one that is due.
    #[error(
        "its subject is {found:?} and not {wanted:?}, and a client id (getID) includes that subject, so contracts would no longer know the owners of their assets: use a CA with the right subject, or set ca.rollover.identitySubject to {found:?}"
    )]
    OtherSubject {
        /// The present CA's, or the one that the spec names.
        wanted: String,
        /// Its own.
        found: String,
    },
    /// The spec names a subject that a managed CA cannot have.
    #[error(
        "ca.rollover.identitySubject is {subject:?}, and a managed CA needs the form \"O=ORGANIZATION, CN=NAME\" with up to 64 characters each: correct it, or supply a CA with that subject"
    )]
    UnwritableSubject {
        /// What the spec says.
        subject: String,
    },
    /// The roles of the MSP cannot be tied to the CA.
    #[error("failed to define the roles of its MSP")]
    Units(#[source] DefinitionError),
    /// Nodes do not accept an MSP with the CA.
    #[error("nodes refuse the MSP")]
    Msp(#[source] Box<MspError>),
    /// Nodes do not accept the identities that it issues.
    #[error("nodes refuse the identity that it issues for {holder}: {reason}")]
    Identity {
        /// The node or user.
        holder: String,
        /// Why.
        reason: String,
    },
    /// It fails to issue a certificate for trial.
    #[error("failed to issue a certificate for {holder}: {reason}")]
    Trial {
        /// The node or user.
        holder: String,
        /// Why.
        reason: String,
    },
    /// Nodes do not accept the TLS certificates that it issues.
    #[error("nodes refuse the TLS certificate that it issues for {names}: {reason}")]
    Tls {
        /// Its holder, hosts and addresses.
        names: String,
        /// Why.
        reason: String,
    },
}

/// What the TLS library says, in words.
pub(super) fn in_words(reason: &webpki::Error) -> String {
    match reason {
        webpki::Error::NameConstraintViolation => {
            "the name constraints of a CA forbid one of these names".to_owned()
        }
        webpki::Error::RequiredEkuNotFoundContext(_) => {
            "the extended key usage of a CA must be absent, or allow servers and clients".to_owned()
        }
        webpki::Error::UnsupportedSignatureAlgorithmContext(_) => {
            "either all CAs of a chain have keys of SM2, or none".to_owned()
        }
        other => other.to_string(),
    }
}

/// An issuing certificate with its key, and the certificates above it up to a root. `Debug` does not
/// show the key.
#[derive(Clone, Debug)]
pub struct CaChain {
    issuer: CertificateAuthority,
    above: Vec<Certificate>,
}

/// A root that issues.
impl From<CertificateAuthority> for CaChain {
    fn from(issuer: CertificateAuthority) -> Self {
        CaChain { issuer, above: Vec::new() }
    }
}

impl CaChain {
    /// Reads a CA from PEM texts: the issuing certificate, followed by those above it up to a root,
    /// which may also be among `roots`; and its key as it was read.
    ///
    /// # Errors
    /// [`CaFault`] when it cannot issue now.
    pub fn read(
        certificates: &str,
        roots: &str,
        key: Result<PrivateKey, KeyError>,
        now: Timestamp,
    ) -> Result<CaChain, CaFault> {
        // A certificate names the algorithm of a key that cannot be read.
        parse(certificates)?;
        Self::with_key(certificates, roots, key.map_err(CaFault::Key)?, now)
    }

    /// The same with a key at hand.
    ///
    /// # Errors
    /// [`CaFault`] when it cannot issue now.
    pub fn with_key(
        certificates: &str,
        roots: &str,
        key: PrivateKey,
        now: Timestamp,
    ) -> Result<CaChain, CaFault> {
        let mut above = parse(certificates)?;
        if let Some(last) = above.last().filter(|last| !last.is_self_signed()) {
            let root = parse(roots)?.into_iter().find(|root| last.verify_signed_by(root).is_ok());
            above.extend(root);
        }
        if above.is_empty() {
            return Err(CaFault::Empty);
        }
        let issuer = CertificateAuthority::new(above.remove(0), key).map_err(CaFault::Unusable)?;
        let ca = CaChain { issuer, above };
        ca.check_links()?;
        ca.check_path_lengths()?;
        ca.check_times(now)?;
        Ok(ca)
    }

    /// The issuing certificate and its key.
    pub fn issuer(&self) -> &CertificateAuthority {
        &self.issuer
    }

    /// The issuing certificate.
    pub fn certificate(&self) -> &Certificate {
        self.issuer.certificate()
    }

    /// The root.
    pub fn root(&self) -> &Certificate {
        self.above.last().unwrap_or(self.certificate())
    }

    /// All certificates, the issuing one first, the root last.
    pub fn iter(&self) -> impl Iterator<Item = &Certificate> {
        std::iter::once(self.certificate()).chain(&self.above)
    }

    /// The certificates below the root, the issuing one first: none when the root issues. A TLS
    /// server or client sends them after its own.
    pub fn below_root(&self) -> impl Iterator<Item = &Certificate> {
        self.iter().take(self.above.len())
    }

    /// Whether nodes and their clients accept a TLS certificate of this CA: its purposes and names
    /// have to be allowed by this CA and those above it.
    ///
    /// # Errors
    /// [`CaFault::Tls`] and [`CaFault::KeyIdentifier`].
    pub fn check_tls(&self, certificate: &Certificate, now: Timestamp) -> Result<(), CaFault> {
        for (lower, upper) in self.links() {
            if lower.aki().is_some_and(|named| upper.ski().is_some_and(|own| own != named)) {
                return Err(CaFault::KeyIdentifier { subject: subject(lower) });
            }
        }
        verify_tls(certificate, [self.root()], self.below_root(), now).map_err(|reason| {
            let names = certificate.sans().iter().filter_map(|name| match name {
                SubjectAltName::Dns(name) => Some(name.clone()),
                SubjectAltName::Ip(address) => Some(address.to_string()),
                _ => None,
            });
            let names: Vec<String> = std::iter::once(holder(certificate)).chain(names).collect();
            CaFault::Tls { names: names.join(", "), reason: in_words(&reason) }
        })
    }

    /// Checks that a reissued TLS certificate does not break connections that work, as it would with
    /// a new host outside this CA's name constraints.
    ///
    /// # Errors
    /// As [`Self::check_tls`], if nodes accept `current` and would refuse `next`.
    pub fn check_tls_successor(
        &self,
        current: &Certificate,
        next: &Certificate,
        now: Timestamp,
    ) -> Result<(), CaFault> {
        match self.check_tls(current, now) {
            Ok(()) => self.check_tls(next, now),
            Err(_) => Ok(()),
        }
    }

    /// Each certificate with the one above it; a root is above itself.
    fn links(&self) -> impl Iterator<Item = (&Certificate, &Certificate)> {
        self.iter().zip(self.above.iter().chain([self.root()]))
    }

    fn check_links(&self) -> Result<(), CaFault> {
        for (lower, upper) in self.links() {
            let subject = || subject(lower);
            lower.verify_signed_by(upper).map_err(|source| match source {
                CertificateError::IssuerMismatch { .. } if lower == upper => {
                    CaFault::NoRoot { subject: subject() }
                }
                source => CaFault::Unsigned { subject: subject(), source },
            })?;
        }
        Ok(())
    }

    fn check_path_lengths(&self) -> Result<(), CaFault> {
        for (below, certificate) in self.iter().enumerate() {
            let Some(limit) = certificate.max_path_len() else { continue };
            if u32::try_from(below).is_ok_and(|below| below > limit) {
                let subject = subject(certificate);
                return Err(CaFault::PathLength { subject, limit, below });
            }
        }
        Ok(())
    }

    fn check_times(&self, now: Timestamp) -> Result<(), CaFault> {
        for certificate in self.iter() {
            let (not_before, not_after) = (certificate.not_before(), certificate.not_after());
            if now < not_before {
                return Err(CaFault::NotYetValid { subject: subject(certificate), not_before });
            }
            if !certificate.is_valid_at(now) {
                return Err(CaFault::Expired { subject: subject(certificate), not_after });
            }
        }
        Ok(())
    }
}

/// Verifies a TLS certificate for servers and for clients.
pub(super) fn verify_tls<'a>(
    certificate: &Certificate,
    roots: impl IntoIterator<Item = &'a Certificate>,
    intermediates: impl IntoIterator<Item = &'a Certificate>,
    now: Timestamp,
) -> Result<(), webpki::Error> {
    let der = |one: &Certificate| CertificateDer::from(one.der().to_vec());
    let certificate = der(certificate);
    let roots: Vec<_> = roots.into_iter().map(der).collect();
    let below: Vec<_> = intermediates.into_iter().map(der).collect();
    let anchors = roots.iter().map(anchor_from_trusted_cert).collect::<Result<Vec<_>, _>>()?;
    let algorithms = match weft_gm_tls::has_sm2_key(&certificate) {
        true => weft_gm_tls::ALGORITHMS.all,
        false => ALL_VERIFICATION_ALGS,
    };
    let certificate = EndEntityCert::try_from(&certificate)?;
    let now = Duration::from_secs(u64::try_from(now.seconds()).unwrap_or_default());
    let now = UnixTime::since_unix_epoch(now);
    for usage in [KeyUsage::server_auth(), KeyUsage::client_auth()] {
        certificate
            .verify_for_usage(algorithms, &anchors, &below, now, usage, None, None)
            .map(drop)?;
    }
    Ok(())
}

fn subject(certificate: &Certificate) -> String {
    certificate.subject_text().to_owned()
}

fn holder(certificate: &Certificate) -> String {
    certificate.subject_cn().unwrap_or(certificate.subject_text()).to_owned()
}

fn parse(text: &str) -> Result<Vec<Certificate>, CaFault> {
    match other_key(text) {
        Some((index, found)) => Err(CaFault::Algorithm { index, found }),
        None => Certificate::all_from_pem(text).map_err(CaFault::Certificates),
    }
}

/// The first certificate with a key that no suite has.
fn other_key(text: &str) -> Option<(usize, &'static str)> {
    let blocks = pem::parse(text).ok()?;
    let has_suite = |key| key == KeyAlgorithm::Rsa || KeyAlgorithm::ALL.contains(&key);
    let is_other = |(_, block): &(usize, &pem::Block)| {
        !Certificate::from_der(&block.contents)
            .is_ok_and(|it| has_suite(it.public_key().algorithm()))
    };
    blocks.iter().enumerate().filter(is_other).find_map(|(position, block)| {
        let has = |id: &[u8]| block.contents.windows(id.len()).any(|part| part == id);
        let (_, name) = OTHER_KEYS.iter().find(|(id, _)| has(id))?;
        Some((position + 1, *name))
    })
}

/// Whether the keys of all these CAs are of `suite`.
///
/// # Errors
/// [`CaFault::Suite`] names the first one that is not.
pub fn check_suite<'a>(
    cas: impl IntoIterator<Item = &'a Certificate>,
    suite: Suite,
) -> Result<(), CaFault> {
    let Some(other) = cas.into_iter().find(|ca| ca.public_key().suite() != suite) else {
        return Ok(());
    };
    let found = other.public_key().algorithm();
    Err(CaFault::Suite { subject: subject(other), found, wanted: crypto_of(suite) })
}

/// The parts of the MSP that an organization's two CAs make up. Roles are tied to the issuing CA, as is
/// customary.
pub fn msp_parts(identity: &CaChain, tls: &CaChain) -> FolderParts {
    let is_intermediate = identity.below_root().next().is_some();
    let issuer = if is_intermediate { INTERMEDIATE_ISSUES } else { ROOT_ISSUES };
    FolderParts {
        roots: vec![identity.root().clone()],
        intermediates: identity.below_root().cloned().collect(),
        tls_roots: vec![tls.root().clone()],
        tls_intermediates: tls.below_root().cloned().collect(),
        node_ous: Some(NodeOus::customary(issuer)),
        ..FolderParts::default()
    }
}

/// The definition of the MSP with these parts.
///
/// # Errors
/// [`CaFault`] when nodes would not accept it.
pub fn define_msp(msp_id: &MspId, parts: &FolderParts) -> Result<FabricMspConfig, CaFault> {
    let definition = folder::define(parts, msp_id).map_err(CaFault::Units)?;
    Msp::new(&definition).map_err(|source| CaFault::Msp(Box::new(source)))?;
    Ok(definition)
}

/// Validates the holder of a certificate and its key as a node does, under the MSP of `definition`.
pub(super) fn check_identity(
    definition: &FabricMspConfig,
    certificate: Certificate,
    key: PrivateKey,
    now: Timestamp,
) -> Result<(), CaFault> {
    let msp = Msp::new(definition).map_err(|source| CaFault::Msp(Box::new(source)))?;
    let holder = holder(&certificate);
    let refused = |reason: String| CaFault::Identity { holder: holder.clone(), reason };
    let signer = SigningIdentity::new(msp.id().clone(), certificate, key);
    let signer = signer.map_err(|error| refused(report(&error)))?;
    let member = msp.deserialize_identity(&signer.serialized_identity());
    let member = member.map_err(|error| refused(report(&error)))?;
    member.validate(now).map_err(|error| refused(report(&error)))
}

#[cfg(test)]
#[path = "chain_tests.rs"]
mod tests;
