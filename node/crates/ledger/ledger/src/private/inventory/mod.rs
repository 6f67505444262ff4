//! The inventory of private state: the keys that have a hash in the state and no current value at
//! this peer, and the names of the keys that have a value.
//!
//! It covers every collection, because an organization can become a member later. Callers decide
//! which of them this peer should have.
//!
//! Invariants:
//! - A key is listed as absent exactly if the state has its hash, and no value of that version.
//! - The inventory changes in the same write as the hashes and the values, whoever writes them.
//! - It is derived from the state, and a backup leaves it out. A ledger that has none, or whose
//!   blocks a release without inventories has written, builds it before it opens.

mod build;
mod update;

use std::collections::BTreeMap;

use bytes::Bytes;
use weft_protos::kvrwset::KvWrite;

pub(crate) use self::build::build_step;
pub(crate) use self::update::add_entries;
use crate::kv::column::{
    ABSENT_COUNTS, ABSENT_VALUES, AbsentKey, CountKey, HashKey, NameKey, PRIVATE_NAMES,
    STATE_HASHES, WritesKey,
};
use crate::kv::{Direction, Key as _, KeyRange, KvError, KvRead};

/// Most absent values whose keys are looked up. A range does that for each part that it reads.
const MAX_LOOKED_UP: u64 = 256;

/// A collection of which this peer lacks current values. As an error, it refuses a query of the
/// collection: a hash does not show whether its key would be among the results. The text begins as
/// Fabric's for a single key, which clients know.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "private data matching public hash version is not available. This peer lacks {absent} of the current values of collection {collection:?} of chaincode {namespace:?}, so it cannot list or search the collection"
)]
pub struct Incomplete {
    /// The namespace.
    pub namespace: String,
    /// The collection.
    pub collection: String,
    /// The number of keys whose current value is absent.
    pub absent: u64,
}

impl Incomplete {
    /// What a collection lacks; `None` if this peer has every current value.
    ///
    /// # Errors
    /// Fails when the store cannot be read.
    pub fn of(
        store: &dyn KvRead,
        namespace: &str,
        collection: &str,
    ) -> Result<Option<Self>, KvError> {
        let key = CountKey { namespace, collection };
        Ok(ABSENT_COUNTS.get(store, key)?.map(|absent| Self::new(key, absent)))
    }

    /// Every collection that lacks values.
    ///
    /// # Errors
    /// Fails when the store cannot be read.
    pub fn all(store: &dyn KvRead) -> Result<Vec<Self>, KvError> {
        let range = KeyRange::prefix(CountKey::kind());
        let mut all = Vec::new();
        for (stored, absent) in ABSENT_COUNTS.scan(store, &range, Direction::Forward, usize::MAX)? {
            all.push(Self::new(CountKey::decode(&stored).map_err(update::corrupt)?, absent));
        }
        Ok(all)
    }

    /// Whether this peer is known to have an outdated value of each of these keys, and so its name.
    pub(crate) fn are_only_outdated(&self, store: &dyn KvRead) -> Result<bool, KvError> {
        if self.absent > MAX_LOOKED_UP {
            return Ok(false);
        }
        let namespace = self.namespace.as_str();
        let collection = self.collection.as_str();
        let range = KeyRange::prefix(AbsentKey::prefix(namespace, collection));
        for (stored, _) in ABSENT_VALUES.scan(store, &range, Direction::Forward, usize::MAX)? {
            let key_hash = AbsentKey::decode(&stored).map_err(update::corrupt)?.key_hash;
            let key = HashKey { namespace, collection, key_hash };
            if PRIVATE_NAMES.get(store, NameKey(key))?.is_none() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn new(key: CountKey<'_>, absent: u64) -> Self {
        Self { namespace: key.namespace.to_owned(), collection: key.collection.to_owned(), absent }
    }
}

/// The absent values that have a transaction's version: the hashes of the keys, with those of the
/// values. The transaction may have written only the metadata of such a key.
///
/// # Errors
/// Fails when the store cannot be read.
pub fn absent_at(
    store: &dyn KvRead,
    writes: WritesKey<'_>,
) -> Result<BTreeMap<Bytes, Bytes>, KvError> {
    let prefix = AbsentKey { writes, key_hash: &[] }.to_stored().into_owned();
    let prefix_bytes = prefix.len();
    let range = KeyRange::prefix(prefix);
    let found = ABSENT_VALUES.scan(store, &range, Direction::Forward, usize::MAX)?.into_iter();
    Ok(found.map(|(stored, value_hash)| (stored.slice(prefix_bytes..), value_hash)).collect())
}

/// Whether a key's current value has this hash, and is absent.
///
/// # Errors
/// Fails when the store cannot be read.
pub fn is_absent(store: &dyn KvRead, key: HashKey<'_>, value_hash: &[u8]) -> Result<bool, KvError> {
    match STATE_HASHES.get(store, key)? {
        Some(hash) if hash.value[..] == *value_hash => {
            Ok(ABSENT_VALUES.get(store, AbsentKey::new(key, hash.version))?.is_some())
        }
        _ => Ok(false),
    }
}

/// The key with this hash and its current value, if this peer has that value. `store` must be a
/// snapshot.
///
/// # Errors
/// Fails when the store cannot be read.
pub fn current_value(store: &dyn KvRead, key: HashKey<'_>) -> Result<Option<KvWrite>, KvError> {
    let Some(hash) = STATE_HASHES.get(store, key)? else { return Ok(None) };
    let held = update::Held::read(store, key)?.filter(|held| held.stored.version == hash.version);
    Ok(held.map(|held| KvWrite { key: held.name, is_delete: false, value: held.stored.value }))
}
