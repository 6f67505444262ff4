//! The form of each column's keys and values, by literal bytes: existing stores must stay readable.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use bytes::Bytes;
use proptest::prelude::*;
use weft_crypto::Suite;
use weft_ledger::Version;
use weft_ledger::kv::column::{
    BLOCK_HASHES, BLOCKS, EXPIRY, Ending, Expiry, FORMAT, HISTORY, HashKey, HistoryKey,
    MISSING_PRIVATE, PRIVATE_DATA, PRIVATE_STATE, PURGED, PrivateKey, SAVEPOINT, STATE,
    STATE_HASHES, Savepoint, StateKey, TIP, TRANSACTIONS, Tip, TransactionLocation, VersionedValue,
    WritesKey,
};
use weft_ledger::kv::{Batch, Column, Key, KeyRange, Operation, Value};
use weft_types::ValidationCode;

const CC: &str = "cc";
const COLL: &str = "coll";

fn key(block: u64, place: u32) -> WritesKey<'static> {
    WritesKey { namespace: CC, collection: COLL, block, place }
}

fn stored(key: &impl Key) -> Vec<u8> {
    key.to_stored().into_owned()
}

/// The entries of `fill` in the store's view.
fn check(name: &str, fill: impl FnOnce(&mut Batch), key: &[u8], value: &[u8]) {
    let mut batch = Batch::new();
    fill(&mut batch);
    let [Operation::Put { column, key: found_key, value: found }] = batch.operations() else {
        panic!("{batch:?}");
    };
    assert_eq!((column.name(), found_key.as_ref(), found.as_ref()), (name, key, value));
}

fn check_column<K: Key, V: Value + PartialEq + Clone + std::fmt::Debug>(
    column: Column<K, V>,
    name: &str,
    (key, value): (K, V),
    expected: (&[u8], &[u8]),
) {
    check(name, |batch| batch.put(column, key, value.clone()), expected.0, expected.1);
    assert_eq!(V::from_stored(Bytes::copy_from_slice(expected.1)), Ok(value));
}

#[test]
fn the_chain_has_the_declared_form() {
    check("chain", |batch| batch.put_record(FORMAT, 1_u64), b"format", b"\0\0\0\0\0\0\0\x01");
    let tip = Tip {
        height: 3,
        last_hash: Bytes::from_static(b"last"),
        previous_hash: Bytes::from_static(b"before"),
        last_config: 1,
    };
    let expected = b"\x08\x03\x12\x04last\x1a\x06before\x20\x01";
    check("chain", |batch| batch.put_record(TIP, tip.clone()), b"tip", expected);
    assert_eq!(Tip::from_stored(Bytes::from_static(expected)), Ok(tip));
    let savepoint =
        Savepoint { channel: "supply".into(), height: 3, commit_hash: Bytes::from_static(b"hash") };
    let expected = b"\x0a\x06supply\x10\x03\x1a\x04hash";
    check("chain", |batch| batch.put_record(SAVEPOINT, savepoint), b"savepoint", expected);

    let seven = b"\0\0\0\0\0\0\0\x07";
    check_column(BLOCKS, "blocks", (7, Bytes::from_static(b"block")), (seven, b"block"));
    let hash = Suite::P256Sha256.hash(b"header");
    check_column(BLOCK_HASHES, "block_hashes", (hash, 7), (&hash, seven));
    let location = TransactionLocation { block: 7, index: 2, code: ValidationCode::Valid };
    let expected = b"\0\0\0\0\0\0\0\x07\0\0\0\x02\0";
    check_column(TRANSACTIONS, "transactions", ("id", location), (b"id", expected));
    let (namespace, version) = (CC, Version::new(7, 2));
    let expected = b"\x02cc\x01k\0\0\0\0\0\0\0\x07\0\0\0\x02";
    let key = HistoryKey { namespace, key: "k", version };
    check_column(HISTORY, "history", (key, ()), (expected, b""));
}

#[test]
fn state_has_the_declared_form() {
    let (namespace, collection) = (CC, COLL);
    let value = VersionedValue {
        value: Bytes::from_static(b"value"),
        metadata: Bytes::from_static(b"meta"),
        version: Version::new(300, 2),
    };
    let expected = b"\xac\x02\x02\x04metavalue";
    let key = StateKey { namespace, key: "k" };
    check_column(STATE, "state", (key, value.clone()), (b"\x02cck", expected));
    let key = HashKey { namespace, collection, key_hash: b"hash" };
    let of_hash = b"\x02cc\x04collhash";
    check_column(STATE_HASHES, "state_hashes", (key, value.clone()), (of_hash, expected));
    let key = PrivateKey { namespace, collection, key: "k" };
    check_column(PRIVATE_STATE, "private_state", (key, value), (b"\x02cc\x04collk", expected));
}

