//! The blocks that a ledger has committed without the history of their keys. Every key's history may
//! lack a write then, until the ledger is rebuilt.

use weft_types::BlockNumber;

use crate::kv::column::CHAIN;
use crate::kv::{Batch, Durability, Kv, KvError, KvRead, Record};

/// The first block that was, or will be, committed without history. Earlier releases ignore it.
const GAP: Record<BlockNumber> = Record::new(CHAIN, "history_gap");

/// Records whether the blocks from `height` on will be committed with their history.
///
/// # Errors
/// Fails when the store cannot be read or written.
pub fn record(store: &dyn Kv, height: BlockNumber, keeps_history: bool) -> Result<(), KvError> {
    let mut batch = Batch::new();
    match GAP.get(store)? {
        None if !keeps_history => batch.put_record(GAP, height),
        Some(first) if keeps_history && first >= height => {
            batch.delete(CHAIN, GAP.name().as_bytes());
        }
        _ => return Ok(()),
    }
    store.write(batch, Durability::Synced)
}

/// The first block without history, if there is one.
///
/// # Errors
/// Fails when the store cannot be read.
pub fn first_block(store: &dyn KvRead) -> Result<Option<BlockNumber>, KvError> {
    GAP.get(store)
}
