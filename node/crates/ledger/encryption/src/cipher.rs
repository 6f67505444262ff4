//! Authenticated encryption of any number of messages under one secret, and tags of names.

use std::sync::Arc;

use bytes::Bytes;
use weft_crypto::{RandomError, Suite, random_bytes};
use weft_ledger::kv::{Column, KvError};

use crate::secret::{Mac, Secret, Tag};

/// Random bytes of each message. Two of 2⁶⁴ messages have the same with a probability of 2⁻⁶⁵.
type Salt = [u8; 24];

/// What is derived from the secret. It is the first byte of HMAC's input, so that no use yields the
/// output of another.
#[derive(Clone, Copy)]
pub(crate) enum Purpose {
    /// The key of a message.
    Message = 0,
    /// The stored key of an entry.
    Entry = 1,
    /// The stored key of a page of the index.
    Page = 2,
    /// The level of a key in the index.
    Level = 3,
}

/// A message cannot be encrypted.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SealError {
    #[error(transparent)]
    Random(RandomError),
    #[error("failed to encrypt {0} bytes")]
    Cipher(usize),
}

/// A secret, and the forms of what it protects.
pub(crate) struct Cipher(Secret);

impl Cipher {
    pub(crate) fn new(suite: Suite, secret: &[u8]) -> Self {
        Self(Secret::new(suite, secret))
    }

    /// Salt, ciphertext and tag.
    pub(crate) fn seal(&self, associated: &[u8], plain: &[u8]) -> Result<Vec<u8>, SealError> {
        let salt: Salt = random_bytes().map_err(SealError::Random)?;
        let mut sealed = Vec::with_capacity(salt.len() + plain.len() + size_of::<Tag>());
        sealed.extend_from_slice(&salt);
        sealed.extend_from_slice(plain);
        let tag = self.0.seal(&message_name(&salt), associated, &mut sealed[salt.len()..]);
        sealed.extend_from_slice(&tag.ok_or(SealError::Cipher(plain.len()))?);
        Ok(sealed)
    }

    /// `None` unless [`Self::seal`] returned these bytes, under this secret and for `associated`.
    pub(crate) fn open(&self, associated: &[u8], sealed: &[u8]) -> Option<Vec<u8>> {
        let (salt, rest) = sealed.split_first_chunk()?;
        self.0.open(&message_name(salt), associated, rest)
    }

    /// The pseudonym of a name in a column. No column's name contains a zero.
    pub(crate) fn tag(&self, purpose: Purpose, column: Column, name: &[u8]) -> Mac {
        self.0.mac(&[&[purpose as u8], column.name().as_bytes(), &[0], name])
    }

    /// A value as it is stored under the stored key `key`.
    pub(crate) fn seal_at(
        &self,
        column: Column,
        key: &[u8],
        value: &[u8],
    ) -> Result<Bytes, KvError> {
        let sealed = self.seal(&location(column, key), value);
        sealed.map(Bytes::from).map_err(|error| KvError::Write { source: Arc::new(error) })
    }

    /// The inverse of [`Self::seal_at`].
    pub(crate) fn open_at(
        &self,
        column: Column,
        key: &[u8],
        stored: &[u8],
    ) -> Result<Bytes, KvError> {
        let damaged = || KvError::Corrupt {
            what: format!("column {column}: a value was changed, or is of another store"),
        };
        self.open(&location(column, key), stored).map(Bytes::from).ok_or_else(damaged)
    }
}

fn message_name(salt: &Salt) -> [&[u8]; 2] {
    [&[Purpose::Message as u8], salt]
}

fn location(column: Column, key: &[u8]) -> Vec<u8> {
    [column.name().as_bytes(), &[0], key].concat()
}
