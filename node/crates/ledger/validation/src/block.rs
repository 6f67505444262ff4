//! Verification of received blocks: whether a block continues the chain.

use bytes::Bytes;
use weft_config::{Bundle, block as config_block};
use weft_msp::ValidAt;
use weft_protos::common::Block;
use weft_types::block::{self, BlockError};
use weft_types::{BlockNumber, ValidationCode};

use crate::transaction;

/// A block is refused.
#[derive(Debug, thiserror::Error)]
pub enum BlockRefused {
    /// It has no header.
    #[error("failed to verify a block")]
    Header(#[source] BlockError),
    /// Its number is not the next one, or its predecessor is another block.
    #[error("failed to verify block {number}")]
    Link {
        /// The block's number.
        number: BlockNumber,
        /// The fault.
        #[source]
        source: BlockError,
    },
    /// Its content does not match its header, or too few orderers signed it.
    #[error("failed to verify block {number}")]
    Unsound {
        /// The block's number.
        number: BlockNumber,
        /// The fault.
        #[source]
        source: Box<weft_config::block::BlockError>,
    },
    /// Its configuration must not follow the current one.
    #[error("failed to verify config block {number}")]
    Config {
        /// The block's number.
        number: BlockNumber,
        /// The fault.
        #[source]
        source: Box<weft_config::block::BlockError>,
    },
}

/// The effect of a config block.
#[derive(Debug, Clone)]
pub enum ConfigVerdict {
    /// The configuration from the next block on.
    Next(Bundle),
    /// The transaction's envelope is invalid; the configuration stays.
    Invalid(ValidationCode),
}

/// A block that continues the chain, with the configuration it is validated under.
#[derive(Debug)]
pub struct VerifiedBlock {
    /// The block as received.
    pub block: Block,
    /// Its number.
    pub number: BlockNumber,
    /// The configuration as of the block before.
    pub bundle: Bundle,
    /// For a config block, its effect on the configuration.
    pub config: Option<ConfigVerdict>,
}

/// The end of the received chain, which the next block must continue.
#[derive(Debug, Clone)]
pub struct Progress {
    next: BlockNumber,
    last_hash: Bytes,
    bundle: Bundle,
}

impl Progress {
    /// Block `next` is expected; the one before has the header hash `last_hash` and leaves `bundle` in
    /// force.
    #[must_use]
    pub fn new(next: BlockNumber, last_hash: Bytes, bundle: Bundle) -> Self {
        Self { next, last_hash, bundle }
    }

    /// The number of the next block.
    #[must_use]
    pub fn next(&self) -> BlockNumber {
        self.next
    }

    /// The configuration as of the last block received.
    #[must_use]
    pub fn bundle(&self) -> &Bundle {
        &self.bundle
    }

    /// Verifies the next block and advances past it. A refused block changes nothing.
    ///
    /// The cheap checks come first: number and predecessor, then hashes and form, then signatures, then
    /// its configuration, if it has one.
    ///
    /// # Errors
    /// [`BlockRefused`] names the failed check.
    pub fn advance(&mut self, block: Block) -> Result<VerifiedBlock, BlockRefused> {
        let header = block::header(&block).map_err(BlockRefused::Header)?;
        let number = header.number;
        let link = |source| BlockRefused::Link { number, source };
        if number != self.next {
            return Err(link(BlockError::Number { number, expected: self.next }));
        }
        if header.previous_hash != self.last_hash {
            return Err(link(BlockError::PreviousHash { number }));
        }
        let hash = block::header_hash(self.bundle.suite(), header).into();
        config_block::verify(&self.bundle, &block, ValidAt::Issuance)
            .map_err(|source| BlockRefused::Unsound { number, source: Box::new(source) })?;
        let config = config_verdict(&self.bundle, &block)
            .map_err(|source| BlockRefused::Config { number, source: Box::new(source) })?;
        let bundle = self.bundle.clone();
        if let Some(ConfigVerdict::Next(next)) = &config {
            self.bundle = next.clone();
        }
        self.next = number.saturating_add(1);
        self.last_hash = hash;
        Ok(VerifiedBlock { block, number, bundle, config })
    }
}

/// The effect of a block on the configuration; `None` for all but config blocks.
///
/// As in Fabric, an invalid envelope leaves an invalid transaction in the chain, while a valid one with an
/// unacceptable configuration cannot be committed at all. Fabric's peer stops there; this one refuses the
/// block, so that a faulty orderer cannot stop the channel.
fn config_verdict(
    bundle: &Bundle,
    block: &Block,
) -> Result<Option<ConfigVerdict>, config_block::BlockError> {
    if !config_block::is_config_block(block) {
        return Ok(None);
    }
    let raw = block::transactions(block).first().cloned().unwrap_or_default();
    if let Err(code) = transaction::check_envelope(bundle, raw) {
        return Ok(Some(ConfigVerdict::Invalid(code)));
    }
    config_block::next_bundle(bundle, block, ValidAt::Issuance)
        .map(|next| Some(ConfigVerdict::Next(next)))
}
