use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::time::Duration;

use bytes::Bytes;
use weft_committer::channel::RequestError;
use weft_ledger::kv::memory::MemoryKv;
use weft_ledger::kv::{Batch, Column, Direction, Durability, Entry, KeyRange, Kv, KvError, KvRead};

use super::{open, until};
use crate::world::World;

/// A store whose views keep an export waiting while `is_held` is set.
struct Held<S: ?Sized> {
    is_held: Arc<AtomicBool>,
    store: Arc<S>,
}

impl<S: KvRead + ?Sized> KvRead for Held<S> {
    fn get(&self, column: Column, key: &[u8]) -> Result<Option<Bytes>, KvError> {
        self.store.get(column, key)
    }

    fn scan(
        &self,
        column: Column,
        range: &KeyRange,
        direction: Direction,
        limit: usize,
    ) -> Result<Vec<Entry>, KvError> {
        let is_export = std::thread::current().name() == Some("snapshot-supply");
        while is_export && self.is_held.load(SeqCst) {
            std::thread::sleep(Duration::from_millis(2));
        }
        self.store.scan(column, range, direction, limit)
    }
}

impl Kv for Held<MemoryKv> {
    fn snapshot(&self) -> Arc<dyn KvRead> {
        Arc::new(Held { is_held: self.is_held.clone(), store: self.store.snapshot() })
    }

    fn write(&self, batch: Batch, durability: Durability) -> Result<(), KvError> {
        self.store.write(batch, durability)
    }
}

fn hold_exports(world: &mut World) -> Arc<AtomicBool> {
    let is_held = Arc::new(AtomicBool::new(true));
    world.store = Arc::new(Held { is_held: is_held.clone(), store: Arc::new(MemoryKv::new()) });
    is_held
}

#[tokio::test(flavor = "multi_thread")]
async fn blocks_are_committed_during_an_export_and_are_not_in_it() {
    let mut world = World::new().await;
    world.order_other();
    let quiet = world.peer(1).await;
    let expected = quiet.snapshot(&world).await;
    world.new_disk();
    let is_held = hold_exports(&mut world);
    let busy = world.peer(2).await;
    let block = busy.channel.snapshots().request(0).unwrap();

    (0..5).for_each(|_| world.order_other());
    busy.reaches(world.chain.len()).await;
    assert!(matches!(busy.channel.snapshots().cancel(block), Err(RequestError::Begun)));
    is_held.store(false, SeqCst);
    assert_eq!(open(&busy.exported(block).await).metadata(), open(&expected).metadata());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_outlasts_a_restart_and_hits_its_block_in_a_backlog() {
    let mut world = World::new().await;
    let peer = world.peer(1).await;
    for block in [7, 8, 9] {
        peer.channel.snapshots().request(block).unwrap();
    }
    peer.channel.snapshots().cancel(8).unwrap();
    peer.channels.shutdown().await;
    (0..20).for_each(|_| world.order_other());

    let peer = world.peer_again(1).await;
    for block in [7, 9] {
        let snapshot = open(&peer.exported(block).await);
        let contents = snapshot.read(&Default::default(), |_| Ok(())).unwrap();
        assert_eq!((snapshot.metadata().last_block, contents.transactions), (block, block + 1));
    }
    assert_eq!(peer.channel.snapshots().directory().unwrap().blocks().unwrap(), [7, 9]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_interrupted_export_is_repeated_if_its_block_is_still_the_newest() {
    let mut world = World::new().await;
    let is_held = hold_exports(&mut world);
    let peer = world.peer(1).await;
    let snapshots = peer.channel.snapshots();
    snapshots.request(1).unwrap();
    snapshots.request(2).unwrap();
    world.order_other();
    peer.reaches(3).await;
    tokio::join!(peer.channels.shutdown(), async {
        until(|| matches!(snapshots.request(2), Err(RequestError::Closed))).await;
        is_held.store(false, SeqCst);
    });
    assert!(snapshots.directory().unwrap().blocks().unwrap().is_empty());

    let peer = world.peer_again(1).await;
    let snapshots = peer.channel.snapshots();
    until(|| snapshots.pending().is_empty()).await;
    assert_eq!(snapshots.directory().unwrap().blocks().unwrap(), [2]);
    assert!(matches!(snapshots.failure(), Some((1, reason)) if reason.contains("interrupted")));
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_that_cannot_be_met_are_refused() {
    let mut world = World::new().await;
    world.order_other();
    let peer = world.peer(1).await;
    peer.snapshot(&world).await;
    let snapshots = peer.channel.snapshots();
    assert!(matches!(snapshots.request(1), Err(RequestError::Passed { block: 1, last: 2 })));
    assert!(matches!(snapshots.request(0), Err(RequestError::Exists(2))));
    assert!(matches!(snapshots.cancel(50), Err(RequestError::Unknown(50))));
    for block in 100..164 {
        snapshots.request(block).unwrap();
    }
    assert!(matches!(snapshots.request(100), Err(RequestError::Duplicate(100))));
    assert!(matches!(snapshots.request(u64::MAX), Err(RequestError::TooMany)));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failed_export_is_reported_and_the_channel_goes_on() {
    let mut world = World::new().await;
    let root = world.snapshot_dirs[0].path().to_owned();
    std::fs::write(root.join("completed"), "a file in the directory's place").unwrap();
    let peer = world.peer(1).await;
    peer.channel.snapshots().request(0).unwrap();
    until(|| peer.channel.snapshots().failure().is_some()).await;
    assert_eq!(std::fs::read_dir(root.join("temp/supply")).unwrap().count(), 0);

    std::fs::remove_file(root.join("completed")).unwrap();
    world.order_other();
    assert_eq!(open(&peer.snapshot(&world).await).metadata().last_block, 2);
}
