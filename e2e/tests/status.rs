//! `weft status` about channels that have failed on nodes that run.

use serde_json::Value;
use weft_e2e::LocalNetwork;

use crate::support::{eventually, node_named};

const SOLO: &str = include_str!("../../examples/solo-network.yaml");

fn status(network: &LocalNetwork, form: &str) -> String {
    let output = network.weft(&["status", "-o", form]).unwrap();
    String::from_utf8(output.stdout).unwrap()
}

fn node_status(network: &LocalNetwork, name: &str) -> Value {
    let all: Value = serde_json::from_str(&status(network, "json")).unwrap();
    all["nodes"].as_array().unwrap().iter().find(|node| node["name"] == name).unwrap().clone()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failed_channel_is_shown_with_its_reason() {
    let network = LocalNetwork::start(SOLO).await.unwrap();
    assert!(!status(&network, "text").contains("failed"));
    network.down().await.unwrap();
    for name in ["orderer0", "peer0.org1"] {
        let node = node_named(&network, name);
        std::fs::write(node.folder.join("data/channels/supply/CURRENT"), "damaged").unwrap();
        network.start_at(name, node.grpc.parse().unwrap()).unwrap();
        let has_failed = async || node_status(&network, name)["failedChannels"].is_object();
        eventually("the failure", has_failed).await;

        let shown = node_status(&network, name);
        let reason = shown["failedChannels"]["supply"].as_str().unwrap();
        assert!(reason.contains("CURRENT"), "{reason}");
        assert_eq!(shown["state"], "running");
        let text = status(&network, "text");
        let mut below = text.lines().skip_while(|line| !line.starts_with(name));
        assert_eq!(below.next().unwrap().split_whitespace().nth(1), Some("degraded"));
        assert_eq!(below.next().unwrap().trim(), format!("channel supply failed: {reason}"));
    }
}
