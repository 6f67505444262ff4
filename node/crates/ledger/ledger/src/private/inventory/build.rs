//! Builds the inventory from the state. Each step records where the next one continues, so a peer
//! that is killed during a long build does not begin again.

use bytes::Bytes;
use weft_crypto::Suite;
use weft_types::BlockNumber;

use super::update::Changes;
use crate::kv::column::{
    INVENTORY, INVENTORY_MARK, InventoryMark, InventoryStage, PRIVATE_STATE, STATE_HASHES,
};
use crate::kv::{Batch, Direction, KeyRange, KvError, KvRead};

/// Private values that are in memory at once.
const CHUNK_VALUES: usize = 64;
/// Other records that are in memory at once.
const CHUNK_RECORDS: usize = 1024;

/// The next write in the build for a ledger of `height` blocks; `None` once the inventory follows
/// the state. Nothing else may write to the store until then.
pub(crate) fn build_step(
    suite: Suite,
    store: &dyn KvRead,
    height: BlockNumber,
) -> Result<Option<Batch>, KvError> {
    let mark = match INVENTORY_MARK.get(store)? {
        Some(mark) if mark.height == height => mark,
        // An import of a snapshot that did not finish has hashes, and height 0.
        None if height == 0 || !has_hashes(store)? => return Ok(None),
        _ => InventoryMark { height, stage: InventoryStage::Clearing, next: Bytes::new() },
    };
    let (column, limit, next_stage) = match mark.stage {
        InventoryStage::Clearing => (INVENTORY, CHUNK_RECORDS, InventoryStage::Values),
        InventoryStage::Values => (PRIVATE_STATE.raw(), CHUNK_VALUES, InventoryStage::Hashes),
        InventoryStage::Hashes => (STATE_HASHES.raw(), CHUNK_RECORDS, InventoryStage::Complete),
        InventoryStage::Complete => return Ok(None),
    };
    let records = store.scan(column, &KeyRange::from(mark.next), Direction::Forward, limit)?;
    let mut batch = Batch::new();
    let mut changes = Changes::new(suite, store);
    for (key, stored) in &records {
        match mark.stage {
            InventoryStage::Values => changes.review_value(key, stored)?,
            InventoryStage::Hashes => changes.set_hash(key, Some(stored))?,
            // The mark is among them, and is written again below.
            _ => batch.delete(INVENTORY, key.clone()),
        }
    }
    batch.extend(changes.into_entries()?);
    let (stage, next) = match records.last().filter(|_| records.len() == limit) {
        Some((last, _)) => (mark.stage, Bytes::from([&last[..], &[0][..]].concat())),
        None => (next_stage, Bytes::new()),
    };
    batch.put_record(INVENTORY_MARK, InventoryMark { height, stage, next });
    Ok(Some(batch))
}

fn has_hashes(store: &dyn KvRead) -> Result<bool, KvError> {
    Ok(!store.scan(STATE_HASHES.raw(), &KeyRange::all(), Direction::Forward, 1)?.is_empty())
}
