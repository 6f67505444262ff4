//! A store that can be slow or fail.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use weft_ledger::kv::memory::MemoryKv;
use weft_ledger::kv::{Batch, Column, Direction, Durability, KeyRange, Kv, KvError, KvRead};

/// A store that can be made slow or to fail.
#[derive(Default)]
pub struct FailingKv {
    pub inner: MemoryKv,
    pub delay: Duration,
    pub fail: AtomicBool,
    pub fail_sync: AtomicBool,
    pub unsynced: AtomicBool,
}

impl KvRead for FailingKv {
    fn get(&self, column: Column, key: &[u8]) -> Result<Option<Bytes>, KvError> {
        self.inner.get(column, key)
    }

    fn scan(
        &self,
        column: Column,
        range: &KeyRange,
        direction: Direction,
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, KvError> {
        self.inner.scan(column, range, direction, limit)
    }
}

impl Kv for FailingKv {
    fn snapshot(&self) -> Arc<dyn KvRead> {
        self.inner.snapshot()
    }

    fn write(&self, batch: Batch, durability: Durability) -> Result<(), KvError> {
        std::thread::sleep(self.delay);
        let is_failing_sync =
            durability == Durability::Synced && self.fail_sync.load(Ordering::SeqCst);
        match self.fail.load(Ordering::SeqCst) || is_failing_sync {
            true => {
                let source = std::io::Error::other("the disk is on fire");
                Err(KvError::Write { source: Arc::new(source) })
            }
            false => {
                self.unsynced.store(durability == Durability::Buffered, Ordering::SeqCst);
                self.inner.write(batch, durability)
            }
        }
    }
}
