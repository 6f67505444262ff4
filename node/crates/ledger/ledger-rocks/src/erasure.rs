//! Removes deleted entries from all files of a database.
//!
//! An entry is in three kinds of files: in the write-ahead logs, in the tables of its column, and, if its
//! key was the first or last of a table, in the manifest. RocksDB replaces each kind, and deletes the old
//! files in the background. It reports no failed compaction, so an erasure counts only once they are gone.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use rocksdb::{BottommostLevelCompaction, CompactOptions};
use weft_ledger::kv::column::PEER_COLUMNS;
use weft_ledger::kv::{Column, KvError};

use crate::database::Database;
use crate::error;
use crate::families::Db;

/// How long an erasure waits for readers of earlier data, and for the deletion of files.
const PATIENCE: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The length of the key that fills the manifest.
const FILLER_BYTES: usize = 32 * 1024;
/// More fillers than the manifest of a database with a million tables takes.
const MAX_FILLERS: usize = 4096;

/// Names of files in the database's directory.
type Files = BTreeSet<String>;

/// As [`weft_ledger::kv::Kv::erase`], for a peer's store.
pub(crate) fn erase(
    database: &Database,
    columns: &[Column],
    sequence: u64,
) -> Result<bool, KvError> {
    let db = &database.db;
    if !becomes_true(|| has_no_snapshot_before(db, sequence))? {
        return Ok(false);
    }
    let logs = replace_logs(db)?;
    let is_erased = |name: &str| columns.iter().any(|column| column.name() == name);
    let tables = live_tables(db, is_erased)?;
    for column in columns {
        if let Some(family) = &database.family(*column)? {
            db.compact_range_cf_opt(family, None::<&[u8]>, None::<&[u8]>, &of_all_tables());
        }
    }
    // Among them are tables that only a reader still keeps, which name no column.
    let earlier = list(db.path(), |name| name.ends_with(".sst") || name.starts_with("MANIFEST-"))?;
    replace_manifest(db)?;
    becomes_true(|| {
        let present = list(db.path(), |_| true)?;
        let live = live_tables(db, |_| true)?;
        let mut doomed = logs.iter().chain(&tables).chain(earlier.difference(&live));
        Ok(doomed.all(|name| !present.contains(name)))
    })
}

fn of_all_tables() -> CompactOptions {
    let mut options = CompactOptions::default();
    options.set_exclusive_manual_compaction(false);
    // Also those of a compaction that began before the last old snapshot ended.
    options.set_bottommost_level_compaction(BottommostLevelCompaction::Force);
    options
}

fn has_no_snapshot_before(db: &Db, sequence: u64) -> Result<bool, KvError> {
    let oldest = db.property_int_value("rocksdb.oldest-snapshot-sequence");
    // Without a snapshot it is 0, which no snapshot of an open store has.
    Ok(oldest.map_err(error::write)?.is_some_and(|oldest| oldest == 0 || oldest >= sequence))
}

/// A log is deleted once every column has flushed what it has there. Returns the present logs.
fn replace_logs(db: &Db) -> Result<Files, KvError> {
    let logs = list(db.path(), |name| name.ends_with(".log"))?;
    // A flush begins a new log only if there is something to flush.
    db.delete("weft/filler").map_err(error::write)?;
    db.flush().map_err(error::write)?;
    for column in PEER_COLUMNS {
        if let Some(family) = &db.cf_handle(column.name()) {
            db.flush_cf(family).map_err(error::write)?;
        }
    }
    Ok(logs)
}

/// RocksDB begins a new manifest only when the present one is full. So this fills it, by tables whose
/// only entry is the deletion of a long key.
fn replace_manifest(db: &Db) -> Result<(), KvError> {
    let current = || fs::read(db.path().join("CURRENT")).map_err(error::advance);
    let earlier = current()?;
    for _ in 0..MAX_FILLERS {
        db.delete(vec![b'w'; FILLER_BYTES]).map_err(error::write)?;
        db.flush().map_err(error::write)?;
        db.compact_range_opt(None::<&[u8]>, None::<&[u8]>, &of_all_tables());
        if current()? != earlier {
            break;
        }
    }
    Ok(())
}

