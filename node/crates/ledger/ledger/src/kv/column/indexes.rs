//! The columns of the indexes of rich queries.

use std::borrow::Cow;

use bytes::Bytes;
use prost::Message as _;

use super::parts::collection_prefix;
use crate::kv::codec::{Key, Value};

/// An index: namespace (text), collection (text; empty for public state), number (u32).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IndexKey<'a> {
    /// The namespace.
    pub namespace: &'a str,
    /// The collection; empty for public state.
    pub collection: &'a str,
    /// The index's number in the store.
    pub number: u32,
}

impl IndexKey<'_> {
    /// The prefix of the keys of all indexes of a namespace's public state, or of a collection.
    #[must_use]
    pub fn prefix(namespace: &str, collection: &str) -> Vec<u8> {
        collection_prefix(namespace, collection)
    }
}

impl Key for IndexKey<'_> {
    fn to_stored(&self) -> Cow<'_, [u8]> {
        let mut bytes = Self::prefix(self.namespace, self.collection);
        bytes.extend_from_slice(&self.number.to_be_bytes());
        bytes.into()
    }
}

/// What a store knows about an index. Stored as a Protobuf message.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct IndexRecord {
    /// The namespace.
    #[prost(string, tag = "1")]
    pub namespace: String,
    /// The collection; empty for public state.
    #[prost(string, tag = "2")]
    pub collection: String,
    /// Its number in the store, with which its entries begin.
    #[prost(uint32, tag = "3")]
    pub number: u32,
    /// Its index file.
    #[prost(string, tag = "4")]
    pub file: String,
    /// The version of its entries: [`weft_query::KEY_FORM`] when it was defined.
    #[prost(uint32, tag = "5")]
    pub key_form: u32,
    /// While it is built, the first key that it does not cover yet.
    #[prost(bytes = "vec", optional, tag = "6")]
    pub unbuilt_from: Option<Vec<u8>>,
    /// The keys that building it has read.
    #[prost(uint64, tag = "7")]
    pub keys_read: u64,
    /// Whether it was dropped or replaced, so that its entries are being removed.
    #[prost(bool, tag = "8")]
    pub is_dropped: bool,
    /// The number of its entries.
    #[prost(uint64, tag = "9")]
    pub entries: u64,
    /// The bytes of its entries, before compression.
    #[prost(uint64, tag = "10")]
    pub bytes: u64,
}

impl IndexRecord {
    /// Its key in the store.
    #[must_use]
    pub fn key(&self) -> IndexKey<'_> {
        IndexKey { namespace: &self.namespace, collection: &self.collection, number: self.number }
    }
}

impl Value for IndexRecord {
    fn to_stored(&self) -> Bytes {
        self.encode_to_vec().into()
    }

    fn from_stored(stored: Bytes) -> Result<Self, &'static str> {
        Self::decode(stored).map_err(|_| "index record")
    }
}
