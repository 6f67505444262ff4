//! What goes into the Secrets and ConfigMaps of CAs, nodes and users. Pure, except that a
//! [signer](KeyService) may hold the keys.
//!
//! [`ca`] reads, checks and makes the two CAs of a group; [`issue`] issues what its nodes and users
//! need. [`external`] takes the place of both where others run the CAs.
//!
//! For each group: check both CA Secrets ([`ca::decide`]), create missing ones, record the
//! fingerprints, combine both CAs ([`CaPair::new`]), publish the MSP without keys
//! ([`weft_model::bundle`]), then issue and renew each identity ([`CaPair::ensure`]).
//!
//! Renewal of a CA: channels pin the *certificates* of CAs, while the certificates that a CA issued
//! verify by its *name and key*. So a CA Secret with another certificate than the recorded one is
//! refused ([`ca::CaError::Altered`]), unless it is the recorded CA's own renewal: same subject,
//! issuer, key and key identifier as the certificate of that fingerprint in the published bundle.
//! Then it is taken over ([`ca::Decision::Renewed`]). The earlier certificate stays in the MSP
//! [nearly until it expires](weft_model::pki::renewal), and identities that are older than the new
//! certificate are issued again with their keys.

mod announcement;
pub mod ca;
mod error;
pub mod external;
pub mod issue;
mod leak;
mod pair;
mod place;
mod record;
mod signer_ca;
mod stored;
pub mod turn;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use k8s_openapi::ByteString;
use weft_crypto::Suite;

pub use announcement::announced;
pub use ca::{Ca, CaError, Decision, Held, Made, Origin};
pub use error::IdentityError;
pub use external::ExternalCas;
pub use issue::Hold;
pub use pair::CaPair;
pub use place::{KeyPlace, KeyService};
pub use record::{holding, register};
pub use signer_ca::SignerCa;
pub use stored::{Ensured, Issued};

use crate::names::key;

/// The data of a Secret. It may hold keys: it is never shown.
pub type SecretData = BTreeMap<String, ByteString>;

/// The public parts of an identity Secret, in the order of their keys.
const PUBLIC_KEYS: [&str; 9] = [
    key::ADMIN_CERTS,
    key::CA_CERTS,
    key::SIGN_CERT,
    key::CONFIG,
    key::CRLS,
    key::INTERMEDIATE_CERTS,
    key::TLS_CERT,
    key::TLS_CA_CERTS,
    key::TLS_INTERMEDIATE_CERTS,
];

/// Hash over the public parts of an identity Secret, hexadecimal: it changes whenever a node has
/// something new to read, and reveals nothing about keys.
pub fn hash(data: &SecretData) -> String {
    let mut hasher = Suite::P256Sha256.hasher();
    for name in PUBLIC_KEYS {
        let Some(value) = data.get(name) else { continue };
        for part in [name.as_bytes(), value.0.as_slice()] {
            hasher.update(&(part.len() as u64).to_be_bytes());
            hasher.update(part);
        }
    }
    hasher.finish().to_string()
}

/// The value of a key as text; `None` when it is not there or not text.
fn text<'a>(data: &'a SecretData, key: &str) -> Option<&'a str> {
    std::str::from_utf8(&data.get(key)?.0).ok()
}
