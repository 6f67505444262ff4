//! The inventory of private state: which current values a peer lacks, and what depends on that.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use weft_ledger::indexes::Keyspace;
use weft_ledger::kv::column::{HashKey, INVENTORY, PRIVATE_STATE};
use weft_ledger::kv::memory::MemoryKv;
use weft_ledger::kv::{Batch, Column, Direction, Durability, Entry, KeyRange, Kv, KvRead};
use weft_ledger::private::{Incomplete, PrivateBatch, WritesKey, absent_at, current_value};
use weft_ledger::simulator::QueryLimits;
use weft_ledger::{Ledger, Simulator};
use weft_protos::kvrwset::KvWrite;

use crate::common::{Fault, FaultyKv, SUITE, channel, memory_ledger};
use crate::golden;

const CC: &str = "cc";
const COLL: &str = "coll";

fn hash(text: &str) -> Bytes {
    SUITE.hash(text.as_bytes()).into()
}

/// Writes a key; the empty value deletes it.
fn put(simulator: &mut Simulator, key: &str, value: &str) {
    simulator.put_private(CC, COLL, key, Bytes::from(value.to_owned())).unwrap();
}

fn set_policy(simulator: &mut Simulator, key: &str) {
    let policy = [("VALIDATION_PARAMETER".to_owned(), Bytes::from_static(b"policy"))].into();
    simulator.put_private_metadata(CC, COLL, key, &policy).unwrap();
}

/// Commits a transaction with its private writes. They expire three blocks later.
fn commit(ledger: &Ledger, run: impl Fn(&mut Simulator)) {
    golden::commit(ledger, true, &[&run]);
}

fn commit_without_values(ledger: &Ledger, run: impl Fn(&mut Simulator)) {
    golden::commit(ledger, false, &[&run]);
}

fn receive(ledger: &Ledger, key: &str, value: &str) {
    let write = KvWrite { key: key.to_owned(), is_delete: false, value: value.to_owned().into() };
    let state = ledger.state();
    let mut batch = PrivateBatch::for_earlier(&state);
    batch.values(CC, COLL, vec![write], 0);
    ledger.write_late(batch.finish().unwrap()).unwrap();
}

fn absent(ledger: &Ledger) -> u64 {
    let all = Incomplete::all(&**ledger.kv()).unwrap();
    all.iter().map(|incomplete| incomplete.absent).sum()
}

fn absent_of_block(ledger: &Ledger, block: u64) -> BTreeMap<Bytes, Bytes> {
    let writes = WritesKey { namespace: CC, collection: COLL, block, place: 0 };
    absent_at(&**ledger.kv(), writes).unwrap()
}

fn read(ledger: &Ledger, key: &str) -> Option<Bytes> {
    ledger.simulator().get_private(CC, COLL, key).unwrap()
}

/// What another peer gets for the hash of a key.
fn served(ledger: &Ledger, key: &str) -> Option<Bytes> {
    let key_hash = hash(key);
    let hashed = HashKey { namespace: CC, collection: COLL, key_hash: &key_hash };
    let found = current_value(&*ledger.kv().snapshot(), hashed).unwrap()?;
    assert_eq!(found.key, key);
    Some(found.value)
}

fn records(store: &MemoryKv, column: Column) -> Vec<Entry> {
    store.scan(column, &KeyRange::all(), Direction::Forward, usize::MAX).unwrap()
}

fn replace_records(store: &MemoryKv, column: Column, entries: Vec<Entry>) {
    let mut batch = Batch::new();
    batch.delete_range(column, vec![0_u8], vec![0xff_u8]);
    for (key, value) in entries {
        batch.put(column, key, value);
    }
    store.write(batch, Durability::Buffered).unwrap();
}

