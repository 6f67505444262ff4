//! An organization with one peer that has the whole chain and one that joined by a snapshot: what the
//! second lacks is reported, is never the only copy, and does not reach clients.

use std::net::SocketAddr;
use std::pin::pin;

use futures::TryStreamExt;
use weft_client::Call;
use weft_converge::NodeRef;
use weft_converge::holdings::{check_deletion, source};
use weft_e2e::LocalNetwork;
use weft_protos::orderer::{SeekPosition, SeekSpecified, seek_position};

use crate::ledger_converge::{access, node_ref};
use crate::snapshots::{answer, manifest};
use crate::support::eventually;

const WHOLE: &str = "peer0.org1";
const LATE: &str = "peer1.org1";

/// The network, and the id of a transaction before the snapshot.
async fn with_late_peer() -> (LocalNetwork, String) {
    let network = LocalNetwork::start(&manifest(&["{join: {from: Snapshot}}"])).await.unwrap();
    let call = Call::new("asset", "CreateAsset", ["asset7", "red", "10", "ada", "700"]);
    let created = network.gateway(0).unwrap().submit(call).await.unwrap();
    network.apply(&manifest(&["{replicas: 2, join: {from: Snapshot}}"])).await.unwrap();
    (network, created.tx_id.to_string())
}

#[tokio::test(flavor = "multi_thread")]
async fn the_whole_peer_is_copied_and_not_deleted() {
    let (network, _) = with_late_peer().await;
    let lacks = |name: &str| {
        let status = answer(&network, &["status"]);
        let node = status["nodes"].as_array().unwrap().iter().find(|node| node["name"] == name);
        node.unwrap()["lacks"]["supply"].as_str().unwrap_or_default().to_owned()
    };
    eventually("the late peer's lack", || async { lacks(LATE).starts_with("blocks 0 to ") }).await;
    eventually("a whole peer", || async { lacks(WHOLE).is_empty() }).await;

    let nodes = network.nodes().unwrap();
    let access = access(&network, &nodes, &["org1"]);
    let peers: [NodeRef; 2] =
        [WHOLE, LATE].map(|name| node_ref(nodes.iter().find(|node| node.name == name).unwrap()));
    let channels = ["supply".to_owned()];
    // Also after a backup of the late peer.
    eventually("a whole copy", || async {
        let found = source(&access, &peers, &channels, false, Some(LATE)).await;
        found.is_some_and(|found| found.node == WHOLE && found.shortfalls.is_empty())
    })
    .await;
    let alone = source(&access, &peers[1..], &channels, false, None).await.unwrap();
    assert!(alone.shortfalls[0].to_string().starts_with("peer1.org1 lacks blocks 0 to "));

    let refusal = check_deletion(&access, &peers[0], &peers[1..], &channels, false).await;
    assert_eq!(refusal.unwrap_err(), alone.shortfalls[0]);
    eventually("a ledger to spare", || async {
        check_deletion(&access, &peers[1], &peers[..1], &channels, false).await.is_ok()
    })
    .await;
}

/// What a command prints, on both streams.
fn printed(network: &LocalNetwork, args: &[&str]) -> String {
    let output = network.weft(args).unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8([output.stderr, output.stdout].concat()).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_loss_of_the_whole_peers_data_is_told_before_and_after_it_rejoins() {
    let (network, _) = with_late_peer().await;
    let transfer = Call::new("asset", "TransferAsset", ["asset7", "bob"]);
    network.gateway(0).unwrap().submit(transfer).await.unwrap();
    let file = network.dir().with_file_name("manifest.yaml").display().to_string();
    let gap = "no running peer of org1 has blocks 0 to ";
    assert!(!printed(&network, &["status"]).contains(gap));

    let whole = network.nodes().unwrap().into_iter().find(|node| node.name == WHOLE).unwrap();
    network.kill(WHOLE).await.unwrap();
    std::fs::remove_dir_all(whole.data_dir()).unwrap();
    network.start_at(WHOLE, SocketAddr::from(([127, 0, 0, 1], whole.grpc))).unwrap();
    eventually("the hint and the gap", || async {
        let status = printed(&network, &["status"]);
        status.contains("it has not joined channel supply: run `weft up`") && status.contains(gap)
    })
    .await;

    let plan = printed(&network, &["up", "--dry-run", "-f", file.as_str()]);
    assert!(plan.contains("peer0.org1: join channel supply\n") && plan.contains(gap), "{plan}");
    let run = printed(&network, &["up", "--detach", "-f", file.as_str()]);
    assert!(run.contains(&format!("note: {gap}")), "{run}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_late_peers_gateway_answers_for_the_whole_chain() {
    let (network, tx_id) = with_late_peer().await;
    let gateway = network.gateway_at(0, 1).unwrap();
    let history =
        async || gateway.evaluate(Call::new("asset", "GetAssetHistory", ["asset7"])).await;
    eventually("the history", || async { history().await.is_ok() }).await;
    // The gateway begins with either peer.
    for _ in 0..4 {
        assert!(String::from_utf8_lossy(&history().await.unwrap()).contains(&tx_id));
        let block = Call::new("qscc", "GetBlockByTxID", ["supply", tx_id.as_str()]);
        gateway.evaluate(block).await.unwrap();
    }
    let file = network.dir().join("proof.json").display().to_string();
    answer(&network, &["proof", "tx", &tx_id, "--peer", "1", "--out", &file]);

    gateway.submit(Call::new("asset", "TransferAsset", ["asset7", "bob"])).await.unwrap();
    let first = seek_position::Type::Specified(SeekSpecified { number: 0 });
    let events = gateway.chaincode_events("asset", Some(SeekPosition { r#type: Some(first) }));
    let mut events = pin!(events.await.unwrap());
    for expected in ["CreateAsset", "TransferAsset"] {
        assert_eq!(events.try_next().await.unwrap().unwrap().events[0].event_name, expected);
    }
}
