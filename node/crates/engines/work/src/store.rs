//! The engine's records: a block under its hash, and the evidence that stopped the channel.
//!
//! From version 2 on, the record `format` holds the version as 8 bytes, big-endian, and then the
//! version of Weft as text. Version 1 has no such record: released programs would report it as damage.

use std::collections::BTreeMap;

use bytes::Bytes;
use weft_base::{Format, FormatError};
use weft_engine::LogWrite;

use crate::block::Block;
use crate::evidence::Evidence;
use crate::hash::Hash;

const FORMAT: Format = Format::new("the proof-of-work store", 1);
const VERSION: &[u8] = b"format";
const EVIDENCE: &[u8] = b"evidence";

/// What the records say.
#[derive(Default)]
pub(crate) struct Stored {
    pub blocks: BTreeMap<Hash, Block>,
    pub evidence: Option<Evidence>,
}

/// Runs before [`read`]: a newer store may have records that this version would report as damage.
pub(crate) fn check_version(records: &[(Bytes, Bytes)]) -> Result<(), FormatError> {
    let Some((_, value)) = records.iter().find(|(key, _)| key == VERSION) else { return Ok(()) };
    // A value that is too short counts as version 0, which is reported as damage.
    let (version, writer) = value.split_first_chunk().unwrap_or((&[0; 8], &[]));
    FORMAT.check(u64::from_be_bytes(*version), str::from_utf8(writer).ok())
}

/// Reads all records; `None` if one is damaged.
pub(crate) fn read(records: Vec<(Bytes, Bytes)>) -> Option<Stored> {
    let mut stored = Stored::default();
    for (key, value) in records.into_iter().filter(|(key, _)| key != VERSION) {
        if key == EVIDENCE {
            stored.evidence = Some(Evidence::from_bytes(value)?);
        } else {
            let block = Block::from_bytes(value).ok()?;
            let hash = Some(block.header.hash()).filter(|hash| key == hash.0[..])?;
            stored.blocks.insert(hash, block);
        }
    }
    Some(stored)
}

pub(crate) fn put(block: &Block) -> LogWrite {
    LogWrite::Put { key: Bytes::copy_from_slice(&block.header.hash().0), value: block.to_bytes() }
}

pub(crate) fn delete(hash: &Hash) -> LogWrite {
    LogWrite::Delete { key: Bytes::copy_from_slice(&hash.0) }
}

pub(crate) fn put_evidence(evidence: &Evidence) -> LogWrite {
    LogWrite::Put { key: Bytes::from_static(EVIDENCE), value: evidence.to_bytes() }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn records(version: u64) -> Vec<(Bytes, Bytes)> {
        vec![(VERSION.into(), [&version.to_be_bytes()[..], b"9.0.0"].concat().into())]
    }

    #[test]
    fn version_1_may_be_stated_or_not_and_a_newer_one_is_refused() {
        for records in [Vec::new(), records(1)] {
            assert_eq!(check_version(&records), Ok(()));
            assert!(read(records).is_some());
        }
        assert!(check_version(&records(2)).unwrap_err().to_string().contains("use Weft 9.0.0"));
        let short = check_version(&[(VERSION.into(), "1".into())]).unwrap_err();
        assert!(short.to_string().contains("damaged"));
    }
}
