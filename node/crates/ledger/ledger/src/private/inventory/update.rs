//! The entries of the inventory that follow from a write's changes of hashes and values.

use std::collections::BTreeMap;

use bytes::Bytes;
use weft_crypto::Suite;
use weft_types::BlockNumber;

use crate::kv::column::{
    ABSENT_COUNTS, ABSENT_VALUES, AbsentKey, CountKey, HashKey, INVENTORY_MARK, InventoryMark,
    InventoryStage, NameKey, PRIVATE_NAMES, PRIVATE_STATE, PrivateKey, STATE_HASHES,
    VersionedValue,
};
use crate::kv::{Batch, KvError, KvRead, Operation, Value as _};

/// Adds the changes of the inventory to `batch`. `store` has the state before the batch. With a
/// block, the batch makes the ledger `new_height` high.
pub(crate) fn add_entries(
    suite: Suite,
    store: &dyn KvRead,
    batch: &mut Batch,
    new_height: Option<BlockNumber>,
) -> Result<(), KvError> {
    let mut changes = Changes::new(suite, store);
    for operation in batch.operations() {
        let (column, key, stored) = match operation {
            Operation::Put { column, key, value } => (*column, key, Some(value)),
            Operation::Delete { column, key } => (*column, key, None),
            Operation::DeleteRange { column, .. } => {
                let is_private = [STATE_HASHES.raw(), PRIVATE_STATE.raw()].contains(column);
                debug_assert!(!is_private, "private state is deleted by key");
                continue;
            }
        };
        if column == STATE_HASHES.raw() {
            changes.set_hash(key, stored)?;
        } else if column == PRIVATE_STATE.raw() {
            changes.set_value(key, stored)?;
        }
    }
    let has_changes = !changes.keys.is_empty();
    let entries = changes.into_entries()?;
    batch.extend(entries);
    // A ledger without private data does not pay for another column.
    if let Some(height) = new_height
        && (has_changes || INVENTORY_MARK.get(store)?.is_some())
    {
        let mark = InventoryMark { height, stage: InventoryStage::Complete, next: Bytes::new() };
        batch.put_record(INVENTORY_MARK, mark);
    }
    Ok(())
}

/// A key with the value that this peer has, which may be outdated.
pub(super) struct Held {
    pub(super) name: String,
    pub(super) stored: VersionedValue,
}

impl Held {
    pub(super) fn read(store: &dyn KvRead, key: HashKey<'_>) -> Result<Option<Self>, KvError> {
        let Some(name) = PRIVATE_NAMES.get(store, NameKey(key))? else { return Ok(None) };
        let name = String::from_utf8(name.to_vec()).map_err(|_| corrupt("a key is not UTF-8"))?;
        let stored = PRIVATE_STATE.get(store, named(key, &name))?;
        Ok(stored.map(|stored| Self { name, stored }))
    }
}

/// What a write does to one key. The outer `None` leaves the hash or the value as it is, and the
/// inner one deletes it.
#[derive(Default)]
struct Change {
    hash: Option<Option<VersionedValue>>,
    value: Option<Option<Held>>,
}

/// The changes of one write, by namespace and collection, then by the hash of the key.
pub(super) struct Changes<'a> {
    suite: Suite,
    store: &'a dyn KvRead,
    keys: BTreeMap<(&'a str, &'a str), BTreeMap<Bytes, Change>>,
}

impl<'a> Changes<'a> {
    pub(super) fn new(suite: Suite, store: &'a dyn KvRead) -> Self {
        Self { suite, store, keys: BTreeMap::new() }
    }

    /// Adds a record of the hashes in its stored form; without a value it is deleted.
    pub(super) fn set_hash(
        &mut self,
        stored_key: &'a [u8],
        stored: Option<&Bytes>,
    ) -> Result<(), KvError> {
        let key = HashKey::decode(stored_key).map_err(corrupt)?;
        let key_hash = Bytes::copy_from_slice(key.key_hash);
        self.change(key.namespace, key.collection, key_hash).hash = Some(decode(stored)?);
        Ok(())
    }

    /// Adds a record of the private state that is stored already, together with its stored hash.
    pub(super) fn review_value(
        &mut self,
        stored_key: &'a [u8],
        stored: &Bytes,
    ) -> Result<(), KvError> {
        self.set_value(stored_key, Some(stored))?;
        let PrivateKey { namespace, collection, key } =
            PrivateKey::decode(stored_key).map_err(corrupt)?;
        let key_hash = Bytes::from(self.suite.hash(key.as_bytes()));
        let key = HashKey { namespace, collection, key_hash: &key_hash };
        let hash = STATE_HASHES.get(self.store, key)?;
        self.change(namespace, collection, key_hash).hash = Some(hash);
        Ok(())
    }

