//! The columns of the state: keys and values of each namespace.

use std::borrow::Cow;

use bytes::Bytes;
use prost::encoding::{decode_varint, encode_varint};

use super::parts::{KeyError, append_text, collection_prefix, take_text};
use crate::Version;
use crate::kv::codec::{Key, Value};

/// A public key: namespace (text), key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StateKey<'a> {
    /// The namespace.
    pub namespace: &'a str,
    /// The key.
    pub key: &'a str,
}

impl<'a> StateKey<'a> {
    /// Reads a stored key.
    ///
    /// # Errors
    /// Fails when it is malformed.
    pub fn decode(mut stored: &'a [u8]) -> Result<Self, KeyError> {
        let namespace = take_text(&mut stored)?;
        let key = str::from_utf8(stored).map_err(|_| KeyError { part: "key" })?;
        Ok(Self { namespace, key })
    }

    /// The prefix of all keys of a namespace.
    pub fn prefix(namespace: &str) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(2 + namespace.len());
        append_text(&mut bytes, namespace);
        bytes
    }
}

impl Key for StateKey<'_> {
    fn to_stored(&self) -> Cow<'_, [u8]> {
        let mut bytes = Vec::with_capacity(2 + self.namespace.len() + self.key.len());
        append_text(&mut bytes, self.namespace);
        bytes.extend_from_slice(self.key.as_bytes());
        bytes.into()
    }
}

/// The hash of a private key: namespace (text), collection (text), hash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HashKey<'a> {
    /// The namespace.
    pub namespace: &'a str,
    /// The collection.
    pub collection: &'a str,
    /// The hash of the key.
    pub key_hash: &'a [u8],
}

impl<'a> HashKey<'a> {
    /// Reads a stored key.
    ///
    /// # Errors
    /// Fails when it is malformed.
    pub fn decode(mut stored: &'a [u8]) -> Result<Self, KeyError> {
        let namespace = take_text(&mut stored)?;
        let collection = take_text(&mut stored)?;
        Ok(Self { namespace, collection, key_hash: stored })
    }
}

impl Key for HashKey<'_> {
    fn to_stored(&self) -> Cow<'_, [u8]> {
        let mut bytes = collection_prefix(self.namespace, self.collection);
        bytes.extend_from_slice(self.key_hash);
        bytes.into()
    }
}

/// A private key: namespace (text), collection (text), key.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct PrivateKey<'a> {
    /// The namespace.
    pub namespace: &'a str,
    /// The collection.
    pub collection: &'a str,
    /// The key.
    pub key: &'a str,
}

impl<'a> PrivateKey<'a> {
    /// Reads a stored key.
    ///
    /// # Errors
    /// Fails when it is malformed.
    pub fn decode(mut stored: &'a [u8]) -> Result<Self, KeyError> {
        let namespace = take_text(&mut stored)?;
        let collection = take_text(&mut stored)?;
        let key = str::from_utf8(stored).map_err(|_| KeyError { part: "key" })?;
        Ok(Self { namespace, collection, key })
    }

    /// The prefix of all keys of a collection.
    pub fn prefix(namespace: &str, collection: &str) -> Vec<u8> {
        collection_prefix(namespace, collection)
    }
}

impl Key for PrivateKey<'_> {
    fn to_stored(&self) -> Cow<'_, [u8]> {
        let mut bytes = collection_prefix(self.namespace, self.collection);
        bytes.extend_from_slice(self.key.as_bytes());
        bytes.into()
    }
}

/// A key's value with its metadata and version. Stored: block, index in the block and length of the
/// metadata (each a varint), metadata, value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VersionedValue {
    /// The value; for a private key's hash, the hash of the value.
    pub value: Bytes,
    /// The key's metadata in its stored form, empty without any: see
    /// [`metadata`](crate::state::metadata).
    pub metadata: Bytes,
    /// The transaction that wrote it.
    pub version: Version,
}

impl Value for VersionedValue {
    fn to_stored(&self) -> Bytes {
        let Self { value, metadata, version } = self;
        let mut bytes = Vec::with_capacity(12 + metadata.len() + value.len());
        for number in [version.block, version.tx, metadata.len() as u64] {
            encode_varint(number, &mut bytes);
        }
        bytes.extend_from_slice(metadata);
        bytes.extend_from_slice(value);
        bytes.into()
    }

    fn from_stored(mut stored: Bytes) -> Result<Self, &'static str> {
        let mut number = || decode_varint(&mut stored).map_err(|_| "version");
        let version = Version::new(number()?, number()?);
        let length = usize::try_from(number()?).ok().filter(|&length| length <= stored.len());
        let metadata = stored.split_to(length.ok_or("metadata")?);
        Ok(Self { value: stored, metadata, version })
    }
}
