//! The interface of signing identities.

use bytes::Bytes;
use prost::Message as _;
use weft_crypto::{Certificate, Digest, Suite};
use weft_protos::common::SignatureHeader;
use weft_protos::msp::SerializedIdentity;

/// Length of generated nonces, in bytes (Fabric: protoutil/commonutils.go). Received ones may have
/// any length except 0.
pub const NONCE_LEN: usize = 24;

/// A number used once, from a cryptographic generator (`weft_crypto::random_bytes`).
pub type Nonce = [u8; NONCE_LEN];

/// An identity that can sign in its own name.
pub trait Signer: Send + Sync {
    /// The identity in headers: an encoded `msp.SerializedIdentity`.
    fn serialized_identity(&self) -> Bytes;

    /// The suite of the identity's key. That of a channel can be another one.
    ///
    /// By default each call reads it from the identity's certificate; an identity without a readable
    /// one has Fabric's suite.
    fn suite(&self) -> Suite {
        suite_of(self.serialized_identity()).unwrap_or(Suite::P256Sha256)
    }

    /// A signature over `message` (hashed by the signer's suite).
    ///
    /// # Errors
    /// [`SignError`] when the key cannot be used.
    fn sign(&self, message: &[u8]) -> Result<Bytes, SignError>;

    /// The key's random number for `input`, and its proof ([`weft_crypto::PublicKey::random`]).
    /// Only the orderers of channels that draw their leaders need it.
    ///
    /// # Errors
    /// [`SignError`] when the key cannot be used for that.
    fn prove(&self, input: &[u8]) -> Result<(Digest, Bytes), SignError> {
        let _ = input;
        Err(SignError::new("a random number", "this signer cannot prove one"))
    }
}

fn suite_of(serialized_identity: Bytes) -> Option<Suite> {
    let identity = SerializedIdentity::decode(serialized_identity).ok()?;
    let certificate = Certificate::from_pem(std::str::from_utf8(&identity.id_bytes).ok()?).ok()?;
    Some(certificate.public_key().suite())
}

/// A signature could not be made.
#[derive(Debug, thiserror::Error)]
#[error("failed to sign {what}")]
pub struct SignError {
    /// The kind of message.
    pub what: &'static str,
    /// The key's error.
    #[source]
    pub source: Box<dyn std::error::Error + Send + Sync>,
}

impl SignError {
    /// Wraps the error of the key.
    pub fn new(
        what: &'static str,
        source: impl Into<Box<dyn std::error::Error + Send + Sync>>,
    ) -> Self {
        Self { what, source: source.into() }
    }
}

/// The signature header that names `signer`.
#[must_use]
pub fn signature_header(signer: &dyn Signer, nonce: Nonce) -> SignatureHeader {
    SignatureHeader { creator: signer.serialized_identity(), nonce: Bytes::copy_from_slice(&nonce) }
}
