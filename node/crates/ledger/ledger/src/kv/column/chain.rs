//! The chain's columns: its end, the positions of transactions, their trees, and the history of keys.

use std::borrow::Cow;

use bytes::Bytes;
use prost::Message as _;
use weft_crypto::Digest;
use weft_protos::ext::decode;
use weft_types::{BlockNumber, TxFilter, ValidationCode};

use super::parts::{append_place, append_text, place_of, take_place};
use crate::Version;
use crate::kv::codec::{Key, Value};

/// The end of a chain.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tip {
    /// The number of blocks, and so the number of the next one.
    pub height: BlockNumber,
    /// The hash of the newest block's header; empty before the first block.
    pub last_hash: Bytes,
    /// The hash that the newest block names as its predecessor's; empty before block 1.
    pub previous_hash: Bytes,
    /// The newest configuration block; 0 before there is one.
    pub last_config: BlockNumber,
}

#[derive(Clone, PartialEq, prost::Message)]
struct StoredTip {
    #[prost(uint64, tag = "1")]
    height: u64,
    #[prost(bytes = "bytes", tag = "2")]
    last_hash: Bytes,
    #[prost(bytes = "bytes", tag = "3")]
    previous_hash: Bytes,
    #[prost(uint64, tag = "4")]
    last_config: u64,
}

impl Value for Tip {
    fn to_stored(&self) -> Bytes {
        let Self { height, last_hash, previous_hash, last_config } = self.clone();
        StoredTip { height, last_hash, previous_hash, last_config }.encode_to_vec().into()
    }

    fn from_stored(stored: Bytes) -> Result<Self, &'static str> {
        let StoredTip { height, last_hash, previous_hash, last_config } =
            decode("tip", stored).map_err(|_| "message")?;
        Ok(Self { height, last_hash, previous_hash, last_config })
    }
}

/// The channel of a peer's store, and the end of its state.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Savepoint {
    /// The channel.
    #[prost(string, tag = "1")]
    pub channel: String,
    /// The number of blocks that the state covers.
    #[prost(uint64, tag = "2")]
    pub height: u64,
    /// The hash over all updates of the state.
    #[prost(bytes = "bytes", tag = "3")]
    pub commit_hash: Bytes,
}

impl Value for Savepoint {
    fn to_stored(&self) -> Bytes {
        self.encode_to_vec().into()
    }

    fn from_stored(stored: Bytes) -> Result<Self, &'static str> {
        decode("savepoint", stored).map_err(|_| "message")
    }
}

/// The position and the result of a transaction: block (u64), index in the block (u32), validation
/// code (u8).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TransactionLocation {
    /// Its block.
    pub block: BlockNumber,
    /// Its index in the block, from 0.
    pub index: u32,
    /// Its validation code.
    pub code: ValidationCode,
}

impl Value for TransactionLocation {
    fn to_stored(&self) -> Bytes {
        let mut bytes = Vec::with_capacity(13);
        append_place(&mut bytes, self.block, self.index);
        bytes.extend_from_slice(TxFilter::from_codes(&[self.code]).as_bytes());
        bytes.into()
    }

    fn from_stored(stored: Bytes) -> Result<Self, &'static str> {
        let mut rest = stored.as_ref();
        let (block, index) = take_place(&mut rest).map_err(|error| error.part)?;
        let code = TxFilter::from_bytes(rest).get(0).ok_or("validation code")?;
        Ok(Self { block, index, code })
    }
}

/// A block's [Merkle tree](crate::merkle): chain, root, leaves; 32 bytes each. The inner nodes are
/// computed when a path is asked for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BlockTree {
    /// The hash over the roots and commit hashes of all blocks up to this one.
    pub chain: Digest,
    /// The root.
    pub root: Digest,
    /// The hash of each transaction with its validation code.
    pub leaves: Vec<Digest>,
}

impl Value for BlockTree {
    fn to_stored(&self) -> Bytes {
        let mut bytes = Vec::with_capacity((2 + self.leaves.len()) * Digest::LEN);
        for hash in [&self.chain, &self.root].into_iter().chain(&self.leaves) {
            bytes.extend_from_slice(hash);
        }
        bytes.into()
    }

    fn from_stored(stored: Bytes) -> Result<Self, &'static str> {
        let ([chain, root, leaves @ ..], []) = stored.as_chunks::<{ Digest::LEN }>() else {
            return Err("length");
        };
        let leaves = leaves.iter().copied().map(Digest::from).collect();
        Ok(Self { chain: (*chain).into(), root: (*root).into(), leaves })
    }
}

/// A write of a public key by a transaction: namespace (text), key (text), block (u64), index in
/// the block (u32).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HistoryKey<'a> {
    /// The namespace.
    pub namespace: &'a str,
    /// The key.
    pub key: &'a str,
    /// The transaction.
    pub version: Version,
}

impl HistoryKey<'_> {
    /// The prefix of all records of a key.
    pub fn prefix(namespace: &str, key: &str) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(16 + namespace.len() + key.len());
        append_text(&mut bytes, namespace);
        append_text(&mut bytes, key);
        bytes
    }
}

impl Key for HistoryKey<'_> {
    fn to_stored(&self) -> Cow<'_, [u8]> {
        let mut bytes = Self::prefix(self.namespace, self.key);
        append_place(&mut bytes, self.version.block, place_of(self.version));
        bytes.into()
    }
}
