//! A peer's stored ledger, byte for byte: existing stores must stay readable.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::fmt::Write as _;
use std::sync::Arc;

use crate::common::{SUITE, channel, envelope, inputs, next_block, parsed, tx_ids};
use bytes::Bytes;
use prost::Message as _;
use weft_ledger::kv::column::{EXPIRY, INVENTORY, PEER_COLUMNS};
use weft_ledger::kv::memory::MemoryKv;
use weft_ledger::kv::{Batch, Direction, KeyRange, KvRead};
use weft_ledger::private::{
    PrivateBatch, WritesKey, ending_with, expired_hashes, expiry_of_hashes,
};
use weft_ledger::state::OverlayState;
use weft_ledger::{CommitInput, Ledger, SimulationResults, Simulator, Version, mvcc};
use weft_protos::kvrwset::KvrwSet;
use weft_protos::rwset::TxPvtReadWriteSet;
use weft_types::TxFilter;

/// Blocks that private data lives for.
const LIVES: u64 = 2;

/// Simulates and commits one block; `has_values` says whether the peer has the private writes.
pub fn commit(ledger: &Ledger, has_values: bool, runs: &[&dyn Fn(&mut Simulator)]) {
    let simulate = |run: &&dyn Fn(&mut Simulator)| {
        let mut simulator = ledger.simulator();
        run(&mut simulator);
        simulator.finish()
    };
    let results: Vec<SimulationResults> = runs.iter().map(simulate).collect();
    let (number, state) = (ledger.height(), ledger.state());
    let public: Vec<Bytes> = results.iter().map(|one| one.public_bytes.clone()).collect();
    let sets = parsed(&public);
    let validated = mvcc::validate(number, &inputs(&sets), &state).unwrap();
    let updates = Arc::new(validated.updates.clone());
    let ending = ending_with(&*ledger.kv().snapshot(), number).unwrap();
    let expired = expired_hashes(number, ending.iter().map(Vec::as_slice), &updates, &state);
    let expired = Arc::new(expired.unwrap());

    let mut extra = Batch::new();
    expired.write_to(&mut extra);
    for key in expiry_of_hashes(&updates, number, |_, _| LIVES) {
        extra.put(EXPIRY.raw(), key, Bytes::new());
    }
    let hashes = OverlayState::new(Arc::new(state.clone()), [updates, expired]);
    let mut private = PrivateBatch::new(&state, &hashes);
    for (place, set) in (0..).zip(&sets) {
        for part in &set.namespaces {
            for collection in &part.collections {
                for write in collection.hashed.hashed_writes.iter().filter(|one| one.is_purge) {
                    let (name, hash) = (&collection.collection, write.key_hash.clone());
                    private.purge(&part.namespace, name, hash, Version::new(number, place));
                }
            }
        }
    }
    for (place, one) in (0..).zip(results) {
        keep(&mut private, (number, place), one.private.unwrap_or_default(), has_values);
    }
    private.end(&ending).unwrap();
    extra.extend(private.finish().unwrap());

    let ids = tx_ids(number, public.len());
    let data = ids.iter().zip(&public).map(|(id, bytes)| envelope(id, bytes.clone()));
    let committed = ledger.commit(CommitInput {
        block: next_block(ledger, data.collect()),
        codes: TxFilter::from_codes(&validated.codes),
        tx_ids: &ids,
        updates: &validated.updates,
        history: &validated.history,
        extra,
    });
    committed.unwrap();
}

fn keep(
    batch: &mut PrivateBatch<'_>,
    (block, place): (u64, u32),
    writes: TxPvtReadWriteSet,
    has_values: bool,
) {
    for part in writes.ns_pvt_rwset {
        for one in part.collection_pvt_rwset {
            let (namespace, collection) = (part.namespace.as_str(), one.collection_name.as_str());
            let key = WritesKey { namespace, collection, block, place };
            if has_values {
                let set = KvrwSet::decode(one.rwset.clone()).unwrap();
                batch.writes(key, one.rwset, set, LIVES).unwrap();
            } else {
                batch.missing(key, LIVES);
            }
        }
    }
}

/// Every record but those of the inventory, which is derived; long values by length and hash.
fn dump(store: &dyn KvRead) -> String {
    let mut text = String::new();
    for column in PEER_COLUMNS.iter().filter(|column| **column != INVENTORY) {
        let records = store.scan(*column, &KeyRange::all(), Direction::Forward, usize::MAX);
        writeln!(text, "[{column}]").unwrap();
        for (key, value) in records.unwrap() {
            let value = match value.len() {
                0..=200 => hex::encode(&value),
                length => format!("{length} bytes {}", hex::encode(SUITE.hash(&value))),
            };
            writeln!(text, "{} = {value}", key.escape_ascii()).unwrap();
        }
    }
    text
}

#[test]
fn a_ledger_lies_on_disk_as_it_always_did() {
    let kv = Arc::new(MemoryKv::new());
    let ledger = Ledger::open(kv.clone(), channel()).unwrap();
    let value = |text: &'static str| Bytes::from_static(text.as_bytes());
    let policy = [("VALIDATION_PARAMETER".to_owned(), value("policy"))].into();
    commit(
        &ledger,
        true,
        &[&|tx| {
            for number in 0..60 {
                tx.put_state("cc", &format!("k{number:02}"), value("v")).unwrap();
            }
            tx.put_state_metadata("cc", "k00", &policy).unwrap();
        }],
    );
    commit(
        &ledger,
        true,
        &[
            &|tx| {
                tx.put_private("cc", "coll", "a", value("1")).unwrap();
                tx.put_private("cc", "coll", "b", value("2")).unwrap();
                tx.put_private_metadata("cc", "coll", "b", &policy).unwrap();
            },
            // More results than are kept one by one: the read-write set has their Merkle summary.
            &|tx| {
                let range = tx.open_range("cc", "", "").unwrap();
                while tx.next(range).unwrap().is_some() {}
                tx.put_state("cc", "count", value("60")).unwrap();
                tx.delete_state("cc", "k59").unwrap();
            },
        ],
    );
    commit(&ledger, false, &[&|tx| tx.put_private("cc", "other", "c", value("3")).unwrap()]);
    commit(&ledger, true, &[&|tx| tx.purge_private("cc", "coll", "a").unwrap()]);
    let found = dump(&*kv);
    assert_eq!(found, include_str!("data/columns.txt"), "\n{found}");
    // The data of block 1 has expired; later data has not.
    commit(&ledger, true, &[&|tx| tx.put_private("cc", "coll", "d", value("4")).unwrap()]);
    let found = dump(&*kv);
    assert_eq!(found, include_str!("data/columns_later.txt"), "\n{found}");
}
