//! Orderers that misbehave.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use weft_protos::common::{Block, BlockMetadataIndex};
use weft_testkit::tx;
use weft_types::block::{self, metadata};

use crate::support::orderer::Fault;
use crate::world::{World, reaches, source_error};

type Tampering = (&'static str, fn(Block) -> Block);

/// Ways to falsify block 1, which holds two transactions.
const TAMPERINGS: [Tampering; 7] = [
    ("other data", |mut block| {
        block.data.as_mut().unwrap().data.pop();
        block
    }),
    ("other data under its own hash", |mut block| {
        block.data.as_mut().unwrap().data.pop();
        let hash = block::data_hash(weft_testkit::suite(), block::transactions(&block));
        block.header.as_mut().unwrap().data_hash = Bytes::copy_from_slice(&hash);
        block
    }),
    ("transactions cut elsewhere", |mut block| {
        let data = &mut block.data.as_mut().unwrap().data;
        *data = vec![data.concat().into()];
        block
    }),
    ("another number", |mut block| {
        block.header.as_mut().unwrap().number += 1;
        block
    }),
    ("another predecessor", |mut block| {
        block.header.as_mut().unwrap().previous_hash = vec![7; 32].into();
        block
    }),
    ("no signatures", |mut block| {
        metadata::set_slot(&mut block, BlockMetadataIndex::Signatures, Bytes::new());
        block
    }),
    ("a stranger's signature", |mut block| {
        let stranger = weft_testkit::Org::new("OrdererMSP").orderer;
        let metadata = metadata::orderer_metadata(&block).unwrap();
        metadata::sign(&mut block, &metadata, &stranger, tx::nonce()).unwrap();
        block
    }),
];

#[tokio::test(flavor = "multi_thread")]
async fn a_falsified_block_is_refused_and_another_orderer_used() {
    for (name, tamper) in TAMPERINGS {
        let mut world = World::new(2).await;
        world.orderers[1].set_fault(Fault::Unavailable);
        world.orderers[0].set_fault(Fault::Tamper(Arc::new(tamper)));
        let (a, b) = (world.draft("a").envelope(), world.draft("b").envelope());
        world.order(&[a, b]);
        let (channels, channel) = world.joined().await;
        source_error(&channel, "failed to verify").await;
        assert_eq!(channel.height(), 1, "{name}");
        world.orderers[1].set_fault(Fault::None);
        reaches(&channel, 2).await;
        let stored = channel.block(1).unwrap().unwrap();
        assert_eq!(stored.data, world.chain[1].data, "{name}");
        channels.shutdown().await;
        assert!(channel.fault().is_none(), "{name}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn streams_that_end_are_opened_again() {
    let mut world = World::new(1).await;
    world.orderers[0].set_fault(Fault::OneBlockAStream);
    world.order_many(4);
    let (channels, channel) = world.joined().await;
    reaches(&channel, 5).await;
    assert!(world.orderers[0].requests() >= 4);
    world.orderers[0].set_fault(Fault::Unavailable);
    source_error(&channel, "SERVICE_UNAVAILABLE").await;
    world.order_many(1);
    world.orderers[0].set_fault(Fault::None);
    reaches(&channel, 6).await;
    channels.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_silent_orderer_is_left_when_another_is_ahead() {
    let mut world = World::new(2).await;
    world.order_many(1);
    world.orderers[1].set_fault(Fault::Unavailable);
    let (channels, channel) = world.joined().await;
    reaches(&channel, 2).await;
    // A quiet channel is no reason to leave while no orderer is ahead.
    tokio::time::sleep(Duration::from_millis(400)).await;
    assert!(channel.source_watch().borrow().endpoint.is_some());
    world.orderers[0].set_fault(Fault::SilentFrom(2));
    world.orderers[1].set_fault(Fault::None);
    world.order_many(2);
    reaches(&channel, 4).await;
    channels.shutdown().await;
}
