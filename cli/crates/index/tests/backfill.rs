//! Gaps that are filled later, and the summary of calls.

use std::collections::BTreeMap;
use std::ops::Range;

use prost::Message as _;
use weft_config::block::bundle_from_block;
use weft_index::{Arrival, Batch, Chain, IndexError, Time};
use weft_protos::common::Envelope;
use weft_protos::kvrwset::{KvWrite, KvrwSet};
use weft_protos::rwset::{CollectionPvtReadWriteSet, NsPvtReadWriteSet, TxPvtReadWriteSet};
use weft_testkit::draft::{CHANNEL, Draft};
use weft_types::Timestamp;
use weft_types::ValidationCode::{MvccReadConflict, Valid};

use crate::ledger::Ledger;

const PRIVATE_KEYS: [&str; 3] = ["kept", "purged", "again"];

fn private(ledger: &Ledger, key: &str, is_purge: bool) -> Envelope {
    let mut draft = ledger.draft();
    draft.set.write_hash("asset", "prices", key);
    draft.set.collection("asset", "prices").hashed_writes[0].is_purge = is_purge;
    draft.envelope()
}

/// The values of all that [`private`] writes, for the first transactions of any block.
fn private_data() -> BTreeMap<u64, TxPvtReadWriteSet> {
    let write = |key: &str| KvWrite { key: key.into(), value: "private".into(), is_delete: false };
    let writes = KvrwSet { writes: PRIVATE_KEYS.map(write).into(), ..KvrwSet::default() };
    let collection = CollectionPvtReadWriteSet {
        collection_name: "prices".to_owned(),
        rwset: writes.encode_to_vec().into(),
    };
    let namespace =
        NsPvtReadWriteSet { namespace: "asset".to_owned(), collection_pvt_rwset: vec![collection] };
    let data = TxPvtReadWriteSet { ns_pvt_rwset: vec![namespace], ..Default::default() };
    (0..3).map(|position| (position, data.clone())).collect()
}

/// Seven blocks, whose later ones overwrite, delete and purge what earlier ones wrote.
async fn story() -> Ledger {
    let mut ledger = Ledger::new().await;
    ledger.collections = vec!["asset/prices".to_owned()];
    let mut by_admin = Draft::new(ledger.network.org(1).admin.clone());
    by_admin.set.write_policy("asset", "kept", "OR('Org1MSP.peer')");
    let writes = |ledger: &Ledger, writes: &[(&str, &str)]| -> Vec<_> {
        writes.iter().map(|(key, value)| (ledger.write(key, value), Valid)).collect()
    };
    ledger.append(writes(&ledger, &[("stale", "1"), ("deleted in the gap", "1")]));
    ledger.append(PRIVATE_KEYS.map(|key| (private(&ledger, key, false), Valid)));
    let middle = [("stale", "2"), ("deleted in the gap", ""), ("kept", "1"), ("revived", "")];
    ledger.append(writes(&ledger, &middle));
    ledger.append(writes(&ledger, &[("deleted", "1"), ("overwritten", "1")]));
    ledger.append([
        (private(&ledger, "purged", true), Valid),
        (private(&ledger, "again", true), Valid),
        (private(&ledger, "kept", true), MvccReadConflict),
        (ledger.write("kept", "2"), MvccReadConflict),
        (by_admin.envelope(), Valid),
    ]);
    let mut last = writes(&ledger, &[("deleted", ""), ("overwritten", "2"), ("revived", "1")]);
    last.insert(0, (private(&ledger, "again", false), Valid));
    ledger.append(last);
    ledger
}

fn chain_at(ledger: &Ledger, height: u64) -> Chain {
    let mut chain = Chain::default();
    for block in &ledger.blocks[..height as usize] {
        chain.advance(block.clone()).unwrap();
    }
    Chain { span: None, ..chain }
}

