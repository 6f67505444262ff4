//! Channels: joining, failures of their store, reopening and shutdown.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use weft_channels::memory::MemoryStores;
use weft_channels::{Created, Cure, Opened, Removal, State, Stores};
use weft_committer::{JoinError, StatusError};
use weft_config::capabilities::Scope;
use weft_config::edit;
use weft_ledger::kv::memory::MemoryKv;
use weft_ledger::kv::{Kv, KvError};
use weft_protos::common::Block;
use weft_testkit::draft::CHANNEL;
use weft_testkit::{idemix, tx};
use weft_types::{ChannelId, ValidationCode};

use crate::store::FailingKv;
use crate::world::{SOON, World, reaches};

#[tokio::test(flavor = "multi_thread")]
async fn a_channel_is_joined_once() {
    let world = World::new(1).await;
    let channels = world.channels();
    let genesis = world.chain[0].clone();
    let (first, second) =
        tokio::join!(channels.join(genesis.clone()), channels.join(genesis.clone()));
    let refused =
        |joined: &Result<_, JoinError>| matches!(joined, Err(JoinError::AlreadyJoined { .. }));
    assert!(first.is_ok() != second.is_ok());
    assert!(refused(&first) || refused(&second));
    assert!(refused(&channels.join(genesis.clone()).await));
    let mut later = genesis.clone();
    later.header.as_mut().unwrap().number = 3;
    assert!(matches!(channels.join(later).await, Err(JoinError::NotGenesis { number: 3 })));
    assert!(matches!(channels.join(Block::default()).await, Err(JoinError::Block(_))));
    channels.shutdown().await;
    assert!(matches!(
        channels.join(genesis).await,
        Err(JoinError::ShuttingDown { .. } | JoinError::AlreadyJoined { .. })
    ));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_store_that_fails_stops_the_channel_and_acknowledges_nothing() {
    let mut world = World::new(1).await;
    let store = Arc::new(FailingKv::default());
    world.store = store.clone();
    let (channels, channel) = world.joined().await;
    world.order_many(1);
    reaches(&channel, 2).await;
    store.fail.store(true, Ordering::SeqCst);
    let draft = world.draft("lost");
    let waiting = {
        let (channel, id) = (Arc::clone(&channel), draft.id());
        tokio::spawn(async move { channel.commit_status(&id).await })
    };
    world.order(&[draft.envelope()]);
    let ended = tokio::time::timeout(SOON, waiting).await.unwrap().unwrap();
    assert!(matches!(ended, Err(StatusError::Stopped(_))), "{ended:?}");
    let fault = channel.faulted().await;
    assert_eq!(fault.block, 2);
    assert!(fault.reason.contains("the disk is on fire"), "{fault}");
    assert_eq!(channel.height(), 2);
    let again = channel.commit_status(&draft.id()).await;
    assert!(matches!(again, Err(StatusError::Stopped(_))), "{again:?}");
    channels.shutdown().await;

    // Once the store works again, a restart resumes.
    store.fail.store(false, Ordering::SeqCst);
    let channels = world.channels();
    channels.open_existing(vec![ChannelId::new(CHANNEL).unwrap()]).await;
    let channel = channels.get_str(CHANNEL).unwrap();
    let id = draft.id();
    let status = tokio::time::timeout(SOON, channel.commit_status(&id));
    assert_eq!(status.await.unwrap().unwrap().code, ValidationCode::Valid);
    channels.shutdown().await;
}

/// The disk was full for a while: the channel is reopened without a restart of the peer.
#[tokio::test(flavor = "multi_thread")]
async fn a_failed_channel_is_reopened() {
    let mut world = World::new(1).await;
    let store = Arc::new(FailingKv::default());
    world.store = store.clone();
    let (channels, channel) = world.joined().await;
    let id = channel.id().clone();
    store.fail.store(true, Ordering::SeqCst);
    let draft = world.draft("late");
    let mut heights = channel.height_watch();
    world.order(&[draft.envelope()]);
    channels.reaches(&id, |state| matches!(state, Some(State::Failed(_)))).await;
    assert!(channels.failures()[0].1.contains("the disk is on fire"), "{:?}", channels.failures());
    assert_eq!(channels.names(), std::slice::from_ref(&id));
    assert_eq!(channels.get(&id).unwrap().height(), 1, "its blocks can be read");
    let ended = tokio::time::timeout(SOON, async { while heights.changed().await.is_ok() {} });
    ended.await.expect("watchers of the height are released");
    let joined = channels.join(world.chain[0].clone()).await;
    assert!(matches!(joined, Err(JoinError::AlreadyJoined { .. })));
    drop((channel, heights));
    store.fail.store(false, Ordering::SeqCst);
    let running = channels.reaches(&id, |state| state == Some(&State::Running));
    tokio::time::timeout(SOON, running).await.unwrap();
    let channel = channels.get(&id).unwrap();
    let id = draft.id();
    let status = tokio::time::timeout(SOON, channel.commit_status(&id));
    assert_eq!(status.await.unwrap().unwrap().code, ValidationCode::Valid);
    assert_eq!(channels.failures(), []);
    channels.shutdown().await;
}

/// Stores that open only when the test permits it.
struct Gate {
    inner: MemoryStores,
    reached: std::sync::mpsc::SyncSender<()>,
    go: std::sync::Mutex<std::sync::mpsc::Receiver<()>>,
}

impl Stores for Gate {
    fn open(&self, channel: &ChannelId) -> Result<Opened, KvError> {
        self.reached.send(()).unwrap();
        self.go.lock().unwrap().recv().unwrap();
        self.inner.open(channel)
    }

    fn keep(&self, created: &Created) -> Result<(), KvError> {
        self.inner.keep(created)
    }

    fn list(&self) -> Result<Vec<ChannelId>, KvError> {
        self.inner.list()
    }

    fn remove(&self, removal: &Removal) -> Result<(), KvError> {
        self.inner.remove(removal)
    }
}

/// A store that is still open while the process exits can crash it.
#[tokio::test(flavor = "multi_thread")]
async fn shutdown_waits_for_a_pending_join() {
    let world = World::new(1).await;
    let (reached, here) = std::sync::mpsc::sync_channel(1);
    let (open, go) = std::sync::mpsc::channel();
    let store = Arc::new(MemoryKv::new());
    let kept = Arc::clone(&store);
    let inner = MemoryStores::new(move || Arc::clone(&kept) as Arc<dyn Kv>);
    let gate = Arc::new(Gate { inner, reached, go: std::sync::Mutex::new(go) });
    let channels = world.channels_in(gate);
    let (joining, genesis) = (Arc::clone(&channels), world.chain[0].clone());
    let joining = tokio::spawn(async move { joining.join(genesis).await });
    tokio::task::spawn_blocking(move || here.recv().unwrap()).await.unwrap();
    let ending = Arc::clone(&channels);
    let ending = tokio::spawn(async move { ending.shutdown().await });
    for _ in 0..1000 {
        tokio::task::yield_now().await;
    }
    assert!(!ending.is_finished(), "the join is pending");
    open.send(()).unwrap();
    tokio::time::timeout(SOON, ending).await.unwrap().unwrap();
    drop(joining.await.unwrap().unwrap());
    drop(channels);
    assert_eq!(Arc::strong_count(&store), 1, "the store is closed");
}

#[tokio::test(flavor = "multi_thread")]
async fn waiting_calls_end_at_shutdown() {
    let world = World::new(1).await;
    let (channels, channel) = world.joined().await;
    let waiting = {
        let channel = Arc::clone(&channel);
        tokio::spawn(async move { channel.commit_status(&"00".repeat(32)).await })
    };
    while channel.waiting() == 0 {
        tokio::task::yield_now().await;
    }
    channels.shutdown().await;
    let ended = tokio::time::timeout(SOON, waiting).await.unwrap().unwrap();
    assert!(ended.is_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_refuses_a_channel_with_an_idemix_msp() {
    let world = World::new(1).await;
    let mut config = world.bundle.config().clone();
    idemix::add(&mut config, &idemix::definition());
    let orderer = &world.network.orderers[0].identity;
    let genesis = tx::system_channel_genesis(world.bundle.channel_id(), config, orderer);
    let channels = world.channels();
    let refusal = weft_base::report(&channels.join(genesis).await.unwrap_err());
    assert!(refusal.contains("IdemixMSP is an Idemix MSP"), "{refusal}");
    assert!(channels.names().is_empty());
    channels.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_under_an_old_capability_stops_the_channel_before_its_block() {
    let mut world = World::new(1).await;
    let (channels, channel) = world.joined().await;
    let old = ["V1_4_2".to_owned()].into();
    let block =
        world.configure(|config| edit::set_capabilities(config, Scope::Application, &old).unwrap());
    world.send(&block);
    reaches(&channel, 2).await;
    world.order_many(1);
    let fault = tokio::time::timeout(SOON, channel.faulted()).await.unwrap();
    assert_eq!((fault.block, fault.cure), (2, Cure::RepairChannel));
    for text in ["older lifecycle (lscc)", "Join by a snapshot", "validation.defaultRulesOn"] {
        assert!(fault.reason.contains(text), "{fault}");
    }
    assert_eq!(channel.height(), 2);
    channels.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_config_that_adds_an_idemix_msp_stops_the_channel() {
    let mut world = World::new(1).await;
    let (channels, channel) = world.joined().await;
    world.order_many(1);
    reaches(&channel, 2).await;
    let block = world.configure(|config| idemix::add(config, &idemix::definition()));
    world.send(&block);
    world.order_many(1);
    let fault = tokio::time::timeout(SOON, channel.faulted()).await.unwrap();
    assert_eq!((fault.block, fault.cure), (2, Cure::RepairChannel));
    assert!(fault.reason.contains("IdemixMSP is an Idemix MSP"), "{fault}");
    assert_eq!(channel.height(), 2);
    channels.shutdown().await;
}
