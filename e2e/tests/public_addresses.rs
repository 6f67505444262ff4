//! A running network takes up public addresses that its own nodes cannot reach.

use std::collections::BTreeSet;

use weft_client::Call;
use weft_config::AnchorPeer;
use weft_e2e::LocalNetwork;
use weft_model::channel_config::consenters;

use crate::support::eventually;

/// The nodes listen at 127.0.0.1 alone, so nothing answers at the addresses of 127.0.0.9.
fn manifest(is_public: bool) -> String {
    let node = |ports: &str| match is_public {
        true => format!("{{address: '127.0.0.9:{ports}', config: {{listen: '127.0.0.1:0'}}}}"),
        false => "{}".to_owned(),
    };
    let member = |msp_id: &str, port: &str| {
        format!("networkRef: net, mspId: {msp_id}, peers: {{node: {}}}", node(port))
    };
    let objects = [
        (
            "LedgerNetwork",
            "net",
            format!("ordering: {{replicas: 2, node: {}}}", node("6105{index}")),
        ),
        ("Organization", "org1", member("Org1MSP", "61061")),
        ("Organization", "org2", member("Org2MSP", "61071")),
        ("Channel", "supply", "networkRef: net, organizations: [org1, org2]".to_owned()),
        (
            "Chaincode",
            "asset",
            "channelRef: supply, version: '1', command: [asset-contract]".to_owned(),
        ),
    ];
    let document = |(kind, name, spec): (&str, &str, String)| {
        let head = "---\napiVersion: weft.dev/v1alpha1";
        format!("{head}\nkind: {kind}\nmetadata: {{name: {name}}}\nspec: {{{spec}}}\n")
    };
    objects.map(document).concat()
}

#[tokio::test(flavor = "multi_thread")]
async fn configs_and_discovery_name_the_addresses_and_the_nodes_dial_each_other_directly() {
    let network = LocalNetwork::start(&manifest(false)).await.unwrap();
    network.apply(&manifest(true)).await.unwrap();

    // Both peers endorse, and both orderers are needed for a quorum.
    let gateway = network.gateway(0).unwrap();
    let put = || Call::new("asset", "Put", ["key", "value"]);
    eventually("a transaction commits", async || gateway.submit(put()).await.is_ok()).await;

    let channel = network.channel().unwrap();
    let peer = network.peer(0, 0).unwrap();
    let block = peer.config_block(&channel).await.unwrap();
    let bundle = weft_config::block::bundle_from_block(&block).unwrap();
    let orderers = ["127.0.0.9:61050", "127.0.0.9:61051"];
    assert_eq!(Vec::from_iter(consenters(&bundle).iter().map(ToString::to_string)), orderers);
    let endpoints = bundle.orderer_endpoints().into_iter().map(|(_, address)| address.to_string());
    assert_eq!(Vec::from_iter(endpoints), orderers);
    let members = bundle.application().unwrap().orgs.values();
    let anchors = members.flat_map(|member| &member.anchor_peers).map(AnchorPeer::address);
    assert_eq!(Vec::from_iter(anchors), ["127.0.0.9:61061", "127.0.0.9:61071"]);
    let discovered = peer.members(&channel).await.unwrap().into_iter();
    let discovered: BTreeSet<String> = discovered.map(|member| member.endpoint).collect();
    assert!(discovered.contains("127.0.0.9:61071"), "{discovered:?}");
}
