//! Verifies a channel's blocks in their order, by the rules of a peer. Pure.
//!
//! The first block is trusted: a genesis block has no signatures. After a gap the config in force
//! may be unknown. Until the next config block only hashes and links can then be verified.

use bytes::Bytes;
use weft_config::{Bundle, block as config_block};
use weft_crypto::Suite;
use weft_protos::common::Block;
use weft_types::block::{self, BlockError};
use weft_validation::{BlockRefused, ConfigVerdict, Progress};

/// A block does not continue the chain.
#[derive(Debug, thiserror::Error)]
pub enum ChainError {
    /// A peer's checks refuse it.
    #[error(transparent)]
    Refused(BlockRefused),
    /// Its number, predecessor or content does not fit.
    #[error("failed to verify block {number}")]
    Unsound {
        /// The expected number.
        number: u64,
        /// The fault.
        #[source]
        source: BlockError,
    },
    /// Its config cannot be read.
    #[error("failed to read the config of block {number}")]
    Config {
        /// The block.
        number: u64,
        /// The fault.
        #[source]
        source: Box<config_block::BlockError>,
    },
}

/// The end of the verified chain.
#[derive(Clone, Debug, Default)]
pub struct Chain {
    /// The number of the next block.
    pub height: u64,
    /// The hash of the last block; `None` at the start and after a gap.
    pub last_hash: Option<Bytes>,
    /// The config in force and the number of its block, if they are known.
    pub config: Option<(u64, Bundle)>,
}

/// A block that continues the chain.
#[derive(Debug)]
pub struct Verified {
    pub(crate) block: Block,
    pub(crate) suite: Suite,
    /// The config under which its signatures were verified.
    pub(crate) signed_under: Option<Bundle>,
    /// The config that it puts in force.
    pub(crate) new_config: Option<Bundle>,
}

impl Chain {
    /// Verifies the next block and advances past it. A refused block changes nothing.
    ///
    /// # Errors
    /// [`ChainError`] names the failed check.
    pub fn advance(&mut self, block: Block) -> Result<Verified, ChainError> {
        let number = self.height;
        let unsound = |source| ChainError::Unsound { number, source };
        let header = block::header(&block).map_err(unsound)?.clone();
        let last_hash = self.last_hash.clone().unwrap_or_else(|| header.previous_hash.clone());
        let verified = match &self.config {
            Some((_, bundle)) => {
                with_config(Progress::new(number, last_hash, bundle.clone()), block)?
            }
            None if header.number != number => {
                return Err(unsound(BlockError::Number {
                    number: header.number,
                    expected: number,
                }));
            }
            None if header.previous_hash != last_hash => {
                return Err(unsound(BlockError::PreviousHash { number }));
            }
            None => without_config(number, block)?,
        };
        self.height = number.saturating_add(1);
        self.last_hash = Some(block::header_hash(verified.suite, &header).into());
        if let Some(bundle) = &verified.new_config {
            self.config = Some((number, bundle.clone()));
        }
        Ok(verified)
    }
}

fn with_config(mut progress: Progress, block: Block) -> Result<Verified, ChainError> {
    let verified = progress.advance(block).map_err(ChainError::Refused)?;
    let new_config = match verified.config {
        Some(ConfigVerdict::Next(bundle)) => Some(bundle),
        Some(ConfigVerdict::Invalid(_)) | None => None,
    };
    let suite = verified.bundle.suite();
    Ok(Verified { block: verified.block, suite, signed_under: Some(verified.bundle), new_config })
}

fn without_config(number: u64, block: Block) -> Result<Verified, ChainError> {
    let fits = |suite: &Suite| block::check(*suite, &block).is_ok();
    let suite = Suite::ALL.iter().copied().find(fits).unwrap_or(Suite::P256Sha256);
    block::check(suite, &block).map_err(|source| ChainError::Unsound { number, source })?;
    let has_config = number == 0 || config_block::is_config_block(&block);
    let new_config = has_config.then(|| config_block::bundle_from_block(&block)).transpose();
    let new_config =
        new_config.map_err(|source| ChainError::Config { number, source: Box::new(source) })?;
    Ok(Verified { block, suite, signed_under: None, new_config })
}
