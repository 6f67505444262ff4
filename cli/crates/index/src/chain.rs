//! Verifies a channel's blocks in their order, by the rules of a peer. Pure.
//!
//! The first block is trusted: a genesis block has no signatures. After a gap the config in force
//! may be unknown. Until the next config block only hashes and links can then be verified.

use bytes::Bytes;
use weft_config::{Bundle, block as config_block};
use weft_crypto::Suite;
use weft_protos::common::{Block, BlockHeader};
use weft_types::ValidationCode;
use weft_types::block::{self, BlockError, metadata};
use weft_validation::{BlockRefused, ConfigVerdict, Progress};

/// A span of `call_spans` ends with the block that brings it to this many transactions.
const SPAN_TRANSACTIONS: usize = 1024;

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

impl ChainError {
    /// Whether the block follows another block than the chain's last one.
    pub fn is_broken_link(&self) -> bool {
        matches!(self, Self::Unsound { source: BlockError::PreviousHash { .. }, .. })
    }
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
    /// The span that the next block joins; `None` if that block begins one.
    pub span: Option<Span>,
}

/// A run of blocks whose transactions share rows of `call_spans`.
#[derive(Clone, Copy, Debug)]
pub struct Span {
    first_block: u64,
    transactions: usize,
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
    /// The first block of its span.
    pub(crate) span: u64,
}

impl Verified {
    /// Whether each of its transactions has a validation code, as in a peer's copy.
    pub fn has_codes(&self) -> bool {
        let codes = metadata::filter(&self.block);
        let has_code = |position| {
            let code = codes.as_ref().and_then(|codes| codes.get(position));
            code.is_some_and(|code| code != ValidationCode::NotValidated)
        };
        self.new_config.is_some() || (0..block::transactions(&self.block).len()).all(has_code)
    }
}

impl Chain {
    /// Verifies the next block and advances past it. A refused block changes nothing.
    ///
    /// # Errors
    /// [`ChainError`] names the failed check.
    pub fn advance(&mut self, block: Block) -> Result<Verified, ChainError> {
        let number = self.height;
        let header = self.next_header(&block)?.clone();
        let mut span = self.span.unwrap_or(Span { first_block: number, transactions: 0 });
        let verified = match &self.config {
            Some((_, bundle)) => {
                let progress = Progress::new(number, header.previous_hash.clone(), bundle.clone());
                with_config(progress, block, span)?
            }
            None => without_config(number, block, span)?,
        };
        self.pass(verified.suite, &header);
        if let Some(bundle) = &verified.new_config {
            self.config = Some((number, bundle.clone()));
        }
        span.transactions += block::transactions(&verified.block).len();
        self.span = (span.transactions < SPAN_TRANSACTIONS).then_some(span);
        Ok(verified)
    }

    /// Advances past the next block by its hashes alone. The config is unknown afterwards.
    ///
    /// # Errors
    /// [`ChainError`] names the failed check.
    pub fn link(&mut self, block: &Block) -> Result<(), ChainError> {
        let header = self.next_header(block)?;
        self.pass(checked_suite(self.height, block)?, header);
        self.config = None;
        self.span = None;
        Ok(())
    }

    /// The header of a block whose number and predecessor fit.
    fn next_header<'a>(&self, block: &'a Block) -> Result<&'a BlockHeader, ChainError> {
        let number = self.height;
        let unsound = |source| ChainError::Unsound { number, source };
        let header = block::header(block).map_err(unsound)?;
        if header.number != number {
            return Err(unsound(BlockError::Number { number: header.number, expected: number }));
        }
        if self.last_hash.as_ref().is_some_and(|last| *last != header.previous_hash) {
            return Err(unsound(BlockError::PreviousHash { number }));
        }
        Ok(header)
    }

    fn pass(&mut self, suite: Suite, header: &BlockHeader) {
        self.height = header.number.saturating_add(1);
        self.last_hash = Some(block::header_hash(suite, header).into());
    }
}

fn with_config(mut progress: Progress, block: Block, span: Span) -> Result<Verified, ChainError> {
    let verified = progress.advance(block).map_err(ChainError::Refused)?;
    let new_config = match verified.config {
        Some(ConfigVerdict::Next(bundle)) => Some(bundle),
        Some(ConfigVerdict::Invalid(_)) | None => None,
    };
    Ok(Verified {
        block: verified.block,
        suite: verified.bundle.suite(),
        signed_under: Some(verified.bundle),
        new_config,
        span: span.first_block,
    })
}

fn without_config(number: u64, block: Block, span: Span) -> Result<Verified, ChainError> {
    let suite = checked_suite(number, &block)?;
    let has_config = number == 0 || config_block::is_config_block(&block);
    let new_config = has_config.then(|| config_block::bundle_from_block(&block)).transpose();
    let new_config =
        new_config.map_err(|source| ChainError::Config { number, source: Box::new(source) })?;
    Ok(Verified { block, suite, signed_under: None, new_config, span: span.first_block })
}

/// The suite by which a block's content matches its header.
fn checked_suite(number: u64, block: &Block) -> Result<Suite, ChainError> {
    let fits = |suite: &Suite| block::check(*suite, block).is_ok();
    if let Some(suite) = Suite::ALL.iter().copied().find(fits) {
        return Ok(suite);
    }
    let checked = block::check(Suite::P256Sha256, block);
    checked.map(|()| Suite::P256Sha256).map_err(|source| ChainError::Unsound { number, source })
}
