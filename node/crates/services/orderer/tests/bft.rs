#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

//! Four orderers of a channel that survives one that lies.

use crate::support::*;
use weft_config::consensus::Consensus;
use weft_config::edit::{set_consensus, set_consensus_state};
use weft_config::{ConsensusState, block as config_block};
use weft_msp::ValidAt;
use weft_protos::common::{Config, Status};
use weft_testkit::Network;
use weft_types::BlockNumber;

/// Whether a quorum of the consenters has signed the block.
fn is_signed(node: &Node, number: BlockNumber) -> bool {
    let channel = node.channel();
    let block = channel.store().block(number).unwrap().unwrap();
    config_block::verify(&channel.bundle(), &block, ValidAt::Issuance).is_ok()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ordering_goes_on_without_the_leader_and_it_catches_up() {
    let network = network(4);
    let mut nodes = started(&network, &bft_genesis(&network)).await;
    let client = &network.org(1).client;
    let first = leader(&nodes).await;
    for n in 0..8 {
        broadcast(&nodes[n % 4].client(client), &transaction(client, &format!("tx {n}"))).await;
    }
    eventually("all are ordered", || nodes.iter().all(|n| transactions(n).len() == 8)).await;

    nodes[first].stop().await;
    let others: Vec<usize> = (0..4).filter(|place| *place != first).collect();
    for (n, place) in others.iter().enumerate() {
        broadcast(&nodes[*place].client(client), &transaction(client, &format!("later {n}"))).await;
    }
    let has_all = |place: &usize| transactions(&nodes[*place]).len() == 11;
    eventually("the others order", || others.iter().all(has_all)).await;

    nodes[first].start(&network).await;
    let height = nodes[others[0]].height();
    agreed(&nodes.iter().collect::<Vec<_>>(), height).await;
    for node in &nodes {
        assert!((1..height).all(|number| is_signed(node, number)));
    }
    for node in &mut nodes {
        node.stop().await;
    }
}

/// It serves a block that no quorum has signed, so the others have not lost theirs.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_consenter_with_a_chain_of_its_own_keeps_nobody_from_voting() {
    let network = network(4);
    let client = &network.org(1).client;
    let mut liar = Node::new(&network, &network.orderers[3]);
    liar.start(&network).await;
    let own = weft_config::genesis::block(&network.solo_profile("supply")).unwrap();
    liar.admin(&network).join(&own).await.unwrap();
    broadcast(&liar.client(client), &transaction(client, "forged")).await;
    eventually("it has a block", || liar.height() == 2).await;
    let shown = newest(&liar.client(&network.orderers[0].identity)).await;
    assert_eq!(shown.header.unwrap().number, 1);

    let genesis = bft_genesis(&network);
    let mut nodes = Vec::new();
    for orderer in &network.orderers[..3] {
        let mut node = Node::new(&network, orderer);
        node.start(&network).await;
        node.admin(&network).join(&genesis).await.unwrap();
        nodes.push(node);
    }
    leader(&nodes).await;
    for node in &nodes {
        broadcast(&node.client(client), &transaction(client, "one")).await;
    }
    eventually("the others order", || nodes.iter().all(|node| !transactions(node).is_empty()))
        .await;
    for node in nodes.iter_mut().chain([&mut liar]) {
        node.stop().await;
    }
}

/// Its disk is full: it does not resign, and starts again and again without ordering anything.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_that_falls_silent_is_replaced() {
    let network = network(4);
    let mut nodes = started(&network, &bft_genesis(&network)).await;
    let client = &network.org(1).client;
    let first = leader(&nodes).await;
    nodes[first].stores.set_full(true);
    let others: Vec<usize> = (0..4).filter(|place| *place != first).collect();
    // One consenter that misses an envelope cannot replace the leader, so clients send to all.
    let envelope = transaction(client, "one");
    for place in &others {
        broadcast(&nodes[*place].client(client), &envelope).await;
    }
    let has_it = |place: &usize| transactions(&nodes[*place]).len() == 1;
    eventually("the others order", || others.iter().all(has_it)).await;
    nodes[first].stores.set_full(false);
    let height =
        || nodes[first].handle.as_ref().unwrap().registrar().info("supply").unwrap().height;
    eventually("it catches up", || height() == 2).await;
    agreed(&nodes.iter().collect::<Vec<_>>(), 2).await;
    for node in &mut nodes {
        node.stop().await;
    }
}