#[test]
fn a_value_is_absent_until_it_comes_or_is_overwritten() {
    let ledger = memory_ledger();
    commit_without_values(&ledger, |tx| {
        put(tx, "a", "1");
        put(tx, "b", "1");
    });
    assert_eq!(absent(&ledger), 2);
    commit(&ledger, |tx| put(tx, "a", "2"));
    let only_b = BTreeMap::from([(hash("b"), hash("1"))]);
    assert_eq!(absent_of_block(&ledger, 0), only_b);

    // The writes of a policy do not have the value.
    commit(&ledger, |tx| set_policy(tx, "b"));
    assert_eq!(absent_of_block(&ledger, 0), BTreeMap::new());
    assert_eq!(absent_of_block(&ledger, 2), only_b);
    receive(&ledger, "b", "forged");
    assert_eq!((absent(&ledger), served(&ledger, "b")), (1, None));
    receive(&ledger, "b", "1");
    assert_eq!(absent(&ledger), 0);
    assert_eq!(read(&ledger, "b").unwrap(), "1");
    assert_eq!(served(&ledger, "b").unwrap(), "1");
}

#[test]
fn deleted_purged_and_expired_values_are_not_absent_and_do_not_come_back() {
    let ledger = memory_ledger();
    let keys = ["deleted", "purged", "expired"];
    commit_without_values(&ledger, |tx| keys.iter().for_each(|key| put(tx, key, "1")));
    commit_without_values(&ledger, |tx| put(tx, "deleted", ""));
    assert_eq!(absent(&ledger), 2);
    commit_without_values(&ledger, |tx| tx.purge_private(CC, COLL, "purged").unwrap());
    assert_eq!(absent(&ledger), 1);
    golden::commit(&ledger, true, &[]);
    assert_eq!(absent(&ledger), 0);
    for key in keys {
        receive(&ledger, key, "1");
        assert_eq!((read(&ledger, key), served(&ledger, key)), (None, None));
    }
}

#[test]
fn a_held_value_follows_its_hash_without_the_later_writes() {
    let ledger = memory_ledger();
    let keys = ["guarded", "deleted", "same", "changed"];
    commit(&ledger, |tx| keys.iter().for_each(|key| put(tx, key, "1")));
    commit_without_values(&ledger, |tx| {
        set_policy(tx, "guarded");
        put(tx, "deleted", "");
        put(tx, "same", "1");
        put(tx, "changed", "2");
    });
    assert_eq!(read(&ledger, "guarded").unwrap(), "1");
    assert_eq!(read(&ledger, "same").unwrap(), "1");
    assert_eq!(read(&ledger, "deleted"), None);
    assert_eq!((absent(&ledger), served(&ledger, "changed")), (1, None));

    // The values expire with their new versions, and leave no name behind.
    (0..3).for_each(|_| golden::commit(&ledger, true, &[]));
    let count = |column: Column| {
        ledger.kv().scan(column, &KeyRange::all(), Direction::Forward, 9).unwrap().len()
    };
    assert_eq!(count(PRIVATE_STATE.raw()), 0);
    assert_eq!(count(INVENTORY), 1, "only the mark");
}

