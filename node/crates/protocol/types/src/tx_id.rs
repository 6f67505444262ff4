//! Transaction ids.

use std::{fmt, str::FromStr};

use weft_crypto::{Digest, Suite};

/// A transaction's id: the hash of its nonce and its creator, written as 64 lower-case hexadecimal
/// digits (Fabric: protoutil/proputils.go).
///
/// The hash covers the creator, so that no identity can claim the id of another's transaction; each
/// id commits at most once.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TxId(Digest);

/// A text that is not a transaction id, or not the expected one.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TxIdError {
    /// Not 64 lower-case hexadecimal digits.
    #[error("failed to read transaction id {text:?}: it must be 64 lower-case hexadecimal digits")]
    Malformed {
        /// The refused text, at most its first 80 characters.
        text: String,
    },
    /// The id does not match the nonce and the creator beside it.
    #[error("failed to check transaction id {found:?}: nonce and creator give {expected}")]
    Mismatch {
        /// The refused text, at most its first 80 characters.
        found: String,
        /// The right id.
        expected: TxId,
    },
    /// No suite's hash of the nonce and the creator is the id.
    #[error("failed to check transaction id {found:?}: it is not the hash of nonce and creator")]
    NoSuite {
        /// The refused text, at most its first 80 characters.
        found: String,
    },
}

impl TxId {
    /// The id of the transaction with this nonce and this creator (a serialized identity).
    #[must_use]
    pub fn compute(suite: Suite, nonce: &[u8], creator: &[u8]) -> Self {
        Self(suite.hash_parts([nonce, creator]))
    }

    /// Checks that `text` is the id of this nonce and this creator.
    ///
    /// # Errors
    /// [`TxIdError::Mismatch`].
    pub fn check(
        suite: Suite,
        text: &str,
        nonce: &[u8],
        creator: &[u8],
    ) -> Result<Self, TxIdError> {
        let expected = Self::compute(suite, nonce, creator);
        match Self::from_hex(text) {
            Ok(found) if found == expected => Ok(expected),
            _ => Err(TxIdError::Mismatch { found: shortened(text), expected }),
        }
    }

    /// The suite by which `text` is the id of this nonce and this creator.
    ///
    /// # Errors
    /// [`TxIdError::NoSuite`].
    pub fn suite(text: &str, nonce: &[u8], creator: &[u8]) -> Result<Suite, TxIdError> {
        let fits =
            |id| Suite::ALL.iter().find(|suite| Self::compute(**suite, nonce, creator) == id);
        let found = Self::from_hex(text).ok().and_then(fits);
        found.copied().ok_or_else(|| TxIdError::NoSuite { found: shortened(text) })
    }

    /// Reads the text form.
    ///
    /// # Errors
    /// [`TxIdError::Malformed`].
    pub fn from_hex(text: &str) -> Result<Self, TxIdError> {
        text.parse().map(Self).map_err(|_| TxIdError::Malformed { text: shortened(text) })
    }

    /// The id of these hash bytes.
    #[must_use]
    pub fn from_bytes(bytes: [u8; 32]) -> Self {
        Self(bytes.into())
    }

    /// The hash bytes.
    #[must_use]
    pub const fn as_bytes(&self) -> &[u8; 32] {
        self.0.as_bytes()
    }
}

/// Shortens a text, so that hostile ones cannot fill logs.
fn shortened(text: &str) -> String {
    text.chars().take(80).collect()
}

impl FromStr for TxId {
    type Err = TxIdError;

    fn from_str(text: &str) -> Result<Self, TxIdError> {
        Self::from_hex(text)
    }
}

impl fmt::Display for TxId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.0, f)
    }
}

impl fmt::Debug for TxId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "TxId({self})")
    }
}
