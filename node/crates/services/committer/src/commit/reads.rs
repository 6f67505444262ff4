//! The reads of a block's validation, spread over the pool's readers. A state that is larger than the
//! memory needs the disk for most keys, and a disk serves several reads at once.

use std::sync::Arc;

use bytes::Bytes;
use weft_ledger::Ledger;
use weft_ledger::kv::{Column, Direction, Entry, KeyRange, KvError, KvRead};
use weft_ledger::state::KvState;

use super::pool::Pool;

/// As [`Ledger::state`], for reads of many keys.
pub(super) fn state(ledger: &Ledger, pool: &Pool) -> KvState {
    let reader = ParallelReads { snapshot: ledger.kv().snapshot(), pool: pool.clone() };
    KvState::new(ledger.suite(), Arc::new(reader))
}

struct ParallelReads {
    snapshot: Arc<dyn KvRead>,
    pool: Pool,
}

impl KvRead for ParallelReads {
    fn get(&self, column: Column, key: &[u8]) -> Result<Option<Bytes>, KvError> {
        self.snapshot.get(column, key)
    }

    fn multi_get(&self, column: Column, keys: &[&[u8]]) -> Result<Vec<Option<Bytes>>, KvError> {
        self.pool.read_chunks(keys, |chunk| self.snapshot.multi_get(column, chunk))
    }

    fn scan(
        &self,
        column: Column,
        range: &KeyRange,
        direction: Direction,
        limit: usize,
    ) -> Result<Vec<Entry>, KvError> {
        self.snapshot.scan(column, range, direction, limit)
    }
}
