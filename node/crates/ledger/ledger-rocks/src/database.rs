//! Reads and writes an open database. Whatever may need the disk runs in [`wait`].

use bytes::Bytes;
use rocksdb::{
    BottommostLevelCompaction, CompactOptions, DBRawIteratorWithThreadMode, ErrorKind, ReadOptions,
    ReadTier, WriteBatch,
};
use weft_blocking::{is_on_worker, wait};
use weft_ledger::kv::{Batch, Column, Direction, Entry, KeyRange, KvError, Operation};

use crate::error;
use crate::families::{Db, Family, LateFamilies};

/// Covers the tag, the column and the lengths of a record, and the header of its batch.
const RECORD_BYTES: usize = 28;

/// The open database, which snapshots keep open.
pub(crate) struct Database {
    pub(crate) db: Db,
    pub(crate) late: LateFamilies,
}

impl Database {
    pub(crate) fn family(&self, column: Column) -> Result<Option<Family<'_>>, KvError> {
        self.late.find(&self.db, column)
    }

    pub(crate) fn batch(&self, batch: &Batch) -> Result<WriteBatch, KvError> {
        // A buffer that grows would copy the block again.
        let bytes = batch.operations().iter().map(|operation| match operation {
            Operation::Put { key, value, .. } => key.len() + value.len() + RECORD_BYTES,
            Operation::Delete { key, .. } => key.len() + RECORD_BYTES,
            Operation::DeleteRange { start, end, .. } => start.len() + end.len() + RECORD_BYTES,
        });
        let mut writes = WriteBatch::with_capacity_bytes(bytes.sum());
        for run in batch.operations().chunk_by(|one, next| one.column() == next.column()) {
            let family = self.family(run[0].column())?;
            for operation in run {
                match (operation, &family) {
                    (Operation::Put { key, value, .. }, Some(family)) => {
                        writes.put_cf(family, key, value)
                    }
                    (Operation::Delete { key, .. }, Some(family)) => writes.delete_cf(family, key),
                    (Operation::DeleteRange { start, end, .. }, Some(family)) => {
                        writes.delete_range_cf(family, start, end);
                    }
                    (Operation::Put { column, .. }, None) => {
                        return Err(KvError::UnknownColumn { column: *column });
                    }
                    (_, None) => {}
                }
            }
        }
        Ok(writes)
    }

    /// A blob file is deleted once a compaction has dropped all keys of its values.
    pub(crate) fn compact(&self, column: Column, end: &[u8]) {
        let Ok(Some(family)) = &self.family(column) else { return };
        let mut options = CompactOptions::default();
        options.set_exclusive_manual_compaction(false);
        // A snapshot may have kept deleted keys from an earlier compaction there.
        options.set_bottommost_level_compaction(BottommostLevelCompaction::ForceOptimized);
        wait(|| self.db.compact_range_cf_opt(family, None::<&[u8]>, Some(end), &options));
    }

    pub(crate) fn get(
        &self,
        column: Column,
        key: &[u8],
        mut options: ReadOptions,
    ) -> Result<Option<Bytes>, KvError> {
        let Some(family) = &self.family(column)? else { return Ok(None) };
        let mut read = |tier| {
            options.set_read_tier(tier);
            let found = self.db.get_pinned_cf_opt(family, key, &options)?;
            Ok::<_, rocksdb::Error>(found.map(|value| Bytes::copy_from_slice(&value)))
        };
        let from_memory = is_on_worker() && !column.large_values();
        let found = from_memory.then(|| read(ReadTier::BlockCache));
        let found = found
            .filter(|found| !matches!(found, Err(error) if error.kind() == ErrorKind::Incomplete));
        let found = found.unwrap_or_else(|| wait(|| read(ReadTier::All)));
        found.map_err(|failure| error::read(column, failure))
    }

    pub(crate) fn multi_get(
        &self,
        column: Column,
        keys: &[&[u8]],
        options: &ReadOptions,
    ) -> Result<Vec<Option<Bytes>>, KvError> {
        let Some(family) = &self.family(column)? else { return Ok(vec![None; keys.len()]) };
        // Never from memory alone: of several keys, RocksDB reports those that it cannot reach as found.
        let keys = keys.iter().copied();
        let found = wait(|| self.db.batched_multi_get_cf_opt(family, keys, false, options));
        let value = |found: Result<Option<rocksdb::DBPinnableSlice<'_>>, rocksdb::Error>| {
            let found = found.map_err(|failure| error::read(column, failure))?;
            Ok(found.map(|value| Bytes::copy_from_slice(&value)))
        };
        found.into_iter().map(value).collect()
    }

    pub(crate) fn scan(
        &self,
        column: Column,
        range: &KeyRange,
        direction: Direction,
        limit: usize,
        mut options: ReadOptions,
    ) -> Result<Vec<Entry>, KvError> {
        let Some(family) = &self.family(column)? else { return Ok(Vec::new()) };
        if range.is_empty() || limit == 0 {
            return Ok(Vec::new());
        }
        if let Some(start) = &range.start {
            options.set_iterate_lower_bound(start.as_ref());
        }
        if let Some(end) = &range.end {
            options.set_iterate_upper_bound(end.as_ref());
        }
        wait(|| collect(self.db.raw_iterator_cf_opt(family, options), direction, limit))
            .map_err(|failure| error::read(column, failure))
    }
}

fn collect(
    mut rows: DBRawIteratorWithThreadMode<'_, Db>,
    direction: Direction,
    limit: usize,
) -> Result<Vec<Entry>, rocksdb::Error> {
    match direction {
        Direction::Forward => rows.seek_to_first(),
        Direction::Reverse => rows.seek_to_last(),
    }
    let mut entries = Vec::new();
    while let Some((key, value)) = rows.item() {
        entries.push((Bytes::copy_from_slice(key), Bytes::copy_from_slice(value)));
        if entries.len() >= limit {
            return Ok(entries);
        }
        match direction {
            Direction::Forward => rows.next(),
            Direction::Reverse => rows.prev(),
        }
    }
    // An iterator also ends at an error.
    rows.status()?;
    Ok(entries)
}
