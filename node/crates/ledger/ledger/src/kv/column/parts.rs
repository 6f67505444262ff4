//! The parts of keys.

use prost::encoding::{decode_varint, encode_varint};
use weft_types::BlockNumber;

use crate::Version;

/// A malformed stored key: the store is damaged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("failed to read a stored key of private data: its {part} is malformed")]
pub struct KeyError {
    /// The malformed part.
    pub part: &'static str,
}

/// The index in the block of a version.
#[must_use]
pub fn place_of(version: Version) -> u32 {
    // A block has fewer than 2^32 transactions: its list of them would not fit a message.
    u32::try_from(version.tx).unwrap_or(u32::MAX)
}

pub(super) fn append_place(to: &mut Vec<u8>, block: BlockNumber, place: u32) {
    to.extend_from_slice(&block.to_be_bytes());
    to.extend_from_slice(&place.to_be_bytes());
}

pub(super) fn take<const N: usize>(
    rest: &mut &[u8],
    part: &'static str,
) -> Result<[u8; N], KeyError> {
    let (taken, left) = rest.split_first_chunk::<N>().ok_or(KeyError { part })?;
    *rest = left;
    Ok(*taken)
}

pub(super) fn take_place(rest: &mut &[u8]) -> Result<(BlockNumber, u32), KeyError> {
    let block = u64::from_be_bytes(take(rest, "block")?);
    Ok((block, u32::from_be_bytes(take(rest, "place")?)))
}

pub(super) fn take_text<'a>(rest: &mut &'a [u8]) -> Result<&'a str, KeyError> {
    let failed = KeyError { part: "text" };
    let length = decode_varint(rest).map_err(|_| failed)?;
    let length = usize::try_from(length).ok().filter(|&length| length <= rest.len());
    let (text, left) = rest.split_at(length.ok_or(failed)?);
    *rest = left;
    std::str::from_utf8(text).map_err(|_| failed)
}

/// Appends a text after its length, so that no text's form is the beginning of another's.
pub(super) fn append_text(to: &mut Vec<u8>, text: &str) {
    encode_varint(text.len() as u64, to);
    to.extend_from_slice(text.as_bytes());
}

/// The prefix of all keys of a collection.
pub(super) fn collection_prefix(namespace: &str, collection: &str) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(32 + namespace.len() + collection.len());
    append_text(&mut bytes, namespace);
    append_text(&mut bytes, collection);
    bytes
}
