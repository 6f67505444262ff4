//! The CA by which a signer and its clients know each other. It issues nothing else, and no channel trusts
//! it. So it stays through rollovers, and no user of the organization reaches the signer.

use std::time::Duration;

use k8s_openapi::ByteString;
use weft_crypto::reference::SignerAccess;
use weft_crypto::{
    CaError, CaProfile, Certificate, CertificateAuthority, LeafProfile, LeafUsage, Name,
    PrivateKey, SubjectAltName, Validity,
};
use weft_types::Timestamp;

use super::{SecretData, text};
use crate::names::{Group, key, port};

/// Its certificates are never renewed: those of clients are in the Secrets of CAs, which are written once.
const LIFETIME: Duration = Duration::from_secs(100 * 365 * 24 * 3600);
/// The longest common name (RFC 5280, appendix A).
const LONGEST_NAME: usize = 64;

/// The CA of one group's signer.
#[derive(Clone, Debug)]
pub struct SignerCa {
    ca: CertificateAuthority,
    own: SignerAccess,
}

impl SignerCa {
    /// The data of a new Secret: the CA, and the signer's own certificate.
    ///
    /// # Errors
    /// [`CaError`] when the system has no random numbers.
    pub fn make(group: &Group, now: Timestamp) -> Result<SecretData, CaError> {
        let validity = Validity::starting(now, LIFETIME);
        let root = CaProfile { name: Name::common("signer CA"), validity, max_path_len: Some(0) };
        let ca =
            CertificateAuthority::new_root(PrivateKey::generate().map_err(CaError::Key)?, &root)?;
        let host = group.signer();
        let (certificate, key) = issue(&ca, &host, vec![SubjectAltName::host(&host)])?;
        let pem = |key: &PrivateKey| key.to_pkcs8_pem().map_err(CaError::Key);
        let files = [
            (key::CA_ROOT, ca.certificate().pem().into_bytes()),
            (key::ROOT_KEY, pem(ca.key())?.as_bytes().to_vec()),
            (key::TLS_CERT, certificate.pem().into_bytes()),
            (key::TLS_KEY, pem(&key)?.as_bytes().to_vec()),
        ];
        Ok(files.map(|(name, content)| (name.to_owned(), ByteString(content))).into())
    }

    /// Reads it from its Secret.
    ///
    /// # Errors
    /// [`CaError`] when the Secret is damaged.
    pub fn read(group: &Group, data: &SecretData) -> Result<Self, CaError> {
        let part = |name| text(data, name).unwrap_or_default();
        let ca = CertificateAuthority::from_pem(part(key::CA_ROOT), part(key::ROOT_KEY))?;
        let own = SignerAccess {
            // Without a namespace, because a restore may bring the references into another one.
            address: format!("{}:{}", group.signer(), port::SIGNER),
            root: ca.certificate().clone(),
            certificate: Certificate::from_pem(part(key::TLS_CERT))
                .map_err(CaError::Certificate)?,
            key: PrivateKey::from_pkcs8_pem(part(key::TLS_KEY)).map_err(CaError::Key)?,
        };
        Ok(Self { ca, own })
    }

    /// The signer's own certificate as that of a client. Its key at the signer serves only for checks.
    pub fn own_access(&self) -> &SignerAccess {
        &self.own
    }

    /// Admits a new client. Its key at the signer is named after `holder`.
    ///
    /// # Errors
    /// [`CaError`] when the system has no random numbers.
    pub fn admit(&self, holder: &str) -> Result<SignerAccess, CaError> {
        let (certificate, key) = issue(&self.ca, holder, Vec::new())?;
        Ok(SignerAccess { certificate, key, ..self.own.clone() })
    }
}

fn issue(
    ca: &CertificateAuthority,
    name: &str,
    sans: Vec<SubjectAltName>,
) -> Result<(Certificate, PrivateKey), CaError> {
    let root = ca.certificate();
    let profile = LeafProfile {
        name: Name::common(format!("{name:.LONGEST_NAME$}")),
        sans,
        usage: LeafUsage::Tls,
        validity: Validity { not_before: root.not_before(), not_after: root.not_after() },
        attributes: Vec::new(),
    };
    let key = PrivateKey::generate().map_err(CaError::Key)?;
    Ok((ca.issue(key.public_key(), &profile)?, key))
}
