//! The identities that the CAs of a group issue.

use std::collections::BTreeMap;
use std::fmt;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use k8s_openapi::ByteString;
use weft_crypto::{Certificate, LeafUsage, PrivateKey};
use weft_model::pki::{self, Fresh, IssueError, Leaf, Reason, Replaced};
use weft_package::PackageId;
use weft_types::Timestamp;

use super::error::{IdentityError, word};
use super::pair::CaPair;
use super::{SecretData, text};
use crate::names::key;

/// Which renewals have to wait. A missing certificate is always issued.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Hold {
    /// None.
    Nothing,
    /// That of the TLS certificate: channels pin those of orderers, which change one at a time.
    Tls,
}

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

impl CaPair {
    /// What the identity Secret of a node or user should hold: issues what is missing or due,
    /// keeps the keys that are there, and refreshes the public parts. `leaves` are the wanted
    /// identity and TLS certificates ([`crate::topology::Node::leaves`],
    /// [`pki::user_leaves`]), `current` the data of the Secret.
    ///
    /// # Errors
    /// [`IdentityError`] names the subject and its part.
    pub fn ensure(
        &self,
        leaves: &[Leaf; 2],
        current: Option<&SecretData>,
        hold: Hold,
        now: Timestamp,
    ) -> Result<Ensured, IdentityError> {
        let empty = SecretData::new();
        let current = current.unwrap_or(&empty);
        let [identity, tls] = leaves;
        let identity = self.half(identity, current, false, now)?;
        let tls = self.half(tls, current, hold == Hold::Tls, now)?;
        let encryption = pki::encryption_leaf(leaves, self.certificates());
        let encryption =
            encryption.map(|leaf| self.half(&leaf, current, false, now)).transpose()?;
        let all = || [&identity, &tls].into_iter().chain(&encryption);
        let issued: Vec<Issued> = all().filter_map(|half| half.issued.clone()).collect();
        let mut data = self.data(all());
        // One that waits for its turn may be of the CA before a roll-over, and needs that one's chain.
        if let Some(chain) = tls.held.and(current.get(key::TLS_CERT)) {
            data.insert(key::TLS_CERT.to_owned(), chain.clone());
        }
        // Without its key, what was encrypted for the holder is lost.
        for name in
            [key::ENCRYPTION_CERT, key::ENCRYPTION_KEY].iter().filter(|_| encryption.is_none())
        {
            data.extend(current.get(*name).map(|kept| ((*name).to_owned(), kept.clone())));
        }
        let replaced = replaced(current, issued.iter(), now).text();
        if !replaced.is_empty() {
            data.insert(Replaced::FILE.to_owned(), ByteString(replaced.into_bytes()));
        }
        Ok(Ensured {
            data: differs(current, &data).then_some(data),
            expires: all().map(|half| (half.usage, half.certificate.not_after())).collect(),
            renew_at: all().filter_map(|half| half.renew_at).min(),
            held: tls.held,
            issued,
        })
    }

    /// What the Secret of a contract that registers with the group's peers should hold: a TLS
    /// certificate for this package and no other, the peers' roots, and the same once more in the
    /// forms that contract libraries take.
    ///
    /// # Errors
    /// [`IdentityError`] names the contract and its part.
    pub fn ensure_contract(
        &self,
        leaf: &Leaf,
        package: &PackageId,
        current: Option<&SecretData>,
        now: Timestamp,
    ) -> Result<Ensured, IdentityError> {
        let empty = SecretData::new();
        let current = current.unwrap_or(&empty);
        let tls = self.half(leaf, current, false, now)?;
        let data = self.contract_data(&tls, package);
        Ok(Ensured {
            data: differs(current, &data).then_some(data),
            expires: vec![(LeafUsage::Tls, tls.certificate.not_after())],
            renew_at: tls.renew_at,
            held: None,
            issued: tls.issued.into_iter().collect(),
        })
    }

    /// One of the certificates and its key.
    fn half(
        &self,
        leaf: &Leaf,
        current: &SecretData,
        hold: bool,
        now: Timestamp,
    ) -> Result<Half, IdentityError> {
        let (usage, (_, key_name)) = (leaf.usage, names(leaf.usage));
        let issuer = self.ca(leaf.root()).issuer().certificate();
        let key = read_key(leaf, key_name, current)?;
        let found = pki::usable(read_certificate(current, usage), key.as_ref());
        let (reason, key) = match &found {
            Some(one) if pki::is_revoked(&self.parts().revocation_lists, one) => {
                (Some(Reason::Revoked), None)
            }
            _ => (pki::due(leaf, found.as_ref(), issuer, now, self.certificates()), key),
        };
        let stored = current.get(key_name).map(|pem| pem.0.clone()).unwrap_or_default();
        match (reason, found) {
            (None, Some(certificate)) => {
                let renew_at = pki::renew_at(&certificate, issuer, self.certificates());
                Ok(Half { usage, certificate, key: stored, issued: None, held: None, renew_at })
            }
            (held, Some(certificate)) if hold => {
                Ok(Half { usage, certificate, key: stored, issued: None, held, renew_at: None })
            }
            (reason, found) => {
                let next = self.issue(leaf, key, stored, reason.unwrap_or(Reason::Missing), now)?;
                if let Some(current) = found.filter(|_| usage == LeafUsage::Tls) {
                    let checked =
                        self.tls().chain().check_tls_successor(&current, &next.certificate, now);
                    checked.map_err(|fault| IdentityError::Issue {
                        subject: leaf.common_name.clone(),
                        which: usage,
                        source: IssueError::Refused(fault.into()),
                    })?;
                }
                Ok(next)
            }
        }
    }

