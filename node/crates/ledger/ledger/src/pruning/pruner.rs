//! Finds the blocks to prune.

use prost::Message as _;
use weft_protos::common::Block;
use weft_types::{ParsedEnvelope, block};

use super::keep::{Keep, SEGMENT_BYTES};
use super::removal::Due;
use crate::block_store::{BlockStore, BlockStoreError, store};
use crate::kv::column::{SPANS, Span};
use crate::kv::{Batch, Direction, Durability, KeyRange};

/// The result of a bounded amount of work.
pub enum Step {
    /// Nothing is to do before the next block, or a later time.
    Idle,
    /// More blocks are to be measured.
    Measuring,
    /// These blocks are to be pruned.
    Due(Box<Due>),
}

/// The one pruner of a store. It can be dropped at any time.
pub struct Pruner {
    keep: Keep,
    /// The blocks after the stored spans.
    open: Span,
    /// The time of its first block.
    opened: u64,
}

impl Pruner {
    /// Resumes after the spans that the store has.
    ///
    /// # Errors
    /// Fails when the store cannot be read.
    pub fn new(blocks: &BlockStore, keep: Keep) -> Result<Self, BlockStoreError> {
        let last = SPANS.scan(&**blocks.kv(), &KeyRange::all(), Direction::Reverse, 1);
        let (_, mut last) = last.map_err(store("read the newest span"))?.pop().unwrap_or_default();
        last.end = last.end.max(blocks.first_kept());
        Ok(Self { keep, open: after(&last), opened: 0 })
    }

    /// Takes the next step at `now`, in seconds since 1970. It repeats [`Step::Due`] until those
    /// blocks are removed.
    ///
    /// # Errors
    /// Fails when the store cannot be read or written. Use a new pruner then.
    pub fn step(&mut self, blocks: &BlockStore, now: u64) -> Result<Step, BlockStoreError> {
        let has_more = self.measure(blocks, now)?;
        Ok(match self.due(blocks, now)? {
            Some(span) => Step::Due(Box::new(Due::read(blocks, span)?)),
            None if has_more => Step::Measuring,
            None => Step::Idle,
        })
    }

    /// Returns whether blocks are left. The newest block is in no span, so it is never pruned.
    fn measure(&mut self, blocks: &BlockStore, now: u64) -> Result<bool, BlockStoreError> {
        let newest = blocks.height().saturating_sub(1);
        let limit = self.open.total_bytes + SEGMENT_BYTES;
        let mut closed = Batch::new();
        while self.open.end < newest && self.open.total_bytes < limit {
            let (_, block) = blocks.existing(self.open.end)?;
            let time = time_of(&block).map_or(now, |time| time.min(now));
            self.close_if_full(time, &mut closed);
            self.add(block.encoded_len() as u64, time);
        }
        let has_more = self.open.end < newest;
        if !has_more {
            self.close_if_full(now, &mut closed);
        }
        if !closed.is_empty() {
            blocks.kv().write(closed, Durability::Buffered).map_err(store("write spans"))?;
        }
        Ok(has_more)
    }

    fn add(&mut self, bytes: u64, time: u64) {
        self.open.time = self.open.time.max(time);
        if self.open.first == self.open.end {
            self.opened = self.open.time;
        }
        self.open.end += 1;
        self.open.bytes += bytes;
        self.open.total_bytes += bytes;
    }

    fn close_if_full(&mut self, time: u64, closed: &mut Batch) {
        let is_full = self.keep.is_full(&self.open, time.saturating_sub(self.opened));
        if is_full && self.open.first < self.open.end {
            // No block is younger than its successor, whatever a client has stated.
            self.open.time = self.open.time.min(time);
            closed.put(SPANS, self.open.first, self.open.clone());
            self.open = after(&self.open);
        }
    }

    /// The oldest spans outside the limits, joined up to the size of a segment.
    fn due(&self, blocks: &BlockStore, now: u64) -> Result<Option<Span>, BlockStoreError> {
        let mut next = blocks.first_kept();
        let mut joined: Option<Span> = None;
        while let Some(mut span) = SPANS.get(&**blocks.kv(), next).map_err(store("read a span"))? {
            next = span.end;
            if !self.keep.excludes(&span, blocks.height(), self.open.total_bytes, now) {
                break;
            }
            if let Some(earlier) = &joined {
                span.first = earlier.first;
                span.bytes += earlier.bytes;
                if span.bytes > SEGMENT_BYTES {
                    break;
                }
            }
            joined = Some(span);
        }
        Ok(joined)
    }
}

fn after(span: &Span) -> Span {
    Span { first: span.end, end: span.end, total_bytes: span.total_bytes, ..Span::default() }
}

/// Blocks have no time, so it is the newest that a client states.
fn time_of(block: &Block) -> Option<u64> {
    let times = block::transactions(block).iter().filter_map(|raw| {
        let envelope = ParsedEnvelope::parse(raw.clone()).ok()?;
        u64::try_from(envelope.header().channel_header.timestamp?.seconds).ok()
    });
    times.max()
}