/// The tables in use by the columns with these names.
fn live_tables(db: &Db, is_meant: impl Fn(&str) -> bool) -> Result<Files, KvError> {
    let tables = db.live_files().map_err(error::write)?.into_iter();
    let meant = tables.filter(|table| is_meant(&table.column_family_name));
    Ok(meant.map(|table| table.name.trim_start_matches('/').to_owned()).collect())
}

fn list(directory: &Path, is_meant: impl Fn(&str) -> bool) -> Result<Files, KvError> {
    let mut names = Files::new();
    for entry in fs::read_dir(directory).map_err(error::advance)? {
        let name = entry.map_err(error::advance)?.file_name().into_string();
        names.extend(name.ok().filter(|name| is_meant(name)));
    }
    Ok(names)
}

fn becomes_true(holds: impl Fn() -> Result<bool, KvError>) -> Result<bool, KvError> {
    let deadline = Instant::now() + PATIENCE;
    while !holds()? {
        if Instant::now() >= deadline {
            return Ok(false);
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    Ok(true)
}

#[cfg(test)]
mod tests {
    use weft_ledger::kv::column::{PRIVATE_COLUMNS, STATE, TRANSIENT};
    use weft_ledger::kv::{Batch, Durability, Kv as _, KvRead as _};

    use super::*;
    use crate::{RocksKv, RocksOptions};

    /// Random bytes, which compression leaves as they are.
    fn random() -> Vec<u8> {
        weft_crypto::random_bytes::<32>().unwrap().to_vec()
    }

    fn kinds_with(directory: &Path, secret: &[u8]) -> BTreeSet<String> {
        let has_it = |name: &str| {
            let bytes = fs::read(directory.join(name)).unwrap_or_default();
            bytes.windows(secret.len()).any(|window| window == secret)
        };
        let kind = |name: String| name.trim_matches(|c: char| !c.is_alphabetic()).to_owned();
        list(directory, has_it).unwrap().into_iter().map(kind).collect()
    }

    #[test]
    fn no_file_keeps_a_deleted_key_or_value_once_its_readers_have_ended() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("store");
        let open = || RocksKv::open(&path, PEER_COLUMNS, RocksOptions::default()).unwrap();
        let write = |store: &RocksKv, change: &dyn Fn(&mut Batch)| {
            let mut batch = Batch::new();
            change(&mut batch);
            // A column that is not erased, and keeps the log alive.
            batch.put(STATE.raw(), "public", "1");
            store.write(batch, Durability::Synced).unwrap();
        };
        let [key, value] = [random(), random()];
        write(&open(), &|batch| batch.put(TRANSIENT, key.clone(), value.clone()));
        // Opening writes the log to tables.
        let store = open();
        let reader = store.snapshot();
        write(&store, &|batch| batch.put(TRANSIENT, key.clone(), value.clone()));
        write(&store, &|batch| batch.delete(TRANSIENT, key.clone()));
        write(&store, &|batch| batch.put(TRANSIENT, "kept", "2"));
        let sequence = store.sequence();
        let later_reader = store.snapshot();
        write(&store, &|batch| batch.put(TRANSIENT, "later", "3"));

        assert!(!store.erase(PRIVATE_COLUMNS, sequence).unwrap());
        assert_eq!(kinds_with(&path, &key), ["MANIFEST", "log", "sst"].map(String::from).into());
        assert_eq!(kinds_with(&path, &value), ["log", "sst"].map(String::from).into());
        drop(reader);
        // The second time nothing has changed.
        for _ in 0..2 {
            assert!(store.erase(PRIVATE_COLUMNS, sequence).unwrap());
            assert_eq!(
                [kinds_with(&path, &key), kinds_with(&path, &value)],
                [[].into(), [].into()]
            );
        }
        drop((later_reader, store));
        let store = open();
        assert_eq!(store.get(TRANSIENT, b"kept").unwrap().unwrap(), "2");
        assert_eq!(store.get(STATE.raw(), b"public").unwrap().unwrap(), "1");
    }
}
