//! Private writes of transactions before a ledger's base. Their blocks are not there, so the hashes
//! of the state say which values are right.

use std::collections::BTreeMap;

use bytes::Bytes;
use prost::Message as _;
use weft_protos::kvrwset::KvrwSet;

use super::batch::PrivateError;
use super::inventory::current_value;
use crate::kv::column::{
    BASE_HASHES, BaseHashKey, EXPIRY, Ending, Expiry, HashKey, MISSING_PRIVATE, PRIVATE_DATA,
    STATE_HASHES, WritesKey, ends_with, place_of,
};
use crate::kv::{Batch, Direction, Entry, Key as _, KeyRange, KvRead};
use crate::state::{KvState, StateReader as _, VersionedValue};

/// Adds a hash to the state of a ledger that gets a base. Its value is missing, and both expire as
/// at a peer that committed their block.
pub fn put_base_hash(
    batch: &mut Batch,
    key: HashKey<'_>,
    hash: VersionedValue,
    block_to_live: u64,
) {
    let HashKey { namespace, collection, key_hash } = key;
    let block = hash.version.block;
    let place = place_of(hash.version);
    let writes = WritesKey { namespace, collection, block, place };
    batch.put(MISSING_PRIVATE, writes, ());
    batch.put(BASE_HASHES, BaseHashKey { writes, key_hash }, hash.value.clone());
    batch.put(STATE_HASHES, key, hash);
    if let Some(at) = ends_with(block, block_to_live) {
        for what in [Ending::Hash(key_hash), Ending::Writes] {
            batch.put(EXPIRY, Expiry { at, namespace, collection, block, place, what }, ());
        }
    }
}

/// The hashes of the keys and values that a transaction before the base wrote, and that the state
/// still has.
///
/// # Errors
/// Fails when the store cannot be read.
pub fn current_base_hashes(
    state: &KvState,
    writes: WritesKey<'_>,
) -> Result<BTreeMap<Bytes, Bytes>, PrivateError> {
    let prefix_bytes = writes.to_stored().len();
    let mut current = BTreeMap::new();
    for (stored, value_hash) in base_hashes(state.reader().as_ref(), writes)? {
        let key_hash = stored.slice(prefix_bytes..);
        let found = state.get_hash(writes.namespace, writes.collection, &key_hash);
        if found.map_err(PrivateError::State)?.is_some_and(|found| found.value == value_hash) {
            current.insert(key_hash, value_hash);
        }
    }
    Ok(current)
}

/// The changes after which nothing of a transaction before the base is missing any more; `None`
/// while a value that the state still has of it is absent, or if it is not missing. These values
/// become its writes, for peers that can only ask by transaction. No other thread may write private
/// data meanwhile.
///
/// # Errors
/// Fails when the store cannot be read.
pub fn complete_base_writes(
    state: &KvState,
    writes: WritesKey<'_>,
) -> Result<Option<Batch>, PrivateError> {
    let store = state.reader().as_ref();
    if MISSING_PRIVATE.get(store, writes).map_err(PrivateError::Store)?.is_none() {
        return Ok(None);
    }
    let WritesKey { namespace, collection, .. } = writes;
    let mut set = KvrwSet::default();
    for key_hash in current_base_hashes(state, writes)?.keys() {
        let found = current_value(store, HashKey { namespace, collection, key_hash });
        let Some(write) = found.map_err(PrivateError::Store)? else { return Ok(None) };
        set.writes.push(write);
    }
    let mut batch = Batch::new();
    if !set.writes.is_empty() {
        set.writes.sort_by(|left, right| left.key.cmp(&right.key));
        batch.put(PRIVATE_DATA, writes, Bytes::from(set.encode_to_vec()));
    }
    batch.delete(MISSING_PRIVATE, writes);
    for (stored, _) in base_hashes(store, writes)? {
        batch.delete(BASE_HASHES.raw(), stored);
    }
    Ok(Some(batch))
}

fn base_hashes(store: &dyn KvRead, writes: WritesKey<'_>) -> Result<Vec<Entry>, PrivateError> {
    let range = KeyRange::prefix(writes.to_stored().into_owned());
    BASE_HASHES.scan(store, &range, Direction::Forward, usize::MAX).map_err(PrivateError::Store)
}
