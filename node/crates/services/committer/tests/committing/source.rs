//! Any source of blocks: the receiver chooses among its endpoints and trusts none of them.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use futures::stream;
use tokio::sync::watch;
use weft_channels::memory::MemoryStores;
use weft_committer::receive::{
    Best, BlockSource, BlockStream, Followed, ServerEndpoint, SourceError,
};
use weft_committer::{Channel, Channels};
use weft_config::genesis::OrgProfile;
use weft_config::{Bundle, Endpoint, edit};
use weft_protos::common::{Block, BlockMetadataIndex};
use weft_protos::orderer::seek_info::SeekErrorResponse;
use weft_testkit::{Org, tx};
use weft_types::ChannelId;
use weft_types::block::metadata;
use weft_types::seek::{Position, Seek};

use crate::world::{SOON, World, define, reaches, source_error};

/// Two endpoints in memory, each with blocks of its own; one without blocks is not available. Then
/// the one that is followed as a peer.
struct MemorySource([watch::Sender<Vec<Block>>; 2], watch::Sender<Option<ServerEndpoint>>);

#[async_trait]
impl BlockSource for MemorySource {
    fn endpoints(&self, _: &Bundle) -> Vec<ServerEndpoint> {
        let endpoint = |index: usize| ServerEndpoint { address: index.to_string(), roots: vec![] };
        (0..self.0.len()).map(endpoint).collect()
    }

    fn followed(&self, _: &ChannelId) -> Followed {
        self.1.subscribe()
    }

    async fn open(
        &self,
        _: &ChannelId,
        endpoint: &ServerEndpoint,
        seek: Seek,
    ) -> Result<BlockStream, SourceError> {
        let blocks = self.0[endpoint.address.parse::<usize>().unwrap()].subscribe();
        if blocks.borrow().is_empty() {
            return Err(SourceError::Ended);
        }
        let first = match seek.start {
            Position::Block(number) => usize::try_from(number).unwrap(),
            _ => blocks.borrow().len() - 1,
        };
        let stream = stream::unfold((blocks, first), |(mut blocks, next)| async move {
            let block = blocks.wait_for(|blocks| blocks.len() > next).await.ok()?[next].clone();
            Some((Ok(block), (blocks, next + 1)))
        });
        Ok(BlockStream::new(stream))
    }
}

/// While the second endpoint is cut off, it counts as the quickest, and an attempt to open it hangs.
struct SecondIsQuickest {
    memory: MemorySource,
    is_cut_off: watch::Sender<bool>,
    /// The attempts to take blocks from it.
    attempts: watch::Sender<usize>,
}

#[async_trait]
impl BlockSource for SecondIsQuickest {
    fn endpoints(&self, config: &Bundle) -> Vec<ServerEndpoint> {
        self.memory.endpoints(config)
    }

    fn best(&self, _: &ChannelId) -> Best {
        let quickest = self.is_cut_off.borrow().then(|| "1".to_owned());
        Best { quickest: Vec::from_iter(quickest), nearest: Vec::new() }
    }

    async fn open(
        &self,
        channel: &ChannelId,
        endpoint: &ServerEndpoint,
        seek: Seek,
    ) -> Result<BlockStream, SourceError> {
        if endpoint.address == "1" && seek == Seek::from(seek.start) {
            self.attempts.send_modify(|count| *count += 1);
            self.is_cut_off.subscribe().wait_for(|is_cut_off| !is_cut_off).await.unwrap();
        }
        self.memory.open(channel, endpoint, seek).await
    }
}

/// An orderer without a leader, which serves only readers that do not insist on one.
struct Leaderless(MemorySource);

#[async_trait]
impl BlockSource for Leaderless {
    fn endpoints(&self, config: &Bundle) -> Vec<ServerEndpoint> {
        self.0.endpoints(config)
    }

    async fn open(
        &self,
        channel: &ChannelId,
        endpoint: &ServerEndpoint,
        seek: Seek,
    ) -> Result<BlockStream, SourceError> {
        match seek.error_response {
            SeekErrorResponse::Strict => Err(SourceError::Ended),
            SeekErrorResponse::BestEffort => self.0.open(channel, endpoint, seek).await,
        }
    }
}

/// Joins a channel whose blocks come from `source`.
async fn join(world: &World, source: &Arc<impl BlockSource>) -> (Arc<Channels>, Arc<Channel>) {
    let store = Arc::clone(&world.store);
    define(&store);
    let stores = Arc::new(MemoryStores::new(move || Arc::clone(&store)));
    let channels = world.channels_from(stores, Arc::clone(source) as Arc<dyn BlockSource>);
    let channel = channels.join(world.chain[0].clone()).await.unwrap();
    (channels, channel)
}

