//! A miner that is cut off confirms a block that the heaviest chain lacks. It stops with evidence and
//! stays stopped, the others go on, and the runbook brings it back. An orderer that starts from an old
//! copy gets the later blocks from its peers; one that knows no peer leaves them on another branch.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::path::Path;

use crate::ledger_converge::{access, node_ref};
use crate::support::faults::{ORDERERS, is_channel, metric};
use crate::support::links::Links;
use crate::support::{eventually, http, node_named, nonce, now, orderer, user, user_tls};
use bytes::Bytes;
use weft_client::ChannelInfo;
use weft_converge::channel::find_fork;
use weft_converge::nodes::Command;
use weft_e2e::LocalNetwork;
use weft_local::directory::layout::ORDERING;
use weft_protos::common::{Envelope, HeaderType};
use weft_types::envelope::EnvelopeSpec;
use weft_types::seek::Position;

const WORK: &str = include_str!("../../examples/work.yaml");
const SOLO: &str = include_str!("../../examples/solo-network.yaml");
const LOSER: &str = "orderer2";
const REASON: &str = "a heavier chain forks below block";

/// Quicker blocks that all weigh the same, and no contract.
fn manifest() -> String {
    let (network, _) = WORK.rsplit_once("---").unwrap();
    let rules = "confirmations: 6\n      difficulty: 1024\n      retargetInterval: 1000";
    network.replace("confirmations: 6", rules)
}

async fn info(network: &LocalNetwork, name: &str) -> Option<ChannelInfo> {
    let node = node_named(network, name);
    let url = format!("https://{}/participation/v1/channels/supply", node.extra);
    let client = http(network, &node, Some(user_tls(network, ORDERING, "admin")));
    serde_json::from_str(&client.get(&url).await.ok()?.text()).ok()
}

async fn reaches(network: &LocalNetwork, name: &str, height: u64) {
    let has = async || info(network, name).await.is_some_and(|info| info.height >= height);
    eventually(&format!("{name} has {height} blocks"), has).await;
}

async fn peers_reach(network: &LocalNetwork, height: u64) {
    let have = async || network.settled().await.unwrap().0 == height;
    eventually(&format!("the peers have {height} blocks"), have).await;
}

fn transaction(network: &LocalNetwork) -> Envelope {
    let envelope = EnvelopeSpec {
        header_type: HeaderType::EndorserTransaction,
        channel_id: Some(network.channel().unwrap()),
        data: Bytes::from_static(b"content"),
        timestamp: now(),
        nonce: nonce(),
        tls_cert_hash: Bytes::new(),
    };
    envelope.sign(&user(network, "org1", "user1")).unwrap()
}

/// Has an orderer add a block to its ledger; returns the new height.
async fn order(network: &LocalNetwork, name: &str) -> u64 {
    let height = info(network, name).await.unwrap().height + 1;
    let envelope = transaction(network);
    let orderer = orderer(network, name);
    eventually("its acceptance", async || orderer.broadcast(envelope.clone()).await.is_ok()).await;
    reaches(network, name, height).await;
    height
}

