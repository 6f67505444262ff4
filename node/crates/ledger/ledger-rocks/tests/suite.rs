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

#[test]
fn blob_files_go_with_their_values_once_no_snapshot_has_them() {
    use weft_ledger::kv::column::{BLOCKS, PEER_COLUMNS};

    let directory = TempDir::new().unwrap();
    let store = RocksKv::open(directory.path(), PEER_COLUMNS, RocksOptions::default()).unwrap();
    let mebibyte =
        Vec::from_iter((0..1_u32 << 15).flat_map(|seed| sha256(&seed.to_be_bytes()).to_vec()));
    for number in 0..32_u64 {
        let mut batch = Batch::new();
        batch.put(BLOCKS, number, mebibyte.clone());
        store.write(batch, Durability::Buffered).unwrap();
    }
    let snapshot = store.snapshot();
    let end = 28_u64.to_be_bytes();
    let mut batch = Batch::new();
    batch.delete_range(BLOCKS.raw(), vec![0], end.to_vec());
    store.write(batch, Durability::Synced).unwrap();
    let reclaimed = || {
        store.reclaim(BLOCKS.raw(), &end);
        let files = std::fs::read_dir(directory.path()).unwrap().map(|file| file.unwrap().path());
        let blobs = files.filter(|file| file.extension().is_some_and(|end| end == "blob"));
        blobs.filter_map(|file| Some(file.metadata().ok()?.len())).sum::<u64>() >> 20
    };
    assert_eq!(reclaimed(), 32);
    drop(snapshot);
    // RocksDB deletes the files just after a compaction has ended.
    assert!((0..1000).any(|_| reclaimed() <= 8));
    assert_eq!(BLOCKS.get(&*store, 28).unwrap().unwrap(), mebibyte);
}

#[test]
fn a_column_gets_its_family_with_its_first_value_and_its_loss_is_detected() {
    use weft_ledger::kv::KvRead as _;
    use weft_ledger::kv::column::{PEER_COLUMNS, TRANSIENT};

    let directory = TempDir::new().unwrap();
    let open = || RocksKv::open(directory.path(), PEER_COLUMNS, RocksOptions::default());
    let families = || rocksdb::DB::list_cf(&Default::default(), directory.path()).unwrap();
    let store = open().unwrap();
    let before = store.snapshot();
    assert_eq!(store.multi_get(TRANSIENT, &[b"key"]).unwrap(), [None]);
    assert_eq!(families().len(), 6);
    let mut batch = Batch::new();
    batch.delete(STATE.raw(), "key");
    batch.put(TRANSIENT, "key", "value");
    store.write(batch, Durability::Synced).unwrap();
    assert_eq!(families().len(), 7);
    assert_eq!(before.get(TRANSIENT, b"key").unwrap(), None);
    drop((before, store));
    assert_eq!(open().unwrap().get(TRANSIENT, b"key").unwrap().unwrap(), "value");

    rocksdb::DB::open_cf(&Default::default(), directory.path(), families())
        .unwrap()
        .drop_cf("transient")
        .unwrap();
    assert!(open().err().unwrap().to_string().ends_with("has lost its column transient"));
}
