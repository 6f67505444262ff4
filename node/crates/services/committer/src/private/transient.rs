//! The transient store: private values between endorsement and commit, those of this peer's own
//! endorsements and those that other endorsers sent.
//!
//! The chain has hashes only. [`keep`] stores the values; when the transaction is valid, they are
//! verified against the hashes and stored in the same write as its block (`values`), otherwise they
//! are dropped. Values of transactions that never arrive are dropped by [`expiry`](super::expiry).
//!
//! Key in the column: transaction id (u16 length, text), height at endorsement (u64), SHA-256 of the
//! value (32 bytes; absent in earlier versions), MSP id of the organization whose peer sent it
//! (text; empty for this peer's own endorsements, and in earlier versions). So the values of a
//! transaction's collections, and of its different simulations, lie side by side.
//! Value: the encoded `rwset.TxPvtReadWriteSet`, followed by the time at which it was stored as one more
//! field, which the digest does not cover and earlier versions ignore. A record keeps its key when an
//! [erasure](super::erasure) removes some of its values.
//!
//! At commit all records of a transaction are compared with the hash in its block. Their number is
//! bounded for each organization that sends them.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use prost::Message as _;
use weft_ledger::Ledger;
use weft_ledger::kv::column::TRANSIENT;
use weft_ledger::kv::{Batch, Direction, Durability, Entries, KeyRange, KvError};
use weft_protos::ext::decode;
use weft_protos::kvrwset::KvrwSet;
use weft_protos::rwset::tx_read_write_set::DataModel;
use weft_protos::rwset::{CollectionPvtReadWriteSet, NsPvtReadWriteSet, TxPvtReadWriteSet};
use weft_protos::wire::decode_ordered;
use weft_rpc::clock;
use weft_types::{BlockNumber, MspId, Timestamp};

/// Octets of a height and of a digest in a key.
const HEIGHT: usize = 8;
const DIGEST: usize = 32;
/// Records of a transaction read at once. They can be large.
const RECORDS: usize = 4;
/// Different writes of one transaction to one collection that are kept for each sending
/// organization: a proposal can be simulated more than once, but not any number of times.
const MAX_VERSIONS: usize = 8;
/// Records of one transaction that are kept for each sending organization.
const MAX_RECORDS: usize = 256;

/// Begins the keys of [kept](super::kept) records: the length of their id, and its first byte.
pub(super) const KEPT: [u8; 3] = [0, 9, 0xff];

/// A collection that a transaction writes to.
#[derive(Debug, Clone, Copy)]
pub struct TxCollection<'a> {
    /// The transaction.
    pub tx_id: &'a str,
    /// The chaincode.
    pub namespace: &'a str,
    /// The collection.
    pub collection: &'a str,
}

/// The outcome of a push from another peer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kept {
    /// The writes are stored.
    Kept,
    /// They were stored before.
    Known,
    /// The organization has reached its limit.
    TooMany,
}

/// Keeps private values of this peer's own endorsement until their transaction is committed. They are
/// on disk when this returns.
///
/// # Errors
/// Fails when the store cannot write.
pub fn keep(ledger: &Ledger, tx_id: &str, values: &TxPvtReadWriteSet) -> Result<(), KvError> {
    put(ledger, tx_id, values, "", Durability::Synced)
}

/// Keeps private writes that a peer of the organization `sender` sent, until their transaction is
/// committed. Each organization has a limit of its own, so that none can displace another's writes.
/// One sender's calls must not overlap. The caller syncs the store before it acknowledges the writes.
///
/// # Errors
/// Fails when the store cannot be read or write.
pub fn keep_pushed(
    ledger: &Ledger,
    of: TxCollection<'_>,
    writes: &Bytes,
    sender: &MspId,
) -> Result<Kept, KvError> {
    let (mut of_sender, mut versions) = (0, 0);
    for record in records(ledger, of.tx_id) {
        let record = record?;
        let is_sender = record.sender() == sender.as_str();
        of_sender += usize::from(is_sender);
        for held in record.parts(of.namespace, of.collection) {
            if held == writes {
                return Ok(Kept::Known);
            }
            versions += usize::from(is_sender);
        }
    }
    if versions >= MAX_VERSIONS || of_sender >= MAX_RECORDS {
        return Ok(Kept::TooMany);
    }
    put(ledger, of.tx_id, &values(of, writes), sender.as_str(), Durability::Buffered)?;
    Ok(Kept::Kept)
}

