//! Private data that a peer keeps while its ledger loses the blocks, by a rollback, a rebuild or an
//! unjoin, or that a restore brings before its blocks. It may be the only copy.
//!
//! The records wait in the transient store for the commit of their block, where they are verified like
//! all others. They count whether or not the peer was a member at that block: it may have become one
//! later. Those that no block has taken are dropped some blocks later.
//!
//! A key has the form of the store's other keys. Its transaction id is the byte 0xFF, which no text has,
//! and the block (u64). Its height is the block. After the digest come the transaction's index in the
//! block (u32) and the kind of record (u8).

use std::collections::BTreeSet;

use bytes::Bytes;
use prost::Message as _;
use weft_config::Bundle;
use weft_crypto::Suite;
use weft_ledger::Ledger;
use weft_ledger::kv::column::{
    PRIVATE_DATA, PRIVATE_STATE, PrivateKey, TRANSIENT, VersionedValue, place_of,
};
use weft_ledger::kv::{
    Batch, Column, Direction, Durability, Entries, KeyRange, Kv, KvError, KvRead, Value as _,
};
use weft_ledger::private::{PrivateBatch, PrivateError, WritesKey, WritesProof};
use weft_ledger::rwset::CollectionRwSet;
use weft_protos::kvrwset::{KvWrite, KvrwSet};
use weft_protos::rwset::TxPvtReadWriteSet;
use weft_protos::wire::decode_ordered;
use weft_types::BlockNumber;
use weft_validation::collection;
use weft_validation::lifecycle::DefinitionError;
use weft_validation::transaction::{Checked, Outcome};

use super::erasure::note_purge;
use super::transient::{self, KEPT, TxCollection, kept_prefix};

/// Records that are read at once. They can be large.
const CHUNK: usize = 16;
/// Blocks after which a record that its block has not taken is dropped.
const PASSED_BLOCKS: u64 = 1000;
/// The bytes from which a batch of copies is written.
const BATCH_BYTES: usize = 1 << 20;

/// What a record has of its transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// All its writes to a collection, except for the keys that were purged since.
    Writes = 0,
    /// One value of the private state. A peer can have that without the writes.
    Value = 1,
}

/// A record.
pub(crate) struct KeptRecord {
    pub(crate) key: Bytes,
    pub(crate) place: u32,
    pub(crate) kind: Kind,
    pub(crate) namespace: String,
    pub(crate) collection: String,
    pub(crate) encoded: Bytes,
    pub(crate) set: KvrwSet,
}

impl KeptRecord {
    fn read((key, value): (Bytes, Bytes)) -> Result<Self, KvError> {
        let parts = || {
            let (rest, [kind]) = key.split_last_chunk()?;
            let place = u32::from_be_bytes(*rest.last_chunk()?);
            let kind = [Kind::Writes, Kind::Value].into_iter().find(|one| *one as u8 == *kind)?;
            let mut values: TxPvtReadWriteSet = decode_ordered("private values", value).ok()?;
            let mut namespace = values.ns_pvt_rwset.pop()?;
            let collection = namespace.collection_pvt_rwset.pop()?;
            Some(Self {
                key: key.clone(),
                place,
                kind,
                namespace: namespace.namespace,
                collection: collection.collection_name,
                set: decode_ordered("private writes", collection.rwset.clone()).ok()?,
                encoded: collection.rwset,
            })
        };
        parts().ok_or_else(|| malformed("a kept record"))
    }

    /// The hashes that the block's transaction in this record's place has for its collection.
    pub(crate) fn hashes_in<'a>(&self, block: &'a [Checked]) -> Option<&'a CollectionRwSet> {
        let transaction = block.get(usize::try_from(self.place).ok()?)?;
        let Outcome::Endorsed(Ok(endorsed)) = &transaction.outcome else { return None };
        let parts = &endorsed.rwset.namespace(&self.namespace)?.collections;
        parts.iter().find(|part| part.collection == self.collection)
    }

    /// The proof of these writes, for which the keys that they lack count as purged.
    pub(crate) fn proof(&self, suite: Suite, written: &CollectionRwSet) -> WritesProof {
        let hashed = &written.hashed;
        let mut purged = BTreeSet::new();
        purged.extend(hashed.hashed_writes.iter().map(|write| write.key_hash.clone()));
        purged.extend(hashed.metadata_writes.iter().map(|write| write.key_hash.clone()));
        let keys = self.set.writes.iter().map(|write| &write.key);
        for key in keys.chain(self.set.metadata_writes.iter().map(|write| &write.key)) {
            purged.remove(&suite.hash(key.as_bytes())[..]);
        }
        WritesProof::with_purged(suite, written.private_hash.clone(), hashed, purged)
    }
}

/// The number of private values that a store has, current or waiting for their blocks.
///
/// # Errors
/// Fails when the store cannot be read.
pub fn count_values(store: &dyn KvRead) -> Result<u64, KvError> {
    let mut count = 0;
    for entry in entries(store, PRIVATE_STATE, KeyRange::all()) {
        count += entry.map(|_| 1)?;
    }
    for entry in entries(store, TRANSIENT, KeyRange::prefix(KEPT.to_vec())) {
        count += u64::from(entry?.0.ends_with(&[Kind::Value as u8]));
    }
    Ok(count)
}

