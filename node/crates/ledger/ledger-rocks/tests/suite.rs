//! The store on RocksDB passes the suite.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::cell::RefCell;

use tempfile::TempDir;
use weft_blocking::reading;
use weft_crypto::sha256;
use weft_ledger::kv::column::STATE;
use weft_ledger::kv::{Batch, Durability, Kv as _, suite};
use weft_ledger_rocks::{BlockCache, RocksKv, RocksOptions};

#[test]
fn passes_the_suite() {
    let dirs = RefCell::new(Vec::new());
    suite::run(|| {
        let dir = TempDir::new().unwrap();
        let kv = RocksKv::open(dir.path(), suite::COLUMNS, RocksOptions::default()).unwrap();
        dirs.borrow_mut().push(dir);
        kv
    })
    .unwrap();
}

/// A worker first asks for what is in memory. Whatever is not there, a page or a whole table, must then
/// come from the disk: never as absent, and never in an older version.
#[tokio::test(flavor = "multi_thread")]
async fn a_worker_reads_what_is_not_in_memory() {
    const KEYS: u32 = 20_000;
    let (dir, column) = (TempDir::new().unwrap(), STATE.raw());
    let options = || RocksOptions {
        block_cache: BlockCache::new(64 * 1024),
        write_buffer_bytes: 64 * 1024,
        open_files: 20,
        ..RocksOptions::default()
    };
    let value =
        |key: u32, round: u32| sha256(&[key, round].map(u32::to_be_bytes).concat()).to_vec();
    let kv = RocksKv::open(dir.path(), &[column], options()).unwrap();
    for round in 1..=3 {
        for keys in Vec::from_iter((0..KEYS).filter(|key| key % (round + 1) == 0)).chunks(100) {
            let mut batch = Batch::new();
            keys.iter().for_each(|key| batch.put(column, key.to_string(), value(*key, round)));
            kv.write(batch, Durability::Buffered).unwrap();
        }
    }
    drop(kv);
    let kv = RocksKv::open(dir.path(), &[column], options()).unwrap();
    let snapshot = kv.snapshot();
    for key in (0..KEYS).map(|number| number * 7919 % KEYS) {
        let round = (1..=3).rfind(|round| key % (round + 1) == 0);
        let (name, expected) = (key.to_string(), round.map(|round| value(key, round).into()));
        assert_eq!(reading(|| snapshot.get(column, name.as_bytes())).await.unwrap(), expected);
    }
}

#[test]
fn loaded_entries_outlast_the_store_sorted_or_not() {
    use weft_ledger::kv::column::{CHAIN, PEER_COLUMNS, STATE};
    use weft_ledger::kv::{Batch, Bulk, Direction, Durability, KeyRange, Kv, KvRead};

    let directory = tempfile::tempdir().unwrap();
    let open =
        || RocksKv::open(directory.path().join("store"), PEER_COLUMNS, RocksOptions::default());
    let store = open().unwrap();
    let mut expected = std::collections::BTreeMap::new();
    let loads: [Vec<u32>; 5] = [
        (0..2000).rev().collect(),
        (1000..3000).collect(),
        vec![7; 2000],
        (5000..7000).collect(),
        vec![],
    ];
    for (value, keys) in (0_u8..).zip(loads) {
        let mut bulk = Bulk::new(STATE);
        for key in keys {
            bulk.push(&key.to_be_bytes(), &[value; 600]);
            expected.insert(key.to_be_bytes().to_vec(), value);
        }
        store.load(&bulk).unwrap();
    }
    let mut last = Batch::new();
    last.put(CHAIN, "end", "end");
    store.write(last, Durability::Synced).unwrap();
    drop(store);

    let found = open().unwrap().scan(STATE.raw(), &KeyRange::all(), Direction::Forward, usize::MAX);
    assert!(found.unwrap().into_iter().map(|(key, value)| (key.to_vec(), value[0])).eq(expected));
}