async fn commit(
    ledger: &Ledger,
    begin: fn(&str, &Chain) -> Batch,
    blocks: Range<u64>,
) -> Result<(), IndexError> {
    let mut chain = chain_at(ledger, blocks.start);
    let mut batch = begin(CHANNEL, &chain);
    let private = private_data();
    let now = Time::from_millis(i64::MAX);
    let arrival =
        Arrival { now, is_live: false, private: &private, collections: &ledger.collections };
    for number in blocks.clone() {
        batch.add(&chain.advance(ledger.blocks[number as usize].clone()).unwrap(), &arrival);
    }
    if blocks.is_empty() { Ok(()) } else { ledger.index.commit(batch).await }
}

/// Every row of every table but `call_spans`, whose spans begin elsewhere after a gap.
fn tables(ledger: &Ledger) -> Vec<String> {
    let names = "SELECT name FROM sqlite_master WHERE type = 'table' AND name <> 'call_spans'";
    let mut all = Vec::new();
    for name in ledger.rows(names) {
        let rows = ledger.rows(&format!("SELECT * FROM {name}"));
        all.extend(rows.iter().map(|row| format!("{name}: {row}")));
    }
    all.sort();
    all
}

#[tokio::test]
async fn an_index_whose_gap_is_filled_equals_one_that_never_had_it() {
    let ledger = story().await;
    let height = ledger.blocks.len() as u64;
    let empty = tables(&ledger);
    commit(&ledger, Batch::new, 0..height).await.unwrap();
    let whole = tables(&ledger);
    let genesis = bundle_from_block(&ledger.blocks[0]).unwrap();
    // The gap, and the order in which its parts are filled.
    let cases: [(Range<u64>, &[Range<u64>]); 5] = [
        (0..5, &[0..2, 2..5]),
        (2..5, &[3..4, 4..5, 2..3]),
        (0..6, &[5..6, 0..5]),
        (3..7, &[3..5, 5..7]),
        (0..7, &[0..1, 1..7]),
    ];
    for (gap, parts) in cases {
        for config in [None, Some((gap.end - 1, genesis.clone())), Some((0, genesis.clone()))] {
            ledger.index.forget(CHANNEL).await.unwrap();
            assert_eq!(tables(&ledger), empty);
            commit(&ledger, Batch::new, 0..gap.start).await.unwrap();
            let skip = Batch::gap(CHANNEL, &chain_at(&ledger, gap.start), gap.end, config);
            ledger.index.commit(skip).await.unwrap();
            commit(&ledger, Batch::new, gap.end..height).await.unwrap();
            for part in parts {
                commit(&ledger, Batch::backfill, part.clone()).await.unwrap();
            }
            assert_eq!(tables(&ledger), whole, "{gap:?}");
            assert_spans_cover(&ledger);
        }
    }
}

#[tokio::test]
async fn a_purge_counts_as_erased_only_after_a_rewrite_and_not_behind_a_gap() {
    let ledger = story().await;
    let erased_below = async || ledger.index.read(CHANNEL, |reader| reader.erased_below()).await;
    let erase = async || ledger.index.erase_purged(CHANNEL).await.unwrap();
    commit(&ledger, Batch::new, 0..2).await.unwrap();
    assert_eq!(erased_below().await.unwrap(), None);
    commit(&ledger, Batch::new, 2..4).await.unwrap();
    ledger.index.commit(Batch::gap(CHANNEL, &chain_at(&ledger, 4), 6, None)).await.unwrap();
    commit(&ledger, Batch::new, 6..7).await.unwrap();
    assert!(!erase().await);
    assert_eq!(erased_below().await.unwrap(), Some(4));
    commit(&ledger, Batch::backfill, 4..6).await.unwrap();
    assert_eq!(erased_below().await.unwrap(), Some(5));
    assert_eq!([erase().await, erase().await], [true, false]);
    assert_eq!(erased_below().await.unwrap(), Some(7));
}

