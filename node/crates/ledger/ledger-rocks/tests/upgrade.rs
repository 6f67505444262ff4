//! A store of an earlier version, which lacks columns, opens and gets them.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::path::Path;

use tempfile::TempDir;
use weft_ledger::kv::column::{
    self, BlockTree, EXPIRY, MISSING_PRIVATE, PEER_COLUMNS, PURGED, TREES,
};
use weft_ledger::kv::{Batch, Column, Direction, Durability, KeyRange, Kv, KvRead};
use weft_ledger::mvcc;
use weft_ledger::{CommitInput, Ledger};
use weft_ledger_rocks::{RocksKv, RocksOptions};
use weft_types::{ChannelId, TxFilter, ValidationCode, block};

/// The columns added with private data collections.
const NEW: [Column; 4] = [PRIVATE_DATA, MISSING_PRIVATE.raw(), PURGED.raw(), EXPIRY.raw()];

/// The stores here hold plain bytes.
const PRIVATE_DATA: Column = column::PRIVATE_DATA.raw();
const PRIVATE_STATE: Column = column::PRIVATE_STATE.raw();
const STATE: Column = column::STATE.raw();

#[test]
fn columns_that_are_new_are_added() {
    let dir = TempDir::new().unwrap();
    let before: Vec<Column> =
        PEER_COLUMNS.iter().copied().filter(|column| !NEW.contains(column)).collect();
    assert_eq!(before.len() + NEW.len(), PEER_COLUMNS.len());
    let kv = RocksKv::open(dir.path(), &before, RocksOptions::default()).unwrap();
    assert!(kv.get(PRIVATE_DATA, b"k").is_err(), "the earlier version does not have it");
    let mut batch = Batch::new();
    batch.put(STATE, "k", "public");
    batch.put(PRIVATE_STATE, "k", "private");
    kv.write(batch, Durability::Synced).unwrap();
    drop(kv);

    let kv = RocksKv::open(dir.path(), PEER_COLUMNS, RocksOptions::default()).unwrap();
    assert_eq!(kv.get(STATE, b"k").unwrap().unwrap(), "public");
    assert_eq!(kv.get(PRIVATE_STATE, b"k").unwrap().unwrap(), "private");
    let mut batch = Batch::new();
    for column in NEW {
        assert!(kv.scan(column, &KeyRange::all(), Direction::Forward, 1).unwrap().is_empty());
        batch.put(column, "k", column.name());
    }
    kv.write(batch, Durability::Synced).unwrap();
    drop(kv);

    let kv = RocksKv::open(dir.path(), PEER_COLUMNS, RocksOptions::default()).unwrap();
    for column in NEW {
        assert_eq!(kv.get(column, b"k").unwrap().unwrap(), column.name());
    }
}

/// Opens a ledger, commits blocks up to this height, and returns all its trees.
fn grow(path: &Path, height: u64) -> Vec<BlockTree> {
    let kv = RocksKv::open(path, PEER_COLUMNS, RocksOptions::default()).unwrap();
    let ledger = Ledger::open(kv, ChannelId::new("supply").unwrap()).unwrap();
    for number in ledger.height()..height {
        // Enough for the tree to be kept as a large value.
        let ids = Vec::from_iter((0..300).map(|index| format!("{number}-{index}")));
        let data = ids.iter().map(|id| id.clone().into()).collect();
        let nothing = mvcc::validate(number, &[], &ledger.state()).unwrap();
        let input = CommitInput {
            block: block::new(ledger.suite(), number, ledger.blocks().tip().last_hash, data),
            codes: TxFilter::from_codes(&vec![ValidationCode::BadPayload; ids.len()]),
            tx_ids: &ids,
            updates: &nothing.updates,
            history: &nothing.history,
            extra: Batch::new(),
        };
        ledger.commit(input).unwrap();
    }
    (0..height).map(|number| ledger.tree(number).unwrap().unwrap()).collect()
}

#[test]
fn trees_are_the_same_after_an_upgrade_a_rollback_and_another_upgrade() {
    let (dir, reference) = (TempDir::new().unwrap(), grow(TempDir::new().unwrap().path(), 7));
    let (path, trees, plain) = (dir.path(), TREES.raw(), rocksdb::Options::default());
    let earlier = Vec::from_iter(PEER_COLUMNS.iter().copied().filter(|column| *column != trees));
    let raw = || rocksdb::DB::open_cf(&plain, path, rocksdb::DB::list_cf(&plain, path).unwrap());
    grow(path, 3);
    raw().unwrap().drop_cf(trees.name()).unwrap();
    assert_eq!(grow(path, 6), reference[..6]);

    // The earlier version keeps the column, and its blocks 4 and 5 get no trees.
    let kv = RocksKv::open(path, PEER_COLUMNS, RocksOptions::default()).unwrap();
    let mut forget = Batch::new();
    for number in [4_u64, 5] {
        forget.delete(TREES, number);
    }
    kv.write(forget, Durability::Synced).unwrap();
    drop(kv);
    drop(RocksKv::open(path, &earlier, RocksOptions::default()).unwrap());
    assert_eq!(grow(path, 7), reference);
}

/// A store of an earlier version without a record of synced writes: it opens with all its data, and
/// later losses are detected.
#[test]
fn a_store_without_a_record_gets_one() {
    let dir = TempDir::new().unwrap();
    let mut options = rocksdb::Options::default();
    options.create_if_missing(true);
    options.create_missing_column_families(true);
    let db = rocksdb::DB::open_cf(&options, dir.path(), ["default", STATE.name()]).unwrap();
    let mut synced = rocksdb::WriteOptions::default();
    synced.set_sync(true);
    db.put_cf_opt(db.cf_handle(STATE.name()).unwrap(), "k", "old", &synced).unwrap();
    drop(db);
    for _ in 0..2 {
        let kv = RocksKv::open(dir.path(), &[STATE], RocksOptions::default()).unwrap();
        assert_eq!(kv.get(STATE, b"k").unwrap().unwrap(), "old");
    }
    let kv = RocksKv::open(dir.path(), &[STATE], RocksOptions::default()).unwrap();
    let mut batch = Batch::new();
    batch.put(STATE, "k", "new");
    kv.write(batch, Durability::Synced).unwrap();
    drop(kv);
    std::fs::remove_file(dir.path().join("SYNCED")).unwrap();
    let error = RocksKv::open(dir.path(), &[STATE], RocksOptions::default()).err().unwrap();
    assert!(error.is_corruption(), "{error}");
}
