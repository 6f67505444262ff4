//! An identity read back from its Secret, to sign requests and to show on connections.

use std::sync::Arc;

use weft_converge::Actor;
use weft_crypto::{Certificate, CertificateError, KeyError};
use weft_msp::{SigningIdentity, SigningIdentityError};
use weft_objects::identity::{KeyPlace, SecretData};
use weft_objects::names::key;
use weft_rpc::tls::{TlsError, TlsIdentity};
use weft_types::MspId;

/// Why an identity Secret cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum ActorError {
    /// A part is missing.
    #[error("failed to read the identity in Secret {secret}: it has no {key}")]
    NoKey {
        /// Name of the Secret.
        secret: String,
        /// The key of its data.
        key: &'static str,
    },
    /// A part is not text.
    #[error("failed to read the identity in Secret {secret}: {key} is not UTF-8 text")]
    NotText {
        /// Name of the Secret.
        secret: String,
        /// The key of its data.
        key: &'static str,
    },
    /// A certificate cannot be read.
    #[error("failed to read {key} of Secret {secret}")]
    Certificate {
        /// Name of the Secret.
        secret: String,
        /// The key of its data.
        key: &'static str,
        /// What is wrong.
        #[source]
        source: CertificateError,
    },
    /// The signing key cannot be read.
    #[error("failed to read {} of Secret {secret}", key::SIGN_KEY)]
    Key {
        /// Name of the Secret.
        secret: String,
        /// What is wrong.
        #[source]
        source: KeyError,
    },
    /// The signing key is not that of the certificate.
    #[error("failed to sign with the identity in Secret {secret}")]
    Signer {
        /// Name of the Secret.
        secret: String,
        /// What is wrong.
        #[source]
        source: SigningIdentityError,
    },
    /// The TLS certificate and key cannot be used.
    #[error("failed to connect with the identity in Secret {secret}")]
    Tls {
        /// Name of the Secret.
        secret: String,
        /// What is wrong.
        #[source]
        source: TlsError,
    },
}

/// Reads the identity in the Secret of that name.
///
/// # Errors
/// [`ActorError`] names the Secret and the key of its data.
pub fn read(
    secret: &str,
    data: &SecretData,
    msp_id: &MspId,
    place: &KeyPlace,
) -> Result<Actor, ActorError> {
    let source = Source { secret, data };
    Ok(Actor { signer: Arc::new(source.signer(msp_id, place)?), tls: source.tls()? })
}

struct Source<'a> {
    secret: &'a str,
    data: &'a SecretData,
}

impl<'a> Source<'a> {
    fn secret(&self) -> String {
        self.secret.to_owned()
    }

    fn text(&self, key: &'static str) -> Result<&'a str, ActorError> {
        let missing = || ActorError::NoKey { secret: self.secret(), key };
        let value = self.data.get(key).ok_or_else(missing)?;
        std::str::from_utf8(&value.0)
            .map_err(|_| ActorError::NotText { secret: self.secret(), key })
    }

    fn certificate(&self, key: &'static str) -> Result<Certificate, ActorError> {
        Certificate::from_pem(self.text(key)?).map_err(|source| ActorError::Certificate {
            secret: self.secret(),
            key,
            source,
        })
    }

    fn signer(&self, msp_id: &MspId, place: &KeyPlace) -> Result<SigningIdentity, ActorError> {
        let certificate = self.certificate(key::SIGN_CERT)?;
        let private = place
            .read(self.text(key::SIGN_KEY)?)
            .map_err(|source| ActorError::Key { secret: self.secret(), source })?;
        SigningIdentity::new(msp_id.clone(), certificate, private)
            .map_err(|source| ActorError::Signer { secret: self.secret(), source })
    }

    fn tls(&self) -> Result<TlsIdentity, ActorError> {
        let cert = self.text(key::TLS_CERT)?;
        let private = self.text(key::TLS_KEY)?;
        let origin = format!("Secret {}", self.secret);
        TlsIdentity::from_pem(cert.as_bytes(), private.as_bytes(), &origin)
            .map_err(|source| ActorError::Tls { secret: self.secret(), source })
    }
}

#[cfg(test)]
#[path = "actor_tests.rs"]
mod tests;