    /// The changes of the inventory, and those of values that follow from their hashes.
    pub(super) fn into_entries(self) -> Result<Batch, KvError> {
        let Self { suite, store, keys } = self;
        let mut batch = Batch::new();
        for ((namespace, collection), changes) in keys {
            let count_key = CountKey { namespace, collection };
            let before = ABSENT_COUNTS.get(store, count_key)?.unwrap_or(0);
            let mut absent = before;
            for (key_hash, change) in changes {
                let key = HashKey { namespace, collection, key_hash: &key_hash };
                // A member's peer usually lacks nothing, and then reads nothing here.
                if before > 0 && unlist(store, key, &mut batch)? {
                    debug_assert!(absent > 0, "every absent value is counted");
                    absent = absent.saturating_sub(1);
                }
                if let Some(hash) = settle(suite, store, key, change, &mut batch)? {
                    batch.put(ABSENT_VALUES, AbsentKey::new(key, hash.version), hash.value);
                    absent += 1;
                }
            }
            match absent {
                _ if absent == before => {}
                0 => batch.delete(ABSENT_COUNTS, count_key),
                _ => batch.put(ABSENT_COUNTS, count_key, absent),
            }
        }
        Ok(batch)
    }

    /// As [`set_hash`](Self::set_hash), for a record of the private state.
    fn set_value(&mut self, stored_key: &'a [u8], stored: Option<&Bytes>) -> Result<(), KvError> {
        let PrivateKey { namespace, collection, key } =
            PrivateKey::decode(stored_key).map_err(corrupt)?;
        let key_hash = Bytes::from(self.suite.hash(key.as_bytes()));
        let held = decode(stored)?.map(|stored| Held { name: key.to_owned(), stored });
        self.change(namespace, collection, key_hash).value = Some(held);
        Ok(())
    }

    fn change(&mut self, namespace: &'a str, collection: &'a str, key_hash: Bytes) -> &mut Change {
        self.keys.entry((namespace, collection)).or_default().entry(key_hash).or_default()
    }
}

/// Removes the entry that lists a key as absent. Returns whether there was one.
fn unlist(store: &dyn KvRead, key: HashKey<'_>, batch: &mut Batch) -> Result<bool, KvError> {
    let Some(hash) = STATE_HASHES.get(store, key)? else { return Ok(false) };
    let entry = AbsentKey::new(key, hash.version);
    let is_listed = ABSENT_VALUES.get(store, entry)?.is_some();
    if is_listed {
        batch.delete(ABSENT_VALUES, entry);
    }
    Ok(is_listed)
}

/// Records a key's name, and lets its value follow its hash where that needs no private writes,
/// which no peer may have any more. Returns the hash if the current value is absent afterwards.
fn settle(
    suite: Suite,
    store: &dyn KvRead,
    key: HashKey<'_>,
    change: Change,
    batch: &mut Batch,
) -> Result<Option<VersionedValue>, KvError> {
    let is_hash_deleted = matches!(change.hash, Some(None));
    let hash = match change.hash {
        Some(written) => written,
        None => STATE_HASHES.get(store, key)?,
    };
    let held = match change.value {
        Some(Some(held)) => {
            batch.put(PRIVATE_NAMES, NameKey(key), Bytes::from(held.name.clone()));
            Some(held)
        }
        Some(None) => {
            batch.delete(PRIVATE_NAMES, NameKey(key));
            None
        }
        None => Held::read(store, key)?,
    };
    match (hash, held) {
        (None, Some(held)) if is_hash_deleted => {
            batch.delete(PRIVATE_STATE, named(key, &held.name));
            batch.delete(PRIVATE_NAMES, NameKey(key));
            Ok(None)
        }
        (Some(hash), Some(held)) if held.stored.version == hash.version => Ok(None),
        // A new key-level policy, or the same value again.
        (Some(hash), Some(held)) if suite.hash(&held.stored.value) == hash.value[..] => {
            let renewed = VersionedValue { version: hash.version, ..held.stored };
            batch.put(PRIVATE_STATE, named(key, &held.name), renewed);
            Ok(None)
        }
        (hash, _) => Ok(hash),
    }
}

fn named<'a>(key: HashKey<'a>, name: &'a str) -> PrivateKey<'a> {
    PrivateKey { namespace: key.namespace, collection: key.collection, key: name }
}

fn decode(stored: Option<&Bytes>) -> Result<Option<VersionedValue>, KvError> {
    let decoded = stored.cloned().map(VersionedValue::from_stored).transpose();
    decoded.map_err(|_| corrupt("a value is malformed"))
}

pub(super) fn corrupt(fault: impl std::fmt::Display) -> KvError {
    KvError::Corrupt { what: format!("the private state: {fault}") }
}
