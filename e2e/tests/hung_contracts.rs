//! A contract's program that stays connected and stops answering.

use rustix::process::Signal;
use serde_json::Value;
use weft_e2e::{LocalNetwork, http_client};

use crate::support::eventually;

const MANIFEST: &str = "
apiVersion: weft.dev/v1alpha1
kind: LedgerNetwork
metadata: {name: hangs}
spec: {ordering: {consensus: Solo, replicas: 1}}
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata: {name: org1}
spec:
  networkRef: hangs
  mspId: Org1MSP
  users: [{name: user1}]
  peers: {node: {config: {chaincode.executeTimeout: 1s}}}
---
apiVersion: weft.dev/v1alpha1
kind: Channel
metadata: {name: supply}
spec: {networkRef: hangs, organizations: [org1]}
---
apiVersion: weft.dev/v1alpha1
kind: Chaincode
metadata: {name: asset}
spec: {channelRef: supply, version: '1', command: [asset-contract]}
";
const PROGRAM: &str = "chaincode/supply.asset/org1";

fn answers(network: &LocalNetwork) -> bool {
    network.weft(&["query", "Add", "key", "0"]).unwrap().status.success()
}

/// Stops the program, and makes the call by which its peer notices that.
async fn hang(network: &LocalNetwork) {
    eventually("an answer", async || answers(network)).await;
    network.signal(PROGRAM, Signal::STOP).unwrap();
    assert!(!answers(network));
}

fn contract_status(network: &LocalNetwork) -> Value {
    let output = network.weft(&["status", "-o", "json"]).unwrap();
    let status: Value = serde_json::from_slice(&output.stdout).unwrap();
    status["chaincodes"][0].clone()
}

#[tokio::test(flavor = "multi_thread")]
async fn status_and_health_show_it_and_up_restarts_it() {
    let network = LocalNetwork::start(MANIFEST).await.unwrap();
    let peer = network.nodes().unwrap().into_iter().find(|node| node.name == "peer0.org1").unwrap();
    hang(&network).await;
    eventually("the report", async || contract_status(&network)["state"] == "unresponsive").await;
    let status = contract_status(&network);
    assert_eq!(status["stoppedAt"]["peer0.org1"], "it does not answer");
    let url = format!("http://{}/healthz", peer.operations_address());
    let health = http_client().unwrap().get(url).send().await.unwrap().text().await.unwrap();
    let component = format!("chaincode/{}", status["packageId"].as_str().unwrap());
    assert!(health.contains(&component), "{health}");

    network.up().await.unwrap();
    assert_eq!(contract_status(&network)["state"], "running");
    eventually("an answer", async || answers(&network)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_supervisor_restarts_it() {
    let network = LocalNetwork::start(MANIFEST).await.unwrap();
    let manifest = network.dir().with_file_name("manifest.yaml");
    let up = network.weft(&["up", "--detach", "-f", manifest.to_str().unwrap()]).unwrap();
    assert!(up.status.success(), "{up:?}");
    let first = network.pid(PROGRAM).unwrap();
    hang(&network).await;
    eventually("a restart", async || network.pid(PROGRAM).is_ok_and(|pid| pid != first)).await;
    eventually("an answer", async || answers(&network)).await;
    network.down().await.unwrap();
}
