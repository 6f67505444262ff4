//! The trait of a store, and of reading from one.

use std::sync::Arc;

use bytes::Bytes;

use super::batch::Batch;
use super::bulk::Bulk;
use super::column::Column;
use super::error::KvError;
use super::range::{Direction, KeyRange};

/// A key with its value.
pub type Entry = (Bytes, Bytes);

/// Whether a write must be on disk before it is acknowledged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Durability {
    /// On disk (fsync) when the write returns, together with all earlier writes.
    Synced,
    /// Handed to the operating system: survives the end of the process, but not a loss of power.
    /// After that a prefix of the buffered writes remains, never a later one without an earlier
    /// one.
    Buffered,
}

/// Reading, from the store's present or from a snapshot.
pub trait KvRead: Send + Sync {
    /// The value of a key.
    ///
    /// # Errors
    /// Fails when the column was not opened, or the store cannot be read or is corrupt.
    fn get(&self, column: Column, key: &[u8]) -> Result<Option<Bytes>, KvError>;

    /// The values of several keys, in their order.
    ///
    /// # Errors
    /// As [`KvRead::get`].
    fn multi_get(&self, column: Column, keys: &[&[u8]]) -> Result<Vec<Option<Bytes>>, KvError> {
        keys.iter().map(|key| self.get(column, key)).collect()
    }

    /// The first `limit` entries of a range in the given direction.
    ///
    /// Use [`Entries`](super::Entries) for a range of unknown size.
    ///
    /// # Errors
    /// As [`KvRead::get`].
    fn scan(
        &self,
        column: Column,
        range: &KeyRange,
        direction: Direction,
        limit: usize,
    ) -> Result<Vec<Entry>, KvError>;
}

/// A store.
pub trait Kv: KvRead {
    /// A view of all data written so far, which later writes do not change.
    ///
    /// A snapshot keeps old versions from being removed: drop it soon.
    fn snapshot(&self) -> Arc<dyn KvRead>;

    /// Applies a batch atomically. Readers see all of it or nothing.
    ///
    /// # Errors
    /// Fails when a column was not opened or the batch cannot be stored. After a failure to store,
    /// every later write is refused with [`KvError::Stopped`]: open the store again.
    fn write(&self, batch: Batch, durability: Durability) -> Result<(), KvError>;

    /// Puts all writes that have returned on disk. A store may let other writes proceed meanwhile.
    ///
    /// # Errors
    /// As [`Kv::write`].
    fn sync(&self) -> Result<(), KvError> {
        self.write(Batch::new(), Durability::Synced)
    }

    /// Adds many entries to a store that is being filled. They are on disk with the next synced write
    /// at the latest; before that, a crash may keep them and lose earlier writes.
    ///
    /// # Errors
    /// As [`Kv::write`].
    fn load(&self, bulk: &Bulk) -> Result<(), KvError> {
        self.write(bulk.to_batch(), Durability::Buffered)
    }

    /// Frees the disk space of a column's deleted keys before `end` now. It changes no data.
    fn reclaim(&self, _column: Column, _end: &[u8]) {}

    /// Stands for all writes so far, until the store is closed.
    fn sequence(&self) -> u64 {
        0
    }

    /// Removes from the store's files all that was deleted or overwritten in these columns up to a
    /// [`Kv::sequence`], keys included. It changes no data, and rewrites the columns whole. `false` if a
    /// reader from before then still needs some of it: call it again later.
    ///
    /// # Errors
    /// Fails when the files cannot be rewritten.
    fn erase(&self, _columns: &[Column], _sequence: u64) -> Result<bool, KvError> {
        Ok(true)
    }
}
