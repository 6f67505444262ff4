//! A CA in a Secret: read, checked against its recorded fingerprint, made once.

mod error;

use std::fmt;

pub use error::CaError;
use k8s_openapi::ByteString;
use weft_crypto::{Certificate, CertificateAuthority, Csr};
use weft_model::Certificates;
use weft_model::pki::renewal::handover;
use weft_model::pki::{self, CaChain, CaSubject, IssueError, RootUse};
use weft_types::Timestamp;

use super::{KeyPlace, SecretData, text};
use crate::names::key;

/// How many certificates from before renewals stay in an MSP, so that frequent renewals of one
/// that lives long do not fill it.
const MAX_EARLIER: usize = 3;
/// A CA, and the certificates that it had before renewals. `Debug` does not show the key.
#[derive(Clone)]
pub struct Ca {
    chain: CaChain,
    earlier: Vec<Certificate>,
}

/// Shows name and fingerprint.
impl fmt::Debug for Ca {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Ca")
            .field("subject", &self.certificate().subject_text())
            .field("fingerprint", &self.fingerprint())
            .field("above", &self.chain.below_root().count())
            .field("earlier", &self.earlier.len())
            .finish()
    }
}

/// Who owns the Secret.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// The operator makes it, once.
    Managed,
    /// The user made it and named it in the spec.
    User,
}

/// A CA's Secret as found, and what is recorded of the CA.
#[derive(Clone, Copy)]
pub struct Held<'a> {
    /// Name of the Secret.
    pub secret: &'a str,
    /// Who owns it.
    pub origin: Origin,
    /// Its data; `None` when there is no such Secret.
    pub data: Option<&'a SecretData>,
    /// The fingerprint in the status, from when the CA was first used.
    pub recorded: Option<&'a str>,
    /// The certificates of the published bundle, PEM: roots and intermediates of the same use
    /// ([`weft_model::bundle::published`]). Empty without a bundle.
    pub published: &'a str,
}

/// What to do with a CA.
#[derive(Debug)]
pub enum Decision {
    /// Use it: it is the recorded one.
    Use(Ca),
    /// Use it: none is recorded yet. Its fingerprint must be recorded before it issues anything.
    Adopt(Ca),
    /// Use it: it is the recorded one with a renewed certificate, whose fingerprint must be
    /// recorded.
    Renewed(Ca),
    /// Make it ([`Ca::make`]) and create its Secret: there never was one.
    Make,
}

/// A CA that was made, with the data of its Secret. `Debug` does not show the key.
pub struct Made {
    /// The CA.
    pub ca: Ca,
    /// [`key::CA_CERT`] and [`key::CA_KEY`].
    pub data: SecretData,
}

impl fmt::Debug for Made {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Made").field("ca", &self.ca).finish_non_exhaustive()
    }
}

/// Checks a CA's Secret. A recorded CA is never replaced by another one, and never made again.
///
/// # Errors
/// [`CaError`] when it is gone, altered, or cannot be used now.
pub fn decide(held: &Held<'_>, place: &KeyPlace, now: Timestamp) -> Result<Decision, CaError> {
    let secret = || held.secret.to_owned();
    let Some(data) = held.data else { return absent(held) };
    let ca = Ca::read(held.secret, data, place, now)?.remember(held.published, now);
    let Some(expected) = held.recorded else { return Ok(Decision::Adopt(ca)) };
    let found = ca.fingerprint();
    if found == expected {
        return Ok(Decision::Use(ca));
    }
    if ca.renews(held.published, expected) {
        return Ok(Decision::Renewed(ca));
    }
    Err(CaError::Altered { secret: secret(), found, expected: expected.to_owned() })
}

fn absent(held: &Held<'_>) -> Result<Decision, CaError> {
    let secret = held.secret.to_owned();
    match (held.recorded, held.origin) {
        (Some(expected), _) => Err(CaError::Gone { secret, expected: expected.to_owned() }),
        (None, Origin::User) => Err(CaError::Missing { secret }),
        (None, Origin::Managed) => Ok(Decision::Make),
    }
}

impl Ca {
    /// Makes a managed root for the Secret `secret`.
    ///
    /// # Errors
    /// [`CaError::Make`].
    pub fn make(
        secret: &str,
        subject: impl Into<CaSubject>,
        use_: RootUse,
        certificates: &Certificates,
        place: &KeyPlace,
        now: Timestamp,
    ) -> Result<Made, CaError> {
        let subject = subject.into();
        let failed = |source| CaError::Make { name: subject.to_string(), source };
        let key = place.new_key(secret, use_.suite(certificates)).map_err(failed)?;
        let chain = pki::root_for(key, &subject, now, certificates).map_err(failed)?;
        let pem = chain.issuer().key().to_stored().map_err(IssueError::Key).map_err(failed)?;
        let data = SecretData::from([
            (key::CA_CERT.to_owned(), ByteString(chain.certificate().pem().into_bytes())),
            (key::CA_KEY.to_owned(), ByteString(pem.as_bytes().to_vec())),
        ]);
        let ca = Ca { chain, earlier: Vec::new() };
        Ok(Made { ca, data })
    }