/// Fabric's steps: maintenance, the new type, normal operation.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_raft_channel_becomes_a_bft_channel() {
    let network = network(4);
    let mut nodes = started(&network, &network.genesis("supply")).await;
    let client = &network.org(1).client;
    for (n, node) in nodes.iter().enumerate() {
        broadcast(&node.client(client), &transaction(client, &format!("before {n}"))).await;
    }
    eventually("all are ordered", || nodes.iter().all(|n| transactions(n).len() == 4)).await;

    let members: Vec<_> = (1..).zip(&network.orderers).map(|(id, n)| n.bft_consenter(id)).collect();
    let set_state = |state| move |config: &mut Config| set_consensus_state(config, state).unwrap();
    let to_bft = |config: &mut Config| {
        set_consensus(config, &Consensus::Bft(bft_options()), &members).unwrap();
    };
    change(&nodes, &network, set_state(ConsensusState::Maintenance)).await;
    // One orderer is away while the others change.
    nodes[3].stop().await;
    change(&nodes[..3], &network, to_bft).await;
    change(&nodes[..3], &network, set_state(ConsensusState::Normal)).await;
    nodes[3].start(&network).await;

    for (n, node) in nodes.iter().enumerate() {
        broadcast(&node.client(client), &transaction(client, &format!("after {n}"))).await;
    }
    let all = || nodes.iter().all(|node| transactions(node).len() == 4 + 3 + 4);
    eventually("all are ordered", all).await;
    let height = nodes[0].height();
    assert!(nodes.iter().all(|node| is_signed(node, height - 1)));
    // The one that was away counts as well.
    nodes[0].stop().await;
    broadcast(&nodes[3].client(client), &transaction(client, "without one")).await;
    eventually("the others order", || nodes[3].height() > height).await;
    for node in &mut nodes {
        node.stop().await;
    }
}

/// Changes the configuration, and waits until these nodes have it.
async fn change(nodes: &[Node], network: &Network, change: impl Fn(&mut Config)) {
    let sequence = nodes[0].channel().bundle().sequence();
    let deadline = std::time::Instant::now() + PATIENCE;
    while reconfigure(&nodes[0], network, &change).await != Status::Success {
        assert!(std::time::Instant::now() < deadline, "the change was not accepted");
        tokio::time::sleep(std::time::Duration::from_millis(50)).await;
    }
    let adopted = |node: &Node| node.channel().bundle().sequence() > sequence;
    eventually("it is in force", || nodes.iter().all(adopted)).await;
}

/// The last block is one of Raft then, which names no view and no sequence.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_first_leader_after_a_migration_can_be_replaced() {
    let network = network(4);
    let mut nodes = started(&network, &network.genesis("supply")).await;
    let members: Vec<_> = (1..).zip(&network.orderers).map(|(id, n)| n.bft_consenter(id)).collect();
    let set_state = |state| move |config: &mut Config| set_consensus_state(config, state).unwrap();
    let to_bft = |config: &mut Config| {
        set_consensus(config, &Consensus::Bft(bft_options()), &members).unwrap();
    };
    change(&nodes, &network, set_state(ConsensusState::Maintenance)).await;
    change(&nodes, &network, to_bft).await;
    eventually("the first consenter leads", || nodes[0].leads()).await;
    nodes[0].stop().await;
    change(&nodes[1..], &network, set_state(ConsensusState::Normal)).await;
    for node in &mut nodes[1..] {
        node.stop().await;
    }
}
