//! A pruned ledger answers like a whole one, or refuses.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use weft_base::report;
use weft_ledger::Ledger;
use weft_ledger::archive::{Archive, Damage, Failure, SegmentStore};
use weft_ledger::kv::column::{BLOCKS, FORMAT, HISTORY, SPANS, TREES};
use weft_ledger::kv::memory::MemoryKv;
use weft_ledger::kv::{Column, Direction, KeyRange, Kv};
use weft_ledger::pruning::{Keep, Pruner, Step};
use weft_protos::queryresult::KeyModification;

use crate::common::*;

/// The time that every transaction states.
pub const STATED: u64 = 1_700_000_000;

#[derive(Clone, Default)]
pub struct Segments {
    pub stored: Arc<Mutex<BTreeMap<String, Bytes>>>,
    truncates: bool,
}

impl SegmentStore for Segments {
    fn put(&self, name: &str, content: Bytes) -> Result<String, Failure> {
        self.stored.lock().insert(name.to_owned(), content.slice(usize::from(self.truncates)..));
        Ok(name.to_owned())
    }

    fn get(&self, name: &str, _: u64) -> Result<Bytes, Failure> {
        Ok(self.stored.lock().get(name).cloned().ok_or(Damage::Missing)?)
    }
}

pub fn blocks(count: u64) -> Keep {
    Keep { blocks: Some(count), ..Keep::default() }
}

/// Each block writes `hot` twice, and a key that changes with every tenth block.
pub fn grow(ledger: &Ledger, count: u64) {
    for _ in 0..count {
        let number = ledger.height();
        let write = |key: &str| {
            simulate(ledger, |tx| tx.put_state("cc", key, Bytes::from(number.to_string())).unwrap())
        };
        commit(ledger, &["hot", &format!("tens{}", number / 10), "hot"].map(write));
    }
}

pub fn grown(count: u64) -> Ledger {
    let ledger = memory_ledger();
    grow(&ledger, count);
    ledger
}

pub fn open(kv: Arc<dyn Kv>, segments: Option<&Segments>) -> Ledger {
    let ledger = Ledger::open(kv, channel()).unwrap();
    ledger.blocks().use_archive(segments.cloned().map(Archive::new));
    ledger
}

/// Returns the first block kept.
pub fn prune(
    ledger: &Ledger,
    keep: Keep,
    segments: Option<&Segments>,
    now: u64,
) -> Result<u64, Failure> {
    let mut pruner = Pruner::new(ledger.blocks(), keep)?;
    loop {
        let removal = match (pruner.step(ledger.blocks(), now)?, segments) {
            (Step::Idle, _) => return Ok(ledger.blocks().first_kept()),
            (Step::Measuring, _) => continue,
            (Step::Due(due), Some(segments)) => {
                due.archive(&Archive::new(segments.clone()), &channel())?
            }
            (Step::Due(due), None) => due.discard(),
        };
        removal.apply(ledger.blocks())?;
    }
}

pub fn history(ledger: &Ledger, key: &str) -> Vec<KeyModification> {
    ledger.history("cc", key).map(Result::unwrap).collect()
}

fn count(ledger: &Ledger, column: Column) -> usize {
    ledger.kv().scan(column, &KeyRange::all(), Direction::Forward, usize::MAX).unwrap().len()
}

fn assert_whole(ledger: &Ledger) {
    let whole = grown(ledger.height());
    assert_eq!(ledger.info(), whole.info());
    for number in 0..=ledger.height() {
        assert_eq!(ledger.blocks().get(number).unwrap(), whole.blocks().get(number).unwrap());
        assert_eq!(ledger.tree(number).unwrap(), whole.tree(number).unwrap());
        let id = tx_id(number, 1);
        assert_eq!(ledger.transaction(&id).unwrap(), whole.transaction(&id).unwrap());
    }
    for key in ["hot", "tens0", "tens1", "tens3", "never"] {
        assert_eq!(history(ledger, key), history(&whole, key), "{key}");
    }
}

#[test]
fn an_archived_ledger_answers_like_a_whole_one_and_stays_small() {
    let segments = Segments::default();
    let kv = Arc::new(MemoryKv::new());
    for _ in 0..6 {
        let ledger = open(kv.clone(), Some(&segments));
        grow(&ledger, 7);
        assert_eq!(
            prune(&ledger, blocks(2), Some(&segments), STATED).unwrap(),
            ledger.height() - 2
        );
        assert_whole(&ledger);
    }
    let ledger = open(kv, None);
    let counts = [BLOCKS.raw(), TREES.raw(), SPANS.raw(), HISTORY.raw()]
        .map(|column| count(&ledger, column));
    assert_eq!(counts, [2, 2, 6 + 1, 2 * 3 + 5]);
    assert_eq!(FORMAT.get(&**ledger.kv()).unwrap(), Some(2), "earlier releases refuse it");
    let error = ledger.blocks().get(1).unwrap_err().to_string();
    assert!(error.ends_with("storage.archive is not set: the first block kept is 40"), "{error}");
}

