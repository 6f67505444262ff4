//! The end of a restored chain, which only verified blocks extend.

use weft_config::Bundle;
use weft_config::block::{self as config_block, BlockError};
use weft_msp::ValidAt;
use weft_protos::common::{Block, BlockHeader};
use weft_types::block::{self, metadata};

/// The last header of a chain, and the config after it.
#[derive(Clone, Debug)]
pub struct ChainEnd {
    header: BlockHeader,
    bundle: Bundle,
}

impl ChainEnd {
    /// The end of a trusted chain, from its newest config block and its newest block.
    ///
    /// # Errors
    /// [`BlockError`] if one of them is malformed.
    pub fn new(config: &Block, last: &Block) -> Result<ChainEnd, BlockError> {
        let header = block::header(last).map_err(malformed)?.clone();
        Ok(ChainEnd { header, bundle: config_block::bundle_from_block(config)? })
    }

    /// The number of blocks.
    pub fn height(&self) -> u64 {
        self.header.number.saturating_add(1)
    }

    /// The hash of the last header, hexadecimal.
    pub fn hash(&self) -> String {
        block::header_hash(self.bundle.suite(), &self.header).to_string()
    }

    /// The config in force.
    pub fn bundle(&self) -> &Bundle {
        &self.bundle
    }

    /// Extends the chain with a block of any node. Returns the block as an orderer stores it.
    ///
    /// # Errors
    /// [`BlockError`] if the block does not follow the last one, if the orderers of its time have not
    /// signed it, or if its config update is not authorized. The chain stays as it was.
    pub fn extend(&mut self, next: Block) -> Result<Block, BlockError> {
        let header = block::header(&next).map_err(malformed)?.clone();
        block::check_link(self.bundle.suite(), &self.header, &header).map_err(malformed)?;
        config_block::verify(&self.bundle, &next, ValidAt::Issuance)?;
        if config_block::is_config_block(&next) {
            self.bundle = config_block::next_bundle(&self.bundle, &next, ValidAt::Issuance)?;
        }
        self.header = header;
        Ok(metadata::as_ordered(next))
    }
}

fn malformed(source: block::BlockError) -> BlockError {
    BlockError::Structure { source }
}
