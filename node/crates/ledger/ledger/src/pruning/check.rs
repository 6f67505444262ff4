//! Checks that an archive still has a segment.

use std::ops::Range;
use std::sync::Arc;

use weft_crypto::Suite;
use weft_types::BlockNumber;

use super::outline::outline_of;
use crate::archive::{Archive, SegmentError};
use crate::block_store::{BlockStore, BlockStoreError, store};
use crate::kv::column::{DAMAGED_SEGMENTS, OUTLINES, Outline, OutlineKey, SegmentRef, Span};
use crate::kv::{Batch, Durability};

/// What a store has of a segment. It does not keep the store open while the archive is read.
pub struct ArchivedSegment {
    pub(super) suite: Suite,
    pub(super) span: Span,
    pub(super) outline: Option<Outline>,
    pub(super) archive: Arc<Archive>,
    reference: SegmentRef,
}

/// The result of a check or a repair, for the store that the segment is of.
pub struct Verdict {
    pub(super) blocks: Range<BlockNumber>,
    pub(super) batch: Batch,
    pub(super) fault: Option<SegmentError>,
}

impl ArchivedSegment {
    /// The newest segment that begins before block `end`; `None` also without an archive.
    ///
    /// # Errors
    /// Fails when the store cannot be read.
    pub fn before(blocks: &BlockStore, end: BlockNumber) -> Result<Option<Self>, BlockStoreError> {
        let mut readable = blocks.first_block()..end.min(blocks.first_kept());
        let Some(number) = readable.next_back() else { return Ok(None) };
        let Some((span, reference)) = blocks.segment_with(number)? else { return Ok(None) };
        let Some(archive) = blocks.archive() else { return Ok(None) };
        let outline = OUTLINES.get(&**blocks.kv(), OutlineKey(span.first));
        let outline = outline.map_err(store("read the outline of a segment"))?;
        Ok(Some(Self { suite: blocks.suite(), span, outline, archive, reference }))
    }

    /// Its blocks.
    pub fn blocks(&self) -> Range<BlockNumber> {
        self.span.first..self.span.end
    }

    /// Its size before compression.
    pub fn bytes(&self) -> u64 {
        self.reference.bytes
    }

    /// Reads it from the archive, past the cache. A segment of a release without outlines gets its own.
    pub fn check(&self) -> Verdict {
        let fetched = self.archive.fetch(self.suite, &self.reference);
        let mut batch = Batch::new();
        if let (Ok(segment), None) = (&fetched, &self.outline)
            && let Some(outline) = outline_of(self.suite, segment)
        {
            batch.put(OUTLINES, OutlineKey(self.span.first), outline);
        }
        Verdict { blocks: self.blocks(), batch, fault: fetched.err() }
    }
}

impl Verdict {
    /// Records it, and returns why the segment cannot be read. One thread applies a store's verdicts.
    ///
    /// # Errors
    /// Fails when the store cannot be written.
    pub fn apply(self, blocks: &BlockStore) -> Result<Option<SegmentError>, BlockStoreError> {
        // What a crash loses of these writes is found, and done, again.
        let write = |batch: Batch| match batch.is_empty() {
            true => Ok(()),
            false => blocks.kv().write(batch, Durability::Buffered),
        };
        write(self.batch).map_err(store("record a segment"))?;

        let mut damaged = Batch::new();
        let mut faults = blocks.faults.lock();
        match &self.fault {
            Some(error) => faults.note(&self.blocks, error),
            None => faults.clear(&self.blocks),
        }
        if let Some(changed) = faults.take_change() {
            damaged.put_record(DAMAGED_SEGMENTS, changed);
        }
        drop(faults);
        write(damaged).map_err(store("record the damaged segments"))?;
        Ok(self.fault)
    }
}
