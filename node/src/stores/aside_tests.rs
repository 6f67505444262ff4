use weft_ledger::kv::column::{PEER_COLUMNS, TRANSIENT};
use weft_ledger::kv::{Batch, Durability};
use weft_ledger_rocks::RocksOptions;

use super::*;

fn id() -> ChannelId {
    ChannelId::new("supply").unwrap()
}

fn stores(directory: &Path) -> RocksStores {
    RocksStores::new(directory, PEER_COLUMNS, RocksOptions::default())
}

/// Gives the channel a store with a word in it.
fn fill(stores: &RocksStores, word: &'static str, is_complete: bool) {
    let (store, created) = stores.open(&id()).unwrap().into_parts();
    let mut batch = Batch::new();
    batch.put(TRANSIENT, word, "");
    store.write(batch, Durability::Synced).unwrap();
    if is_complete {
        stores.keep(&created.unwrap()).unwrap();
    }
}

fn has_word(stores: &RocksStores, word: &str) -> bool {
    let (store, _) = stores.open(&id()).unwrap().into_parts();
    store.get(TRANSIENT, word.as_bytes()).unwrap().is_some()
}

#[test]
fn a_kill_at_any_step_of_a_replacement_leaves_one_whole_ledger() {
    for (renames, is_complete, expected) in
        [(0, false, "old"), (0, true, "old"), (1, true, "new"), (2, true, "new")]
    {
        let directory = tempfile::tempdir().unwrap();
        let stores = stores(directory.path());
        fill(&stores, "old", true);
        fill(&stores.rebuilding(), "new", is_complete);
        let steps = [
            (stores.path(&id()), stores.doomed(&id())),
            (stores.rebuilding().path(&id()), stores.path(&id())),
        ];
        for (from, to) in &steps[..renames] {
            fs::rename(from, to).unwrap();
        }
        stores.settle().unwrap();
        assert!(stores.has(&id()) && has_word(&stores, expected), "after {renames} renames");
        assert!(!directory.path().join(REBUILDING).exists() && !stores.doomed(&id()).exists());
    }
}

#[test]
fn a_replaced_ledger_stays_paused() {
    let directory = tempfile::tempdir().unwrap();
    let stores = stores(directory.path());
    fill(&stores, "old", true);
    stores.set_paused(&id(), true).unwrap();
    fill(&stores.rebuilding(), "new", true);
    stores.replace(&id()).unwrap();
    assert!(stores.is_paused(&id()) && has_word(&stores, "new"));
    stores.set_paused(&id(), false).unwrap();
    assert!(!stores.is_paused(&id()));
}

#[test]
fn private_data_outlasts_a_failed_join_and_goes_with_the_next_one() {
    let directory = tempfile::tempdir().unwrap();
    let stores = stores(directory.path());
    fill(&stores.unjoined(), "kept", true);
    fill(&stores, "failed", false);
    stores.delete(&id()).unwrap();
    stores.settle().unwrap();
    fill(&stores, "joined", true);
    assert!(has_word(&stores, "kept") && !stores.unjoined().has(&id()));
}

#[test]
fn a_command_and_a_peer_exclude_each_other() {
    let directory = tempfile::tempdir().unwrap();
    let peer = DataLock::of_peer(directory.path()).unwrap();
    let refusal = DataLock::of_command(directory.path()).err().unwrap().to_string();
    assert!(refusal.starts_with("stop the peer first"), "{refusal}");
    drop(peer);
    let _command = DataLock::of_command(directory.path()).unwrap();
    assert!(DataLock::of_peer(directory.path()).is_err());
}
