//! What a peer keeps on its volume.

use std::sync::Arc;

use weft_config::Bundle;
use weft_config::relation::Refusal;
use weft_protos::common::{Block, BlockchainInfo};
use weft_types::block::header_hash;

/// A peer's ledger.
#[derive(Clone)]
pub(crate) struct Peer {
    pub(super) blocks: Vec<Block>,
    pub(super) bundle: Arc<Bundle>,
    pub(super) refusal: Option<Refusal>,
}

impl Peer {
    pub(super) fn bundle(&self) -> &Arc<Bundle> {
        &self.bundle
    }

    pub(super) fn height(&self) -> u64 {
        self.blocks.len() as u64
    }

    pub(super) fn block(&self, number: u64) -> Option<Block> {
        self.blocks.get(usize::try_from(number).ok()?).cloned()
    }

    pub(super) fn info(&self) -> BlockchainInfo {
        let last = self.blocks.last().and_then(|block| block.header.clone()).unwrap_or_default();
        BlockchainInfo {
            height: self.height(),
            current_block_hash: header_hash(self.bundle.suite(), &last).into(),
            previous_block_hash: last.previous_hash,
            ..BlockchainInfo::default()
        }
    }
}