#[tokio::test(flavor = "multi_thread")]
async fn an_endpoint_with_unsigned_blocks_is_left_for_another() {
    let mut world = World::new(1).await;
    let genesis = world.chain[0].clone();
    let draft = world.draft("a").envelope();
    let block = world.next(&[draft]);
    let mut unsigned = block.clone();
    metadata::set_slot(&mut unsigned, BlockMetadataIndex::Signatures, Bytes::new());
    let blocks = [vec![genesis.clone(), unsigned], Vec::new()];
    let source = Arc::new(MemorySource(blocks.map(watch::Sender::new), Default::default()));
    let (channels, channel) = join(&world, &source).await;
    source_error(&channel, "failed to verify block 1").await;
    assert_eq!(channel.height(), 1);
    source.0[1].send_replace(vec![genesis, block]);
    reaches(&channel, 2).await;
    channels.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_endpoint_that_is_behind_is_left_for_one_that_is_ahead() {
    let mut world = World::new(1).await;
    world.order_many(3);
    let (behind, ahead) = (world.chain[..2].to_vec(), world.chain.clone());
    let source =
        Arc::new(MemorySource([behind, ahead].map(watch::Sender::new), Default::default()));
    let (channels, channel) = join(&world, &source).await;
    reaches(&channel, 4).await;
    channels.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_silent_endpoint_is_left_although_unknown_orderers_have_signed_the_newest_block() {
    let mut world = World::new(1).await;
    let later = Org::new("LaterMSP");
    let addresses = vec![Endpoint::new("127.0.0.1", 7050)];
    let profile = OrgProfile::ordering(&later.msp_id, later.msp_config(), addresses);
    let admission = world.configure(|config| edit::add_orderer_org(config, &profile).unwrap());
    let newest = tx::next_block(&admission, 1, &[world.draft("a").envelope()], &later.orderer);
    let blocks = [world.chain[..1].to_vec(), Vec::new()];
    let source = Arc::new(MemorySource(blocks.map(watch::Sender::new), Default::default()));
    let (channels, channel) = join(&world, &source).await;
    let mut status = channel.source_watch();
    let is_asking = status.wait_for(|status| status.endpoint.is_some());
    assert!(tokio::time::timeout(SOON, is_asking).await.is_ok());
    source.0[1].send_replace(vec![world.chain[0].clone(), admission, newest]);
    reaches(&channel, 3).await;
    channels.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_blocks_of_a_followed_peer_are_verified_and_validated_again() {
    let mut world = World::new(1).await;
    world.order_many(2);
    let mut forged = world.chain.clone();
    metadata::set_slot(&mut forged[1], BlockMetadataIndex::TransactionsFilter, vec![11].into());
    metadata::set_commit_hash(&mut forged[1], &[7; 32]);
    metadata::set_slot(&mut forged[2], BlockMetadataIndex::Signatures, Bytes::new());
    let peer = watch::Sender::new(Some(ServerEndpoint { address: "0".to_owned(), roots: vec![] }));
    let source =
        Arc::new(MemorySource([forged, world.chain.clone()].map(watch::Sender::new), peer));
    let (channels, channel) = join(&world, &source).await;
    source_error(&channel, "failed to verify block 2").await;
    reaches(&channel, 2).await;
    let committed = channel.block(1).unwrap().unwrap();
    assert!(metadata::filter(&committed).unwrap().is_valid(0));
    assert_ne!(metadata::commit_hash(&committed).unwrap(), [7; 32][..]);
    assert_eq!(channel.height(), 2);

    source.1.send_replace(None);
    reaches(&channel, 3).await;
    channels.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn blocks_keep_coming_until_a_better_endpoint_serves() {
    let mut world = World::new(1).await;
    world.order_many(6);
    let blocks = [world.chain[..2].to_vec(), Vec::new()];
    let source = Arc::new(SecondIsQuickest {
        memory: MemorySource(blocks.map(watch::Sender::new), Default::default()),
        is_cut_off: watch::Sender::new(false),
        attempts: watch::Sender::new(0),
    });
    let [present, better] = &source.memory.0;
    let (channels, channel) = join(&world, &source).await;
    reaches(&channel, 2).await;

    let mut attempts = source.attempts.subscribe();
    source.is_cut_off.send_replace(true);
    // The load is judged after a second.
    tokio::time::sleep(Duration::from_secs(1)).await;
    present.send_replace(world.chain[..3].to_vec());
    tokio::time::timeout(SOON, attempts.changed()).await.unwrap().unwrap();
    present.send_replace(world.chain[..5].to_vec());
    reaches(&channel, 5).await;

    better.send_replace(world.chain[..5].to_vec());
    source.is_cut_off.send_replace(false);
    let mut status = channel.source_watch();
    let has_moved = status.wait_for(|status| status.endpoint.as_deref() == Some("1"));
    assert!(tokio::time::timeout(SOON, has_moved).await.is_ok());
    better.send_replace(world.chain.clone());
    reaches(&channel, 7).await;
    // A block that it had already would have been refused, and the endpoint opened again.
    assert!(!attempts.has_changed().unwrap());
    channels.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_bft_orderer_without_a_leader_is_the_last_resort() {
    let mut world = World::new(1).await;
    let profile = world.network.bft_profile(weft_testkit::draft::CHANNEL);
    world.chain = vec![weft_config::genesis::block(&profile).unwrap()];
    let blocks = [world.chain.clone(), Vec::new()].map(watch::Sender::new);
    let source = Arc::new(Leaderless(MemorySource(blocks, Default::default())));
    let (channels, channel) = join(&world, &source).await;
    let mut status = channel.source_watch();
    let is_served = status.wait_for(|status| status.endpoint.is_some() && status.failures > 0);
    assert!(tokio::time::timeout(SOON, is_served).await.is_ok());
    channels.shutdown().await;
}