/// Gives the store `to` all private data of `from` as kept records, and its transient store. They are
/// on disk when this returns.
///
/// # Errors
/// Fails when a store cannot be read or written.
pub fn carry(from: &dyn KvRead, to: &dyn Kv) -> Result<(), KvError> {
    let pending = entries(from, TRANSIENT, KeyRange::all());
    let writes = entries(from, PRIVATE_DATA, KeyRange::all()).map(|entry| of_writes(entry?));
    let values = entries(from, PRIVATE_STATE, KeyRange::all()).map(|entry| of_value(entry?));
    let mut batch = Batch::new();
    let mut bytes = 0;
    for record in pending.chain(writes).chain(values) {
        let (key, value) = record?;
        bytes += key.len() + value.len();
        batch.put(TRANSIENT, key, value);
        if bytes >= BATCH_BYTES {
            to.write(std::mem::take(&mut batch), Durability::Buffered)?;
            bytes = 0;
        }
    }
    to.write(batch, Durability::Synced)
}

/// Adds a transaction's writes to a batch, to wait for their block.
pub fn keep_writes(batch: &mut Batch, at: WritesKey<'_>, writes: &Bytes) {
    let (key, value) = record(at, Kind::Writes, writes);
    batch.put(TRANSIENT, key, value);
}

fn of_writes((key, writes): (Bytes, Bytes)) -> Result<(Bytes, Bytes), KvError> {
    let key = WritesKey::decode(&key).map_err(|_| malformed("a key of private writes"))?;
    Ok(record(key, Kind::Writes, &writes))
}

fn of_value((key, stored): (Bytes, Bytes)) -> Result<(Bytes, Bytes), KvError> {
    let PrivateKey { namespace, collection, key } =
        PrivateKey::decode(&key).map_err(|_| malformed("a private key"))?;
    let VersionedValue { value, version, .. } =
        VersionedValue::from_stored(stored).map_err(|_| malformed("a private value"))?;
    let write = KvWrite { key: key.to_owned(), is_delete: false, value };
    let set = KvrwSet { writes: vec![write], ..KvrwSet::default() };
    let at = WritesKey { namespace, collection, block: version.block, place: place_of(version) };
    Ok(record(at, Kind::Value, &set.encode_to_vec().into()))
}

fn record(at: WritesKey<'_>, kind: Kind, writes: &Bytes) -> (Bytes, Bytes) {
    let of = TxCollection { tx_id: "", namespace: at.namespace, collection: at.collection };
    let value = transient::values(of, writes).encode_to_vec();
    let mut key = kept_prefix(at.block);
    key.extend_from_slice(&at.block.to_be_bytes());
    key.extend_from_slice(&weft_crypto::sha256(&value));
    key.extend_from_slice(&at.place.to_be_bytes());
    key.push(kind as u8);
    (key.into(), value.into())
}

/// The records of a block.
pub(crate) fn of_block(
    ledger: &Ledger,
    block: BlockNumber,
) -> impl Iterator<Item = Result<KeptRecord, KvError>> {
    let range = KeyRange::prefix(kept_prefix(block));
    entries(&**ledger.kv(), TRANSIENT, range).map(|entry| KeptRecord::read(entry?))
}

/// Drops the records of blocks long before `number`, every [`PASSED_BLOCKS`] blocks.
pub(crate) fn drop_passed(
    ledger: &Ledger,
    number: BlockNumber,
    batch: &mut Batch,
) -> Result<(), KvError> {
    if number == 0 || !number.is_multiple_of(PASSED_BLOCKS) {
        return Ok(());
    }
    let range = KeyRange::new(kept_prefix(0), kept_prefix(number - PASSED_BLOCKS + 1));
    for entry in entries(&**ledger.kv(), TRANSIENT, range) {
        batch.delete(TRANSIENT, entry?.0);
    }
    Ok(())
}

/// Takes the values of the blocks that a snapshot stands for, where the state has their hashes. No other
/// thread may write private data meanwhile.
pub(crate) fn take_before_base(ledger: &Ledger, bundle: &Bundle) -> Result<(), PrivateError> {
    let base = ledger.blocks().first_committed();
    let range = KeyRange::new(kept_prefix(0), kept_prefix(base));
    for entry in entries(&**ledger.kv(), TRANSIENT, range) {
        let record = entry.and_then(KeptRecord::read).map_err(PrivateError::Store)?;
        let KeptRecord { key, namespace, collection: name, set, .. } = record;
        let state = ledger.state();
        let mut private = PrivateBatch::for_earlier(&state);
        match collection::find(&state, bundle, &namespace, &name)
            .map_err(DefinitionError::into_state)
        {
            Ok(Some(found)) => private.values(&namespace, &name, set.writes, found.block_to_live),
            Ok(None) | Err(Err(_)) => {}
            Err(Ok(unreadable)) => return Err(PrivateError::State(unreadable)),
        }
        let mut batch = private.finish()?;
        batch.delete(TRANSIENT, key);
        // A snapshot does not tell which values its blocks have purged.
        note_purge(&mut batch, base.saturating_sub(1), weft_rpc::clock::now());
        ledger.write_late(batch).map_err(PrivateError::Store)?;
    }
    Ok(())
}

fn entries<K, V>(store: &dyn KvRead, column: Column<K, V>, range: KeyRange) -> Entries<'_> {
    Entries::new(store, column, range, Direction::Forward, CHUNK)
}

fn malformed(what: &str) -> KvError {
    KvError::Corrupt { what: format!("{what} is malformed") }
}
