//! An orderer's new keys after a leak. They take [turns](super::turn), like keys from others.

use k8s_openapi::ByteString;
use weft_model::pki::external::{ExternalMsp, KeyPair};
use weft_model::pki::{Fresh, Leaf, Reason};
use weft_types::Timestamp;

use super::SecretData;
use super::announcement::{announce, announced_part};
use super::error::IdentityError;
use super::external::{Obtained, stored_pair};
use super::issue::Hold;
use super::pair::CaPair;
use super::stored::{Ensured, Issued, names, read_certificate};
use super::turn::Turn;

impl CaPair {
    /// Whether an orderer's Secret has a leaked key, or the announced successor of one.
    pub fn awaits_new_keys(&self, leaves: &[Leaf; 2], current: &SecretData) -> bool {
        let has_leaked = |leaf: &Leaf| {
            let found = read_certificate(current, leaf.usage);
            found.is_some() && self.has_leaked(leaf.root(), found.as_ref())
        };
        leaves.iter().any(has_leaked) || !announced_part(current).is_empty()
    }

    /// As [`Self::ensure`] for such an orderer: it announces new keys in its turn, and gets them once
    /// the channels pin them.
    ///
    /// # Errors
    /// [`IdentityError`] names the subject and its part.
    pub fn ensure_in_turn(
        &self,
        leaves: &[Leaf; 2],
        current: &SecretData,
        turn: Turn,
        now: Timestamp,
    ) -> Result<Ensured, IdentityError> {
        let msp = ExternalMsp::new(self.definition()).map_err(IdentityError::Turn)?;
        let mut change = turn.next(&msp, leaves, current, Vec::new(), now)?;
        // A signer keeps each key that it creates, so none is created before its turn.
        if turn.is_free && change.used.is_empty() && change.announced.is_empty() {
            let obtained = self.successors(leaves, current, now)?;
            change = turn.next(&msp, leaves, current, obtained, now)?;
        }
        let mut data = current.clone();
        let mut issued = Vec::new();
        for Obtained { usage: which, pair, .. } in change.used {
            let subject = pair.certificate.subject_cn().unwrap_or_default().to_owned();
            let failed =
                |source| IdentityError::WriteKey { subject: subject.clone(), which, source };
            let key = pair.key.to_stored().map_err(failed)?.as_bytes().to_vec();
            let chain = pair.certificate.pem() + &self.sent(which);
            let (certificate_name, key_name) = names(which);
            data.insert(certificate_name.to_owned(), ByteString(chain.into()));
            data.insert(key_name.to_owned(), ByteString(key));
            issued.push(Issued { subject, which, reason: Reason::Leaked });
        }
        let mut ensured = self.ensure(leaves, Some(&data), Hold::Both, now)?;
        let mut data = ensured.data.unwrap_or(data);
        announce(&mut data, change.announced.iter().map(|next| (next.usage, &next.pair)))?;
        ensured.data = (data != *current).then_some(data);
        ensured.issued.extend(issued);
        Ok(ensured)
    }

    /// New certificates and keys in place of the leaked ones.
    fn successors(
        &self,
        leaves: &[Leaf; 2],
        current: &SecretData,
        now: Timestamp,
    ) -> Result<Vec<Obtained>, IdentityError> {
        let mut obtained = Vec::new();
        for leaf in leaves {
            let stored = stored_pair(leaf, current)?;
            if stored.is_some_and(|pair| self.has_leaked(leaf.root(), Some(&pair.certificate))) {
                let Fresh { certificate, key, reason } =
                    self.fresh(leaf, None, Reason::Leaked, now)?;
                let pair = KeyPair { certificate, key };
                obtained.push(Obtained { usage: leaf.usage, pair, reason });
            }
        }
        Ok(obtained)
    }
}
