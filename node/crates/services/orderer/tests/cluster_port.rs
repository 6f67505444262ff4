//! Orderers whose channels name another port and certificate for consenters than clients use.

use std::path::Path;

use weft_client::{ConnectionSpec, Participation};
use weft_config::consensus::Consensus;
use weft_config::{Endpoint, genesis};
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

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn consenters_call_with_the_client_certificates_of_their_channel() {
    let dir = tempfile::tempdir().unwrap();
    let network = network(2);
    let mut profile = network.profile("supply");
    let Consensus::Raft(raft) = &mut profile.orderer.consensus else { panic!("not Raft") };
    let mut nodes = Vec::new();
    for (orderer, listed) in network.orderers.iter().zip(&mut raft.consenters) {
        let caller = network.orderer_org.tls(&format!("{}-caller", orderer.name), &[]);
        listed.client_tls_cert = caller.cert_pem();
        let mut node = Node::new(&network, orderer);
        let mut settings = node.settings();
        settings.cluster.client_tls = written(dir.path(), &orderer.name, &caller);
        node.start_with(&network, settings).await;
        nodes.push(node);
    }
    let genesis = genesis::block(&profile).unwrap();
    for node in &nodes {
        node.admin(&network).join(&genesis).await.unwrap();
    }
    leader(&nodes).await;
    let client = &network.org(1).client;
    broadcast(&nodes[0].client(client), &transaction(client, "one")).await;
    eventually("both have it", || nodes.iter().all(|node| transactions(node).len() == 1)).await;
    for node in &mut nodes {
        node.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn administrators_are_shown_the_certificate_of_their_port() {
    let dir = tempfile::tempdir().unwrap();
    let network = network(1);
    let mut node = Node::new(&network, &network.orderers[0]);
    let mut settings = node.settings();
    let shown = network.orderer_org.tls("for-admins", &["admin.example.com"]);
    settings.participation.tls = written(dir.path(), "admin", &shown);
    node.start_with(&network, settings).await;
    let spec = ConnectionSpec {
        address: node.participation.clone().unwrap(),
        server_name: Some("admin.example.com".to_owned()),
        ..node.spec(Some(tls_identity(&network.orderer_org.tls("admin", &[]))))
    };
    assert_eq!(Participation::new(&spec).unwrap().channels().await.unwrap(), [""; 0]);
    node.stop().await;
}
