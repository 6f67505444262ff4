//! Snapshots that keep their database open, so that they can be handed around freely.

use std::sync::{Arc, Weak};

use bytes::Bytes;
use parking_lot::{Mutex, RwLock};
use rocksdb::{ReadOptions, SnapshotWithThreadMode};
use self_cell::self_cell;
use weft_ledger::kv::{Column, Direction, Entry, KeyRange, KvError, KvRead};

use crate::database::Database;
use crate::families::Db;

type Snapshot<'a> = SnapshotWithThreadMode<'a, Db>;

self_cell!(
    /// A database with a snapshot of it.
    struct Held {
        owner: Arc<Database>,
        #[covariant]
        dependent: Snapshot,
    }
);

/// Values that a snapshot remembers: the first ones found. Every simulation begins by reading its
/// chaincode's definition.
const REMEMBERED: usize = 16;
/// The largest of them, with its key.
const REMEMBERED_BYTES: usize = 512;

/// The snapshot that readers share until the next write, and the sequence number before it was taken.
#[derive(Default)]
pub(crate) struct Newest(Mutex<(Weak<RocksSnapshot>, u64)>);

impl Newest {
    pub(crate) fn get(&self, database: &Arc<Database>) -> Arc<RocksSnapshot> {
        let sequence = database.db.latest_sequence_number();
        let (shared, taken_at) = self.0.lock().clone();
        shared.upgrade().filter(|_| taken_at == sequence).unwrap_or_else(|| {
            let snapshot = Arc::new(RocksSnapshot::take(Arc::clone(database)));
            *self.0.lock() = (Arc::downgrade(&snapshot), sequence);
            snapshot
        })
    }
}

/// A view of a database as it was.
pub(crate) struct RocksSnapshot {
    held: Held,
    remembered: RwLock<Vec<(Column, Vec<u8>, Bytes)>>,
}

impl RocksSnapshot {
    fn take(database: Arc<Database>) -> Self {
        Self {
            held: Held::new(database, |database| database.db.snapshot()),
            remembered: RwLock::default(),
        }
    }

    fn database(&self) -> &Database {
        self.held.borrow_owner()
    }

    fn options(&self) -> ReadOptions {
        let mut options = ReadOptions::default();
        options.set_snapshot(self.held.borrow_dependent());
        options
    }
}

impl KvRead for RocksSnapshot {
    fn get(&self, column: Column, key: &[u8]) -> Result<Option<Bytes>, KvError> {
        let remembered = self.remembered.read();
        let known = remembered.iter().find(|(of, stored, _)| stored == key && *of == column);
        if let Some((_, _, value)) = known {
            return Ok(Some(value.clone()));
        }
        let has_room = remembered.len() < REMEMBERED;
        drop(remembered);
        let found = self.database().get(column, key, self.options())?;
        if let Some(value) = &found
            && has_room
            && key.len() + value.len() <= REMEMBERED_BYTES
        {
            self.remembered.write().push((column, key.to_vec(), value.clone()));
        }
        Ok(found)
    }

    fn multi_get(&self, column: Column, keys: &[&[u8]]) -> Result<Vec<Option<Bytes>>, KvError> {
        self.database().multi_get(column, keys, &self.options())
    }

    fn scan(
        &self,
        column: Column,
        range: &KeyRange,
        direction: Direction,
        limit: usize,
    ) -> Result<Vec<Entry>, KvError> {
        self.database().scan(column, range, direction, limit, self.options())
    }
}

#[cfg(test)]
mod tests {
    use weft_ledger::kv::column::{CONSENSUS_LOG, CONSENSUS_STATE};
    use weft_ledger::kv::{Batch, Durability, Kv as _};

    use super::*;
    use crate::{RocksKv, RocksOptions};

    #[test]
    fn readers_share_a_snapshot_until_the_next_write() {
        let directory = tempfile::tempdir().unwrap();
        let columns = [CONSENSUS_LOG, CONSENSUS_STATE];
        let store =
            RocksKv::open(directory.path().join("store"), &columns, RocksOptions::default())
                .unwrap();
        let snapshots = ["old", "new"].map(|value| {
            let mut batch = Batch::new();
            batch.put(CONSENSUS_LOG, "key", value);
            store.write(batch, Durability::Buffered).unwrap();
            let snapshot = store.snapshot();
            assert_eq!(snapshot.get(CONSENSUS_LOG, b"key").unwrap().unwrap(), value);
            assert_eq!(snapshot.get(CONSENSUS_STATE, b"key").unwrap(), None);
            snapshot
        });
        assert!(Arc::ptr_eq(&snapshots[1], &store.snapshot()));
        assert_eq!(snapshots[0].get(CONSENSUS_LOG, b"key").unwrap().unwrap(), "old");
    }
}
