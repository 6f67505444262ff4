//! The changes that take blocks out of a store.

use bytes::Bytes;
use weft_crypto::Suite;
use weft_protos::common::Block;
use weft_protos::names::LIFECYCLE;
use weft_types::{BlockNumber, ChannelId, block};

use super::outline::{outline_of, valid_results};
use crate::Version;
use crate::archive::{Archive, ArchivedBlock, Overwrite, Segment, SegmentError};
use crate::block_store::{BlockStore, BlockStoreError, store};
use crate::history::write_before;
use crate::kv::column::{
    BASE_HASHES, BLOCK_HASHES, BLOCKS, BaseHashKey, HISTORY, HashKey, HistoryKey, MISSING_PRIVATE,
    OUTLINES, OutlineKey, PINNED_BLOCKS, Pruned, SAVEPOINT, SPANS, STATE_HASHES, Span, TREES,
    WritesKey, place_of,
};
use crate::kv::{Batch, KvError, KvRead};
use crate::rwset::NsRwSet;

/// Blocks to prune. They do not keep their store open while they are uploaded.
pub struct Due {
    suite: Suite,
    span: Span,
    segment: Segment,
    removal: Removal,
    /// The hashes by which missing private data is verified once its block is gone for good.
    missing_hashes: Batch,
}

/// The write that prunes blocks.
pub struct Removal {
    batch: Batch,
    pruned: Pruned,
}

impl Due {
    pub(super) fn read(blocks: &BlockStore, span: Span) -> Result<Self, BlockStoreError> {
        let kv: &dyn KvRead = &**blocks.kv();
        let is_peer = SAVEPOINT.get(kv).map_err(store("read the savepoint"))?.is_some();
        let numbers = span.first..span.end;
        let mut batch = Batch::new();
        for column in [BLOCKS.raw(), SPANS.raw()].into_iter().chain(is_peer.then_some(TREES.raw()))
        {
            batch.delete_range(column, key_of(span.first), key_of(span.end));
        }
        let mut due = Self {
            suite: blocks.suite(),
            segment: Segment { first: span.first, blocks: Vec::new() },
            removal: Removal { batch, pruned: Pruned { first_kept: span.end, ..blocks.pruned() } },
            missing_hashes: Batch::new(),
            span,
        };
        let mut next = blocks.existing(numbers.start)?;
        for number in numbers {
            let (encoded, block) = std::mem::replace(&mut next, blocks.existing(number + 1)?);
            let mut archived = ArchivedBlock { encoded, ..ArchivedBlock::default() };
            let mut stays = number == 0 || is_config(&block);
            if is_peer {
                let moved = due.move_indexes(kv, number, &block, &mut archived);
                stays |= moved.map_err(store("read the indexes of a block"))? || is_config(&next.1);
            } else if let Some(header) = &block.header {
                due.removal.batch.delete(BLOCK_HASHES, block::header_hash(due.suite, header));
            }
            if stays {
                due.removal.batch.put(PINNED_BLOCKS, number, archived.encoded.clone());
            }
            due.segment.blocks.push(archived);
        }
        Ok(due)
    }

    /// Writes the blocks to an archive, and reads them back.
    ///
    /// # Errors
    /// Fails when the archive does not return what it was given.
    pub fn archive(
        mut self,
        archive: &Archive,
        channel: &ChannelId,
    ) -> Result<Removal, SegmentError> {
        self.span.segment = Some(archive.write(channel, self.suite, &self.segment)?);
        if let Some(outline) = outline_of(self.suite, &self.segment) {
            self.removal.batch.put(OUTLINES, OutlineKey(self.span.first), outline);
        }
        self.removal.batch.put(SPANS, self.span.first, self.span);
        Ok(self.removal)
    }

    /// Gives the blocks up.
    #[must_use]
    pub fn discard(mut self) -> Removal {
        self.removal.batch.extend(self.missing_hashes);
        self.removal.pruned.first_readable = self.span.end;
        self.removal
    }

    /// Returns whether the block defines a chaincode.
    fn move_indexes(
        &mut self,
        kv: &dyn KvRead,
        number: BlockNumber,
        block: &Block,
        archived: &mut ArchivedBlock,
    ) -> Result<bool, KvError> {
        archived.tree_chain =
            TREES.get(kv, number)?.map(|tree| tree.chain.into()).unwrap_or_default();
        let mut defines = false;
        for (version, rwset) in valid_results(self.suite, number, block) {
            for part in &rwset.namespaces {
                defines |= part.namespace == LIFECYCLE && !part.public.writes.is_empty();
                self.move_history(kv, part, version, archived)?;
                self.keep_missing_hashes(kv, part, version)?;
            }
        }
        Ok(defines)
    }

    fn move_history(
        &mut self,
        kv: &dyn KvRead,
        part: &NsRwSet,
        version: Version,
        archived: &mut ArchivedBlock,
    ) -> Result<(), KvError> {
        for write in &part.public.writes {
            let record = HistoryKey { namespace: &part.namespace, key: &write.key, version };
            let Some(earlier) = write_before(kv, record)? else { continue };
            self.removal.batch.delete(HISTORY, HistoryKey { version: earlier, ..record });
            archived.overwrites.push(Overwrite {
                namespace: part.namespace.clone(),
                key: write.key.clone(),
                tx: version.tx,
                earlier: Some(earlier.to_proto()),
            });
        }
        Ok(())
    }

    /// As after a join by a snapshot, only the values that the state still has stay missing.
    fn keep_missing_hashes(
        &mut self,
        kv: &dyn KvRead,
        part: &NsRwSet,
        version: Version,
    ) -> Result<(), KvError> {
        let namespace = part.namespace.as_str();
        for set in &part.collections {
            let collection = set.collection.as_str();
            let writes =
                WritesKey { namespace, collection, block: version.block, place: place_of(version) };
            if MISSING_PRIVATE.get(kv, writes)?.is_none() {
                continue;
            }
            let mut is_overwritten = true;
            for write in &set.hashed.hashed_writes {
                let key_hash = write.key_hash.as_ref();
                let current = STATE_HASHES.get(kv, HashKey { namespace, collection, key_hash })?;
                if let Some(current) = current.filter(|current| current.value == write.value_hash) {
                    self.missing_hashes.put(
                        BASE_HASHES,
                        BaseHashKey { writes, key_hash },
                        current.value,
                    );
                    is_overwritten = false;
                }
            }
            if is_overwritten {
                self.missing_hashes.delete(MISSING_PRIVATE, writes);
            }
        }
        Ok(())
    }
}

impl Removal {
    /// Deletes the blocks from the store that they were read from. [`reclaim`] frees their space.
    ///
    /// # Errors
    /// Fails when the store cannot be written.
    pub fn apply(self, blocks: &BlockStore) -> Result<(), BlockStoreError> {
        blocks.prune(self.batch, self.pruned)
    }
}

/// Frees the disk space of all pruned blocks, unless a snapshot of the store still has them.
pub fn reclaim(blocks: &BlockStore) {
    let end = blocks.pruned().first_kept;
    if end > 0 {
        for column in [BLOCKS.raw(), TREES.raw()] {
            blocks.kv().reclaim(column, &key_of(end));
        }
    }
}

fn key_of(number: BlockNumber) -> Bytes {
    number.to_be_bytes().to_vec().into()
}

fn is_config(block: &Block) -> bool {
    block::is_config(block::transactions(block))
}
