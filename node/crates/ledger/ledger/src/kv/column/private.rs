//! The columns of private data: writes of transactions, purges and expiry.

use std::borrow::Cow;

use bytes::Bytes;
use weft_types::BlockNumber;

use super::parts::{
    KeyError, append_place, append_text, collection_prefix, place_of, take, take_place, take_text,
};
use crate::Version;
use crate::kv::codec::{Key, Value};

/// The private writes of a transaction in one collection: namespace (text), collection (text),
/// block (u64), index in the block (u32).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WritesKey<'a> {
    /// The namespace.
    pub namespace: &'a str,
    /// The collection.
    pub collection: &'a str,
    /// The transaction's block.
    pub block: BlockNumber,
    /// The transaction's index in the block.
    pub place: u32,
}

impl<'a> WritesKey<'a> {
    /// The prefix of all keys of a collection.
    #[must_use]
    pub fn prefix(namespace: &str, collection: &str) -> Vec<u8> {
        collection_prefix(namespace, collection)
    }

    /// Reads a stored key.
    ///
    /// # Errors
    /// Fails when it is malformed.
    pub fn decode(stored: &'a [u8]) -> Result<Self, KeyError> {
        let mut rest = stored;
        let (namespace, collection) = (take_text(&mut rest)?, take_text(&mut rest)?);
        let (block, place) = take_place(&mut rest)?;
        match rest.is_empty() {
            true => Ok(Self { namespace, collection, block, place }),
            false => Err(KeyError { part: "end" }),
        }
    }

    /// The transaction as a version.
    #[must_use]
    pub fn version(self) -> Version {
        Version::new(self.block, self.place.into())
    }
}

impl Key for WritesKey<'_> {
    fn to_stored(&self) -> Cow<'_, [u8]> {
        let mut bytes = Self::prefix(self.namespace, self.collection);
        append_place(&mut bytes, self.block, self.place);
        bytes.into()
    }
}

/// The kind of expiring data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending<'a> {
    /// The hash of a private key with this hash.
    Hash(&'a [u8]),
    /// The value of this private key.
    Value(&'a str),
    /// The private writes of the transaction.
    Writes,
}

/// Data that expires with a block unless it was written again since: block (u64), kind (u8),
/// namespace (text), collection (text), block (u64) and index in the block (u32) of the transaction
/// that wrote it, then the hash of a key (kind 0), a key (kind 1) or nothing (kind 2).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Expiry<'a> {
    /// The block with which it expires.
    pub at: BlockNumber,
    /// The namespace.
    pub namespace: &'a str,
    /// The collection.
    pub collection: &'a str,
    /// The transaction's block.
    pub block: BlockNumber,
    /// The transaction's index in the block.
    pub place: u32,
    /// What expires.
    pub what: Ending<'a>,
}

impl<'a> Expiry<'a> {
    /// The prefix of all keys of one block.
    #[must_use]
    pub fn prefix(at: BlockNumber) -> [u8; 8] {
        at.to_be_bytes()
    }

    /// Reads a stored key.
    ///
    /// # Errors
    /// Fails when it is malformed.
    pub fn decode(stored: &'a [u8]) -> Result<Self, KeyError> {
        let mut rest = stored;
        let at = u64::from_be_bytes(take(&mut rest, "block")?);
        let [kind] = take(&mut rest, "kind")?;
        let (namespace, collection) = (take_text(&mut rest)?, take_text(&mut rest)?);
        let (block, place) = take_place(&mut rest)?;
        let what = match kind {
            0 => Ending::Hash(rest),
            1 => Ending::Value(std::str::from_utf8(rest).map_err(|_| KeyError { part: "key" })?),
            2 if rest.is_empty() => Ending::Writes,
            _ => return Err(KeyError { part: "kind" }),
        };
        Ok(Self { at, namespace, collection, block, place, what })
    }

    /// The transaction as a version.
    #[must_use]
    pub fn version(&self) -> Version {
        Version::new(self.block, self.place.into())
    }
}

impl Key for Expiry<'_> {
    fn to_stored(&self) -> Cow<'_, [u8]> {
        let (kind, key): (u8, &[u8]) = match self.what {
            Ending::Hash(key_hash) => (0, key_hash),
            Ending::Value(key) => (1, key.as_bytes()),
            Ending::Writes => (2, &[]),
        };
        let mut bytes = Self::prefix(self.at).to_vec();
        bytes.push(kind);
        append_text(&mut bytes, self.namespace);
        append_text(&mut bytes, self.collection);
        append_place(&mut bytes, self.block, self.place);
        bytes.extend_from_slice(key);
        bytes.into()
    }
}

/// The block whose commit removes the data that `block` wrote, for a collection whose data lives
/// for `block_to_live` blocks; `None` if it never expires. Data of block 5 that lives for 2 blocks
/// exists during blocks 6 and 7, and the commit of block 8 removes it (Fabric:
/// core/ledger/pvtdatapolicy/btlpolicy.go).
#[must_use]
pub fn ends_with(block: BlockNumber, block_to_live: u64) -> Option<BlockNumber> {
    match block_to_live {
        0 => None,
        blocks => block.checked_add(blocks)?.checked_add(1),
    }
}

/// A transaction's position in the chain: block (u64), index in the block (u32).
impl Value for Version {
    fn to_stored(&self) -> Bytes {
        let mut bytes = Vec::with_capacity(12);
        append_place(&mut bytes, self.block, place_of(*self));
        bytes.into()
    }

    fn from_stored(stored: Bytes) -> Result<Self, &'static str> {
        let (block, place) = take_place(&mut stored.as_ref()).map_err(|error| error.part)?;
        Ok(Self::new(block, place.into()))
    }
}