/// The participation API, the metrics and the health check all say why, and the ledger is as it was.
async fn has_stopped(network: &LocalNetwork, height: u64) {
    let says = |info: ChannelInfo| {
        let has_reason = info.failure.is_some_and(|failure| failure.contains(REASON));
        has_reason && info.status == "failed" && info.height == height
    };
    eventually("the status", async || info(network, LOSER).await.is_some_and(says)).await;
    eventually("the metric", || is_channel(network, LOSER, "failed")).await;
    let node = node_named(network, LOSER);
    let (client, url) = (http(network, &node, None), format!("http://{}/healthz", node.operations));
    eventually("the health", async || client.get(&url).await.unwrap().text().contains(REASON))
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_loser_of_a_deep_fork_stops_with_evidence() {
    let links = Links::start(&manifest()).await;
    let network = &links.network;
    reaches(network, LOSER, 1).await;
    let shared = order(network, LOSER).await;
    for name in ORDERERS {
        reaches(network, name, shared).await;
    }
    links.cut_off(LOSER);
    // A miner rests behind its confirmations, so two blocks in a row outweigh one.
    let (lost, _) = tokio::join!(order(network, LOSER), async {
        order(network, "orderer0").await;
        order(network, "orderer0").await
    });
    links.heal();
    has_stopped(network, lost).await;
    let node = node_named(network, LOSER);
    assert!(node.log().contains("the headers of both branches"));

    network.kill(LOSER).await.unwrap();
    links.start_again(LOSER);
    has_stopped(network, lost).await;
    let height = order(network, "orderer1").await;
    // A retry would serve the lost branch for a moment.
    let log = node.log();
    let failures = Vec::from_iter(log.lines().filter(|line| line.contains("a channel has failed")));
    assert!(
        !failures.is_empty() && failures.iter().all(|line| line.contains("again=false")),
        "{log}"
    );

    network.kill(LOSER).await.unwrap();
    std::fs::remove_dir_all(node.folder.join("data")).unwrap();
    links.start_again(LOSER);
    network.up().await.unwrap();
    reaches(network, LOSER, height).await;
    let header = async |name| {
        let (channel, at) = (network.channel().unwrap(), Position::Block(lost - 1));
        orderer(network, name).block(&channel, at).await.unwrap().header
    };
    assert_eq!(header(LOSER).await, header("orderer0").await);
}

fn copy(from: &Path, to: &Path) {
    let copied = std::process::Command::new("cp").arg("-a").arg(from).arg(to).status();
    assert!(copied.unwrap().success());
}

#[tokio::test(flavor = "multi_thread")]
async fn an_old_copy_of_the_orderer_orders_nothing_until_it_has_the_blocks_of_its_peers() {
    let (without_contract, _) = SOLO.rsplit_once("---").unwrap();
    let network = LocalNetwork::start(without_contract).await.unwrap();
    let orderer0 = node_named(&network, "orderer0");
    let (data, old_copy) = (orderer0.folder.join("data"), orderer0.folder.join("old"));
    network.kill("orderer0").await.unwrap();
    copy(&data, &old_copy);
    network.up().await.unwrap();
    let height = order(&network, "orderer0").await;
    peers_reach(&network, height).await;

    network.kill("orderer0").await.unwrap();
    std::fs::remove_dir_all(&data).unwrap();
    std::fs::rename(&old_copy, &data).unwrap();
    network.start_at("orderer0", orderer0.grpc.parse().unwrap()).unwrap();
    let is_outdated = |info: ChannelInfo| info.doubt.as_deref() == Some("outdated");
    eventually("its doubt", async || info(&network, "orderer0").await.is_some_and(is_outdated))
        .await;
    assert!(orderer(&network, "orderer0").broadcast(transaction(&network)).await.is_err());
    let status = network.weft(&["status"]).unwrap();
    let text = String::from_utf8(status.stdout).unwrap();
    assert!(!status.status.success() && text.contains("is an old copy"), "{text}");

    network.up().await.unwrap();
    assert_eq!(order(&network, "orderer0").await, height + 1);
    peers_reach(&network, height + 1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn peers_that_an_old_copy_of_the_orderer_leaves_behind_stop_endorsing() {
    let (without_contract, _) = SOLO.rsplit_once("---").unwrap();
    let network = LocalNetwork::start(without_contract).await.unwrap();
    let channel = network.channel().unwrap();
    let orderer0 = node_named(&network, "orderer0");
    let data = orderer0.folder.join("data");
    let old_copy = orderer0.folder.join("old");
    let backup = orderer0.folder.join("backup");
    let peer_address = node_named(&network, "peer0.org1").grpc.parse().unwrap();
    let common = order(&network, "orderer0").await;
    // Like a copy that release 0.2.0 has written, this one names no peer.
    let nodes = network.nodes().unwrap();
    let own = node_ref(nodes.iter().find(|node| node.name == "orderer0").unwrap());
    let administered = access(&network, &nodes, &[ORDERING]).node(&own).unwrap();
    administered.command(&channel, Command::Peers(&[])).await.unwrap();
    network.kill("orderer0").await.unwrap();
    copy(&data, &old_copy);
    copy(&data, &backup);
    network.up().await.unwrap();
    order(&network, "orderer0").await;
    let height = order(&network, "orderer0").await;
    network.up().await.unwrap();

    network.kill("orderer0").await.unwrap();
    std::fs::remove_dir_all(&data).unwrap();
    std::fs::rename(&old_copy, &data).unwrap();
    network.start_at("orderer0", orderer0.grpc.parse().unwrap()).unwrap();
    reaches(&network, "orderer0", common).await;
    assert!(order(&network, "orderer0").await < height, "the orderer stays shorter");
    let gauge = "ledger_forked{channel=\"supply\"}";
    eventually("the metric", || async { metric(&network, "peer0.org1", gauge).await == Some(1.0) })
        .await;

    let peer = network.peer(0, 0).unwrap();
    let refusal = peer.call(Some(&channel), "asset", "Get", Bytes::new()).await.unwrap_err();
    assert!(refusal.to_string().contains("the ledger has forked"), "{refusal}");
    let mut blocks = peer.blocks(&channel, Position::Block(height - 1)).await.unwrap();
    assert_eq!(blocks.next().await.unwrap().header.unwrap().number, height - 1);

    let differ = format!("differ from block {common} on");
    let status = String::from_utf8(network.weft(&["status"]).unwrap().stdout).unwrap();
    assert!(status.contains("the ledger has forked") && status.contains(&differ), "{status}");
    let failure = network.up().await.unwrap_err().to_string();
    assert!(failure.contains(&differ), "{failure}");

    // The owner of the orderer and of org1 sees it at the anchor peer of org2.
    let owner = access(&network, &nodes, &[ORDERING, "org1"]);
    let (partner, own): (Vec<_>, Vec<_>) =
        nodes.iter().map(node_ref).partition(|node| node.organization == "org2");
    let fork = find_fork(&owner, &own, &channel).await.unwrap();
    let expected = format!("orderer0 and {} {differ}", partner[0].endpoint);
    assert!(fork.message.contains(&expected), "{fork:?}");

    // The runbook: the orderer is restored with the blocks of the peers, which remember the fork.
    network.down().await.unwrap();
    network.start_at("peer0.org1", peer_address).unwrap();
    eventually("the stored fork", || async {
        metric(&network, "peer0.org1", gauge).await == Some(1.0)
    })
    .await;
    std::fs::remove_dir_all(&data).unwrap();
    std::fs::rename(&backup, &data).unwrap();
    // Only the copy of a shared channel takes later blocks.
    std::fs::write(data.join("SHARED"), "supply\n").unwrap();
    let manifest = network.dir().with_file_name("manifest.yaml").display().to_string();
    let up = ["up", "--detach", "-f", &manifest, "--accept-loss-at", "unknown.supply"];
    let restored = network.weft(&up).unwrap();
    assert!(restored.status.success(), "{}", String::from_utf8_lossy(&restored.stderr));
    eventually("the end of the fork", || async {
        metric(&network, "peer0.org1", gauge).await == Some(0.0)
    })
    .await;
    assert_eq!(order(&network, "orderer0").await, height + 1);
}