#[test]
fn a_collection_is_listed_and_searched_only_when_it_is_whole() {
    let fill = |ledger: &Ledger| {
        commit(ledger, |tx| put(tx, "a", "{}"));
        commit_without_values(ledger, |tx| put(tx, "b", "{}"));
    };
    let list = |ledger: &Ledger, collection: &str| {
        let found = ledger.simulator().private_range(CC, collection, ("", ""), 9);
        found.map(|found| found.len()).map_err(|error| error.to_string())
    };
    let search = |ledger: &Ledger| {
        let keyspace = Keyspace::new(CC, Some(COLL));
        let opened = ledger.simulator().open_search(keyspace, r#"{"selector":{}}"#, None);
        opened.map(drop).map_err(|error| error.to_string())
    };
    let ledger = memory_ledger();
    fill(&ledger);
    for error in [list(&ledger, COLL).unwrap_err(), search(&ledger).unwrap_err()] {
        assert!(error.starts_with("private data matching public hash version is not available"));
        assert!(error.contains(r#"lacks 1 of the current values of collection "coll""#), "{error}");
    }
    assert_eq!(list(&ledger, "another"), Ok(0));

    // A simulation that began earlier does not see the value, so it must still fail.
    let mut earlier = ledger.simulator();
    receive(&ledger, "b", "{}");
    assert!(earlier.private_range(CC, COLL, ("", ""), 9).is_err());
    assert_eq!((list(&ledger, COLL), search(&ledger)), (Ok(2), Ok(())));

    let limits = QueryLimits { partial_private: true, ..QueryLimits::default() };
    let as_fabric = memory_ledger().with_query_limits(limits);
    fill(&as_fabric);
    assert_eq!((list(&as_fabric, COLL), search(&as_fabric)), (Ok(1), Ok(())));
}

#[test]
fn an_outdated_value_refuses_searches_but_not_the_ranges_beside_it() {
    let ledger = memory_ledger();
    commit(&ledger, |tx| ["a", "b"].iter().for_each(|key| put(tx, key, "{}")));
    commit_without_values(&ledger, |tx| put(tx, "b", "[]"));
    let list = |end: &str| {
        let found = ledger.simulator().private_range(CC, COLL, ("", end), 9).ok()?;
        Some(found.into_iter().map(|(key, _)| key).collect::<Vec<String>>())
    };
    assert_eq!(list("b").unwrap(), ["a"]);
    assert_eq!(list("").unwrap(), ["a", "b"], "the reader meets the outdated version");
    let keyspace = Keyspace::new(CC, Some(COLL));
    assert!(ledger.simulator().open_search(keyspace, r#"{"selector":{}}"#, None).is_err());

    commit_without_values(&ledger, |tx| put(tx, "c", "{}"));
    assert_eq!(list("b"), None);
}

#[test]
fn a_restored_ledger_builds_its_inventory_across_kills() {
    let store = Arc::new(MemoryKv::new());
    let ledger = Ledger::open(store.clone(), channel()).unwrap();
    commit(&ledger, |tx| (0..150).for_each(|n| put(tx, &format!("held{n}"), "1")));
    commit_without_values(&ledger, |tx| (0..1100).for_each(|n| put(tx, &format!("k{n}"), "1")));
    let expected = records(&store, INVENTORY);
    replace_records(&store, INVENTORY, Vec::new());

    let open_briefly = || {
        let dying = Arc::new(FaultyKv::new(Arc::clone(&store), 2, Fault::Before));
        Ledger::open(dying, channel()).ok()
    };
    assert!(open_briefly().is_none(), "no ledger opens without its inventory");
    let ledger = (0..5).find_map(|_| open_briefly()).expect("each start continues the build");
    assert_eq!(absent(&ledger), 1100);
    assert_eq!(records(&store, INVENTORY), expected);
}

#[test]
fn the_inventory_is_built_again_after_a_release_without_it_has_written_blocks() {
    let store = Arc::new(MemoryKv::new());
    let ledger = Ledger::open(store.clone(), channel()).unwrap();
    commit(&ledger, |tx| ["guarded", "deleted"].iter().for_each(|key| put(tx, key, "1")));
    commit_without_values(&ledger, |tx| put(tx, "first", "1"));
    // Without the next block's private writes, such a release leaves these columns as they are.
    let columns = [INVENTORY, PRIVATE_STATE.raw()];
    let untouched = columns.map(|column| records(&store, column));
    commit_without_values(&ledger, |tx| {
        set_policy(tx, "guarded");
        put(tx, "deleted", "");
        put(tx, "first", "");
        put(tx, "second", "1");
    });
    let expected = columns.map(|column| records(&store, column));
    for (column, entries) in columns.into_iter().zip(untouched) {
        replace_records(&store, column, entries);
    }

    let ledger = Ledger::open(store.clone(), channel()).unwrap();
    assert_eq!(absent_of_block(&ledger, 2), BTreeMap::from([(hash("second"), hash("1"))]));
    assert_eq!(columns.map(|column| records(&store, column)), expected);
}
