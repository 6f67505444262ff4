//! When the transient store drops the values of transactions that never arrive.
//!
//! An endorsed transaction stays valid for any number of blocks, so its values wait by time: for
//! [`SUBMIT_WINDOW`], after which gateways refuse the transaction, and for a margin. Fabric counts blocks
//! instead (core/transientstore, `transientBlockRetention`).
//!
//! The time is that of the committed transactions, and at most the peer's clock. So a peer that was
//! away for weeks drops nothing before it has the blocks of those weeks, and a clock that jumps
//! drops nothing either.

use std::cell::Cell;
use std::time::Duration;

use bytes::Bytes;
use prost::Message as _;
use weft_ledger::Ledger;
use weft_ledger::kv::column::TRANSIENT;
use weft_ledger::kv::{Batch, Direction, Durability, Entries, KeyRange, KvError};
use weft_types::{Timestamp, ValidationCode};
use weft_validation::transaction::{Checked, Outcome};

use super::transient::{KEPT, Stamp, stamped};

const HOUR_SECONDS: u64 = 60 * 60;
/// How long after its creation a transaction with private writes can be submitted.
pub const SUBMIT_WINDOW: Duration = Duration::from_secs(7 * 24 * HOUR_SECONDS);
/// How long its values wait. The further day is for clocks that differ, and for the ordering.
const RETENTION: Duration = Duration::from_secs(SUBMIT_WINDOW.as_secs() + 24 * HOUR_SECONDS);
/// Time between two searches for old records, each of which reads them all.
const SWEEP_INTERVAL: Duration = Duration::from_secs(HOUR_SECONDS);
/// Records that are read at once. They can be large.
pub(super) const CHUNK: usize = 16;

/// Drops old records from time to time, for the thread that writes a channel's blocks.
#[derive(Debug, Default)]
pub(crate) struct Sweeper {
    due: Cell<Timestamp>,
}

impl Sweeper {
    /// Call it after the values of the block with these transactions were collected.
    pub(crate) fn on_block(
        &self,
        ledger: &Ledger,
        (transactions, codes): (&[Checked], &[ValidationCode]),
        now: Timestamp,
    ) -> Result<(), KvError> {
        let valid =
            transactions.iter().zip(codes).filter(|(_, code)| **code == ValidationCode::Valid);
        let times = valid.filter_map(|(transaction, _)| match &transaction.outcome {
            Outcome::Endorsed(Ok(endorsed)) => endorsed.created,
            _ => None,
        });
        times.max().map_or(Ok(()), |created| self.sweep(ledger, created, now))
    }

    fn sweep(&self, ledger: &Ledger, created: Timestamp, now: Timestamp) -> Result<(), KvError> {
        let reached = created.min(now);
        if reached < self.due.get() {
            return Ok(());
        }
        self.due.set(reached.saturating_add(SWEEP_INTERVAL));
        let store = ledger.kv().as_ref();
        let read = |range| Entries::new(store, TRANSIENT, range, Direction::Forward, CHUNK);
        for record in pending_ranges().into_iter().flat_map(read) {
            let (key, value) = record?;
            let mut batch = Batch::new();
            match Stamp::decode(&*value).map(|stamp| stamp.seconds.map(Timestamp::from_seconds)) {
                Ok(Some(stored)) if reached < stored.saturating_add(RETENTION) => continue,
                Ok(None) => batch.put(TRANSIENT, key, stamped(&value, now)),
                Ok(Some(_)) | Err(_) => batch.delete(TRANSIENT, key),
            }
            store.write(batch, Durability::Buffered)?;
        }
        Ok(())
    }
}

/// All keys, except for [kept](super::kept) records, which wait for a block and can be millions.
pub(super) fn pending_ranges() -> [KeyRange; 2] {
    let before = KeyRange::new(Bytes::new(), KEPT.to_vec());
    [before, KeyRange { start: KeyRange::prefix(KEPT.to_vec()).end, end: None }]
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use weft_ledger::kv::memory::MemoryKv;
    use weft_types::ChannelId;

    use super::super::transient::{self, TxCollection};
    use super::*;

    const SLOT: TxCollection<'static> =
        TxCollection { tx_id: "tx", namespace: "cc", collection: "a" };

    fn ledger() -> Ledger {
        Ledger::open(Arc::new(MemoryKv::new()), ChannelId::new("supply").unwrap()).unwrap()
    }

    /// Whether the values are left after a block of so many days from now, by a clock that says `clock`.
    fn outlasts(ledger: &Ledger, block: u64, clock: u64) -> bool {
        let later = |days| Duration::from_secs(days * 24 * HOUR_SECONDS);
        let day = |days| weft_rpc::clock::now().saturating_add(later(days));
        Sweeper::default().sweep(ledger, day(block), day(clock)).unwrap();
        transient::held(ledger, SLOT, usize::MAX).unwrap() == ["value"]
    }

    #[test]
    fn values_wait_until_both_the_blocks_and_the_clock_are_past_their_time() {
        let ledger = ledger();
        transient::keep(&ledger, "tx", &transient::values(SLOT, &"value".into())).unwrap();
        assert!(outlasts(&ledger, 7, 7), "it can still be submitted");
        assert!(outlasts(&ledger, 1, 100), "the peer catches up, or its clock has jumped");
        assert!(outlasts(&ledger, 100, 1), "a member has forged the time");
        assert!(!outlasts(&ledger, 9, 9));
    }

    #[test]
    fn values_of_earlier_versions_wait_from_the_upgrade_on() {
        let ledger = ledger();
        let mut batch = Batch::new();
        let record = transient::values(SLOT, &"value".into()).encode_to_vec();
        batch.put(TRANSIENT, [&[0, 2][..], b"tx", &[0; 8]].concat(), record);
        ledger.kv().write(batch, Durability::Buffered).unwrap();
        assert!(outlasts(&ledger, 100, 100));
        assert!(outlasts(&ledger, 107, 107));
        assert!(!outlasts(&ledger, 109, 109));
    }
}
