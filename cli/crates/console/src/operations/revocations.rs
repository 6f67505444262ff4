//! The serial numbers that a config revokes. As in an MSP, a list counts only for a CA of the same
//! organization that signed it. Pure.

use std::collections::BTreeMap;

use weft_config::Bundle;
use weft_crypto::{Certificate, Crl};

/// An MSP id, the name of a CA, and a serial number.
type Listed = (String, Vec<u8>, Vec<u8>);

/// The revoked serial numbers, each with the CAs that revoked it.
pub(super) struct Revocations(BTreeMap<Listed, Vec<Certificate>>);

/// One revoked serial number.
#[derive(Clone)]
pub(super) struct Entry {
    pub msp_id: String,
    pub issuer: Certificate,
    pub serial: Vec<u8>,
}

impl Revocations {
    pub(super) fn of(bundle: &Bundle) -> Self {
        let mut all = BTreeMap::<Listed, Vec<Certificate>>::new();
        for organization in bundle.organizations() {
            let msp_id = organization.msp_id.as_str();
            let Some(msp) = bundle.msps().get(msp_id) else { continue };
            for list in organization.msp.revocation_list.iter().filter_map(|list| read(list)) {
                for ca in msp.cas() {
                    for serial in serials(&list, ca) {
                        let listed = (msp_id.to_owned(), ca.subject().to_vec(), serial.clone());
                        let issuers = all.entry(listed).or_default();
                        if !issuers.iter().any(|known| has_same_key(known, ca)) {
                            issuers.push(ca.clone());
                        }
                    }
                }
            }
        }
        Self(all)
    }

    pub(super) fn contain(&self, msp_id: &str, certificate: &Certificate) -> bool {
        let listed =
            (msp_id.to_owned(), certificate.issuer().to_vec(), certificate.serial().to_vec());
        self.0.get(&listed).into_iter().flatten().any(|ca| certificate.verify_signed_by(ca).is_ok())
    }

    /// Whether any CA of an organization lists a serial number.
    pub(super) fn list(&self, msp_id: &str, serial: &[u8]) -> bool {
        self.0.keys().any(|(owner, _, listed)| listed == serial && owner == msp_id)
    }

    /// Those that `other` lacks.
    pub(super) fn beyond(&self, other: &Self) -> Vec<Entry> {
        let mut found = Vec::new();
        for (listed, issuers) in &self.0 {
            let others = other.0.get(listed).map_or(&[][..], Vec::as_slice);
            let new = issuers.iter().filter(|ca| !others.iter().any(|old| has_same_key(old, ca)));
            found.extend(new.map(|issuer| Entry {
                msp_id: listed.0.clone(),
                issuer: issuer.clone(),
                serial: listed.2.clone(),
            }));
        }
        found
    }
}

impl Entry {
    pub(super) fn names(&self, certificate: &Certificate) -> bool {
        certificate.serial() == self.serial && certificate.verify_signed_by(&self.issuer).is_ok()
    }

    /// Whether a config has the CA that revoked it.
    pub(super) fn has_issuer_in(&self, bundle: &Bundle) -> bool {
        let msp = bundle.msps().get(&self.msp_id);
        msp.is_some_and(|msp| msp.cas().any(|ca| has_same_key(ca, &self.issuer)))
    }
}

/// A certificate's common name, or else its whole subject.
pub(super) fn name_of(certificate: &Certificate) -> String {
    certificate.subject_cn().unwrap_or(certificate.subject_text()).to_owned()
}

/// A CA stays the same when its certificate is renewed.
fn has_same_key(one: &Certificate, other: &Certificate) -> bool {
    one.public_key() == other.public_key()
}

fn read(bytes: &[u8]) -> Option<Crl> {
    Crl::read_as_fabric(bytes).ok()
}

/// What loses its access, whatever the channel's rules of validation.
fn serials<'a>(list: &'a Crl, ca: &Certificate) -> Vec<&'a Vec<u8>> {
    match list.verify_signature(ca) {
        Ok(()) => list.positive_serials().collect(),
        Err(_) => Vec::new(),
    }
}