#[test]
fn a_history_that_is_being_read_outlasts_pruning() {
    let segments = Segments::default();
    let ledger = open(grown(90).kv().clone(), Some(&segments));
    let expected = history(&ledger, "hot");
    prune(&ledger, blocks(70), Some(&segments), STATED).unwrap();
    let mut reading = ledger.history("cc", "hot").map(Result::unwrap);
    assert_eq!(reading.next().as_ref(), expected.first());
    prune(&ledger, blocks(1), Some(&segments), STATED).unwrap();
    assert_eq!(Vec::from_iter(reading), expected[1..]);
}

#[test]
fn without_an_archive_ids_stay_and_nothing_is_answered_in_part() {
    let ledger = grown(23);
    prune(&ledger, blocks(5), None, STATED).unwrap();
    let ledger = open(ledger.kv().clone(), None);
    for error in [
        report(&ledger.blocks().get(17).unwrap_err()),
        report(&ledger.transaction(&tx_id(3, 0)).unwrap_err()),
        report(&ledger.history("cc", "hot").next().unwrap().unwrap_err()),
        report(&ledger.history("cc", "tens0").next().unwrap().unwrap_err()),
    ] {
        assert!(error.ends_with("without an archive: its first block is 18"), "{error}");
    }
    assert_eq!(history(&ledger, "tens2").len(), 3);
    assert_eq!(ledger.blocks().transaction(&tx_id(3, 0)).unwrap().unwrap().block, 3);
    assert_eq!(ledger.info().bootstrapping_snapshot_info, None);
    grow(&ledger, 1);
    assert_eq!(ledger.commit_hash(), grown(24).commit_hash());
}

#[test]
fn each_limit_is_kept_and_exceeded_by_an_eighth_at_most() {
    let kept = |keep, now| 99 - prune(&grown(99), keep, None, now).unwrap();
    let block_bytes = grown(99).blocks().get(50).unwrap().unwrap().len() as u64;
    let size = Keep { bytes: Some(32 * block_bytes), ..Keep::default() };
    let age = Keep { seconds: Some(60), ..Keep::default() };
    assert_eq!(kept(Keep::default(), u64::MAX), 99);
    assert_eq!(kept(blocks(32), STATED), 35);
    assert!((33..=37).contains(&kept(size, STATED)));
    assert_eq!(kept(Keep { blocks: Some(4), ..size }, STATED), 4);
    assert_eq!(kept(age, STATED + 59), 99);
    assert_eq!(kept(age, STATED + 60), 1);
}

#[test]
fn a_time_in_the_future_counts_as_the_present() {
    let ledger = grown(9);
    let mut pruner =
        Pruner::new(ledger.blocks(), Keep { seconds: Some(60), ..Keep::default() }).unwrap();
    let are_due =
        [1000, 1059, 1060].map(|now| matches!(pruner.step(ledger.blocks(), now), Ok(Step::Due(_))));
    assert_eq!(are_due, [false, false, true]);
}

#[test]
fn an_archive_is_trusted_neither_before_nor_after_the_deletion() {
    let ledger = grown(4);
    let faulty = Segments { truncates: true, ..Segments::default() };
    let error = prune(&ledger, blocks(2), Some(&faulty), STATED).unwrap_err();
    assert!(report(&*error).ends_with("it is altered"), "{error}");
    assert_whole(&ledger);

    let segments = Segments::default();
    prune(&ledger, blocks(2), Some(&segments), STATED).unwrap();
    let ledger = open(ledger.kv().clone(), Some(&segments));
    let (name, content) = segments.stored.lock().pop_first().unwrap();
    for position in 0..content.len() {
        let mut altered = content.to_vec();
        altered[position] ^= 1;
        segments.put(&name, altered.into()).unwrap();
        assert!(report(&ledger.blocks().get(1).unwrap_err()).ends_with("it is altered"));
    }
}

#[test]
fn a_crash_at_any_write_loses_nothing_and_leaves_no_orphan() {
    for fault in [Fault::Before, Fault::After] {
        for writes in 0..=2 {
            let segments = Segments::default();
            let disk = Arc::new(MemoryKv::new());
            grow(&open(disk.clone(), None), 12);
            let crashing = open(Arc::new(FaultyKv::new(disk.clone(), writes, fault)), None);
            assert_eq!(prune(&crashing, blocks(3), Some(&segments), STATED).is_ok(), writes == 2);
            let ledger = open(disk, Some(&segments));
            assert_whole(&ledger);
            assert_eq!(prune(&ledger, blocks(3), Some(&segments), STATED).unwrap(), 9);
            assert_whole(&ledger);
            assert_eq!(segments.stored.lock().len(), 1);
        }
    }
}

#[test]
fn one_block_without_a_time_holds_up_no_old_blocks() {
    let ledger = grown(5);
    commit(&ledger, &[]);
    grow(&ledger, 34);
    let keep = Keep { seconds: Some(60), ..blocks(80) };
    assert_eq!(prune(&ledger, keep, None, STATED + 3600).unwrap(), 39);
}
