//! Lost segments are noticed and rebuilt, and readers share what they fetch.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bytes::Bytes;
use parking_lot::{Condvar, Mutex};
use weft_base::report;
use weft_ledger::archive::{Archive, Failure, SEGMENT_MEMORY_BYTES, SegmentStore};
use weft_ledger::block_store::ArchiveStatus;
use weft_ledger::kv::column::{OUTLINES, OutlineKey};
use weft_ledger::kv::memory::MemoryKv;
use weft_ledger::kv::{Batch, Durability};
use weft_ledger::pruning::{ArchivedSegment, Pruner, Repair, Step};
use weft_ledger::{BlockAppend, BlockStore, Ledger};
use weft_protos::common::{Block, BlockMetadataIndex};
use weft_types::block::{self, metadata};

use crate::common::*;
use crate::pruning::{STATED, Segments, blocks, grow, grown, history, open, prune};

/// Longest wait of a test that fails.
const PATIENCE: Duration = Duration::from_secs(20);

/// A peer with the segments 0..6, 6..14 and 14..22, the blocks that it had, and its archive. Every
/// eighth block has a conflict.
fn pruned_peer() -> (Ledger, Vec<Block>, Segments) {
    let segments = Segments::default();
    let ledger = open(Arc::new(MemoryKv::new()), Some(&segments));
    let mut chain = Vec::new();
    for _ in 0..3 {
        grow(&ledger, 4);
        let conflicting = simulate(&ledger, |tx| {
            tx.get_state("cc", "hot").unwrap();
            tx.put_state("cc", "hot", Bytes::from_static(b"contested")).unwrap();
        });
        commit(&ledger, &[conflicting.clone(), conflicting]);
        grow(&ledger, 3);
        let added = chain.len() as u64..ledger.height();
        chain.extend(added.map(|number| ledger.blocks().block(number).unwrap().unwrap()));
        prune(&ledger, blocks(2), Some(&segments), STATED).unwrap();
    }
    (open(ledger.kv().clone(), Some(&segments)), chain, segments)
}

fn segment(store: &BlockStore, number: u64) -> ArchivedSegment {
    ArchivedSegment::before(store, number + 1).unwrap().unwrap()
}

fn status(store: &BlockStore) -> ArchiveStatus {
    store.archive_status().unwrap()
}

fn forget_outline(store: &BlockStore, first: u64) {
    let mut batch = Batch::new();
    batch.delete(OUTLINES, OutlineKey(first));
    store.kv().write(batch, Durability::Synced).unwrap();
}

/// Repairs the segment with this block from another node's chain, whose signatures are valid unless
/// they say otherwise.
fn repair(store: &BlockStore, number: u64, chain: &[Block]) -> Result<(), String> {
    let repair = Repair::new(store, segment(store, number)).map_err(|error| report(&error))?;
    let fetched = chain.iter().skip(repair.blocks().start as usize).cloned().map(Ok);
    let verify = |block: &Block| -> Result<(), Failure> {
        let is_forged = metadata::slot(block, BlockMetadataIndex::Signatures) == "forged";
        if is_forged { Err("its signature is forged".into()) } else { Ok(()) }
    };
    let rebuilt = repair.rebuild(fetched, verify).map_err(|error| report(&error))?;
    assert!(rebuilt.archive(&channel()).unwrap().apply(store).unwrap().is_none());
    Ok(())
}

fn with_slot(chain: &[Block], index: BlockMetadataIndex, content: &'static [u8]) -> Vec<Block> {
    let mut chain = chain.to_vec();
    for block in &mut chain {
        metadata::set_slot(block, index, Bytes::from_static(content));
    }
    chain
}

/// The chain with other transactions from block `first` on.
fn forked(chain: &[Block], first: u64) -> Vec<Block> {
    let mut fork = chain[..first as usize].to_vec();
    for number in first..chain.len() as u64 {
        let previous = block::header_hash(SUITE, block::header(fork.last().unwrap()).unwrap());
        let data = vec![envelope("other", Bytes::new())];
        fork.push(block::new(SUITE, number, previous.into(), data));
    }
    fork
}

struct Down;

impl SegmentStore for Down {
    fn put(&self, _: &str, _: Bytes) -> Result<String, Failure> {
        Err("it is down".into())
    }

    fn get(&self, _: &str, _: u64) -> Result<Bytes, Failure> {
        Err("it is down".into())
    }
}