fn put(
    ledger: &Ledger,
    tx_id: &str,
    values: &TxPvtReadWriteSet,
    sender: &str,
    durability: Durability,
) -> Result<(), KvError> {
    let value = values.encode_to_vec();
    let mut key = prefix(tx_id);
    key.extend_from_slice(&ledger.height().to_be_bytes());
    key.extend_from_slice(&weft_crypto::sha256(&value));
    key.extend_from_slice(sender.as_bytes());
    let mut batch = Batch::new();
    batch.put(TRANSIENT, key, stamped(&value, clock::now()));
    ledger.kv().write(batch, durability)
}

/// The field of a record with the time at which it was stored.
#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Stamp {
    /// Seconds since 1970; absent in the records of earlier versions.
    #[prost(int64, optional, tag = "1001")]
    pub(super) seconds: Option<i64>,
}

/// An encoded record with its time.
pub(super) fn stamped(record: &[u8], now: Timestamp) -> Vec<u8> {
    [record, &Stamp { seconds: Some(now.seconds()) }.encode_to_vec()].concat()
}

/// One collection's writes as the store keeps them.
pub(super) fn values(of: TxCollection<'_>, writes: &Bytes) -> TxPvtReadWriteSet {
    let collection = CollectionPvtReadWriteSet {
        collection_name: of.collection.to_owned(),
        rwset: writes.clone(),
    };
    let namespace = NsPvtReadWriteSet {
        namespace: of.namespace.to_owned(),
        collection_pvt_rwset: vec![collection],
    };
    TxPvtReadWriteSet { data_model: DataModel::Kv.into(), ns_pvt_rwset: vec![namespace] }
}

/// The stored writes of a transaction to a collection, each as an encoded `kvrwset.KVRWSet`: there
/// can be several, as a proposal can be simulated more than once. The newest of this peer's own
/// endorsements and of each sending organization come first, then the second newest, and so on, up to
/// `limit` bytes; the first one is always included.
///
/// # Errors
/// Fails when the store cannot be read.
pub fn held(ledger: &Ledger, of: TxCollection<'_>, limit: usize) -> Result<Vec<Bytes>, KvError> {
    let mut by_sender: BTreeMap<String, Selection> = BTreeMap::new();
    for record in records(ledger, of.tx_id) {
        let record = record?;
        for writes in record.parts(of.namespace, of.collection) {
            by_sender.entry(record.sender().to_owned()).or_default().add(writes, limit);
        }
    }
    let selections = by_sender.into_values();
    let mut all: Vec<_> =
        selections.flat_map(|selection| selection.writes.into_iter().enumerate()).collect();
    // Stable: of equal ranks this peer's own, which name no sender, come first.
    all.sort_by_key(|(rank, _)| *rank);
    let mut found = Selection::default();
    all.iter().for_each(|(_, writes)| found.add(writes, limit));
    Ok(found.writes)
}

/// Different writes of limited total size.
#[derive(Default)]
struct Selection {
    writes: Vec<Bytes>,
    bytes: usize,
}

impl Selection {
    fn add(&mut self, writes: &Bytes, limit: usize) {
        let bytes = self.bytes.saturating_add(writes.len());
        if self.writes.contains(writes) || !(self.writes.is_empty() || bytes <= limit) {
            return;
        }
        self.bytes = bytes;
        self.writes.push(writes.clone());
    }
}

/// The values that were stored at once.
pub(crate) struct Record {
    pub(crate) key: Bytes,
    /// `None` where they cannot be decoded.
    values: Option<TxPvtReadWriteSet>,
}

impl Record {
    fn sender(&self) -> &str {
        sender_of(&self.key)
    }

    /// The writes of a collection.
    pub(crate) fn parts<'a>(
        &'a self,
        namespace: &'a str,
        collection: &'a str,
    ) -> impl Iterator<Item = &'a Bytes> {
        self.values.iter().flat_map(move |values| parts(values, namespace, collection))
    }
}

/// All records of a transaction, newest first, read a few at a time.
pub(crate) fn records<'a>(
    ledger: &'a Ledger,
    tx_id: &str,
) -> impl Iterator<Item = Result<Record, KvError>> + use<'a> {
    let (kv, range) = (ledger.kv().as_ref(), KeyRange::prefix(prefix(tx_id)));
    let entries = Entries::new(kv, TRANSIENT, range, Direction::Reverse, RECORDS);
    let read = |value| decode::<TxPvtReadWriteSet>("private values", value).ok();
    entries.map(move |entry| entry.map(|(key, value)| Record { key, values: read(value) }))
}

/// The writes of a collection in a record.
fn parts<'a>(
    values: &'a TxPvtReadWriteSet,
    namespace: &'a str,
    collection: &'a str,
) -> impl Iterator<Item = &'a Bytes> {
    let parts = values.ns_pvt_rwset.iter().filter(move |part| part.namespace == namespace);
    let parts = parts.flat_map(|part| &part.collection_pvt_rwset);
    parts.filter(move |part| part.collection_name == collection).map(|part| &part.rwset)
}

