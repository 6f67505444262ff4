//! Writes a lost segment again, from the blocks of another node.
//!
//! That node is not trusted, and the new segment may have another hash, because orderers sign their own
//! copies. So each part is verified by itself:
//!
//! | Part | Verified by |
//! | --- | --- |
//! | headers | the outline's hash; without an outline, the hash in the block after the segment |
//! | transactions | their headers |
//! | orderers' signatures | the config of their time, as when a block first arrives |
//! | codes, commit hashes, tree chain, history | taken or derived from the store's outline alone |
//!
//! A block that the store has pinned, such as the unsigned block 0, is taken from the store.

use std::collections::BTreeMap;
use std::ops::Range;

use bytes::Bytes;
use prost::Message as _;
use weft_protos::common::Block;
use weft_types::block::{self, BlockError, metadata};
use weft_types::{BlockNumber, ChannelId, ParsedEnvelope};

use super::check::{ArchivedSegment, Verdict};
use super::outline::{outline_of, segment_of};
use crate::archive::{Failure, Segment, SegmentError};
use crate::block_store::{BlockStore, BlockStoreError, decode_block, decode_number, store};
use crate::kv::column::{OUTLINES, OutlineKey, PINNED_BLOCKS, SAVEPOINT, SPANS, StoredConfig};
use crate::kv::{Batch, Direction, Entries, KeyRange};

/// Another node's copy may have more signatures: it may be twice as large, and so much more.
const SIGNATURES_BYTES: u64 = 1 << 20;

/// Why a segment cannot be rebuilt.
#[derive(Debug, thiserror::Error)]
pub enum RepairError {
    /// The store, or the next segment, cannot be read.
    #[error("failed to read what the blocks must match")]
    Store(#[source] BlockStoreError),
    /// A peer's segment was lost before the store had its outline.
    #[error(
        "failed to rebuild the segment: an earlier release wrote it, and it was lost before its \
         first check"
    )]
    NoOutline,
    /// The other node does not send a block.
    #[error("failed to fetch block {number}")]
    Fetch {
        /// The block.
        number: BlockNumber,
        /// The cause.
        source: Failure,
    },
    /// The other node's block is invalid.
    #[error("failed to verify block {number}")]
    Invalid {
        /// The block.
        number: BlockNumber,
        /// The cause.
        source: Failure,
    },
    /// The other node has another chain.
    #[error("failed to rebuild the segment: these are not the blocks that it had")]
    OtherBlocks,
}

/// What a store knows of a lost segment's blocks. It does not keep the store open.
pub struct Repair {
    lost: ArchivedSegment,
    /// The hash of the last header, if there is no outline.
    last_hash: Option<Bytes>,
    pinned: BTreeMap<BlockNumber, Block>,
    configs: Vec<StoredConfig>,
}

/// A verified segment that is still to be written.
pub struct Rebuilt<'a> {
    lost: &'a ArchivedSegment,
    segment: Segment,
    batch: Batch,
}

impl Repair {
    /// Reads what the blocks of `lost` must match.
    ///
    /// # Errors
    /// [`RepairError::Store`], [`RepairError::NoOutline`].
    pub fn new(blocks: &BlockStore, lost: ArchivedSegment) -> Result<Self, RepairError> {
        let savepoint = SAVEPOINT.get(&**blocks.kv()).map_err(store("read the savepoint"));
        let is_peer = savepoint.map_err(RepairError::Store)?.is_some();
        let last_hash = match lost.outline {
            Some(_) => None,
            None if is_peer => return Err(RepairError::NoOutline),
            None => {
                let (_, next) = blocks.existing(lost.span.end).map_err(RepairError::Store)?;
                Some(next.header.unwrap_or_default().previous_hash)
            }
        };
        let mut repair = Self { lost, last_hash, pinned: BTreeMap::new(), configs: Vec::new() };
        repair.read_pinned(blocks, is_peer).map_err(RepairError::Store)?;
        Ok(repair)
    }

    /// The blocks to fetch.
    pub fn blocks(&self) -> Range<BlockNumber> {
        self.lost.blocks()
    }

    /// The configs under which those blocks were signed, newest first.
    pub fn configs(&self) -> &[StoredConfig] {
        &self.configs
    }