    /// The key and the signing request of a CA that another one is to sign.
    ///
    /// # Errors
    /// [`CaError::Make`].
    pub fn request(
        secret: &str,
        subject: &CaSubject,
        use_: RootUse,
        certificates: &Certificates,
        place: &KeyPlace,
    ) -> Result<SecretData, CaError> {
        let failed = |source| CaError::Make { name: subject.to_string(), source };
        let private = place.new_key(secret, use_.suite(certificates)).map_err(failed)?;
        let pem = private.to_stored().map_err(IssueError::Key).map_err(failed)?;
        let request = subject.to_der().and_then(|subject| {
            Csr::create_as(&private, &subject, &[]).map_err(weft_crypto::CaError::Request)
        });
        let request = request.map_err(IssueError::Issue).map_err(failed)?;
        Ok(SecretData::from([
            (key::CA_REQUEST.to_owned(), ByteString(request.pem().into_bytes())),
            (key::CA_KEY.to_owned(), ByteString(pem.as_bytes().to_vec())),
        ]))
    }

    /// Reads a CA from the data of a Secret: the issuing certificate, followed by those above it up
    /// to the root, which may also be under `ca.crt`.
    ///
    /// # Errors
    /// [`CaError`] names the Secret and what is wrong.
    pub fn read(
        secret: &str,
        data: &SecretData,
        place: &KeyPlace,
        now: Timestamp,
    ) -> Result<Ca, CaError> {
        let part = |key| {
            let missing = || CaError::NoKey { secret: secret.to_owned(), key };
            let value = data.get(key).filter(|value| !value.0.is_empty()).ok_or_else(missing)?;
            std::str::from_utf8(&value.0)
                .map_err(|_| CaError::NotText { secret: secret.to_owned(), key })
        };
        let roots = text(data, key::CA_ROOT).unwrap_or_default();
        let chain = CaChain::read(part(key::CA_CERT)?, roots, place.read(part(key::CA_KEY)?), now)
            .map_err(|source| CaError::Unusable { secret: secret.to_owned(), source })?;
        Ok(Ca { chain, earlier: Vec::new() })
    }

    /// The issuing certificate and its key.
    pub fn issuer(&self) -> &CertificateAuthority {
        self.chain.issuer()
    }

    /// The issuing certificate.
    pub fn certificate(&self) -> &Certificate {
        self.chain.certificate()
    }

    /// Hash of the issuing certificate, hexadecimal.
    pub fn fingerprint(&self) -> String {
        pki::fingerprint(self.certificate())
    }

    /// The CA without the certificates that it had before.
    pub fn chain(&self) -> &CaChain {
        &self.chain
    }

    /// Root certificates: the chain's own first, then those it had before, until their
    /// [`handover`].
    pub fn roots(&self) -> Vec<Certificate> {
        let earlier = self.earlier.iter().filter(|one| one.is_self_signed());
        std::iter::once(self.chain.root()).chain(earlier).cloned().collect()
    }

    /// Intermediate certificates: the issuing one first, then those above it below the root,
    /// then those it had before, until their [`handover`]. Empty when the root issues.
    pub fn intermediates(&self) -> Vec<Certificate> {
        let earlier = self.earlier.iter().filter(|one| !one.is_self_signed());
        self.chain.below_root().chain(earlier).cloned().collect()
    }

    /// Whether certificates from before a renewal are still trusted.
    pub fn has_earlier(&self) -> bool {
        !self.earlier.is_empty()
    }

    /// Without the certificates from before a renewal.
    #[must_use]
    pub fn without_earlier(self) -> Ca {
        Ca { earlier: Vec::new(), ..self }
    }

    /// Takes over from the published certificates those that its own chain renews. Only a
    /// certificate with the name, issuer and key of a member of the chain is taken, so that a
    /// changed bundle cannot add a root.
    fn remember(mut self, published: &str, now: Timestamp) -> Ca {
        let known = Certificate::all_from_pem(published).unwrap_or_default();
        for earlier in known {
            let is_new = !self.chain.iter().chain(&self.earlier).any(|one| *one == earlier);
            let renewed = self.renewal_of(&earlier);
            // The issuing CA needs a certificate above it that is no younger than its own.
            let serves = renewed.is_some_and(|renewed| {
                now < handover(&earlier, renewed)
                    || self.certificate().not_before() < renewed.not_before()
            });
            if is_new && earlier.is_valid_at(now) && serves {
                self.earlier.push(earlier);
            }
        }
        // A bundle names the newer ones first.
        self.earlier.truncate(MAX_EARLIER);
        self
    }

    /// The member of the chain that is a genuine renewal of that certificate.
    fn renewal_of(&self, earlier: &Certificate) -> Option<&Certificate> {
        let chain: Vec<&Certificate> = self.chain.iter().collect();
        chain.iter().enumerate().find_map(|(index, member)| {
            let above = chain.get(index + 1).unwrap_or(member);
            let renews = is_renewal(member, earlier) && earlier.verify_signed_by(above).is_ok();
            renews.then_some(*member)
        })
    }

    /// Whether the issuing certificate is a renewal of the one with that fingerprint.
    fn renews(&self, published: &str, fingerprint: &str) -> bool {
        let known = Certificate::all_from_pem(published).unwrap_or_default();
        known
            .iter()
            .filter(|one| pki::fingerprint(one) == fingerprint)
            .any(|one| is_renewal(self.certificate(), one))
    }
}

/// Same subject, issuer, key and key identifier: the two certificates verify the same signatures.
fn is_renewal(new: &Certificate, old: &Certificate) -> bool {
    new.subject() == old.subject()
        && new.issuer() == old.issuer()
        && new.public_key() == old.public_key()
        && new.ski() == old.ski()
}
