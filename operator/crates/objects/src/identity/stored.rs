//! How certificates and keys lie in the Secret of a node, a user or a contract.

use std::collections::BTreeMap;
use std::fmt;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use k8s_openapi::ByteString;
use weft_crypto::{Certificate, Crl, LeafUsage};
use weft_model::bundle::public_parts;
use weft_model::pki::Reason;
use weft_msp::folder::FolderParts;
use weft_package::PackageId;
use weft_types::Timestamp;

use super::error::word;
use super::{SecretData, text};
use crate::names::key;

/// A certificate that was issued.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Issued {
    /// Node or user: the certificate's common name.
    pub subject: String,
    /// Which of its certificates.
    pub which: LeafUsage,
    /// Why.
    pub reason: Reason,
}

impl fmt::Display for Issued {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "issued the {} certificate of {}: {}",
            word(self.which),
            self.subject,
            self.reason
        )
    }
}

/// What an identity Secret should hold, and when the next renewal is due. `Debug` does not show
/// keys.
pub struct Ensured {
    /// All data of the Secret; `None` when nothing changes.
    pub data: Option<SecretData>,
    /// What was issued: identity first.
    pub issued: Vec<Issued>,
    /// Why the TLS certificate would have been renewed, had it not been held back.
    pub held: Option<Reason>,
    /// When each of its certificates expires: identity first.
    pub expires: Vec<(LeafUsage, Timestamp)>,
    /// When the next renewal is due, one that is held back left out; `None` when all certificates
    /// expire with their CAs.
    pub renew_at: Option<Timestamp>,
}

impl fmt::Debug for Ensured {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Ensured")
            .field("data", &self.data.as_ref().map(BTreeMap::keys))
            .field("issued", &self.issued)
            .field("held", &self.held)
            .field("expires", &self.expires)
            .field("renew_at", &self.renew_at)
            .finish()
    }
}

/// One certificate and its key, as it is stored. Not shown: it holds the key.
pub(super) struct Half {
    pub usage: LeafUsage,
    pub certificate: Certificate,
    /// The intermediates that are shown behind it on connections, PEM.
    pub sent: String,
    pub key: Vec<u8>,
    pub issued: Option<Issued>,
    pub held: Option<Reason>,
    pub renew_at: Option<Timestamp>,
}

impl Half {
    fn chain(&self) -> Vec<u8> {
        (self.certificate.pem() + &self.sent).into_bytes()
    }
}

/// The Secret of a node or user with these certificates, in the MSP of `parts`.
pub(super) fn identity(parts: &FolderParts, all: Vec<Half>, current: &SecretData) -> Ensured {
    let public =
        public_parts(parts).map(|(name, value)| (name.to_owned(), ByteString(value.into())));
    let mut data: SecretData = public.collect();
    // Without its key, what was encrypted for the holder is lost.
    for name in [key::ENCRYPTION_CERT, key::ENCRYPTION_KEY, key::EARLIER_ENCRYPTION_KEYS] {
        data.extend(current.get(name).map(|kept| (name.to_owned(), kept.clone())));
    }
    for half in &all {
        let (cert_name, key_name) = names(half.usage);
        // One that waits for its turn may be of the CA before a rollover, and needs that one's chain.
        let kept = half.held.and(current.get(cert_name)).cloned();
        data.insert(cert_name.to_owned(), kept.unwrap_or_else(|| ByteString(half.chain())));
        let earlier = data.insert(key_name.to_owned(), ByteString(half.key.clone()));
        if let Some(earlier) = earlier.filter(|earlier| earlier.0 != half.key) {
            data.entry(key::EARLIER_ENCRYPTION_KEYS.to_owned()).or_default().0.extend(earlier.0);
        }
    }
    let issued: Vec<Issued> = all.iter().filter_map(|half| half.issued.clone()).collect();
    Ensured {
        data: differs(current, &data).then_some(data),
        expires: all.iter().map(|half| (half.usage, half.certificate.not_after())).collect(),
        renew_at: all.iter().filter_map(|half| half.renew_at).min(),
        held: all.iter().find_map(|half| half.held),
        issued,
    }
}

/// The Secret of a contract with this TLS certificate.
pub(super) fn contract(
    parts: &FolderParts,
    tls: Half,
    package: &PackageId,
    current: &SecretData,
) -> Ensured {
    let roots: String = parts.tls_roots.iter().map(Certificate::pem).collect();
    let chain = tls.chain();
    let data = [
        (key::CONTRACT_ROOTS, roots.into_bytes()),
        (key::TLS_CERT_BASE64, STANDARD.encode(&chain).into_bytes()),
        (key::TLS_KEY_BASE64, STANDARD.encode(&tls.key).into_bytes()),
        (key::TLS_CERT, chain),
        (key::TLS_KEY, tls.key.clone()),
        (key::PACKAGE_ID, package.to_string().into_bytes()),
    ];
    with_one_certificate(data, tls, current)
}

/// The Secret of the TLS ends with this certificate. Pods mount the revocation lists, so their key is
/// there even without any.
pub(super) fn tls_end(parts: &FolderParts, tls: Half, current: &SecretData) -> Ensured {
    let roots: String = parts.tls_roots.iter().map(Certificate::pem).collect();
    let cas = || parts.tls_roots.iter().chain(&parts.tls_intermediates);
    let is_of_tls = |list: &&Crl| cas().any(|ca| list.verify_signed_by(ca).is_ok());
    let lists: String = parts.revocation_lists.iter().filter(is_of_tls).map(Crl::pem).collect();
    let data = [
        (key::CONTRACT_ROOTS, roots.into_bytes()),
        (key::CRLS, lists.into_bytes()),
        (key::TLS_CERT, tls.chain()),
        (key::TLS_KEY, tls.key.clone()),
    ];
    with_one_certificate(data, tls, current)
}

fn with_one_certificate<const N: usize>(
    data: [(&str, Vec<u8>); N],
    tls: Half,
    current: &SecretData,
) -> Ensured {
    let data = data.into_iter().map(|(name, value)| (name.to_owned(), ByteString(value))).collect();
    Ensured {
        data: differs(current, &data).then_some(data),
        expires: vec![(LeafUsage::Tls, tls.certificate.not_after())],
        renew_at: tls.renew_at,
        held: None,
        issued: tls.issued.into_iter().collect(),
    }
}

/// Where certificate and key of a use are kept.
pub(super) fn names(which: LeafUsage) -> (&'static str, &'static str) {
    match which {
        LeafUsage::Identity => (key::SIGN_CERT, key::SIGN_KEY),
        LeafUsage::Tls => (key::TLS_CERT, key::TLS_KEY),
        LeafUsage::Encryption => (key::ENCRYPTION_CERT, key::ENCRYPTION_KEY),
    }
}

pub(super) fn read_certificate(current: &SecretData, which: LeafUsage) -> Option<Certificate> {
    Certificate::from_pem(text(current, names(which).0)?).ok()
}

/// Whether a value that the operator writes differs in the Secret, or should not be there. Values
/// that others added do not count.
fn differs(current: &SecretData, wanted: &SecretData) -> bool {
    wanted.iter().any(|(name, value)| current.get(name) != Some(value))
        || [key::INTERMEDIATE_CERTS, key::TLS_INTERMEDIATE_CERTS, key::CRLS, key::ADMIN_CERTS]
            .iter()
            .any(|name| current.contains_key(*name) && !wanted.contains_key(*name))
}
