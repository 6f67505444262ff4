//! Peers in a cluster take their blocks from a leader.

use serde_json::json;
use weft_e2e::cluster::fixture::{CHANNEL, READY, SMALL};
use weft_e2e::cluster::load::ClusterLoad;
use weft_e2e::cluster::{Fixture, Namespace};

async fn one_sends_blocks(namespace: &Namespace, peers: &[&str]) {
    let has_sent = async || {
        for peer in peers {
            if namespace
                .node_metrics(peer)
                .await
                .is_ok_and(|text| text.contains("deliver_blocks_sent{"))
            {
                return Ok(Some(()));
            }
        }
        Ok(None)
    };
    namespace.until("a leader to send blocks", has_sent).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn a_static_leader_and_then_an_elected_one_pass_blocks_on() {
    let manifest =
        SMALL.replace("  users:", "  peers: {replicas: 2, blockSource: StaticLeader}\n  users:");
    let Fixture { namespace, .. } = Fixture::own("leaders", &manifest).await.unwrap();
    let load = ClusterLoad::start(&namespace, &["org1"], CHANNEL).await.unwrap();
    one_sends_blocks(&namespace, &["org1-peer-0"]).await;

    let elected = json!({"spec": {"peers": {"blockSource": "ElectedLeader"}}});
    namespace.patch("Organization", "org1", elected).await.unwrap();
    namespace.wait_all_ready(READY).await.unwrap();
    one_sends_blocks(&namespace, &["org1-peer-0", "org1-peer-1"]).await;
    load.progress(10).await.unwrap();
    load.finish(&[("org1", 0), ("org1", 1)]).await.unwrap();
}