#[test]
fn a_failed_read_counts_at_once_and_known_damage_outlasts_a_restart() {
    assert_eq!(grown(3).blocks().archive_status(), None);
    let (ledger, _, segments) = pruned_peer();
    let store = ledger.blocks();
    assert_eq!(status(store), ArchiveStatus::default());
    let whole = segments.stored.lock().clone();
    segments.stored.lock().pop_first();
    segments.stored.lock().last_entry().unwrap().insert(Bytes::from_static(b"altered"));
    assert!(store.get(1).is_err() && store.get(7).is_ok() && store.get(15).is_err());
    assert_eq!(status(store).damaged, [0..6, 14..22]);
    assert!(segment(store, 1).check().apply(store).unwrap().unwrap().is_damage());

    let restarted = open(ledger.kv().clone(), None);
    let store = restarted.blocks();
    assert_eq!(status(store).without_archive, Some(0..22));
    store.use_archive(Some(Archive::new(Down)));
    assert!(store.get(1).is_err() && store.get(7).is_err());
    assert_eq!(status(store).damaged, [0..6, 14..22]);
    assert_eq!(status(store).unavailable.first(), Some(&(6..14)));

    *segments.stored.lock() = whole;
    store.use_archive(Some(Archive::new(segments.clone())));
    for number in [1, 7, 15] {
        assert!(segment(store, number).check().apply(store).unwrap().is_none());
    }
    assert_eq!(status(store), ArchiveStatus::default());
    assert_eq!(status(open(ledger.kv().clone(), Some(&segments)).blocks()), status(store));
}

#[test]
fn a_peer_rebuilds_each_segment_by_itself_whatever_codes_another_node_states() {
    let (ledger, chain, segments) = pruned_peer();
    let whole = std::mem::take(&mut *segments.stored.lock());
    let stated = with_slot(&chain, BlockMetadataIndex::TransactionsFilter, &[0, 0]);
    let stated = with_slot(&stated, BlockMetadataIndex::CommitHash, b"other");
    for number in [7, 1, 15] {
        assert!(ledger.blocks().get(number).is_err());
        repair(ledger.blocks(), number, &stated).unwrap();
    }
    assert_eq!(*segments.stored.lock(), whole);
    assert_eq!(status(ledger.blocks()), ArchiveStatus::default());
}

#[test]
fn a_copy_with_other_signatures_gives_the_same_histories_and_trees() {
    let (ledger, chain, segments) = pruned_peer();
    let answers = |ledger: &Ledger| {
        let trees: Vec<_> = (0..24).map(|number| ledger.tree(number).unwrap()).collect();
        (trees, ["hot", "tens0", "tens1"].map(|key| history(ledger, key)))
    };
    let expected = answers(&ledger);
    segments.stored.lock().clear();
    let resigned = with_slot(&chain, BlockMetadataIndex::Signatures, b"another orderer");
    for number in [1, 7, 15] {
        repair(ledger.blocks(), number, &resigned).unwrap();
    }
    let restarted = open(ledger.kv().clone(), Some(&segments));
    assert_eq!(answers(&restarted), expected);
    assert_eq!(restarted.blocks().block(7).unwrap().as_ref(), resigned.get(7));
}

#[test]
fn no_unverified_block_is_archived() {
    let (ledger, chain, segments) = pruned_peer();
    segments.stored.lock().clear();
    let mut altered = chain.clone();
    altered[8].data.as_mut().unwrap().data.pop();
    let mut swapped = chain.clone();
    swapped.swap(8, 9);
    let mut padded = chain.clone();
    metadata::set_slot(&mut padded[8], BlockMetadataIndex::Signatures, vec![0; 2 << 20].into());
    for (copy, refusal) in [
        (chain[..9].to_vec(), "failed to fetch block 9"),
        (chain[1..].to_vec(), "block 6 is next"),
        (swapped, "block 8 is next"),
        (altered, "the data's hash is not the header's"),
        (padded, "it is too large"),
        (with_slot(&chain, BlockMetadataIndex::Signatures, b"forged"), "forged"),
        (forked(&chain, 13), "these are not the blocks that it had"),
    ] {
        let error = repair(ledger.blocks(), 7, &copy).unwrap_err();
        assert!(error.contains(refusal), "{error}");
    }
    assert!(segments.stored.lock().is_empty());
}

