//! Expiry of private data's hashes (Fabric: core/ledger/kvledger/txmgmt/pvtstatepurgemgmt).
//!
//! A collection's data lives for a number of blocks. The commit of the block that [`ends_with`]
//! names removes the data of block B, unless it was written again since: block B + n + 1 itself is
//! validated with the data, the next block without. All peers do this alike, members or not, as
//! reads of hashes are validated. Commit hashes do not cover it.

use std::collections::BTreeSet;

use weft_types::BlockNumber;

use crate::Version;
use crate::kv::column::{EXPIRY, Ending, Expiry, KeyError, ends_with, place_of};
use crate::kv::{Direction, Key, KeyRange, KvError, KvRead};
use crate::state::{StateError, StateReader};
use crate::updates::{Update, UpdateBatch};

/// The keys that a block's hashes add to the column [`EXPIRY`]. `block_to_live` gives the lifetime,
/// in blocks, of a collection (namespace and name).
#[must_use]
pub fn expiry_of_hashes(
    updates: &UpdateBatch,
    block: BlockNumber,
    block_to_live: impl Fn(&str, &str) -> u64,
) -> BTreeSet<Vec<u8>> {
    let mut keys = BTreeSet::new();
    for (namespace, updates) in updates.namespaces() {
        for (collection, hashes) in &updates.collections {
            let Some(at) = ends_with(block, block_to_live(namespace, collection)) else { continue };
            for (key_hash, update) in hashes.iter().filter(|(_, update)| update.value.is_some()) {
                let (block, place) = (update.version.block, place_of(update.version));
                let what = Ending::Hash(key_hash);
                let expiry = Expiry { at, namespace, collection, block, place, what };
                keys.insert(expiry.to_stored().into_owned());
            }
        }
    }
    keys
}

/// The keys of the column [`EXPIRY`] for data that expires with block `at`.
///
/// # Errors
/// Fails when the store cannot be read.
pub fn ending_with(store: &dyn KvRead, at: BlockNumber) -> Result<Vec<Vec<u8>>, KvError> {
    let range = KeyRange::prefix(Expiry::prefix(at).to_vec());
    let found = EXPIRY.scan(store, &range, Direction::Forward, usize::MAX)?;
    Ok(found.into_iter().map(|(key, _)| key.to_vec()).collect())
}

/// The hashes that expire with block `at`, as deletions: those of `ending` (keys of the column
/// [`EXPIRY`]) that were not written again, neither before nor by the block itself with its
/// `updates`. `state` is the state before the block.
///
/// # Errors
/// Fails when the state cannot be read.
pub fn expired_hashes<'a>(
    at: BlockNumber,
    ending: impl IntoIterator<Item = &'a [u8]>,
    updates: &UpdateBatch,
    state: &dyn StateReader,
) -> Result<UpdateBatch, ExpiryError> {
    let mut expired = UpdateBatch::new();
    for stored in ending {
        let expiry = Expiry::decode(stored).map_err(ExpiryError::Key)?;
        let (namespace, collection) = (expiry.namespace, expiry.collection);
        let Ending::Hash(key_hash) = expiry.what else { continue };
        if updates.get_hash(namespace, collection, key_hash).is_some() {
            continue;
        }
        let found = state.get_hash(namespace, collection, key_hash).map_err(ExpiryError::State)?;
        if found.is_some_and(|found| found.version == expiry.version()) {
            let (metadata, version) = (Default::default(), Version::new(at, 0));
            let delete = Update { value: None, metadata, version };
            expired.put_hash(namespace, collection, key_hash.to_vec().into(), delete);
        }
    }
    Ok(expired)
}

/// The expired data cannot be determined.
#[derive(Debug, thiserror::Error)]
pub enum ExpiryError {
    /// A stored key is malformed.
    #[error("failed to read the data that expires with a block")]
    Key(#[source] KeyError),
    /// The state cannot be read.
    #[error("failed to read a hash that expires with a block")]
    State(#[source] StateError),
}
