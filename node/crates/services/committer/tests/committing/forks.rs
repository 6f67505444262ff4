//! Orderers that have signed other blocks than the peer's.

use std::time::Duration;

use bytes::Bytes;
use weft_committer::{Channel, StatusError};
use weft_protos::common::{Block, BlockMetadataIndex};
use weft_testkit::draft::CHANNEL;
use weft_testkit::tx;
use weft_types::ChannelId;
use weft_types::block::metadata;

use crate::support::orderer::Fault;
use crate::world::{SOON, World, reaches};

/// A chain that continues `start` up to this height, signed by the world's orderer.
fn branch(world: &World, start: &[Block], height: usize) -> Vec<Block> {
    let mut chain = start.to_vec();
    while chain.len() < height {
        let envelopes = [world.draft("other").envelope()];
        let signer = &world.network.orderers[0].identity;
        chain.push(tx::next_block(chain.last().unwrap(), 0, &envelopes, signer));
    }
    chain
}

async fn until(what: &str, is_true: impl Fn() -> bool) {
    let polled = async {
        while !is_true() {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    assert!(tokio::time::timeout(SOON, polled).await.is_ok(), "{what}");
}

async fn forks_at(channel: &Channel, block: u64) {
    until("the fork", || channel.fork().is_some_and(|fork| fork.block == block)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_fork_is_found_whether_the_orderer_is_shorter_or_longer() {
    let mut world = World::new(1).await;
    world.order_many(4);
    let (channels, channel) = world.joined().await;
    reaches(&channel, 5).await;
    channels.shutdown().await;
    drop(channel);

    for height in [3, 5, 7] {
        world.orderers[0].replace(branch(&world, &world.chain[..2], height));
        let channels = world.channels();
        channels.open_existing(vec![ChannelId::new(CHANNEL).unwrap()]).await;
        let channel = channels.get_str(CHANNEL).unwrap();
        forks_at(&channel, 2).await;
        assert_eq!(channel.height(), 5);
        assert_eq!(channel.block(4).unwrap().unwrap().header, world.chain[4].header);
        let status = channel.commit_status("pending").await;
        assert!(matches!(status, Err(StatusError::Forked(_))), "{status:?}");
        // The next round must not begin with this round's fork.
        world.orderers[0].replace(world.chain.clone());
        until("the end of the fork", || channel.fork().is_none()).await;
        channels.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_fork_ends_when_the_orderer_has_the_peers_blocks_again() {
    let mut world = World::new(1).await;
    // Streams end, as they do when an orderer restarts.
    world.orderers[0].set_fault(Fault::OneBlockAStream);
    world.order_many(2);
    let (channels, channel) = world.joined().await;
    reaches(&channel, 3).await;
    world.orderers[0].replace(branch(&world, &world.chain[..1], 4));
    forks_at(&channel, 1).await;

    world.orderers[0].replace(world.chain.clone());
    until("the end of the fork", || channel.fork().is_none()).await;
    world.order_many(1);
    reaches(&channel, 4).await;
    channels.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_fork_and_its_end_outlast_a_restart() {
    let mut world = World::new(1).await;
    world.orderers[0].set_fault(Fault::OneBlockAStream);
    world.order_many(2);
    let (channels, channel) = world.joined().await;
    reaches(&channel, 3).await;
    world.orderers[0].replace(branch(&world, &world.chain[..1], 4));
    forks_at(&channel, 1).await;
    let found = channel.fork();
    channels.shutdown().await;
    drop(channel);

    world.orderers[0].replace(world.chain.clone());
    for expected in [found, None] {
        world.orderers[0].set_fault(Fault::Unavailable);
        let channels = world.channels();
        channels.open_existing(vec![ChannelId::new(CHANNEL).unwrap()]).await;
        let channel = channels.get_str(CHANNEL).unwrap();
        assert_eq!(channel.fork(), expected);
        world.orderers[0].set_fault(Fault::None);
        until("the end of the fork", || channel.fork().is_none()).await;
        channels.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn unsigned_blocks_and_those_of_another_channel_are_no_fork() {
    let mut world = World::new(1).await;
    world.order_many(2);
    let (channels, channel) = world.joined().await;
    reaches(&channel, 3).await;

    let mut unsigned = branch(&world, &world.chain[..1], 4);
    for block in &mut unsigned {
        metadata::set_slot(block, BlockMetadataIndex::Signatures, Bytes::new());
    }
    let replayed = branch(&world, &[world.network.genesis("other")], 4);
    for chain in [unsigned, replayed] {
        let orderer = &world.orderers[0];
        orderer.replace(chain);
        // Each refused block costs one request, and each comparison a few.
        let enough = orderer.requests() + 20;
        until("several comparisons", || orderer.requests() >= enough).await;
        assert!(channel.fork().is_none());
    }
    channels.shutdown().await;
}