/// A private key that a record writes.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct WrittenKey {
    pub(super) namespace: String,
    pub(super) collection: String,
    pub(super) key: String,
}

/// The keys in a stored record. No transaction can use what cannot be decoded, and it expires.
pub(super) fn written_keys(record: Bytes) -> Vec<WrittenKey> {
    let mut keys = Vec::new();
    retain_keys(record, |key| {
        keys.push(key);
        false
    });
    keys
}

/// Removes some keys with their values from a record, and the record if it has no others.
pub(super) fn remove_keys(
    ledger: &Ledger,
    record: &Bytes,
    keys: &BTreeSet<WrittenKey>,
) -> Result<(), KvError> {
    let Some(stored) = ledger.kv().get(TRANSIENT, record)? else { return Ok(()) };
    let stamp = Stamp::decode(&*stored).unwrap_or_default();
    let rest = retain_keys(stored, |key| !keys.contains(&key));
    let mut batch = Batch::new();
    if rest.ns_pvt_rwset.is_empty() {
        batch.delete(TRANSIENT, record.clone());
    } else {
        let value = [rest.encode_to_vec(), stamp.encode_to_vec()].concat();
        batch.put(TRANSIENT, record.clone(), value);
    }
    ledger.kv().write(batch, Durability::Buffered)
}

/// A record's writes of the keys that `stays` accepts. A collection that loses none keeps its bytes,
/// and so its hash.
fn retain_keys(record: Bytes, mut stays: impl FnMut(WrittenKey) -> bool) -> TxPvtReadWriteSet {
    let mut values: TxPvtReadWriteSet =
        decode_ordered("private values", record).unwrap_or_default();
    values.ns_pvt_rwset.retain_mut(|part| {
        part.collection_pvt_rwset.retain_mut(|written| {
            let mut set: KvrwSet =
                decode_ordered("private writes", written.rwset.clone()).unwrap_or_default();
            let mut stays = |key: &String| {
                stays(WrittenKey {
                    namespace: part.namespace.clone(),
                    collection: written.collection_name.clone(),
                    key: key.clone(),
                })
            };
            let count = |set: &KvrwSet| set.writes.len() + set.metadata_writes.len();
            let before = count(&set);
            set.writes.retain(|write| stays(&write.key));
            set.metadata_writes.retain(|write| stays(&write.key));
            if count(&set) < before {
                written.rwset = set.encode_to_vec().into();
            }
            count(&set) > 0
        });
        !part.collection_pvt_rwset.is_empty()
    });
    values
}

/// Begins the keys of a block's kept records.
pub(super) fn kept_prefix(block: BlockNumber) -> Vec<u8> {
    [&KEPT[..], &block.to_be_bytes()].concat()
}

/// The sending organization; empty for this peer's own, and for records of earlier versions.
pub(super) fn sender_of(key: &[u8]) -> &str {
    let rest = after_height(key).and_then(|rest| rest.get(DIGEST..));
    rest.and_then(|sender| std::str::from_utf8(sender).ok()).unwrap_or_default()
}

/// The height at which a record was stored; the block of a kept one.
pub(super) fn height_of(key: &[u8]) -> Option<BlockNumber> {
    after_id(key)?.first_chunk().copied().map(BlockNumber::from_be_bytes)
}

fn after_id(key: &[u8]) -> Option<&[u8]> {
    let (length, rest) = key.split_first_chunk::<2>()?;
    rest.get(usize::from(u16::from_be_bytes(*length))..)
}

fn after_height(key: &[u8]) -> Option<&[u8]> {
    after_id(key)?.get(HEIGHT..)
}

