//! The encodings, all in Protobuf.

use bytes::Bytes;
use prost::{Message, Oneof};
use sha2::{Digest as _, Sha256};
use weft_engine::partition::Offset;

/// The value of a record in the partition. It has no key.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Record {
    /// See [`Bookmark::chain`]. Two channels may be given the same topic by mistake.
    #[prost(bytes = "bytes", tag = "1")]
    pub chain: Bytes,
    /// Makes it differ from all others, so that its digest identifies the log.
    #[prost(fixed64, tag = "2")]
    pub nonce: u64,
    #[prost(oneof = "Body", tags = "3, 4")]
    pub body: Option<Body>,
}

/// What a record says.
#[derive(Clone, PartialEq, Oneof)]
pub(crate) enum Body {
    /// An encoded [`Batch`](weft_engine::leaderless::Batch).
    #[prost(bytes = "bytes", tag = "3")]
    Batch(Bytes),
    /// It is time to cut the block with this number.
    #[prost(uint64, tag = "4")]
    Cut(u64),
}

/// The engine data of a block.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Bookmark {
    /// The hash of the genesis block's header.
    #[prost(bytes = "bytes", tag = "1")]
    pub chain: Bytes,
    /// The [`digest`] of the record below the block's index.
    #[prost(bytes = "bytes", tag = "2")]
    pub digest: Bytes,
    /// The encoded [`Marks`](weft_engine::leaderless::Marks).
    #[prost(bytes = "bytes", tag = "3")]
    pub marks: Bytes,
    /// The [`Limits`](crate::Limits) of the next block.
    #[prost(uint64, tag = "4")]
    pub envelopes: u64,
    #[prost(uint64, tag = "5")]
    pub bytes: u64,
}

/// The only message between consenters: where the sender's ledger ends.
#[derive(Clone, Copy, PartialEq, Message)]
pub(crate) struct Report {
    /// The number of its blocks.
    #[prost(uint64, tag = "1")]
    pub height: u64,
    /// The index of the last one.
    #[prost(uint64, tag = "2")]
    pub index: Offset,
    /// Whether it found that the partition has lost records.
    #[prost(bool, tag = "3")]
    pub loss: bool,
}

/// SHA-256 of a record's value.
pub(crate) fn digest(value: &[u8]) -> Bytes {
    Bytes::copy_from_slice(&Sha256::digest(value))
}
