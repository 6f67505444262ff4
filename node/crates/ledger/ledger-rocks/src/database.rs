//! Reads and writes an open database. Whatever may need the disk runs in [`wait`].

use bytes::Bytes;
use rocksdb::{ColumnFamily, DB, DBRawIterator, ErrorKind, ReadOptions, ReadTier, WriteBatch};
use weft_blocking::{is_on_worker, wait};
use weft_ledger::kv::{Batch, Column, Direction, Entry, KeyRange, KvError, Operation};

use crate::error;

/// The open database, which snapshots keep open.
pub(crate) struct Database {
    pub(crate) db: DB,
}

impl Database {
    pub(crate) fn family(&self, column: Column) -> Result<&ColumnFamily, KvError> {
        self.db.cf_handle(column.name()).ok_or(KvError::UnknownColumn { column })
    }

    pub(crate) fn batch(&self, batch: &Batch) -> Result<WriteBatch, KvError> {
        let mut writes = WriteBatch::default();
        for operation in batch.operations() {
            match operation {
                Operation::Put { column, key, value } => {
                    writes.put_cf(self.family(*column)?, key, value);
                }
                Operation::Delete { column, key } => {
                    writes.delete_cf(self.family(*column)?, key);
                }
                Operation::DeleteRange { column, start, end } => {
                    writes.delete_range_cf(self.family(*column)?, start, end);
                }
            }
        }
        Ok(writes)
    }

    pub(crate) fn get(
        &self,
        column: Column,
        key: &[u8],
        mut options: ReadOptions,
    ) -> Result<Option<Bytes>, KvError> {
        let family = self.family(column)?;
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
        let family = self.family(column)?;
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
        let family = self.family(column)?;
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
    mut rows: DBRawIterator<'_>,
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