    /// A new certificate; the key that is there stays as it is stored.
    fn issue(
        &self,
        leaf: &Leaf,
        key: Option<PrivateKey>,
        stored: Vec<u8>,
        reason: Reason,
        now: Timestamp,
    ) -> Result<Half, IdentityError> {
        let (subject, which) = (leaf.common_name.clone(), leaf.usage);
        let ca = self.ca(leaf.root()).issuer();
        let is_new = key.is_none();
        let Fresh { certificate, key, reason } =
            pki::issue(leaf, key, ca, reason, now, self.certificates()).map_err(|source| {
                IdentityError::Issue { subject: subject.clone(), which, source }
            })?;
        let key = if is_new {
            let pem = key.to_pkcs8_pem().map_err(|source| IdentityError::WriteKey {
                subject: subject.clone(),
                which,
                source,
            })?;
            pem.as_bytes().to_vec()
        } else {
            stored
        };
        let renew_at = pki::renew_at(&certificate, ca.certificate(), self.certificates());
        let issued = Some(Issued { subject, which, reason });
        Ok(Half { usage: which, certificate, key, issued, held: None, renew_at })
    }

    fn data<'a>(&self, all: impl Iterator<Item = &'a Half>) -> SecretData {
        let mut data: SecretData = self
            .public_parts()
            .into_iter()
            .map(|(name, value)| (name.to_owned(), ByteString(value.into_bytes())))
            .collect();
        for half in all {
            let (cert_name, key_name) = names(half.usage);
            let pem = match half.usage {
                LeafUsage::Tls => self.tls_chain(half),
                _ => half.certificate.pem().into_bytes(),
            };
            data.insert(cert_name.to_owned(), ByteString(pem));
            data.insert(key_name.to_owned(), ByteString(half.key.clone()));
        }
        data
    }

    fn contract_data(&self, tls: &Half, package: &PackageId) -> SecretData {
        let roots: String = self.parts().tls_roots.iter().map(Certificate::pem).collect();
        let chain = self.tls_chain(tls);
        let data = [
            (key::CONTRACT_ROOTS, roots.into_bytes()),
            (key::TLS_CERT_BASE64, STANDARD.encode(&chain).into_bytes()),
            (key::TLS_KEY_BASE64, STANDARD.encode(&tls.key).into_bytes()),
            (key::TLS_CERT, chain),
            (key::TLS_KEY, tls.key.clone()),
            (key::PACKAGE_ID, package.to_string().into_bytes()),
        ];
        data.into_iter().map(|(name, value)| (name.to_owned(), ByteString(value))).collect()
    }

    /// A TLS certificate as it is shown on connections, PEM: with those between it and the root.
    fn tls_chain(&self, tls: &Half) -> Vec<u8> {
        let sent: String = self.tls().chain().below_root().map(Certificate::pem).collect();
        (tls.certificate.pem() + &sent).into_bytes()
    }
}

/// One certificate and its key, as it is stored. Not shown: it holds the key.
struct Half {
    usage: LeafUsage,
    certificate: Certificate,
    key: Vec<u8>,
    issued: Option<Issued>,
    held: Option<Reason>,
    renew_at: Option<Timestamp>,
}

/// Where certificate and key of a use are kept.
fn names(which: LeafUsage) -> (&'static str, &'static str) {
    match which {
        LeafUsage::Identity => (key::SIGN_CERT, key::SIGN_KEY),
        LeafUsage::Tls => (key::TLS_CERT, key::TLS_KEY),
        LeafUsage::Encryption => (key::ENCRYPTION_CERT, key::ENCRYPTION_KEY),
    }
}

fn read_certificate(current: &SecretData, which: LeafUsage) -> Option<Certificate> {
    Certificate::from_pem(text(current, names(which).0)?).ok()
}

fn replaced<'a>(
    current: &SecretData,
    by: impl Iterator<Item = &'a Issued>,
    now: Timestamp,
) -> Replaced {
    let mut replaced = Replaced::read(text(current, Replaced::FILE));
    for old in by.filter_map(|new| read_certificate(current, new.which)) {
        replaced.add(&old, now);
    }
    replaced
}

/// `None` when there is none.
fn read_key(
    leaf: &Leaf,
    key: &'static str,
    current: &SecretData,
) -> Result<Option<PrivateKey>, IdentityError> {
    let subject = || leaf.common_name.clone();
    if current.get(key).is_none_or(|pem| pem.0.is_empty()) {
        return Ok(None);
    }
    let pem =
        text(current, key).ok_or_else(|| IdentityError::NotText { subject: subject(), key })?;
    PrivateKey::from_pkcs8_pem(pem).map(Some).map_err(|source| IdentityError::Key {
        subject: subject(),
        key,
        source,
    })
}

/// Whether a value that the operator writes differs in the Secret, or should not be there. Values
/// that others added do not count.
fn differs(current: &SecretData, wanted: &SecretData) -> bool {
    wanted.iter().any(|(name, value)| current.get(name) != Some(value))
        || [key::INTERMEDIATE_CERTS, key::TLS_INTERMEDIATE_CERTS, key::CRLS]
            .iter()
            .any(|name| current.contains_key(*name) && !wanted.contains_key(*name))
}
