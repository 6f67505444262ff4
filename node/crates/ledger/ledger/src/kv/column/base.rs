//! The records of a ledger that does not begin with block 0.

use std::borrow::Cow;
use std::collections::BTreeSet;

use bytes::Bytes;
use prost::Message as _;
use weft_crypto::{Digest, Suite};
use weft_protos::ext::decode;
use weft_types::BlockNumber;

use super::private::WritesKey;
use crate::kv::codec::{Key, Value};

/// What a ledger knows of the blocks before its first one. With the state and the ids of earlier
/// transactions, it is all that later blocks are validated by.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Base {
    /// The first block that the ledger has, or will get.
    pub first_block: BlockNumber,
    /// The suite that hashes the chain.
    pub suite: Suite,
    /// The hash of the header of the block before the first one.
    pub last_hash: Bytes,
    /// The config that the first block is validated by.
    pub config: StoredConfig,
    /// The commit hash of the block before the first one; empty if the chain has none.
    pub commit_hash: Bytes,
    /// The hash over the Merkle trees of all earlier blocks. Fabric does not compute it.
    pub tree_chain: Option<Digest>,
    /// The collections of all earlier chaincode definitions.
    pub collections: Vec<DefinedCollections>,
}

/// A channel's config, without its block.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredConfig {
    /// The block that set it.
    pub block: BlockNumber,
    /// The encoded `common.ConfigEnvelope`.
    pub envelope: Bytes,
}

/// The collections of one chaincode definition.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct DefinedCollections {
    /// The chaincode.
    #[prost(string, tag = "1")]
    pub chaincode: String,
    /// The block that committed the definition.
    #[prost(uint64, tag = "2")]
    pub block: u64,
    /// The encoded `protos.CollectionConfigPackage`.
    #[prost(bytes = "bytes", tag = "3")]
    pub package: Bytes,
}

#[derive(Clone, PartialEq, prost::Message)]
struct StoredBase {
    #[prost(uint64, tag = "1")]
    first_block: u64,
    #[prost(string, tag = "2")]
    hash_name: String,
    #[prost(bytes = "bytes", tag = "3")]
    last_hash: Bytes,
    #[prost(uint64, tag = "4")]
    config_block: u64,
    #[prost(bytes = "bytes", tag = "5")]
    config_envelope: Bytes,
    #[prost(bytes = "bytes", tag = "6")]
    commit_hash: Bytes,
    #[prost(bytes = "bytes", optional, tag = "7")]
    tree_chain: Option<Bytes>,
    #[prost(message, repeated, tag = "8")]
    collections: Vec<DefinedCollections>,
}

impl Value for Base {
    fn to_stored(&self) -> Bytes {
        let stored = StoredBase {
            first_block: self.first_block,
            hash_name: self.suite.hash_name().to_owned(),
            last_hash: self.last_hash.clone(),
            config_block: self.config.block,
            config_envelope: self.config.envelope.clone(),
            commit_hash: self.commit_hash.clone(),
            tree_chain: self.tree_chain.map(Bytes::from),
            collections: self.collections.clone(),
        };
        stored.encode_to_vec().into()
    }

    fn from_stored(stored: Bytes) -> Result<Self, &'static str> {
        let stored: StoredBase = decode("base", stored).map_err(|_| "message")?;
        let tree_chain = stored.tree_chain.as_deref().map(Digest::try_from).transpose();
        Ok(Self {
            first_block: stored.first_block,
            suite: Suite::with_hash(&stored.hash_name).ok_or("suite")?,
            last_hash: stored.last_hash,
            config: StoredConfig { block: stored.config_block, envelope: stored.config_envelope },
            commit_hash: stored.commit_hash,
            tree_chain: tree_chain.map_err(|_| "hash of the trees")?,
            collections: stored.collections,
        })
    }
}

/// A private key that a transaction before the base wrote last: the [`WritesKey`], then the hash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BaseHashKey<'a> {
    /// The transaction and the collection.
    pub writes: WritesKey<'a>,
    /// The hash of the key.
    pub key_hash: &'a [u8],
}

impl Key for BaseHashKey<'_> {
    fn to_stored(&self) -> Cow<'_, [u8]> {
        [&self.writes.to_stored(), self.key_hash].concat().into()
    }
}

/// Block numbers: big-endian, 8 bytes each.
impl Value for BTreeSet<BlockNumber> {
    fn to_stored(&self) -> Bytes {
        self.iter().flat_map(|number| number.to_be_bytes()).collect()
    }

    fn from_stored(stored: Bytes) -> Result<Self, &'static str> {
        let (numbers, []) = stored.as_chunks() else { return Err("length") };
        Ok(numbers.iter().copied().map(u64::from_be_bytes).collect())
    }
}
