//! Requests for blocks over gossip, as Fabric's peers make them.

use prost::Message as _;
use weft_msp::NodeRole;
use weft_protos::gossip::gossip_message::Content;
use weft_protos::gossip::{Envelope, GossipMessage, RemoteStateRequest};
use weft_testkit::draft::CHANNEL;

use crate::node::Node;
use crate::private::hostile::Raw;
use crate::world::World;

/// The numbers of the blocks in the answer.
async fn ask(
    raw: &mut Raw,
    channel: &'static str,
    start_seq_num: u64,
    end_seq_num: u64,
) -> Vec<u64> {
    let content = Some(Content::StateRequest(RemoteStateRequest { start_seq_num, end_seq_num }));
    let request =
        GossipMessage { nonce: 3, channel: channel.into(), content, ..Default::default() };
    match raw
        .ask(3, Envelope { payload: request.encode_to_vec().into(), ..Default::default() })
        .await
    {
        Some(Content::StateResponse(answer)) => {
            answer.payloads.iter().map(|one| one.seq_num).collect()
        }
        other => panic!("{other:?}"),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn blocks_go_only_to_peers_of_their_channel() {
    let world = World::new().await;
    let node = Node::start(&world, 1, "peer0", &[]).await;
    let mut other = weft_testkit::Network::new(2, 1);
    other.orderers[0].endpoint = weft_config::Endpoint::new("127.0.0.1", 1);
    node.peer.channels.join(other.genesis("other")).await.unwrap();

    let mut member =
        Raw::open(&node, &world.network.org(2).identity("peer7", NodeRole::Peer)).await;
    assert_eq!(ask(&mut member, CHANNEL, 0, u64::MAX).await, [0]);
    assert!(ask(&mut member, CHANNEL, u64::MAX, 0).await.is_empty());
    let mut namesake = Raw::open(&node, &other.org(2).identity("peer7", NodeRole::Peer)).await;
    assert!(ask(&mut namesake, CHANNEL, 0, 9).await.is_empty());
    assert_eq!(ask(&mut namesake, "other", 0, 9).await, [0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_acl_of_deliver_holds_for_gossip() {
    let world = World::with(|profile| {
        let acls = &mut profile.application.as_mut().unwrap().acls;
        acls.insert("event/Block".to_owned(), "/Channel/Application/Org1MSP/Readers".to_owned());
    })
    .await;
    let node = Node::start(&world, 1, "peer0", &[]).await;
    for (org, blocks) in [(1, 1), (2, 0)] {
        let mut raw =
            Raw::open(&node, &world.network.org(org).identity("peer7", NodeRole::Peer)).await;
        assert_eq!(ask(&mut raw, CHANNEL, 0, 0).await.len(), blocks);
    }
}
