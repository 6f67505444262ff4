//! The engine's records: a block under its hash, and the evidence that stopped the channel.

use std::collections::BTreeMap;

use bytes::Bytes;
use weft_engine::LogWrite;

use crate::block::Block;
use crate::evidence::Evidence;
use crate::hash::Hash;

const EVIDENCE: &[u8] = b"evidence";

/// What the records say.
#[derive(Default)]
pub(crate) struct Stored {
    pub blocks: BTreeMap<Hash, Block>,
    pub evidence: Option<Evidence>,
}

/// Reads all records; `None` if one is damaged.
pub(crate) fn read(records: Vec<(Bytes, Bytes)>) -> Option<Stored> {
    let mut stored = Stored::default();
    for (key, value) in records {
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
