//! The encodings, all in Protobuf.

use bytes::Bytes;
use prost::{Message, Oneof};
use sha2::{Digest as _, Sha256};
use weft_base::format::{FIRST_VERSION, Format, FormatError};
use weft_engine::partition::Offset;

const RECORD: Format = Format::new("the Kafka record", 1);
const BOOKMARK: Format = Format::new("the Kafka bookmark", 1);

/// The fields that every version of [`Record`] and [`Bookmark`] keeps.
///
/// A bookmark is part of a block, which must have the same bytes at every orderer, whatever its
/// release. So version 1 is never stated, and a bookmark never names the version of Weft.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Stamp {
    #[prost(bytes = "bytes", tag = "1")]
    pub chain: Bytes,
    #[prost(uint64, optional, tag = "14")]
    pub version: Option<u64>,
    #[prost(string, optional, tag = "15")]
    pub written_by: Option<String>,
}

impl Stamp {
    fn check(&self, format: Format) -> Result<(), FormatError> {
        format.check(self.version.unwrap_or(FIRST_VERSION), self.written_by.as_deref())
    }
}

/// Refuses a bookmark in a newer format. Other faults show when it is decoded.
pub(crate) fn check_bookmark(engine_data: &Bytes) -> Result<(), FormatError> {
    Stamp::decode(engine_data.clone()).unwrap_or_default().check(BOOKMARK)
}

/// Refuses a record of this chain in a newer format. Skipping it would fork the chain, because newer
/// orderers form blocks from it.
pub(crate) fn check_record(value: &Bytes, chain: &Bytes) -> Result<(), FormatError> {
    match Stamp::decode(value.clone()) {
        Ok(stamp) if stamp.chain == chain && stamp.version > Some(0) => stamp.check(RECORD),
        _ => Ok(()),
    }
}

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
