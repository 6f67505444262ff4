//! The subject of an enrolled certificate.
//!
//! Contracts know a client by its subject and issuer (`getID()`), and store that id with accounts and
//! assets. The shims for Go and Node list the attributes in the certificate's order, and the shim for
//! Java also shows which of them share a set. So an identity must get the subject that Fabric CA would
//! give it, and an identity with a subject of Weft's first releases must keep that.

use weft_crypto::{CaError, Certificate, Csr, Name, der};

use crate::identity::Identity;
use crate::registry::Issued;

/// Content octets of the identifiers of X.520 attributes (2.5.4.x).
type Oid = [u8; 3];

const COMMON_NAME: Oid = [0x55, 0x04, 3];
const UNIT: Oid = [0x55, 0x04, 11];

/// An attribute that Fabric CA copies from the signing request.
struct Requested {
    oid: Oid,
    /// Fabric CA refuses a longer value (`lib/serverenroll.go`).
    max_bytes: usize,
}

const COUNTRY: Requested = Requested { oid: [0x55, 0x04, 6], max_bytes: 2 };
const PROVINCE: Requested = Requested { oid: [0x55, 0x04, 8], max_bytes: 128 };
const LOCALITY: Requested = Requested { oid: [0x55, 0x04, 7], max_bytes: 128 };
const ORGANIZATION: Requested = Requested { oid: [0x55, 0x04, 10], max_bytes: 64 };
const SERIAL_NUMBER: Requested = Requested { oid: [0x55, 0x04, 5], max_bytes: 64 };

/// Values that are copied for one attribute at most. Every transaction carries its creator's
/// certificate.
const MAX_VALUES: usize = 8;

/// The part of a subject that comes from the registry: type, affiliation and enrollment id.
pub(crate) fn registered_name(identity: &Identity) -> Name {
    let units = [identity.kind.as_str()].into_iter().chain(identity.affiliation.parts());
    Name { units: units.map(str::to_owned).collect(), ..Name::common(&identity.id) }
}

/// The encoded subject for an identity that has received the certificates `earlier`.
pub(crate) fn encode(name: &Name, request: &Csr, earlier: &[Issued]) -> Result<Vec<u8>, CaError> {
    let latest = earlier.iter().max_by_key(|issued| issued.expires);
    let latest = latest.map(|issued| Certificate::from_pem(&issued.pem)).transpose();
    if latest.map_err(CaError::Certificate)?.as_ref().is_some_and(has_plain_subject) {
        return name.to_der().map_err(CaError::Name);
    }
    Ok(as_fabric_ca(name, request))
}

/// Whether the subject has the form of Weft's first releases. Its UTF8Strings distinguish it from
/// Fabric CA's form even with a single unit, so the registry needs no record of the form.
fn has_plain_subject(certificate: &Certificate) -> bool {
    let common_name = certificate.subject_cn().unwrap_or_default();
    let name = Name { units: certificate.subject_ous().to_vec(), ..Name::common(common_name) };
    name.to_der().is_ok_and(|plain| plain == certificate.subject())
}

/// One set for each attribute, in the order of Go's `pkix.Name.ToRDNSequence`. DER sorts the values
/// of a set, shortest first: `OU=org1+OU=client+OU=department1`.
fn as_fabric_ca(name: &Name, request: &Csr) -> Vec<u8> {
    let copied = |attribute: Requested| (attribute.oid, attribute.values(request));
    // Go keeps one serial number, the last.
    let serial_number = Vec::from_iter(SERIAL_NUMBER.values(request).pop());
    let attributes = [
        copied(COUNTRY),
        copied(PROVINCE),
        copied(LOCALITY),
        copied(ORGANIZATION),
        (UNIT, name.units.clone()),
        (COMMON_NAME, vec![name.common_name.clone()]),
        (SERIAL_NUMBER.oid, serial_number),
    ];
    let present = attributes.iter().filter(|(_, values)| !values.is_empty());
    der::sequence(present.map(|(oid, values)| set(oid, values)))
}

fn set(oid: &Oid, values: &[String]) -> Vec<u8> {
    let member = |value: &String| {
        // Go's choice of type, which takes part in the sorting.
        let text = der::printable_string(value).unwrap_or_else(|| der::utf8_string(value));
        der::sequence([der::oid(oid), text])
    };
    der::set(values.iter().map(member).collect())
}

impl Requested {
    /// The request's values that a subject may have. A value such as `CN=admin` is left out: it would
    /// mislead the many contracts that search the id for `CN=`.
    fn values(&self, request: &Csr) -> Vec<String> {
        let is_harmless = |value: &String| {
            (1..=self.max_bytes).contains(&value.len())
                && !value.contains(|one: char| one == '=' || one.is_control())
        };
        request.subject_values(&self.oid).into_iter().filter(is_harmless).take(MAX_VALUES).collect()
    }
}

#[cfg(test)]
mod tests;
