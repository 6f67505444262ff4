//! The revocation lists of an organization.
//!
//! Each of its CAs lists all revoked serial numbers, whichever CA issued them: they are random, so
//! nobody needs to know. The lists are the record; a number never leaves them.

use std::collections::BTreeMap;

use weft_crypto::{Certificate, Crl, CrlEntry, RevokedCertificate};
use weft_types::Timestamp;

use super::chain::{CaChain, CaFault};

/// The most certificates that a CA server revokes. During a roll-over four lists share one Secret,
/// which has a limit of 1 MiB.
pub const MAX_REVOKED: usize = 3600;

/// A certificate's number as `spec.ca.revoked` takes it.
pub fn serial_of(certificate: &Certificate) -> String {
    hex::encode(certificate.serial())
}

/// A holder's earlier certificates. They stay valid until they expire, so revoking the holder has to
/// revoke them too. As text, each has a line: its serial number, and its end in seconds since 1970.
#[derive(Debug)]
pub struct Replaced(BTreeMap<String, i64>);

impl Replaced {
    /// The name of the text in the holder's folder or Secret.
    pub const FILE: &str = "replaced.txt";

    /// From its text. Other lines are left out: they must not stop a renewal.
    pub fn read(text: Option<&str>) -> Replaced {
        let entry = |line: &str| {
            let (serial, end) = line.split_once(' ')?;
            Some((hex::encode(number(serial)?), end.parse().ok()?))
        };
        Replaced(text.unwrap_or_default().lines().filter_map(entry).collect())
    }

    /// Adds one, and forgets those that have expired.
    pub fn add(&mut self, certificate: &Certificate, now: Timestamp) {
        self.0.insert(serial_of(certificate), certificate.not_after().seconds());
        self.0.retain(|_, end| *end >= now.seconds());
    }

    /// Their numbers.
    pub fn serials(self) -> impl Iterator<Item = String> {
        self.0.into_keys()
    }

    /// Its text.
    pub fn text(&self) -> String {
        self.0.iter().map(|(serial, end)| format!("{serial} {end}\n")).collect()
    }
}

/// Whether one of the lists has its number. The issuer does not count: after a roll-over the lists of
/// the new CAs are all that is left, and a revoked key must not get a certificate of theirs.
pub fn is_revoked(lists: &[Crl], certificate: &Certificate) -> bool {
    lists.iter().any(|list| list.entry(certificate.serial()).is_some())
}

/// The same for a number as [`serial_of`] writes it.
pub fn is_serial_revoked(lists: &[Crl], serial: &str) -> bool {
    number(serial).is_some_and(|serial| lists.iter().any(|list| list.entry(&serial).is_some()))
}

/// The list of each CA: `serials`, and what those of the `known` lists have that one of `cas` signed.
/// The first known list that is complete is kept, as each new one costs a config update.
///
/// # Errors
/// [`CaFault`] for a CA that cannot revoke.
pub fn revocation_lists<'a>(
    cas: impl IntoIterator<Item = &'a CaChain>,
    known: &[Crl],
    serials: &[String],
    now: Timestamp,
) -> Result<Vec<Crl>, CaFault> {
    let cas: BTreeMap<_, _> =
        cas.into_iter().map(|ca| (ca.certificate().fingerprint(), ca)).collect();
    let signed_by = |ca: &'a CaChain| {
        known.iter().filter(|list| list.verify_signed_by(ca.certificate()).is_ok())
    };
    let new = CrlEntry { revoked_at: now, reason: None };
    let mut all: BTreeMap<_, _> =
        serials.iter().filter_map(|text| Some((number(text)?, new))).collect();
    all.extend(cas.values().copied().flat_map(signed_by).flat_map(|list| list.entries().clone()));
    if all.is_empty() {
        return Ok(Vec::new());
    }
    let list_of = |ca| match signed_by(ca).find(|list| list.entries().keys().eq(all.keys())) {
        Some(complete) => Ok(complete.clone()),
        None => sign(ca, &all, now),
    };
    cas.into_values().map(list_of).collect()
}

fn number(text: &str) -> Option<Vec<u8>> {
    let digits = text.trim_start_matches('0');
    hex::decode(format!("{digits:0>width$}", width = digits.len().next_multiple_of(2).max(2))).ok()
}

fn sign(
    ca: &CaChain,
    entries: &BTreeMap<Vec<u8>, CrlEntry>,
    now: Timestamp,
) -> Result<Crl, CaFault> {
    let revoked = |(serial, CrlEntry { revoked_at, reason })| RevokedCertificate {
        serial,
        revoked_at,
        reason,
    };
    let entries: Vec<_> = entries.clone().into_iter().map(revoked).collect();
    let number = u64::try_from(now.unix_nanos()).unwrap_or_default();
    let list = ca.issuer().issue_crl(&entries, number, now, ca.certificate().not_after());
    let list = list.map_err(CaFault::Unusable)?;
    list.verify_signed_by(ca.certificate()).map_err(CaFault::Revocation)?;
    Ok(list)
}

#[cfg(test)]
mod tests {
    use weft_testkit::clock::NOW;
    use weft_testkit::org::authority;

    use super::*;

    #[test]
    fn the_longest_lists_of_a_roll_over_fit_a_secret() {
        let entry = CrlEntry { revoked_at: NOW, reason: Some(1) };
        let serial = |number: usize| ((1 << 126) | number as u128).to_be_bytes().to_vec();
        let entries = (0..MAX_REVOKED).map(|number| (serial(number), entry)).collect();
        let list = sign(&CaChain::from(authority("ca")), &entries, NOW).unwrap();
        let for_certificates = 64 * 1024;
        assert!(4 * list.pem().len() + for_certificates < 1024 * 1024);
    }

    #[test]
    fn lists_only_grow_and_only_by_what_an_own_ca_signed() {
        let [ca, tls, impostor] = ["ca", "tls", "ca"].map(|name| CaChain::from(authority(name)));
        let lists = |known: &[Crl], serials: &[String]| {
            revocation_lists([&ca, &tls], known, serials, NOW).unwrap()
        };
        assert_eq!(lists(&[], &[]), []);
        let first = lists(&[], &["00A01".into()]);
        assert_eq!(lists(&first, &[]), first);
        assert_eq!(lists(&first, &["a01".into()]), first);

        let by = |ca, serial: &str| revocation_lists([ca], &[], &[serial.into()], NOW).unwrap();
        let grown = lists(&[first, by(&ca, "2"), by(&impostor, "3")].concat(), &[]);
        let numbers = grown.iter().flat_map(|list| list.entries().keys().map(hex::encode));
        assert_eq!(numbers.collect::<Vec<_>>(), ["02", "0a01", "02", "0a01"]);
    }
}
