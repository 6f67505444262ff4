//! Writes the records of an import on a thread of its own, while the next ones are read and hashed.

use std::sync::mpsc::{SyncSender, sync_channel};
use std::{mem, panic, thread};

use weft_ledger::kv::column::STATE;
use weft_ledger::kv::{Batch, Bulk, Column, Durability, Kv};

use crate::error::SnapshotError;

/// Two of each are in memory: one is filled, and one is written.
const BULK_BYTES: usize = 8 * 1024 * 1024;
const BATCH_BYTES: usize = 256 * 1024;

enum Load {
    Bulk(Bulk),
    Batch(Batch),
}

pub(crate) struct Loader {
    writer: SyncSender<Load>,
    bulk: Bulk,
    batch: Batch,
    batch_bytes: usize,
}

impl Loader {
    /// Writes all that `fill` adds to `store`, unsynced.
    pub(crate) fn run<T>(
        store: &dyn Kv,
        fill: impl FnOnce(&mut Self) -> Result<T, SnapshotError>,
    ) -> Result<T, SnapshotError> {
        thread::scope(|scope| {
            let (writer, loads) = sync_channel(0);
            let writing = scope.spawn(move || {
                loads.into_iter().try_for_each(|load| match load {
                    Load::Bulk(bulk) => store.load(&bulk),
                    Load::Batch(batch) => store.write(batch, Durability::Buffered),
                })
            });
            let mut loader =
                Self { writer, bulk: Bulk::new(STATE), batch: Batch::new(), batch_bytes: 0 };
            let filled = fill(&mut loader).and_then(|result| {
                loader.send_bulk(STATE.raw())?;
                loader.send_batch()?;
                Ok(result)
            });
            drop(loader);
            // The store's error comes first: it is what has stopped `fill`.
            writing.join().unwrap_or_else(|payload| panic::resume_unwind(payload))?;
            filled
        })
    }

    /// Adds an entry to a column whose keys come in long sorted runs.
    pub(crate) fn put(
        &mut self,
        column: Column,
        key: &[u8],
        value: &[u8],
    ) -> Result<(), SnapshotError> {
        if self.bulk.column() != column || self.bulk.size() >= BULK_BYTES {
            self.send_bulk(column)?;
        }
        self.bulk.push(key, value);
        Ok(())
    }

    /// The batch for the scattered changes of a record of this size.
    pub(crate) fn batch(&mut self, record_bytes: usize) -> Result<&mut Batch, SnapshotError> {
        if self.batch_bytes + self.batch.len() >= BATCH_BYTES {
            self.send_batch()?;
        }
        self.batch_bytes += record_bytes;
        Ok(&mut self.batch)
    }

    fn send_bulk(&mut self, next: Column) -> Result<(), SnapshotError> {
        let full = mem::replace(&mut self.bulk, Bulk::new(next));
        self.writer.send(Load::Bulk(full)).map_err(|_| SnapshotError::Stopped)
    }

    fn send_batch(&mut self) -> Result<(), SnapshotError> {
        self.batch_bytes = 0;
        self.writer
            .send(Load::Batch(mem::take(&mut self.batch)))
            .map_err(|_| SnapshotError::Stopped)
    }
}
