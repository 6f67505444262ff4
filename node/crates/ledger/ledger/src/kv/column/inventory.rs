//! The records of the inventory of private state. They share one column, and a key's first byte
//! says which kind it is.

use std::borrow::Cow;

use bytes::Bytes;
use weft_types::BlockNumber;

use super::parts::{KeyError, collection_prefix, place_of, take, take_place, take_text};
use super::private::WritesKey;
use super::state::HashKey;
use crate::Version;
use crate::kv::codec::{Key, Value};

const COUNT: u8 = 0;
/// The name of the [`InventoryMark`], which sorts between the counts and the absent values.
pub(super) const MARK: &str = "\x01mark";
const ABSENT: u8 = 2;
const NAME: u8 = 3;

fn of_kind(kind: u8, rest: &[u8]) -> Vec<u8> {
    [&[kind][..], rest].concat()
}

fn after_kind(kind: u8, stored: &[u8]) -> Result<&[u8], KeyError> {
    stored.strip_prefix(&[kind][..]).ok_or(KeyError { part: "kind" })
}

/// A collection with absent values: 0, namespace (text), collection (text).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CountKey<'a> {
    /// The namespace.
    pub namespace: &'a str,
    /// The collection.
    pub collection: &'a str,
}

impl<'a> CountKey<'a> {
    /// The prefix of all keys of this kind.
    #[must_use]
    pub fn kind() -> Vec<u8> {
        vec![COUNT]
    }

    /// Reads a stored key.
    ///
    /// # Errors
    /// Fails when it is malformed.
    pub fn decode(stored: &'a [u8]) -> Result<Self, KeyError> {
        let mut rest = after_kind(COUNT, stored)?;
        let namespace = take_text(&mut rest)?;
        let collection = take_text(&mut rest)?;
        Ok(Self { namespace, collection })
    }
}

impl Key for CountKey<'_> {
    fn to_stored(&self) -> Cow<'_, [u8]> {
        of_kind(COUNT, &collection_prefix(self.namespace, self.collection)).into()
    }
}

/// A private key whose current value is absent: 2, the [`WritesKey`] of its version, then its hash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AbsentKey<'a> {
    /// The collection, and the transaction that last wrote the key or its metadata.
    pub writes: WritesKey<'a>,
    /// The hash of the key.
    pub key_hash: &'a [u8],
}

impl<'a> AbsentKey<'a> {
    /// The record of a key whose hash has this version.
    #[must_use]
    pub fn new(key: HashKey<'a>, version: Version) -> Self {
        let HashKey { namespace, collection, key_hash } = key;
        let place = place_of(version);
        Self { writes: WritesKey { namespace, collection, block: version.block, place }, key_hash }
    }

    /// The prefix of all keys of this kind.
    #[must_use]
    pub fn kind() -> Vec<u8> {
        vec![ABSENT]
    }

    /// The prefix of all keys of a collection.
    #[must_use]
    pub fn prefix(namespace: &str, collection: &str) -> Vec<u8> {
        of_kind(ABSENT, &collection_prefix(namespace, collection))
    }

    /// Reads a stored key.
    ///
    /// # Errors
    /// Fails when it is malformed.
    pub fn decode(stored: &'a [u8]) -> Result<Self, KeyError> {
        let mut rest = after_kind(ABSENT, stored)?;
        let namespace = take_text(&mut rest)?;
        let collection = take_text(&mut rest)?;
        let (block, place) = take_place(&mut rest)?;
        Ok(Self { writes: WritesKey { namespace, collection, block, place }, key_hash: rest })
    }
}

impl Key for AbsentKey<'_> {
    fn to_stored(&self) -> Cow<'_, [u8]> {
        let mut bytes = of_kind(ABSENT, &self.writes.to_stored());
        bytes.extend_from_slice(self.key_hash);
        bytes.into()
    }
}

/// A private key that has a value at this peer, current or not: 3, then its [`HashKey`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NameKey<'a>(pub HashKey<'a>);

impl Key for NameKey<'_> {
    fn to_stored(&self) -> Cow<'_, [u8]> {
        of_kind(NAME, &self.0.to_stored()).into()
    }
}

/// How far the inventory follows the state: height (u64), stage (u8), then the next key.
#[derive(Clone, PartialEq, Eq)]
pub struct InventoryMark {
    /// The height of the ledger that it describes.
    pub height: BlockNumber,
    /// The stage of its build.
    pub stage: InventoryStage,
    /// The stored key at which that stage continues. It can name a private key.
    pub next: Bytes,
}

/// The stages of an inventory's build, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InventoryStage {
    /// An outdated inventory is removed.
    Clearing = 0,
    /// The values are read.
    Values = 1,
    /// The hashes are read.
    Hashes = 2,
    /// It follows the state.
    Complete = 3,
}

impl Value for InventoryMark {
    fn to_stored(&self) -> Bytes {
        let mut bytes = self.height.to_be_bytes().to_vec();
        bytes.push(self.stage as u8);
        bytes.extend_from_slice(&self.next);
        bytes.into()
    }

    fn from_stored(stored: Bytes) -> Result<Self, &'static str> {
        let mut rest: &[u8] = &stored;
        let height: [u8; 8] = take(&mut rest, "height").map_err(|error| error.part)?;
        let stage: [u8; 1] = take(&mut rest, "stage").map_err(|error| error.part)?;
        let stage = match stage {
            [0] => InventoryStage::Clearing,
            [1] => InventoryStage::Values,
            [2] => InventoryStage::Hashes,
            [3] => InventoryStage::Complete,
            _ => return Err("stage"),
        };
        Ok(Self { height: u64::from_be_bytes(height), stage, next: Bytes::copy_from_slice(rest) })
    }
}
