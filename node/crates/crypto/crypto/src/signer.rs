//! What signs and what verifies, and their errors.

use zeroize::Zeroizing;

use crate::{digest::Digest, pem::PemError, scheme::Scheme};

/// Which of the two valid signatures of a message, (r, s) and (r, n − s), are accepted. It concerns
/// ECDSA alone: a signature of SM2 or Ed25519 has no second form that others could compute.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Malleability {
    /// Only the one with the smaller s. The rule for all signatures on the ledger (Fabric:
    /// bccsp/utils/ecdsa.go), because it makes a signature's bytes unique.
    Refuse,
    /// Both. The rule for certificates, requests and revocation lists: common tools write either.
    Accept,
}

/// The holder of a private key: this process, a hardware token, another machine. It is used through
/// [`PrivateKey`](crate::PrivateKey).
pub trait Signer: Send + Sync {
    /// Signs `message`. A signature of ECDSA or SM2 is DER, with either s.
    ///
    /// # Errors
    /// [`SignError`].
    fn sign(&self, scheme: Scheme, message: &[u8]) -> Result<Vec<u8>, SignError>;

    /// The output of the key's verifiable random function for an input, with a proof.
    ///
    /// # Errors
    /// [`SignError::NoRandomFunction`] by default.
    fn prove(&self, _input: &[u8]) -> Result<(Digest, Vec<u8>), SignError> {
        Err(SignError::NoRandomFunction)
    }

    /// The key as a PKCS#8 PrivateKeyInfo.
    ///
    /// # Errors
    /// [`KeyError::NotExportable`] by default.
    fn to_pkcs8(&self) -> Result<Zeroizing<Vec<u8>>, KeyError> {
        Err(KeyError::NotExportable)
    }

    /// The text by which another process finds a key that cannot be exported. None by default.
    fn reference(&self) -> Option<Zeroizing<String>> {
        None
    }
}

/// A key in memory, and its public key's bits in a SubjectPublicKeyInfo.
pub(crate) type KeyPair = (Box<dyn Signer>, Vec<u8>);

/// A public key, parsed once.
pub(crate) trait Verifier: Send + Sync {
    /// Checks `signature` over `message`.
    fn verify(
        &self,
        scheme: Scheme,
        message: &[u8],
        signature: &[u8],
        malleability: Malleability,
    ) -> Result<(), SignatureError>;

    /// A signature of the ledger in the form in which the key's table can accept it, if there is one.
    fn for_table(
        &self,
        _signature: &[u8],
    ) -> Option<(&weft_curve::EcdsaKey, p256::ecdsa::Signature)> {
        None
    }

    /// The output of the key's verifiable random function for an input, if the proof is valid.
    fn random(&self, _input: &[u8], _proof: &[u8]) -> Result<Digest, SignatureError> {
        Err(SignatureError::Mismatch)
    }
}

/// A key could not be made, read or written.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum KeyError {
    /// The text around the key is not PEM.
    #[error("failed to read a key")]
    Pem(#[source] PemError),
    /// The key is encrypted; keys are kept in plain files with tight permissions.
    #[error("failed to read a private key: it is encrypted")]
    Encrypted,
    /// The bytes are not a private key of a known suite.
    #[error("failed to read a private key: {reason}")]
    Private {
        /// The parser's message.
        reason: String,
    },
    /// The bytes are not a public key of a known suite.
    #[error("failed to read a public key: {reason}")]
    Public {
        /// The parser's message.
        reason: String,
    },
    /// The public key is of an algorithm that no suite has.
    #[error("failed to read a public key: algorithm {oid} is not supported")]
    Algorithm {
        /// Dotted object identifier of the key's algorithm.
        oid: String,
    },
    /// No key could be generated.
    #[error("failed to generate a key")]
    Generate,
    /// The key could not be written.
    #[error("failed to encode a private key")]
    Encode,
    /// The key is in a token or on another machine.
    #[error("failed to export a private key: it does not leave its holder")]
    NotExportable,
    /// The token or machine that should hold the key cannot be used.
    #[error("{0}")]
    Holder(String),
}

/// A signature could not be made.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SignError {
    /// The signature algorithm failed (no randomness, or an unusable key).
    #[error("failed to sign")]
    Failed,
    /// The token or the machine that holds the key did not sign.
    #[error("failed to sign: {0}")]
    Holder(String),
    /// The key has no verifiable random function.
    #[error(
        "failed to draw a random number: that takes a key of P-256 or SM2 outside of a PKCS#11 token"
    )]
    NoRandomFunction,
    /// The key is of RSA, and the signature is for the ledger.
    #[error("failed to sign: RSA keys serve CAs and TLS only; sign with a key of P-256")]
    Rsa,
}

/// A signature is invalid.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum SignatureError {
    /// The signature is not DER of two numbers within the curve's order.
    #[error("failed to verify a signature: it is malformed")]
    Malformed,
    /// The signature's second number is in the upper half (Fabric: bccsp/utils/ecdsa.go).
    #[error("failed to verify a signature: s is above half the order of the curve")]
    HighS,
    /// The signature is of SM2 with the empty identifier, which OpenSSL takes by default.
    #[error(
        "failed to verify a signature: its SM2 identifier is empty, not 1234567812345678; \
         sign again, in openssl with `-sigopt distid:1234567812345678`"
    )]
    EmptyId,
    /// The key is of RSA, and the signature is for the ledger (Fabric: bccsp/sw has no verifier).
    #[error("failed to verify a signature: RSA keys serve CAs and TLS only; sign with P-256")]
    Rsa,
    /// The signature is of another key or another message.
    #[error("failed to verify a signature: it does not match the key and the message")]
    Mismatch,
}
