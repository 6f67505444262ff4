//! Peers in a cluster join by snapshots, under load.

use serde_json::json;
use weft_e2e::cluster::fixture::{CHANNEL, READY, SMALL};
use weft_e2e::cluster::load::ClusterLoad;
use weft_e2e::cluster::{Fixture, Namespace};
use weft_types::ChannelId;

const SECOND: &str = "apiVersion: weft.dev/v1alpha1
kind: Organization
metadata: {name: org2}
spec:
  networkRef: small
  mspId: Org2MSP
  users: [{name: user1}]
  peers: {join: {from: Snapshot, policy: \"OR('Org1MSP.peer')\"}}
";

async fn joins_by_a_snapshot(namespace: &Namespace, org: &str, index: u32) {
    let channel = ChannelId::new(CHANNEL).unwrap();
    let joined = async || {
        let Ok(peer) = namespace.peer(org, index).await else { return Ok(None) };
        Ok(peer.chain_info(&channel).await.ok())
    };
    let info = namespace.until("the peer to join", joined).await.unwrap();
    assert!(info.bootstrapping_snapshot_info.is_some(), "{info:?}");
    namespace.wait_all_ready(READY).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn a_new_peer_and_a_new_member_join_by_snapshots() {
    let Fixture { namespace, .. } = Fixture::own("snapshots", SMALL).await.unwrap();
    let load = ClusterLoad::start(&namespace, &["org1"], CHANNEL).await.unwrap();
    load.progress(10).await.unwrap();

    let more_peers = json!({"spec": {"peers": {"replicas": 2, "join": {"from": "Snapshot"}}}});
    namespace.patch("Organization", "org1", more_peers).await.unwrap();
    joins_by_a_snapshot(&namespace, "org1", 1).await;

    namespace.apply(SECOND).await.unwrap();
    let members = json!({"spec": {"organizations": ["org1", "org2"]}});
    namespace.patch("Channel", CHANNEL, members).await.unwrap();
    joins_by_a_snapshot(&namespace, "org2", 0).await;

    load.progress(10).await.unwrap();
    let created =
        namespace.shell().unwrap().run("kubectl weft snapshot create --org org1 --peer 1").unwrap();
    assert!(created.contains("is written"), "{created}");
    load.finish(&[("org1", 0), ("org1", 1), ("org2", 0)]).await.unwrap();
}
