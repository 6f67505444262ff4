//! What a survey keeps of each later block, which need not fit into memory.

use weft_config::Bundle;
use weft_protos::common::Block;
use weft_types::block::header_hash;

/// The start of a header's hash. A node can claim any hash, so more bytes would protect nothing.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Mark([u8; 8]);

impl Mark {
    pub(super) fn of(bundle: &Bundle, block: &Block) -> Option<Mark> {
        Mark::of_hash(&header_hash(bundle.suite(), block.header.as_ref()?))
    }

    pub(super) fn of_hash(hash: &[u8]) -> Option<Mark> {
        hash.first_chunk().copied().map(Mark)
    }
}
