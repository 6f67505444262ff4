//! The identities that the CAs of a group issue.

use weft_crypto::{Certificate, LeafUsage, PrivateKey};
use weft_model::pki::{self, Fresh, IssueError, Leaf, Reason};
use weft_package::PackageId;
use weft_types::Timestamp;

use super::error::IdentityError;
use super::pair::CaPair;
use super::stored::{self, Ensured, Half, Issued, names, read_certificate};
use super::{KeyPlace, SecretData, text};

/// Which renewals have to wait. A missing or revoked certificate is always replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Hold {
    /// None.
    Nothing,
    /// That of the TLS certificate: channels pin those of orderers, which change one at a time.
    Tls,
    /// That of the signing certificate too, for an orderer that waits for new keys.
    Both,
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
        let identity = self.half(identity, current, hold == Hold::Both, now)?;
        let tls = self.half(tls, current, hold != Hold::Nothing, now)?;
        let encryption = pki::encryption_leaf(leaves, self.certificates());
        let encryption =
            encryption.map(|leaf| self.half(&leaf, current, false, now)).transpose()?;
        let all = [identity, tls].into_iter().chain(encryption).collect();
        Ok(stored::identity(self.parts(), all, current))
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
        Ok(stored::contract(self.parts(), tls, package, current))
    }

    /// What the Secret of the TLS ends in the pods of the group's contracts should hold.
    ///
    /// # Errors
    /// [`IdentityError`] names the part.
    pub fn ensure_tls_end(
        &self,
        leaf: &Leaf,
        current: Option<&SecretData>,
        now: Timestamp,
    ) -> Result<Ensured, IdentityError> {
        let empty = SecretData::new();
        let current = current.unwrap_or(&empty);
        Ok(stored::tls_end(self.parts(), self.half(leaf, current, false, now)?, current))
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
        let lists = &self.parts().revocation_lists;
        let has_leaked = key.is_some() && self.has_leaked(leaf.root(), found.as_ref());
        let key = key.filter(|_| !has_leaked);
        let (reason, key) = match &found {
            Some(one) if pki::is_key_revoked(lists, one) => (Some(Reason::Revoked), None),
            Some(one) if pki::is_revoked(lists, one) => (Some(Reason::Revoked), key),
            _ if has_leaked => (Some(Reason::Leaked), None),
            _ => (pki::due(leaf, found.as_ref(), issuer, now, self.certificates()), key),
        };
        let stored = current.get(key_name).map(|pem| pem.0.clone()).unwrap_or_default();
        let sent = self.sent(usage);
        match (reason, found) {
            (None, Some(certificate)) => {
                let renew_at = pki::renew_at(&certificate, issuer, self.certificates());
                Ok(Half {
                    usage,
                    certificate,
                    sent,
                    key: stored,
                    issued: None,
                    held: None,
                    renew_at,
                })
            }
            (held, Some(certificate)) if hold && held != Some(Reason::Revoked) => Ok(Half {
                usage,
                certificate,
                sent,
                key: stored,
                issued: None,
                held,
                renew_at: None,
            }),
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
        let Fresh { certificate, key, reason } = self.fresh(leaf, key, reason, now)?;
        let key = if is_new {
            let pem = key.to_stored().map_err(|source| IdentityError::WriteKey {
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
        Ok(Half {
            usage: which,
            certificate,
            sent: self.sent(which),
            key,
            issued,
            held: None,
            renew_at,
        })
    }

    /// A certificate for `key`, or else for a new one.
    pub(super) fn fresh(
        &self,
        leaf: &Leaf,
        key: Option<PrivateKey>,
        reason: Reason,
        now: Timestamp,
    ) -> Result<Fresh, IdentityError> {
        let ca = self.ca(leaf.root()).issuer();
        let new_key = || self.place.new_key_for(leaf, leaf.key_suite(ca.certificate()));
        key.map_or_else(new_key, Ok)
            .and_then(|key| pki::issue(leaf, Some(key), ca, reason, now, self.certificates()))
            .map_err(|source| IdentityError::Issue {
                subject: leaf.common_name.clone(),
                which: leaf.usage,
                source,
            })
    }

    /// The certificates between a TLS certificate and its root, PEM.
    pub(super) fn sent(&self, usage: LeafUsage) -> String {
        let sent = self.tls().chain().below_root().filter(|_| usage == LeafUsage::Tls);
        sent.map(Certificate::pem).collect()
    }
}

/// `None` when there is none. A key at a signer does not sign.
pub(super) fn read_key(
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
    KeyPlace::default().read(pem).map(Some).map_err(|source| IdentityError::Key {
        subject: subject(),
        key,
        source,
    })
}