#[test]
fn private_data_has_the_declared_form() {
    let place = b"\x02cc\x04coll\0\0\0\0\0\0\0\x05\0\0\0\x07";
    assert_eq!(WritesKey::prefix(CC, COLL), b"\x02cc\x04coll");
    let writes = Bytes::from_static(b"writes");
    check_column(PRIVATE_DATA, "private_data", (key(5, 7), writes), (place, b"writes"));
    check_column(MISSING_PRIVATE, "missing_private", (key(5, 7), ()), (place, b""));
    let purged = HashKey { namespace: CC, collection: COLL, key_hash: b"hash" };
    let version = b"\0\0\0\0\0\0\0\x05\0\0\0\x07";
    let expected: (&[u8], &[u8]) = (b"\x02cc\x04collhash", version);
    check_column(PURGED, "purged", (purged, Version::new(5, 7)), expected);

    let of = |what| Expiry { at: 8, namespace: CC, collection: COLL, block: 5, place: 7, what };
    let expected = b"\0\0\0\0\0\0\0\x08\x01\x02cc\x04coll\0\0\0\0\0\0\0\x05\0\0\0\x07secret";
    check_column(EXPIRY, "expiry", (of(Ending::Value("secret")), ()), (expected, b""));
    let expected = b"\0\0\0\0\0\0\0\x08\x00\x02cc\x04coll\0\0\0\0\0\0\0\x05\0\0\0\x07hash";
    check_column(EXPIRY, "expiry", (of(Ending::Hash(b"hash")), ()), (expected, b""));
    let expected = b"\0\0\0\0\0\0\0\x08\x02\x02cc\x04coll\0\0\0\0\0\0\0\x05\0\0\0\x07";
    check_column(EXPIRY, "expiry", (of(Ending::Writes), ()), (expected, b""));
}

#[test]
fn what_is_no_key_is_refused() {
    let good = stored(&key(5, 7));
    for length in 0..good.len() {
        assert!(WritesKey::decode(&good[..length]).is_err(), "{length}");
    }
    assert!(WritesKey::decode(&[good.as_slice(), b"x"].concat()).is_err());
    assert!(WritesKey::decode(b"\xff\xff\xff\xff\x0f").is_err());
    let what = Ending::Writes;
    let good = stored(&Expiry { at: 8, namespace: CC, collection: COLL, block: 5, place: 7, what });
    for length in 0..good.len() {
        assert!(Expiry::decode(&good[..length]).is_err(), "{length}");
    }
    let mut unknown = good;
    unknown[8] = 9;
    assert!(Expiry::decode(&unknown).is_err());
    assert!(Version::from_stored(Bytes::from_static(b"short")).is_err());
}

proptest! {
    #[test]
    fn keys_are_read_as_they_were_written(
        namespace in ".{0,40}", collection in ".{0,200}", key in ".{0,40}",
        block: u64, place: u32, at: u64, kind in 0..3,
    ) {
        let (namespace, collection) = (namespace.as_str(), collection.as_str());
        let writes = WritesKey { namespace, collection, block, place };
        let bytes = stored(&writes);
        prop_assert_eq!(WritesKey::decode(&bytes).unwrap(), writes);
        let what = match kind {
            0 => Ending::Hash(key.as_bytes()),
            1 => Ending::Value(&key),
            _ => Ending::Writes,
        };
        let expiry = Expiry { at, namespace, collection, block, place, what };
        let stored = stored(&expiry);
        prop_assert_eq!(Expiry::decode(&stored).unwrap(), expiry);
        let version = Version::new(block, place.into());
        prop_assert_eq!(Version::from_stored(Value::to_stored(&version)), Ok(version));
    }

    #[test]
    fn stored_bytes_of_any_kind_do_no_harm(bytes: Vec<u8>) {
        if let Ok(key) = WritesKey::decode(&bytes) {
            prop_assert_eq!(stored(&key).len(), bytes.len());
        }
        let _ = Expiry::decode(&bytes);
    }

    #[test]
    fn keys_of_a_collection_lie_together_in_order(a: (u64, u32), b: (u64, u32)) {
        let (left, right) = (stored(&key(a.0, a.1)), stored(&key(b.0, b.1)));
        prop_assert_eq!(left.cmp(&right), a.cmp(&b));
        prop_assert!(KeyRange::prefix(WritesKey::prefix(CC, COLL)).contains(&left));
        prop_assert!(!KeyRange::prefix(WritesKey::prefix(CC, "col")).contains(&left));
    }
}
