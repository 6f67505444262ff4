//! What the consensus log costs on disk. This is a program of its own, as it counts all that its
//! process writes.
#![allow(clippy::unwrap_used, missing_docs)]
#![cfg(target_os = "linux")]

use std::fs;
use std::path::Path;

use tempfile::TempDir;
use weft_ledger::kv::column::CONSENSUS_LOG;
use weft_ledger::kv::{Batch, Durability, Kv as _, KvRead as _};
use weft_ledger_rocks::{RocksKv, RocksOptions};

const MIB: u64 = 1 << 20;
const ENTRIES: u64 = 256;
/// Raft keeps 16 to 32 MiB by default.
const KEPT: u64 = 16;

fn written_mib() -> u64 {
    let counts = fs::read_to_string("/proc/self/io").unwrap();
    let bytes = counts.lines().find_map(|line| line.strip_prefix("wchar: "));
    bytes.unwrap().parse::<u64>().unwrap() / MIB
}

fn stored_mib(directory: &Path) -> u64 {
    let files = fs::read_dir(directory).unwrap();
    files.filter_map(|file| Some(file.ok()?.metadata().ok()?.len())).sum::<u64>() / MIB
}

#[test]
fn an_entry_is_written_twice_and_its_space_is_freed() {
    let directory = TempDir::new().unwrap();
    let open = || RocksKv::open(directory.path(), &[CONSENSUS_LOG], RocksOptions::default());
    let key = |index: u64| index.to_be_bytes().to_vec();
    let entry = |index: u64| vec![index.to_be_bytes()[7]; 1 << 20];
    let store = open().unwrap();
    let before = written_mib();
    for index in 0..ENTRIES {
        let mut batch = Batch::new();
        batch.put(CONSENSUS_LOG, key(index), entry(index));
        // The hard state, which makes every table overlap the others.
        batch.put(CONSENSUS_LOG, "h", key(index));
        if index % KEPT == 0 && index >= 2 * KEPT {
            (index - 2 * KEPT..index - KEPT).for_each(|old| batch.delete(CONSENSUS_LOG, key(old)));
        }
        store.write(batch, Durability::Synced).unwrap();
    }
    drop(store);
    let written = written_mib() - before;
    assert!(written < ENTRIES * 21 / 10, "{written} MiB were written");

    let store = open().unwrap();
    let stored = stored_mib(directory.path());
    assert!(stored < ENTRIES / 2, "{stored} MiB are stored");
    for index in ENTRIES - 2 * KEPT..ENTRIES {
        assert_eq!(store.get(CONSENSUS_LOG, &key(index)).unwrap().unwrap(), entry(index));
    }
}
