//! A ledger's key-value store in a temporary SQLite file, with a bounded cache.
//!
//! SQLite puts the file into `TMPDIR` and unlinks it at once, so not even a kill leaves it behind.

use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use rusqlite::{Connection, OptionalExtension as _, Row};
use weft_ledger::BlockStoreError;
use weft_ledger::kv::{Batch, Column, Direction, Entry, KeyRange, KvError, KvRead, Operation};
use weft_validation::KnownIds;

/// Its one transaction is never committed: what exceeds the cache goes to the file.
const SCHEMA: &str = "
    PRAGMA temp_store = FILE;
    PRAGMA journal_mode = OFF;
    PRAGMA cache_size = -4096;
    BEGIN;
    CREATE TABLE entries (name TEXT, key BLOB, value BLOB, PRIMARY KEY (name, key));
    CREATE TABLE ids (id TEXT PRIMARY KEY) WITHOUT ROWID;";

pub(crate) struct Scratch(Mutex<Connection>);

impl Scratch {
    pub(crate) fn new() -> rusqlite::Result<Self> {
        let connection = Connection::open("")?;
        connection.execute_batch(SCHEMA)?;
        Ok(Self(Mutex::new(connection)))
    }

    /// Applies a block's changes, and records the ids of its transactions.
    pub(crate) fn write<'a>(
        &self,
        changes: Batch,
        ids: impl Iterator<Item = &'a str>,
    ) -> rusqlite::Result<()> {
        let connection = self.0.lock();
        for operation in changes.operations() {
            let name = operation.column().name();
            match operation {
                Operation::Put { key, value, .. } => connection
                    .prepare_cached("INSERT OR REPLACE INTO entries VALUES (?, ?, ?)")?
                    .execute((name, &key[..], &value[..])),
                Operation::Delete { key, .. } => connection
                    .prepare_cached("DELETE FROM entries WHERE name = ? AND key = ?")?
                    .execute((name, &key[..])),
                Operation::DeleteRange { start, end, .. } => connection
                    .prepare_cached("DELETE FROM entries WHERE name = ? AND key >= ? AND key < ?")?
                    .execute((name, &start[..], &end[..])),
            }?;
        }
        let mut insert = connection.prepare_cached("INSERT OR IGNORE INTO ids VALUES (?)")?;
        for id in ids {
            insert.execute((id,))?;
        }
        Ok(())
    }

    fn entries(
        &self,
        name: &str,
        range: &KeyRange,
        direction: Direction,
        limit: usize,
    ) -> rusqlite::Result<Vec<Entry>> {
        let below = if range.end.is_some() { "key < ?3" } else { "?3 IS NULL" };
        let order = if direction == Direction::Forward { "ASC" } else { "DESC" };
        let connection = self.0.lock();
        let mut select = connection.prepare_cached(&format!(
            "SELECT key, value FROM entries WHERE name = ?1 AND key >= ?2 AND {below}
             ORDER BY key {order}"
        ))?;
        let start = range.start.as_deref().unwrap_or_default();
        let entry = |row: &Row<'_>| Ok((bytes(row, 0)?, bytes(row, 1)?));
        select.query_map((name, start, range.end.as_deref()), entry)?.take(limit).collect()
    }
}

fn bytes(row: &Row<'_>, column: usize) -> rusqlite::Result<Bytes> {
    row.get::<_, Vec<u8>>(column).map(Bytes::from)
}

fn unreadable(column: Column) -> impl FnOnce(rusqlite::Error) -> KvError {
    move |error| KvError::Read { column, source: Arc::new(error) }
}

impl KvRead for Scratch {
    fn get(&self, column: Column, key: &[u8]) -> Result<Option<Bytes>, KvError> {
        let connection = self.0.lock();
        let select =
            connection.prepare_cached("SELECT value FROM entries WHERE name = ? AND key = ?");
        let found = select
            .and_then(|mut select| select.query_row((column.name(), key), |row| bytes(row, 0)));
        found.optional().map_err(unreadable(column))
    }

    fn scan(
        &self,
        column: Column,
        range: &KeyRange,
        direction: Direction,
        limit: usize,
    ) -> Result<Vec<Entry>, KvError> {
        self.entries(column.name(), range, direction, limit).map_err(unreadable(column))
    }
}

impl KnownIds for Scratch {
    fn known(&self, ids: &[&str]) -> Result<Vec<bool>, BlockStoreError> {
        let connection = self.0.lock();
        let select = connection.prepare_cached("SELECT 1 FROM ids WHERE id = ?");
        let known =
            select.and_then(|mut select| ids.iter().map(|id| select.exists((id,))).collect());
        known.map_err(|error| BlockStoreError::Store {
            step: "look up transaction ids",
            source: unreadable(weft_ledger::kv::column::CHAIN.raw())(error),
        })
    }
}
