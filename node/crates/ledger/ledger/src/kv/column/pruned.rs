//! The records of a ledger that is pruned.

use std::borrow::Cow;

use bytes::Bytes;
use prost::Message as _;
use weft_protos::ext::decode;
use weft_types::BlockNumber;

use crate::kv::codec::{Key, Value};

/// How far a ledger is pruned. Both numbers are 0 until it is.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct Pruned {
    /// The block from which on the store has all.
    #[prost(uint64, tag = "1")]
    pub first_kept: u64,
    /// The block after the last one that was deleted without an archive.
    #[prost(uint64, tag = "2")]
    pub first_readable: u64,
}

/// Consecutive blocks that are pruned together.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct Span {
    /// The first block.
    #[prost(uint64, tag = "1")]
    pub first: u64,
    /// The block after the last.
    #[prost(uint64, tag = "2")]
    pub end: u64,
    /// The size of the encoded blocks.
    #[prost(uint64, tag = "3")]
    pub bytes: u64,
    /// A running total of `bytes`. The difference between two spans is the size of the blocks after
    /// the earlier one.
    #[prost(uint64, tag = "4")]
    pub total_bytes: u64,
    /// The time of the newest block, in seconds since 1970.
    #[prost(uint64, tag = "5")]
    pub time: u64,
    /// Where the blocks are, once they are archived.
    #[prost(message, optional, tag = "6")]
    pub segment: Option<SegmentRef>,
}

/// A segment in an archive.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct SegmentRef {
    /// Its name there.
    #[prost(string, tag = "1")]
    pub name: String,
    /// The hash of its content, in the chain's suite.
    #[prost(bytes = "bytes", tag = "2")]
    pub digest: Bytes,
    /// The size of its content.
    #[prost(uint64, tag = "3")]
    pub bytes: u64,
}

/// The parts of a segment that no other node can vouch for. With it, and the same blocks from any node,
/// a lost segment is written again.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct Outline {
    /// The hash over each block's header hash, tree chain and overwrites. It covers no signature.
    #[prost(bytes = "bytes", tag = "1")]
    pub digest: Bytes,
    /// The tree chain of the first block.
    #[prost(bytes = "bytes", tag = "2")]
    pub tree_chain: Bytes,
    /// Each block's slot of validation codes, without the empty ones at the end.
    #[prost(bytes = "bytes", repeated, tag = "3")]
    pub codes: Vec<Bytes>,
    /// The same for the slot of the commit hash.
    #[prost(bytes = "bytes", repeated, tag = "4")]
    pub commit_hashes: Vec<Bytes>,
    /// For each key, in the order of the first writes: how many blocks before the segment it was last
    /// written; 0 if never.
    #[prost(uint64, repeated, tag = "5")]
    pub earlier_distances: Vec<u64>,
    /// The positions of those transactions in their blocks.
    #[prost(uint64, repeated, tag = "6")]
    pub earlier_txs: Vec<u64>,
}

/// `archived/`, then a segment's first block (u64).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OutlineKey(pub BlockNumber);

impl Key for OutlineKey {
    fn to_stored(&self) -> Cow<'_, [u8]> {
        Cow::Owned([&b"archived/"[..], &self.0.to_be_bytes()[..]].concat())
    }
}

impl Value for Outline {
    fn to_stored(&self) -> Bytes {
        self.encode_to_vec().into()
    }

    fn from_stored(stored: Bytes) -> Result<Self, &'static str> {
        decode("outline", stored).map_err(|_| "message")
    }
}

impl Value for Pruned {
    fn to_stored(&self) -> Bytes {
        self.encode_to_vec().into()
    }

    fn from_stored(stored: Bytes) -> Result<Self, &'static str> {
        decode("pruned blocks", stored).map_err(|_| "message")
    }
}

impl Value for Span {
    fn to_stored(&self) -> Bytes {
        self.encode_to_vec().into()
    }

    fn from_stored(stored: Bytes) -> Result<Self, &'static str> {
        decode("span", stored).map_err(|_| "message")
    }
}
