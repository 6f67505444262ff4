//! Log format 1, and its conversion to the present format.
//!
//! Keys, hard state and the node's record are the same in both. The base and the entries differ:
//!
//! | Value | Format 1 (numbers are LEB128, bytes follow their length) |
//! | --- | --- |
//! | base | index, term, height (0 at index 0), consenters |
//! | consenters | 1, next id, count, then id, weight and identity of each |
//! | batch | 1, kind, count, envelopes |
//! | kind | 0 for transactions; 1 and 0 for a config; 1, 1 and the consenters for a config that changes them |
//!
//! A batch is the data of a normal entry. A config that changes the consenters is the context of
//! the entry that changes the voters.
//!
//! Every entry keeps its index, term and type, and its batch becomes a block. The block's number
//! follows from the entries before it, so two logs that had the same entry still have the same one.
//! Votes and acknowledgements stay true: each orderer converts its log alone, with entries that
//! may or may not be committed.

use bytes::Bytes;
use raft::eraftpb::Entry;

use super::log::{Base, block_in};
use super::voters::Voters;
use super::wire::{self, WireError};
use weft_engine::entry::{Hashes, LoggedBlock};

/// The format's version, which also begins every batch and every list of consenters.
pub(super) const VERSION: u64 = 1;

/// Reads the base.
pub(super) fn decode_base(mut input: Bytes) -> Result<Base, WireError> {
    let index = wire::take_number(&mut input, "the index")?;
    let term = wire::take_number(&mut input, "the term")?;
    let height = wire::take_number(&mut input, "the height")?;
    let voters = take_voters(&mut input)?;
    wire::finish(&input)?;
    // The genesis block precedes the first entry.
    Ok(Base::at_height(index, term, voters, height.max(1)))
}

/// Replaces the batches in the entries after `base` with blocks. The blocks have no hashes: the
/// orderer computes them on delivery.
pub(super) fn convert_entries(base: &Base, entries: &mut [Entry]) -> Result<(), WireError> {
    let batches = entries.iter_mut().map(block_in).filter(|batch| !batch.is_empty());
    for (number, batch) in (base.height..).zip(batches) {
        let envelopes = decode_batch(std::mem::take(batch).into())?;
        *batch = LoggedBlock { number, hashes: Hashes::default(), envelopes }.encode();
    }
    Ok(())
}

fn decode_batch(mut input: Bytes) -> Result<Vec<Bytes>, WireError> {
    take_version(&mut input)?;
    let is_config = take_flag(&mut input, "the kind")?;
    if is_config && take_flag(&mut input, "the change")? {
        // The config envelope names them too.
        take_voters(&mut input)?;
    }
    let count = wire::take_number(&mut input, "the count")?;
    let envelopes = (0..count).map(|_| wire::take_bytes(&mut input, "an envelope"));
    let envelopes = envelopes.collect::<Result<_, _>>()?;
    wire::finish(&input)?;
    Ok(envelopes)
}

fn take_voters(input: &mut Bytes) -> Result<Voters, WireError> {
    take_version(input)?;
    wire::take_number(input, "the next id")?;
    let count = wire::take_number(input, "the count")?;
    let take_id = |_| {
        let id = wire::take_number(input, "an id")?;
        wire::take_number(input, "a weight")?;
        wire::take_bytes(input, "an identity")?;
        Ok(id)
    };
    (0..count).map(take_id).collect()
}

fn take_version(input: &mut Bytes) -> Result<(), WireError> {
    match wire::take_number(input, "the version")? {
        VERSION => Ok(()),
        value => Err(WireError::Unknown { what: "the version", value }),
    }
}

fn take_flag(input: &mut Bytes, what: &'static str) -> Result<bool, WireError> {
    match wire::take_number(input, what)? {
        0 => Ok(false),
        1 => Ok(true),
        value => Err(WireError::Unknown { what, value }),
    }
}
