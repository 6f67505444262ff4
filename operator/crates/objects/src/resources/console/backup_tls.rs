//! The certificate with which a console and the operator know each other at the port for copies.
//!
//! Both use the same one, of a CA that issues no other and whose key is not kept. So no member of the
//! organization can read the records, and an organization whose CAs others run need issue nothing.

use std::time::Duration;

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use weft_crypto::{
    CaError, CaProfile, CertificateAuthority, LeafProfile, LeafUsage, Name, PrivateKey,
    SubjectAltName, Validity,
};
use weft_types::Timestamp;

use super::Console;
use crate::names::{Group, key};

/// The name in the certificate. Pods are dialled by their addresses.
pub const SERVER_NAME: &str = "console.weft.invalid";

/// It is never renewed. Deleting the Secret replaces it.
const LIFETIME: Duration = Duration::from_secs(50 * 365 * 24 * 3600);

/// A Secret with a new key.
///
/// # Errors
/// [`CaError`] when the system has no random numbers.
pub fn secret(console: &Console<'_>, now: Timestamp) -> Result<Secret, CaError> {
    let validity = Validity::starting(now, LIFETIME);
    let root = CaProfile { name: Name::common("console backups"), validity, max_path_len: Some(0) };
    let ca = CertificateAuthority::new_root(PrivateKey::generate().map_err(CaError::Key)?, &root)?;
    let leaf = LeafProfile {
        name: Name::common(SERVER_NAME),
        sans: vec![SubjectAltName::host(SERVER_NAME)],
        usage: LeafUsage::Tls,
        validity,
        attributes: Vec::new(),
    };
    let private_key = PrivateKey::generate().map_err(CaError::Key)?;
    let certificate = ca.issue(private_key.public_key(), &leaf)?;
    let files = [
        (key::CA_ROOT, ca.certificate().pem().as_bytes().to_vec()),
        (key::TLS_CERT, certificate.pem().as_bytes().to_vec()),
        (key::TLS_KEY, private_key.to_pkcs8_pem().map_err(CaError::Key)?.as_bytes().to_vec()),
    ];
    Ok(Secret {
        metadata: console.meta(Group::console_backup_tls),
        data: Some(files.map(|(name, pem)| (name.to_owned(), ByteString(pem))).into()),
        ..Secret::default()
    })
}
