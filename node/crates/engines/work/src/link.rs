//! The rules of the chain: which block may follow which.

use std::sync::Arc;

use weft_engine::leaderless::{Batch, Marks, Verdict};
use weft_engine::{Applied, Change, ConsenterSet, Entry, ReadKind};

use crate::block::{Block, BlockError};
use crate::hash::Hash;
use crate::header::Header;
use crate::options::{Bug, Options};
use crate::target::Target;

/// The version in all headers.
pub(crate) const VERSION: u32 = 1;

/// A valid block, with all that its chain means for the next one.
#[derive(Clone, Debug)]
pub(crate) struct Link {
    pub block: Block,
    pub hash: Hash,
    pub height: u64,
    /// The expected number of hashes for the whole chain.
    pub work: u128,
    /// The target of the next block.
    pub target: Target,
    /// The time that the blocks with that target took so far, milliseconds.
    pub period_ms: u64,
    /// The number of confirmations that the last block with batches lacks.
    pub lacking: u32,
    pub marks: Marks,
    pub consenters: Arc<ConsenterSet>,
    /// What the block becomes in the ledger; `None` if it is empty, or there already.
    pub entry: Option<Entry>,
}

impl Link {
    /// The beginning of the chain, behind a ledger without a mined block. Its hash is zero.
    pub fn origin(applied: &Applied, options: &Options) -> Self {
        Self {
            block: Block::default(),
            hash: Hash::default(),
            height: applied.index,
            work: 0,
            target: Target::of_difficulty(options.difficulty),
            period_ms: 0,
            lacking: 0,
            marks: Marks::default(),
            consenters: Arc::clone(&applied.consenters),
            entry: None,
        }
    }

    /// The header, unless this is the origin.
    pub fn header(&self) -> Option<Header> {
        (self.hash != Hash::default()).then_some(self.block.header)
    }

    /// Validates a child.
    pub fn follow(
        &self,
        block: Block,
        options: &Options,
        read: ReadKind,
    ) -> Result<Self, BlockError> {
        let step = self.check_header(&block.header, options)?;
        if block.header.merkle_root != block.merkle_root() {
            return Err(BlockError::MerkleRoot);
        }
        let (marks, entry) = self.read_batches(&block, read)?;
        let lacking = match entry {
            Some(_) => options.confirmations,
            None => self.lacking.checked_sub(1).ok_or(BlockError::Idle)?,
        };
        let consenters = match entry.as_ref().map(Entry::change) {
            Some(Change::To(next)) => Arc::new(next.clone()),
            _ => Arc::clone(&self.consenters),
        };
        let (hash, height) = (block.header.hash(), self.height + 1);
        let work = self.work.saturating_add(self.target.work());
        let (target, period_ms) = self.next_target(step, options);
        Ok(Self { block, hash, height, work, target, period_ms, lacking, marks, consenters, entry })
    }

    /// Returns the time that the child took.
    fn check_header(&self, header: &Header, options: &Options) -> Result<u32, BlockError> {
        let step = header.time.wrapping_sub(self.block.header.time);
        let rules = [
            ("version", header.version == VERSION),
            ("previous hash", header.previous == self.hash),
            ("target", header.bits == self.target.bits() || options.has(Bug::TargetNotVerified)),
            ("time", step <= options.longest_step_ms()),
        ];
        if let Some((field, _)) = rules.into_iter().find(|(_, holds)| !holds) {
            return Err(BlockError::Header(field));
        }
        let worked = header.has_work() || options.has(Bug::WorkNotVerified);
        worked.then_some(step).ok_or(BlockError::Work)
    }

    /// Every batch is the next of a consenter, so none is there twice.
    fn read_batches(
        &self,
        block: &Block,
        read: ReadKind,
    ) -> Result<(Marks, Option<Entry>), BlockError> {
        let (mut marks, mut last) = (self.marks.clone(), None);
        for batch in &block.batches {
            let Batch { origin, sequence, config, .. } = *batch;
            if !self.consenters.contains(origin) || marks.verdict(batch) != Verdict::Next {
                return Err(BlockError::Turn { origin, sequence });
            }
            if config && block.batches.len() > 1 {
                return Err(BlockError::ConfigNotAlone);
            }
            last = Some(batch.entry(read, &self.consenters).map_err(BlockError::Batch)?);
            marks.advance(batch);
        }
        Ok((marks, last.map(|last| Entry { envelopes: block.envelopes(), ..last })))
    }

    /// The target behind a child that took `step`, and the time of its period so far.
    fn next_target(&self, step: u32, options: &Options) -> (Target, u64) {
        let blocks = u64::from(options.retarget_interval);
        let period_ms = self.period_ms.saturating_add(step.into());
        if !(self.height + 1).is_multiple_of(blocks) {
            return (self.target, period_ms);
        }
        (self.target.retarget(period_ms, options.block_interval_ms.saturating_mul(blocks)), 0)
    }
}
