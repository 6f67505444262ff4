//! Writes sorted entries as a finished table, past the log and the write buffer.

use std::sync::atomic::{AtomicU64, Ordering};

use rocksdb::{IngestExternalFileOptions, Options, SstFileWriter};
use weft_ledger::kv::Bulk;

use crate::families::{Db, Family};

/// Fewer bytes are not worth a file and its syncs.
const MIN_BYTES: usize = 1024 * 1024;

/// Whether the entries can be a table of their own.
pub(crate) fn fits(bulk: &Bulk) -> bool {
    bulk.size() >= MIN_BYTES && bulk.entries().is_sorted_by(|(one, _), (next, _)| one < next)
}

/// Adds the table to a column whose settings are `options`. It is on disk when this returns.
pub(crate) fn ingest(
    db: &Db,
    family: &Family<'_>,
    options: &Options,
    bulk: &Bulk,
) -> Result<(), rocksdb::Error> {
    static TABLES: AtomicU64 = AtomicU64::new(0);
    let path = db.path().join(format!("INGEST-{}", TABLES.fetch_add(1, Ordering::Relaxed)));
    // One that a crash has left may be a second name of a live table, and must not be overwritten.
    let _ = std::fs::remove_file(&path);
    let mut table = SstFileWriter::create(options);
    table.open(&path)?;
    bulk.entries().try_for_each(|(key, value)| table.put(key, value))?;
    table.finish()?;
    let mut moving = IngestExternalFileOptions::default();
    // The sequence number then rises while a snapshot is open, which ends its sharing.
    moving.set_snapshot_consistency(true);
    moving.set_move_files(true);
    db.ingest_external_file_cf_opts(family, &moving, vec![path])
}
