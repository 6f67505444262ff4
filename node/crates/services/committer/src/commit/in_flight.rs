//! Blocks that are validated and not yet written, as the validation of the next block needs them.

use std::collections::{BTreeSet, HashSet, VecDeque};
use std::sync::Arc;

use parking_lot::Mutex;
use weft_ledger::kv::KvError;
use weft_ledger::private::{Expiry, ending_with};
use weft_ledger::{BlockStoreError, Ledger, UpdateBatch};
use weft_types::BlockNumber;
use weft_validation::transaction::Checked;
use weft_validation::{KnownIds, ValidatedBlock};

use super::pool::Pool;

/// The blocks in flight, oldest first.
#[derive(Default)]
pub(super) struct InFlight(Mutex<VecDeque<Flying>>);

struct Flying {
    number: BlockNumber,
    updates: Arc<UpdateBatch>,
    expired: Arc<UpdateBatch>,
    schedule: Arc<BTreeSet<Vec<u8>>>,
    tx_ids: Arc<HashSet<String>>,
}

/// The changes of the blocks in flight, for the block after them.
#[derive(Default)]
pub(super) struct FlyingState {
    /// Their updates of the state, oldest first.
    pub(super) layers: Vec<Arc<UpdateBatch>>,
    /// Their transactions.
    pub(super) tx_ids: Vec<Arc<HashSet<String>>>,
    /// The expiries that they add.
    schedules: Vec<Arc<BTreeSet<Vec<u8>>>>,
}

impl InFlight {
    pub(super) fn view(&self) -> FlyingState {
        let mut state = FlyingState::default();
        for block in &*self.0.lock() {
            state.layers.push(Arc::clone(&block.updates));
            if !block.expired.is_empty() {
                state.layers.push(Arc::clone(&block.expired));
            }
            state.tx_ids.push(Arc::clone(&block.tx_ids));
            if !block.schedule.is_empty() {
                state.schedules.push(Arc::clone(&block.schedule));
            }
        }
        state
    }

    pub(super) fn push(
        &self,
        number: BlockNumber,
        block: &ValidatedBlock,
        transactions: &[Checked],
    ) {
        let ids = transactions.iter().map(|transaction| &transaction.tx_id);
        let tx_ids = ids.filter(|id| !id.is_empty()).cloned().collect();
        let mut blocks = self.0.lock();
        debug_assert!(blocks.back().is_none_or(|last| last.number + 1 == number), "in order");
        blocks.push_back(Flying {
            number,
            updates: Arc::clone(&block.updates),
            expired: Arc::clone(&block.private.expired),
            schedule: Arc::clone(&block.private.schedule),
            tx_ids: Arc::new(tx_ids),
        });
    }

    /// Removes the oldest block, which is written.
    pub(super) fn written(&self, number: BlockNumber) {
        let oldest = self.0.lock().pop_front();
        debug_assert_eq!(oldest.map(|block| block.number), Some(number), "written in order");
    }
}

impl FlyingState {
    /// The expiries that are due with a block: the stored ones, and those that blocks in flight add.
    pub(super) fn expiring(
        &self,
        ledger: &Ledger,
        number: BlockNumber,
    ) -> Result<BTreeSet<Vec<u8>>, KvError> {
        let stored = ending_with(ledger.kv().as_ref(), number)?;
        let mut expiring: BTreeSet<_> = stored.into_iter().collect();
        let prefix = Expiry::prefix(number);
        for schedule in &self.schedules {
            let from = schedule.range(prefix.to_vec()..);
            expiring.extend(from.take_while(|key| key.starts_with(&prefix)).cloned());
        }
        Ok(expiring)
    }
}

/// Ids in the chain and in the blocks in flight.
pub(super) struct Known<'a> {
    pub(super) ledger: &'a Ledger,
    pub(super) pool: &'a Pool,
    pub(super) in_flight: &'a [Arc<HashSet<String>>],
}

impl KnownIds for Known<'_> {
    fn known(&self, ids: &[&str]) -> Result<Vec<bool>, BlockStoreError> {
        let blocks = self.ledger.blocks();
        let mut known = self.pool.read_chunks(ids, |chunk| blocks.contain_transactions(chunk))?;
        for (known, id) in known.iter_mut().zip(ids) {
            *known = *known || self.in_flight.iter().any(|block| block.contains(*id));
        }
        Ok(known)
    }
}