    /// Forms the segment from one node's blocks. `verify` checks the orderers' signatures on a block.
    ///
    /// # Errors
    /// [`RepairError`] at the first block that is absent or invalid. Another node may have it.
    pub fn rebuild(
        &self,
        mut fetched: impl Iterator<Item = Result<Block, Failure>>,
        verify: impl Fn(&Block) -> Result<(), Failure>,
    ) -> Result<Rebuilt<'_>, RepairError> {
        let ArchivedSegment { suite, span, outline, .. } = &self.lost;
        let mut left_bytes = 2 * span.bytes + SIGNATURES_BYTES;
        let mut blocks: Vec<Block> = Vec::new();
        for number in self.blocks() {
            let invalid = |source: Failure| RepairError::Invalid { number, source };
            let copy = fetched.next().unwrap_or_else(|| Err("the stream ended".into()));
            let copy = copy.map_err(|source| RepairError::Fetch { number, source })?;
            left_bytes = (left_bytes.checked_sub(copy.encoded_len() as u64))
                .ok_or_else(|| invalid("it is too large".into()))?;
            let block = match self.pinned.get(&number) {
                Some(own) => own.clone(),
                None => {
                    block::check(*suite, &copy).map_err(|error| invalid(error.into()))?;
                    verify(&copy).map_err(invalid)?;
                    copy
                }
            };
            self.check_link(blocks.last(), &block).map_err(|error| invalid(error.into()))?;
            blocks.push(block);
        }

        let last = blocks.last().and_then(|block| block.header.as_ref());
        let last_hash = last.map(|header| Bytes::from(block::header_hash(*suite, header)));
        let segment = segment_of(*suite, span.first, blocks, &outline.clone().unwrap_or_default());
        let found = outline_of(*suite, &segment).ok_or(RepairError::OtherBlocks)?;
        let is_same = match outline {
            Some(outline) => *outline == found,
            None => self.last_hash == last_hash,
        };
        if !is_same {
            return Err(RepairError::OtherBlocks);
        }
        let mut batch = Batch::new();
        batch.put(OUTLINES, OutlineKey(span.first), found);
        Ok(Rebuilt { lost: &self.lost, segment, batch })
    }

    fn check_link(&self, previous: Option<&Block>, next: &Block) -> Result<(), BlockError> {
        let header = block::header(next)?;
        let expected = self.lost.span.first;
        match previous {
            Some(previous) => block::check_link(self.lost.suite, block::header(previous)?, header),
            None if header.number == expected => Ok(()),
            None => Err(BlockError::Number { number: header.number, expected }),
        }
    }

    /// Every config block is pinned, or before the base.
    fn read_pinned(&mut self, blocks: &BlockStore, is_peer: bool) -> Result<(), BlockStoreError> {
        let Range { start, end } = self.blocks();
        let up_to = KeyRange::new(Bytes::new(), end.to_be_bytes().to_vec());
        for entry in Entries::new(&**blocks.kv(), PINNED_BLOCKS, up_to, Direction::Reverse, 1) {
            let (key, encoded) = entry.map_err(store("read a block"))?;
            let number = decode_number(&key)?;
            let block = decode_block(number, encoded)?;
            let is_valid = metadata::filter(&block).is_some_and(|codes| codes.is_valid(0));
            let config = config_in(&block).filter(|_| is_valid || !is_peer || number == 0);
            let is_config = config.is_some();
            self.configs.extend(config.map(|envelope| StoredConfig { block: number, envelope }));
            if number >= start {
                self.pinned.insert(number, block);
            } else if is_config {
                return Ok(());
            }
        }
        self.configs.extend(blocks.base().map(|base| base.config.clone()));
        Ok(())
    }
}

impl Rebuilt<'_> {
    /// Writes the segment to the archive, and reads it back.
    ///
    /// # Errors
    /// Fails when the archive does not return what it was given.
    pub fn archive(mut self, channel: &ChannelId) -> Result<Verdict, SegmentError> {
        let mut span = self.lost.span.clone();
        span.segment = Some(self.lost.archive.write(channel, self.lost.suite, &self.segment)?);
        self.batch.put(SPANS, span.first, span);
        Ok(Verdict { blocks: self.lost.blocks(), batch: self.batch, fault: None })
    }
}

/// The encoded `common.ConfigEnvelope` of a config block.
fn config_in(block: &Block) -> Option<Bytes> {
    let transactions = block::transactions(block);
    let only = transactions.first().filter(|_| block::is_config(transactions))?;
    Some(ParsedEnvelope::parse(only.clone()).ok()?.payload.data)
}
