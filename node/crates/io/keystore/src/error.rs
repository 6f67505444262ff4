//! Errors of keys and their holders.

use std::path::PathBuf;

use weft_crypto::{KeyError, SignError};
use weft_keyfile::KeyFileError;
use weft_rpc::tls::TlsError;

/// A key cannot be used. No variant holds a PIN.
#[derive(Debug, thiserror::Error)]
pub enum KeystoreError {
    /// A file cannot be read or decrypted.
    #[error(transparent)]
    File(#[from] KeyFileError),
    /// A file of wrapping keys holds something else, or nothing.
    #[error("line {line} is neither a key of 32 or more hexadecimal digits nor a pkcs11: URI")]
    WrappingKey {
        /// From 1.
        line: usize,
    },
    /// The key itself is unusable.
    #[error(transparent)]
    Key(#[from] KeyError),
    /// The URI is malformed or incomplete.
    #[error("failed to read the URI of a key: {0}")]
    Uri(String),
    /// The token's module failed.
    #[error("failed to use a PKCS#11 token: {0}")]
    Token(String),
    /// The token refused the PIN.
    #[error("failed to log in with the PIN in {}; it is not tried again, lest the token lock itself", .0.display())]
    Pin(PathBuf),
    /// The certificates for the signer are unusable.
    #[error("failed to set up TLS for a remote signer or for Vault")]
    Tls(#[from] TlsError),
    /// Vault did not answer, or refused.
    #[error("failed to use Vault at {address}: {reason}")]
    Vault {
        /// Its URL.
        address: String,
        /// What happened.
        reason: String,
    },
    /// The signer did not answer, or refused.
    #[error("failed to use the signer at {address}: {reason}")]
    Remote {
        /// `host:port`.
        address: String,
        /// What happened.
        reason: String,
    },
}

impl From<cryptoki::error::Error> for KeystoreError {
    fn from(error: cryptoki::error::Error) -> Self {
        Self::Token(match error {
            // The library's own text is a paragraph of the standard.
            cryptoki::error::Error::Pkcs11(code, function) => format!("{function:?}: {code:?}"),
            other => other.to_string(),
        })
    }
}

impl From<KeystoreError> for SignError {
    fn from(error: KeystoreError) -> Self {
        Self::Holder(weft_base::report(&error))
    }
}

impl From<KeystoreError> for KeyError {
    fn from(error: KeystoreError) -> Self {
        Self::Holder(weft_base::report(&error))
    }
}
