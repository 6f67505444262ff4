//! Orderers whose channels name another port and certificate for consenters than clients use.

use std::path::Path;

use weft_config::Endpoint;
use weft_settings::KeyPair;
use weft_testkit::free_port;
use weft_testkit::network::{Network, OrdererNode};
use weft_testkit::org::TlsIdentity;

use crate::support::*;

fn written(dir: &Path, name: &str, tls: &TlsIdentity) -> KeyPair {
    let pair =
        KeyPair { cert: dir.join(format!("{name}.crt")), key: dir.join(format!("{name}.key")) };
    std::fs::write(&pair.cert, tls.cert_pem()).unwrap();
    std::fs::write(&pair.key, tls.key_pem().as_bytes()).unwrap();
    pair
}

async fn start_apart(network: &Network, consenter: &OrdererNode, dir: &Path) -> Node {
    let for_clients = OrdererNode {
        endpoint: Endpoint::new("127.0.0.1", free_port()),
        tls: network.orderer_org.tls("for-clients", &[]),
        ..consenter.clone()
    };
    let mut node = Node::new(network, &for_clients);
    let mut settings = node.settings();
    settings.cluster.listen = consenter.endpoint.to_string();
    settings.cluster.server_tls = written(dir, &consenter.name, &consenter.tls);
    node.start_with(network, settings).await;
    node
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn consenters_agree_at_their_own_ports_and_a_late_one_catches_up() {
    let dir = tempfile::tempdir().unwrap();
    let network = network(3);
    let genesis = network.genesis("supply");
    let client = &network.org(1).client;
    let mut nodes = Vec::new();
    for consenter in &network.orderers {
        let node = start_apart(&network, consenter, dir.path()).await;
        node.admin(&network).join(&genesis).await.unwrap();
        nodes.push(node);
        if nodes.len() > 1 {
            leader(&nodes).await;
            broadcast(&nodes[0].client(client), &transaction(client, &consenter.name)).await;
        }
    }
    eventually("all have both", || nodes.iter().all(|node| transactions(node).len() == 2)).await;
    for node in &mut nodes {
        node.stop().await;
    }
}
