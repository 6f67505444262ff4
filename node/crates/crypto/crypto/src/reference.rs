//! One line that takes the place of a key at a remote signer, and needs no other file:
//!
//! ```text
//! signer-key:org1-signer:7060;PUBLIC;ROOT;CERTIFICATE;KEY
//! ```
//!
//! The parts after the address are DER in hexadecimal. They are not PEM, so that no program mistakes the
//! client's TLS key for the signing key.

use zeroize::Zeroizing;

use crate::{Certificate, KeyError, PrivateKey, PublicKey};

const SCHEME: &str = "signer-key:";

/// How one client reaches a signer.
#[derive(Clone, Debug)]
pub struct SignerAccess {
    /// `host:port`. The signer's certificate has this host.
    pub address: String,
    /// The CA of the signer's certificate.
    pub root: Certificate,
    /// The client's TLS certificate.
    pub certificate: Certificate,
    /// The key of that certificate.
    pub key: PrivateKey,
}

/// The key that a signer has created for one client. Whoever has the reference and reaches the signer
/// can sign.
#[derive(Clone, Debug)]
pub struct KeyReference {
    /// The client.
    pub access: SignerAccess,
    /// The public half, so that a process starts while the signer is away.
    pub public: PublicKey,
}

impl KeyReference {
    /// Whether the content of a key file is meant as a reference.
    #[must_use]
    pub fn is_in(content: &[u8]) -> bool {
        content.trim_ascii_start().starts_with(SCHEME.as_bytes())
    }

    /// Reads the content of a key file; `None` if it is no reference.
    ///
    /// # Errors
    /// [`KeyError::Private`] if the reference is damaged.
    pub fn parse(text: &str) -> Result<Option<Self>, KeyError> {
        let damaged = || KeyError::Private { reason: "its reference is damaged".to_owned() };
        let parts = text.trim().strip_prefix(SCHEME);
        parts.map(|parts| Self::from_parts(parts).ok_or_else(damaged)).transpose()
    }

    fn from_parts(parts: &str) -> Option<Self> {
        let [address, public, root, certificate, key] = parts.split(';').collect::<Vec<_>>()[..]
        else {
            return None;
        };
        let der = |digits| hex::decode(digits).ok().map(Zeroizing::new);
        let access = SignerAccess {
            address: address.to_owned(),
            root: Certificate::from_der(&der(root)?).ok()?,
            certificate: Certificate::from_der(&der(certificate)?).ok()?,
            key: PrivateKey::from_der(&der(key)?).ok()?,
        };
        Some(Self { access, public: PublicKey::from_spki_der(&der(public)?).ok()? })
    }

    /// The content of the key file.
    ///
    /// # Errors
    /// [`KeyError`] if the client's TLS key cannot be exported.
    pub fn to_text(&self) -> Result<Zeroizing<String>, KeyError> {
        let SignerAccess { address, root, certificate, key } = &self.access;
        let public_parts = [self.public.spki_der(), root.der(), certificate.der()].map(hex::encode);
        let key = Zeroizing::new(hex::encode(key.to_pkcs8_der()?));
        Ok(Zeroizing::new(format!("{SCHEME}{address};{};{}\n", public_parts.join(";"), *key)))
    }
}