#[tokio::test]
async fn a_purge_behind_a_gap_and_an_ended_collection_are_erased_once() {
    let ledger = story().await;
    let erased_below = async || ledger.index.read(CHANNEL, |reader| reader.erased_below()).await;
    let erase = async || ledger.index.erase_purged(CHANNEL).await.unwrap();
    commit(&ledger, Batch::new, 0..4).await.unwrap();
    ledger.index.commit(Batch::gap(CHANNEL, &chain_at(&ledger, 4), 5, None)).await.unwrap();
    commit(&ledger, Batch::new, 5..7).await.unwrap();
    assert_eq!([erase().await, erase().await], [true, false]);
    assert_eq!(erased_below().await.unwrap(), Some(4));

    for space in ledger.index.read(CHANNEL, |reader| reader.all_spaces()).await.unwrap() {
        if let Some(collection) = &space.collection {
            ledger.index.end_collection(CHANNEL, (&space.chaincode, collection)).await.unwrap();
        }
    }
    assert_eq!(erased_below().await.unwrap(), Some(0));
    assert_eq!([erase().await, erase().await], [true, false]);
    assert_eq!(erased_below().await.unwrap(), None);
}

#[tokio::test]
async fn blocks_outside_a_gap_are_not_filled_in() {
    let ledger = story().await;
    commit(&ledger, Batch::new, 0..2).await.unwrap();
    ledger.index.commit(Batch::gap(CHANNEL, &chain_at(&ledger, 2), 5, None)).await.unwrap();
    let before = tables(&ledger);
    for blocks in [1..3, 4..6] {
        let refused = commit(&ledger, Batch::backfill, blocks).await;
        assert!(matches!(refused, Err(IndexError::Overtaken { .. })), "{refused:?}");
    }
    assert_eq!(tables(&ledger), before);
}

/// `call_spans` is exactly the summary of `transactions`, for the spans that it names.
fn assert_spans_cover(ledger: &Ledger) {
    let summary = ledger.rows(
        "SELECT t.channel, (SELECT max(span) FROM call_spans WHERE span <= t.block),
            unixepoch(t.time) / 86400, coalesce(t.chaincode, ''), coalesce(t.function, ''),
            coalesce(i.msp_id, ''), t.valid, min(t.block), max(t.block), min(t.time), max(t.time)
         FROM transactions t LEFT JOIN identities i ON i.identity = t.creator
         GROUP BY 1, 2, 3, 4, 5, 6, 7 ORDER BY 1, 2, 3, 4, 5, 6, 7",
    );
    assert_eq!(ledger.rows("SELECT * FROM call_spans ORDER BY 1, 2, 3, 4, 5, 6, 7"), summary);
}

#[tokio::test]
async fn spans_go_on_across_batches_until_they_are_full() {
    let mut ledger = Ledger::new().await;
    let garbage = Envelope { payload: vec![0xff].into(), signature: vec![1].into() };
    for (seconds, unreadable) in [(50, 0), (10, 0), (90, 0), (90_000, 1019), (20, 0), (30, 0)] {
        let mut draft = ledger.draft();
        draft.channel_header.timestamp = Some(Timestamp::from_seconds(seconds).into());
        let rest = std::iter::repeat_n((garbage.clone(), MvccReadConflict), unreadable);
        ledger.append([(draft.envelope(), Valid)].into_iter().chain(rest));
    }
    let mut chain = Chain::default();
    let private = BTreeMap::new();
    let arrival =
        Arrival { now: Time::default(), is_live: false, private: &private, collections: &[] };
    for block in &ledger.blocks {
        let mut batch = Batch::new(CHANNEL, &chain);
        batch.add(&chain.advance(block.clone()).unwrap(), &arrival);
        ledger.index.commit(batch).await.unwrap();
    }
    assert_eq!(ledger.rows("SELECT DISTINCT span FROM call_spans ORDER BY 1"), ["0", "5"]);
    assert_spans_cover(&ledger);
}
