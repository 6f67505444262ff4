//! The blocks before the first one that a store keeps: pinned, archived or gone.

use std::sync::Arc;

use bytes::Bytes;
use weft_base::format::WEFT_VERSION;
use weft_types::BlockNumber;

use super::chain::BlockStore;
use super::error::{BlockStoreError, corrupt, store};
use super::faults::ArchiveStatus;
use crate::archive::{Archive, ArchivedBlock};
use crate::kv::column::{
    FORMAT, PINNED_BLOCKS, PRUNED, Pruned, SPANS, SegmentRef, Span, VERSION, WRITTEN_BY,
};
use crate::kv::{Batch, Direction, Durability, KeyRange};

impl BlockStore {
    /// Reads archived blocks from the node's archive, if it has one.
    pub fn use_archive(&self, archive: Option<Arc<Archive>>) {
        *self.archive.write() = archive;
    }

    /// The block that the ledger began with.
    pub fn first_committed(&self) -> BlockNumber {
        self.base().map_or(0, |base| base.first_block)
    }

    /// The block from which on all can be read, in the store or in its archive.
    pub fn first_block(&self) -> BlockNumber {
        self.pruned().first_readable.max(self.first_committed())
    }

    /// The block from which on the store itself has all.
    pub fn first_kept(&self) -> BlockNumber {
        self.pruned().first_kept.max(self.first_committed())
    }

    /// Checks that the archive is the one that has the newest archived block, if there is such a block.
    ///
    /// # Errors
    /// Fails when that block cannot be read.
    pub fn check_archive(&self) -> Result<(), BlockStoreError> {
        let newest = (self.first_block()..self.first_kept()).next_back();
        newest.map_or(Ok(()), |number| self.archived(number, |_| ()).map(drop))
    }

    /// What is known to be wrong with the archived blocks; `None` without such blocks. It reads nothing.
    pub fn archive_status(&self) -> Option<ArchiveStatus> {
        let archived = self.first_block()..self.first_kept();
        if archived.is_empty() {
            return None;
        }
        Some(match self.archive() {
            Some(_) => self.faults.lock().status(),
            None => ArchiveStatus { without_archive: Some(archived), ..ArchiveStatus::default() },
        })
    }

    pub(crate) fn archive(&self) -> Option<Arc<Archive>> {
        self.archive.read().clone()
    }

    pub(crate) fn pruned(&self) -> Pruned {
        *self.pruned.read()
    }

    pub(crate) fn prune(&self, mut batch: Batch, pruned: Pruned) -> Result<(), BlockStoreError> {
        batch.put_record(FORMAT, VERSION);
        batch.put_record(WRITTEN_BY, WEFT_VERSION);
        batch.put_record(PRUNED, pruned);
        self.kv().write(batch, Durability::Synced).map_err(store("prune blocks"))?;
        *self.pruned.write() = pruned;
        Ok(())
    }

    /// The refusal of what is before the first block.
    pub(crate) fn gone(&self, what: impl Into<String>) -> BlockStoreError {
        let what = what.into();
        match self.stored_pruned() {
            Ok(Pruned { first_readable: 0, .. }) => {
                BlockStoreError::Gone { what, first: self.first_committed() }
            }
            Ok(pruned) => BlockStoreError::Discarded { what, first: pruned.first_readable },
            Err(error) => error,
        }
    }

    /// A block that is not among the kept ones.
    pub(super) fn earlier(&self, number: BlockNumber) -> Result<Option<Bytes>, BlockStoreError> {
        match PINNED_BLOCKS.get(&**self.kv(), number).map_err(store("read a block"))? {
            Some(pinned) => Ok(Some(pinned)),
            // A copy, so that a slow reader does not keep the whole segment in memory.
            None => self.archived(number, |block| Bytes::copy_from_slice(&block.encoded)),
        }
    }

    /// A part of a pruned block's entry in the archive; `None` for a later block.
    pub(crate) fn archived<T>(
        &self,
        number: BlockNumber,
        part: impl FnOnce(&ArchivedBlock) -> T,
    ) -> Result<Option<T>, BlockStoreError> {
        let first = self.stored_pruned()?.first_kept.max(self.first_committed());
        if number >= first {
            return Ok(None);
        }
        let found = self.segment_with(number)?;
        let (span, wanted) = found.ok_or_else(|| self.gone(format!("block {number}")))?;
        let archive = self.archive().ok_or(BlockStoreError::NoArchive { number, first })?;
        let segment = archive.read(self.suite(), &wanted).map_err(|source| {
            // Segments before discarded blocks were given up with them.
            if span.first >= self.first_block() {
                self.faults.lock().note(&(span.first..span.end), &source);
            }
            BlockStoreError::Archive { number, first, source }
        })?;
        let block = segment.block(number);
        block
            .map(|block| Some(part(block)))
            .ok_or_else(|| corrupt(format!("its segment lacks block {number}")))
    }

    /// The span and the segment of an archived block.
    pub(crate) fn segment_with(
        &self,
        number: BlockNumber,
    ) -> Result<Option<(Span, SegmentRef)>, BlockStoreError> {
        let up_to = KeyRange::new(Bytes::new(), (number + 1).to_be_bytes().to_vec());
        let found = SPANS.scan(&**self.kv(), &up_to, Direction::Reverse, 1);
        let found = found.map_err(store("look up an archived block"))?.pop();
        let span = found.map(|(_, span)| span).filter(|span| number < span.end);
        Ok(span.and_then(|span| span.segment.clone().map(|segment| (span, segment))))
    }

    /// The copy in memory follows the write, so a reader that has just missed a block needs this one.
    fn stored_pruned(&self) -> Result<Pruned, BlockStoreError> {
        Ok(PRUNED
            .get(&**self.kv())
            .map_err(store("read the first kept block"))?
            .unwrap_or_default())
    }
}