#[test]
fn a_peers_segment_of_an_earlier_release_is_repairable_after_its_first_check() {
    let (ledger, chain, _) = pruned_peer();
    let store = ledger.blocks();
    forget_outline(store, 6);
    assert!(repair(store, 7, &chain).unwrap_err().contains("an earlier release"));
    segment(store, 7).check().apply(store).unwrap();
    repair(store, 7, &chain).unwrap();
}

#[test]
fn an_orderers_segment_of_an_earlier_release_is_verified_by_the_next_block() {
    let (_, chain, _) = pruned_peer();
    let chain = with_slot(&chain, BlockMetadataIndex::TransactionsFilter, b"");
    let chain = with_slot(&chain, BlockMetadataIndex::CommitHash, b"");
    let segments = Segments::default();
    let archive = Archive::new(segments.clone());
    let store = BlockStore::open(Arc::new(MemoryKv::new())).unwrap();
    store.use_archive(Some(Arc::clone(&archive)));
    for block in &chain {
        store.append(BlockAppend::new(block)).unwrap();
    }
    let Step::Due(due) = Pruner::new(&store, blocks(2)).unwrap().step(&store, STATED).unwrap()
    else {
        panic!("nothing is due")
    };
    due.archive(&archive, &channel()).unwrap().apply(&store).unwrap();
    let whole = std::mem::take(&mut *segments.stored.lock());

    forget_outline(&store, 0);
    assert!(repair(&store, 1, &forked(&chain, 13)).unwrap_err().contains("not the blocks"));
    repair(&store, 1, &chain).unwrap();
    assert_eq!(*segments.stored.lock(), whole);
}

/// An archive that answers once so many readers wait.
#[derive(Clone)]
struct Slow {
    segments: Segments,
    awaited_readers: Arc<(Mutex<usize>, Condvar)>,
    fetches: Arc<AtomicUsize>,
}

impl Slow {
    fn use_for(ledger: &Ledger, segments: Segments, readers: usize) -> Self {
        let awaited_readers = Arc::new((Mutex::new(readers), Condvar::new()));
        let slow = Self { segments, awaited_readers, fetches: Arc::default() };
        ledger.blocks().use_archive(Some(Archive::new(slow.clone())));
        slow
    }
}

impl SegmentStore for Slow {
    fn put(&self, name: &str, content: Bytes) -> Result<String, Failure> {
        self.segments.put(name, content)
    }

    fn get(&self, name: &str, bytes: u64) -> Result<Bytes, Failure> {
        self.fetches.fetch_add(1, Ordering::SeqCst);
        let (awaited, changed) = &*self.awaited_readers;
        changed.wait_while_for(&mut awaited.lock(), |awaited| *awaited > 0, PATIENCE);
        self.segments.get(name, bytes)
    }

    fn wait(&self, work: &mut dyn FnMut()) {
        let (awaited, changed) = &*self.awaited_readers;
        let mut awaited = awaited.lock();
        *awaited = awaited.saturating_sub(1);
        drop(awaited);
        changed.notify_all();
        work();
    }
}

#[test]
fn the_readers_of_a_segment_share_one_fetch() {
    const READERS: usize = 32;
    let (ledger, chain, segments) = pruned_peer();
    let slow = Slow::use_for(&ledger, segments, READERS);
    std::thread::scope(|scope| {
        for _ in 0..READERS {
            scope.spawn(|| assert_eq!(ledger.blocks().block(7).unwrap().as_ref(), chain.get(7)));
        }
    });
    assert_eq!(slow.fetches.load(Ordering::SeqCst), 1);
}

#[test]
fn the_cache_is_bounded_by_bytes() {
    let segments = Segments::default();
    let ledger = grown(1);
    let large = Bytes::from(vec![0; SEGMENT_MEMORY_BYTES as usize / 5]);
    for key in ["a", "b"] {
        let write = simulate(&ledger, |tx| tx.put_state("cc", key, large.clone()).unwrap());
        commit(&ledger, &[write]);
    }
    grow(&ledger, 2);
    prune(&ledger, blocks(1), Some(&segments), STATED).unwrap();
    let slow = Slow::use_for(&ledger, segments, 0);
    let fetches_after = |numbers: Range<u64>| {
        numbers.for_each(|number| assert!(ledger.blocks().get(number).unwrap().is_some()));
        slow.fetches.load(Ordering::SeqCst)
    };
    assert_eq!([1..3, 2..3, 1..2].map(fetches_after), [2, 2, 3]);
}