fn prefix(tx_id: &str) -> Vec<u8> {
    // Longer ids are invalid; they only have to differ from valid ones.
    let text: &[u8] = tx_id.as_bytes().get(..tx_id.len().min(256)).unwrap_or_default();
    let length = u16::try_from(text.len()).unwrap_or(u16::MAX);
    [length.to_be_bytes().as_slice(), text].concat()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use weft_ledger::kv::memory::MemoryKv;
    use weft_protos::rwset::{CollectionPvtReadWriteSet, NsPvtReadWriteSet};
    use weft_types::ChannelId;

    use super::*;

    fn ledger() -> Ledger {
        Ledger::open(Arc::new(MemoryKv::new()), ChannelId::new("supply").unwrap()).unwrap()
    }

    fn values(collection: &str, writes: &'static str) -> TxPvtReadWriteSet {
        let (collection_name, rwset) = (collection.to_owned(), writes.into());
        let part = CollectionPvtReadWriteSet { collection_name, rwset };
        let namespace = "cc".to_owned();
        let part = NsPvtReadWriteSet { namespace, collection_pvt_rwset: vec![part] };
        TxPvtReadWriteSet { ns_pvt_rwset: vec![part], ..Default::default() }
    }

    /// A record at a height, as earlier versions kept it or as this one does.
    fn put(ledger: &Ledger, tx_id: &str, height: u64, digest: &[u8]) {
        let key = [prefix(tx_id), height.to_be_bytes().to_vec(), digest.to_vec()].concat();
        let mut batch = Batch::new();
        batch.put(TRANSIENT, key, values("coll", "old").encode_to_vec());
        ledger.kv().write(batch, Durability::Buffered).unwrap();
    }

    fn held(ledger: &Ledger, tx_id: &str, namespace: &str, collection: &str) -> Vec<Bytes> {
        super::held(ledger, TxCollection { tx_id, namespace, collection }, usize::MAX).unwrap()
    }

    fn push(ledger: &Ledger, collection: &str, writes: &'static str, sender: &str) -> Kept {
        let slot = TxCollection { tx_id: "tx", namespace: "cc", collection };
        keep_pushed(ledger, slot, &writes.into(), &MspId::new(sender).unwrap()).unwrap()
    }

    /// A digest with which a record comes before most others.
    fn junk(number: u16) -> [u8; 32] {
        let mut digest = [0xff; 32];
        digest[..2].copy_from_slice(&number.to_be_bytes());
        digest
    }

    #[test]
    fn records_of_a_transaction_lie_side_by_side() {
        let ledger = ledger();
        for (collection, writes) in [("a", "1"), ("b", "2"), ("a", "3"), ("a", "1")] {
            keep(&ledger, "tx", &values(collection, writes)).unwrap();
        }
        keep(&ledger, "tx2", &values("a", "4")).unwrap();
        assert_eq!(records(&ledger, "tx").count(), 3);
        let mut found = held(&ledger, "tx", "cc", "a");
        found.sort();
        assert_eq!(found, ["1", "3"]);
        assert_eq!(held(&ledger, "tx", "cc", "b"), ["2"]);
        assert!(held(&ledger, "tx", "other", "b").is_empty());
        assert!(held(&ledger, "t", "cc", "a").is_empty());
    }

    #[test]
    fn records_of_earlier_versions_are_read() {
        let ledger = ledger();
        put(&ledger, "tx", 7, &[]);
        keep(&ledger, "tx", &values("coll", "new")).unwrap();
        assert_eq!(held(&ledger, "tx", "cc", "coll"), ["old", "new"], "newest first");
    }

    #[test]
    fn no_record_is_hidden_behind_others() {
        let ledger = ledger();
        keep(&ledger, "tx", &values("coll", "right")).unwrap();
        (0..1000).for_each(|number| put(&ledger, "tx", 7, &junk(number)));
        assert_eq!(records(&ledger, "tx").count(), 1001);
        assert!(held(&ledger, "tx", "cc", "coll").contains(&"right".into()));
    }

    #[test]
    fn each_organization_has_its_own_limit() {
        let ledger = ledger();
        let some = ["0", "1", "2", "3", "4", "5", "6", "7"];
        some.iter().for_each(|junk| assert_eq!(push(&ledger, "a", junk, "One"), Kept::Kept));
        assert_eq!(push(&ledger, "a", "8", "One"), Kept::TooMany);
        assert_eq!(push(&ledger, "a", "7", "One"), Kept::Known);
        assert_eq!(push(&ledger, "b", "8", "One"), Kept::Kept);
        assert_eq!(push(&ledger, "a", "right", "Two"), Kept::Kept);
        keep(&ledger, "tx", &values("a", "own")).unwrap();
        let found = held(&ledger, "tx", "cc", "a");
        assert_eq!(found.len(), 10);
        assert_eq!([&found[0], &found[2]], ["own", "right"], "the first of each comes first");
        let slot = TxCollection { tx_id: "tx", namespace: "cc", collection: "a" };
        assert_eq!(super::held(&ledger, slot, 0).unwrap(), ["own"]);
        assert_eq!(super::held(&ledger, slot, 9).unwrap().len(), 3, "own, one, right");
        // However many collections there are.
        (0..1000).for_each(|number| {
            let key = [junk(number).to_vec(), b"Three".to_vec()].concat();
            put(&ledger, "tx", 0, &key);
        });
        assert_eq!(push(&ledger, "c", "x", "Three"), Kept::TooMany);
        assert_eq!(push(&ledger, "c", "x", "Two"), Kept::Kept);
    }
}
