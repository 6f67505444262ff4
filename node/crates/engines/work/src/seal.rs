//! The engine data of a ledger block: the proof of its work, and the state of the chain behind it.

use std::sync::Arc;

use bytes::Bytes;
use prost::Message as Protobuf;
use weft_base::{Format, FormatError};
use weft_engine::leaderless::{Batch, Marks};
use weft_engine::{Applied, NodeId};

use crate::block::{Block, BlockError};
use crate::header::Header;
use crate::link::{Link, VERSION};
use crate::options::Options;
use crate::target::Target;

/// A seal has the version of its header.
const FORMAT: Format = Format::new("the last block's proof of work", VERSION as u64);

#[derive(Clone, PartialEq, Protobuf)]
struct Seal {
    #[prost(bytes = "bytes", tag = "1")]
    header: Bytes,
    #[prost(uint64, tag = "2")]
    miner: NodeId,
    #[prost(uint64, tag = "3")]
    extra_nonce: u64,
    #[prost(message, repeated, tag = "4")]
    batches: Vec<Outline>,
    /// Of the whole chain, in 16 bytes, big-endian.
    #[prost(bytes = "vec", tag = "5")]
    work: Vec<u8>,
    #[prost(fixed32, tag = "6")]
    next_bits: u32,
    #[prost(uint64, tag = "7")]
    period_ms: u64,
    #[prost(bytes = "bytes", tag = "8")]
    marks: Bytes,
}

/// A batch with the number of its envelopes in their place.
#[derive(Clone, PartialEq, Protobuf)]
struct Outline {
    #[prost(uint64, tag = "1")]
    origin: NodeId,
    #[prost(uint64, tag = "2")]
    epoch: u64,
    #[prost(uint64, tag = "3")]
    sequence: u64,
    #[prost(bool, tag = "4")]
    config: bool,
    #[prost(uint64, tag = "5")]
    envelopes: u64,
}

/// Checks that the header in a ledger block's engine data has its work, and was mined over exactly
/// these envelopes. Returns the header.
///
/// # Errors
/// [`BlockError::Undecodable`], [`BlockError::Work`], [`BlockError::MerkleRoot`].
pub fn verify(engine_data: &Bytes, envelopes: &[Bytes]) -> Result<Header, BlockError> {
    let seal = Seal::decode(engine_data.clone()).map_err(|_| BlockError::Undecodable)?;
    let header = Header::from_bytes(&seal.header).ok_or(BlockError::Undecodable)?;
    let mut rest = envelopes.iter().cloned();
    let batch = |Outline { origin, epoch, sequence, config, envelopes }| {
        let envelopes = rest.by_ref().take(envelopes as usize).collect();
        Batch { origin, epoch, sequence, config, envelopes }
    };
    let batches: Vec<Batch> = seal.batches.into_iter().map(batch).collect();
    let mut marks = std::collections::BTreeSet::new();
    let distinct = batches.iter().all(|batch| marks.insert((batch.origin, batch.sequence)));
    let block = Block { header, coinbase: (seal.miner, seal.extra_nonce), batches };
    if !distinct || rest.next().is_some() || block.merkle_root() != header.merkle_root {
        return Err(BlockError::MerkleRoot);
    }
    header.has_work().then_some(header).ok_or(BlockError::Work)
}

/// The engine data of the ledger block that a link becomes.
pub(crate) fn encode(link: &Link) -> Bytes {
    let outline = |batch: &Batch| {
        let Batch { origin, epoch, sequence, config, .. } = *batch;
        Outline { origin, epoch, sequence, config, envelopes: batch.envelopes.len() as u64 }
    };
    let seal = Seal {
        header: Bytes::copy_from_slice(&link.block.header.to_bytes()),
        miner: link.block.coinbase.0,
        extra_nonce: link.block.coinbase.1,
        batches: link.block.batches.iter().map(outline).collect(),
        work: link.work.to_be_bytes().into(),
        next_bits: link.target.bits(),
        period_ms: link.period_ms,
        marks: link.marks.to_bytes(),
    };
    seal.encode_to_vec().into()
}

/// Refuses a seal with a newer header. Other faults are left to [`decode`].
pub(crate) fn check_version(engine_data: &Bytes) -> Result<(), FormatError> {
    let seal = Seal::decode(engine_data.clone()).unwrap_or_default();
    let Some(version) = seal.header.first_chunk() else { return Ok(()) };
    FORMAT.check(u32::from_le_bytes(*version).into(), None)
}

/// The link at the end of a ledger, without its batches; `None` if the engine data is no seal.
pub(crate) fn decode(applied: &Applied, options: &Options) -> Option<Link> {
    if applied.engine_data.is_empty() {
        return Some(Link::origin(applied, options));
    }
    let seal = Seal::decode(applied.engine_data.clone()).ok()?;
    let header = Header::from_bytes(&seal.header)?;
    Some(Link {
        block: Block::bare(header),
        hash: header.hash(),
        height: applied.index,
        work: u128::from_be_bytes(seal.work.try_into().ok()?),
        target: Target::from_bits(seal.next_bits)?,
        period_ms: seal.period_ms,
        lacking: options.confirmations,
        marks: Marks::from_bytes(seal.marks)?,
        consenters: Arc::clone(&applied.consenters),
        entry: None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seal_with_a_newer_header_is_refused() {
        let seal = |version: u32| {
            let header = Bytes::from([&version.to_le_bytes()[..], &[0; 76]].concat());
            assert_eq!(Header::from_bytes(&header).unwrap().version, version);
            Bytes::from(Seal { header, ..Seal::default() }.encode_to_vec())
        };
        assert_eq!(check_version(&Bytes::new()), Ok(()));
        assert_eq!(check_version(&seal(VERSION)), Ok(()));
        assert_eq!(check_version(&seal(VERSION + 1)).unwrap_err().found(), 2);
    }
}
