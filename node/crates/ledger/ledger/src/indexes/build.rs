//! The steps that build a new index and remove a dropped one. Each is one write, so a restart
//! continues after the last.

use weft_query::{IndexDefinition, Span, entries_of};

use super::catalog::{Catalog, Index};
use crate::kv::column::INDEXES;
use crate::kv::{Batch, Direction, Durability, KeyRange, Kv, KvError};

/// Keys that are read at once. Their values may be large.
const CHUNK_KEYS: usize = 32;
/// Keys after which a step ends. A block waits for a step.
const STEP_KEYS: usize = 512;
/// Bytes of values after which a step ends.
const STEP_BYTES: usize = 512 * 1024;

/// Takes the next step, and says whether there was one.
pub(super) fn step(kv: &dyn Kv, catalog: &mut Catalog) -> Result<bool, KvError> {
    // The index that has read least goes first, so that a small one never waits for a large one.
    // Removals go before all: they may have entries of private keys that were purged since.
    let unfinished = catalog.indexes().filter(|index| index.is_unfinished());
    let next = unfinished.min_by_key(|index| (!index.record.is_dropped, index.record.keys_read));
    let Some(mut index) = next.cloned() else { return Ok(false) };
    let mut batch = Batch::new();
    let is_kept = match index.definition().cloned() {
        Some(definition) => extend(kv, &mut index, &definition, &mut batch).map(|()| true)?,
        None => shrink(kv, &mut index, &mut batch)?,
    };
    kv.write(batch, Durability::Buffered)?;
    if is_kept {
        catalog.set(index);
    } else {
        catalog.forget(&index);
    }
    Ok(true)
}

/// Makes an index cover its next keys.
fn extend(
    kv: &dyn Kv,
    index: &mut Index,
    definition: &IndexDefinition,
    batch: &mut Batch,
) -> Result<(), KvError> {
    let keyspace = index.keyspace();
    let mut keys = 0;
    let mut bytes = 0;
    while let Some(start) = index.record.unbuilt_from.clone() {
        if keys >= STEP_KEYS || bytes >= STEP_BYTES {
            break;
        }
        // No key has the byte 0xff.
        let unread = Span { start, end: vec![u8::MAX], descends: false };
        let found = keyspace.scan(kv, &unread, CHUNK_KEYS)?;
        let is_last_chunk = found.len() < CHUNK_KEYS;
        for (key, stored) in &found {
            if bytes >= STEP_BYTES {
                break;
            }
            for entry in entries_of(&[definition], key, &stored.value).into_iter().flatten() {
                index.add_entry(&keyspace, &entry, batch);
            }
            keys += 1;
            bytes += stored.value.len();
            index.record.unbuilt_from = Some([key.as_bytes(), &[0]].concat());
        }
        if is_last_chunk && found.last().is_none_or(|(key, _)| index.covers(key)) {
            index.record.unbuilt_from = None;
        }
    }
    index.record.keys_read += keys as u64;
    index.save(batch);
    Ok(())
}

/// Removes some entries of a dropped index, and its record with the last. Says whether any are left.
fn shrink(kv: &dyn Kv, index: &mut Index, batch: &mut Batch) -> Result<bool, KvError> {
    let column = index.keyspace().entry_column();
    let mut range = KeyRange::prefix(index.prefix().to_vec());
    // Starting at the first entry again would pass over all those that are deleted.
    range.start = index.removed_up_to.take().or(range.start);
    let found = kv.scan(column, &range, Direction::Forward, STEP_KEYS)?;
    let has_more = found.len() == STEP_KEYS;
    for (key, _) in found {
        batch.delete(column, key.clone());
        index.removed_up_to = Some(key);
    }
    if !has_more {
        batch.delete(INDEXES, index.record.key());
    }
    Ok(has_more)
}
