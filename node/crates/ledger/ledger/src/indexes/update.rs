//! The entries that follow from a write's changes of the state.

use std::collections::BTreeMap;

use bytes::Bytes;
use weft_query::{IndexDefinition, entries_of};

use super::catalog::{Catalog, Index};
use super::keyspace::Keyspace;
use crate::kv::{Batch, KvError, KvRead, Operation};

/// Old values that are in memory at once.
const CHUNK_KEYS: usize = 64;

/// Adds the changes of all indexes to `batch`, and returns the indexes that it changes. `store` has
/// the state before the batch.
pub(super) fn add_entries(
    store: &dyn KvRead,
    catalog: &Catalog,
    batch: &mut Batch,
) -> Result<Vec<Index>, KvError> {
    let mut by_keyspace: BTreeMap<Keyspace, Vec<&Index>> = BTreeMap::new();
    for index in catalog.indexes().filter(|index| index.definition().is_some()) {
        by_keyspace.entry(index.keyspace()).or_default().push(index);
    }
    let mut entries = Batch::new();
    let mut changed = Vec::new();
    for (keyspace, before) in &by_keyspace {
        let writes = writes_in(keyspace, batch)?;
        if writes.is_empty() {
            continue;
        }
        let definitions: Vec<&IndexDefinition> =
            before.iter().filter_map(|index| index.definition()).collect();
        let mut indexes: Vec<Index> = before.iter().map(|index| (*index).clone()).collect();
        for chunk in writes.chunks(CHUNK_KEYS) {
            let keys: Vec<&str> = chunk.iter().map(|(key, _)| *key).collect();
            for ((key, new), old) in chunk.iter().zip(keyspace.get_many(store, &keys)?) {
                let entries_for = |value: Option<&Bytes>| match value {
                    Some(value) => entries_of(&definitions, key, value),
                    None => vec![None; definitions.len()],
                };
                let old = entries_for(old.as_ref().map(|old| &old.value));
                let new = entries_for(new.as_ref());
                for (index, (old, new)) in indexes.iter_mut().zip(old.into_iter().zip(new)) {
                    if old != new && index.covers(key) {
                        old.iter().for_each(|old| index.remove_entry(keyspace, old, &mut entries));
                        new.iter().for_each(|new| index.add_entry(keyspace, new, &mut entries));
                    }
                }
            }
        }
        indexes.iter().for_each(|index| index.save(&mut entries));
        changed.extend(indexes);
    }
    batch.extend(entries);
    Ok(changed)
}

/// The keys of a keyspace that a batch changes, each with its last value; `None` deletes it.
fn writes_in<'b>(
    keyspace: &Keyspace,
    batch: &'b Batch,
) -> Result<Vec<(&'b str, Option<Bytes>)>, KvError> {
    let prefix = keyspace.prefix();
    let mut writes = BTreeMap::new();
    for operation in batch.operations() {
        let (column, key, stored) = match operation {
            Operation::Put { column, key, value } => (column, key, Some(value)),
            Operation::Delete { column, key } => (column, key, None),
            Operation::DeleteRange { column, .. } => {
                debug_assert!(*column != keyspace.state_column(), "state is deleted by key");
                continue;
            }
        };
        let is_state = *column == keyspace.state_column();
        if let Some(key) = key.strip_prefix(prefix.as_slice()).filter(|_| is_state) {
            let value = stored.map(|stored| keyspace.value(stored.clone())).transpose()?;
            writes.insert(keyspace.key_text(key)?, value.map(|value| value.value));
        }
    }
    Ok(writes.into_iter().collect())
}
