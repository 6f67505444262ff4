//! Revoked serial numbers, by the CA that issued them.
//!
//! A list belongs to the CAs that have its issuer's name and whose key verifies its signature (RFC
//! 5280, 6.3.3); a list that no CA signed has no effect. A certificate counts as revoked as soon as
//! the list is part of the MSP; dates within the list are ignored.
//!
//! Deviation: Fabric applies a list only where its authority key identifier equals the CA's subject
//! key identifier (msp/mspimplvalidate.go, `validateCertAgainstChain`), so that a list with another
//! identifier silently revokes nothing. Here the identifier only has to be present, as Fabric
//! refuses every identity of an MSP with a list that has none.

use std::collections::BTreeSet;

use weft_crypto::{Certificate, Crl, CrlError};

use crate::chain::Cas;

/// A revocation list cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum RevocationError {
    #[error("failed to read it")]
    Crl(#[source] CrlError),
    #[error("it has no authority key identifier")]
    NoKeyIdentifier,
}

/// Reads a list from PEM or DER.
pub(crate) fn parse(bytes: &[u8]) -> Result<Crl, RevocationError> {
    let crl = match std::str::from_utf8(bytes) {
        Ok(text) if text.contains("-----BEGIN") => Crl::from_pem(text),
        _ => Crl::from_der(bytes),
    };
    let crl = crl.map_err(RevocationError::Crl)?;
    if crl.aki().is_none() {
        return Err(RevocationError::NoKeyIdentifier);
    }
    Ok(crl)
}

/// The certificates that the lists of an MSP revoke.
#[derive(Debug, Default)]
pub(crate) struct Revocations {
    /// Serial numbers, by the index of the CA.
    serials: Vec<BTreeSet<Vec<u8>>>,
}

impl Revocations {
    pub(crate) fn new(cas: &Cas, lists: &[Crl]) -> Self {
        let of = |ca: &Certificate| {
            let signed = lists.iter().filter(|crl| crl.verify_signed_by(ca).is_ok());
            signed.flat_map(|crl| crl.entries().keys().cloned()).collect()
        };
        Self { serials: cas.iter().map(|a| of(&a.certificate)).collect() }
    }

    /// Whether the CA at `issuer` revoked `certificate`.
    pub(crate) fn contain(&self, issuer: usize, certificate: &Certificate) -> bool {
        self.serials.get(issuer).is_some_and(|serials| serials.contains(certificate.serial()))
    }
}

/// The lists that one of `cas` signed, each with it.
pub(crate) fn signed_by<'a>(
    cas: impl Iterator<Item = &'a Certificate>,
    lists: &[Crl],
) -> Vec<(Certificate, Crl)> {
    let pairs = cas.flat_map(|ca| lists.iter().map(move |list| (ca, list)));
    let signed = pairs.filter(|(ca, list)| list.verify_signed_by(ca).is_ok());
    signed.map(|(ca, list)| (ca.clone(), list.clone())).collect()
}

/// A serial number as tools print it.
pub(crate) fn serial_text(certificate: &Certificate) -> String {
    hex::encode(certificate.serial())
}
