//! The names, ports and settings of nodes.

use weft_model::manifest::Manifest;
use weft_settings::Settings as _;

use super::*;

fn example() -> (Vec<Node>, Layout) {
    let manifest = Manifest::parse(include_str!("../../../../../examples/basic.yaml")).unwrap();
    let network = weft_model::validate(&manifest).unwrap().remove(0);
    let layout = Layout::new(PathBuf::from("/net"));
    let nodes = nodes(&network, &layout, &mut State::default()).unwrap();
    (nodes, layout)
}

#[test]
fn the_example_has_three_orderers_and_two_peers() {
    let (nodes, _) = example();
    let names: Vec<_> = nodes.iter().map(|node| node.name.as_str()).collect();
    assert_eq!(names, ["orderer0", "orderer1", "orderer2", "peer0.org1", "peer0.org2"]);
    assert_eq!(nodes[3].leaves()[1].hosts, ["localhost", "peer0.org1", "127.0.0.1"]);
}

#[test]
fn settings_are_what_the_node_reads() {
    let (nodes, _) = example();
    let orderer = nodes[0].settings().unwrap();
    let orderer = OrdererSettings::load(&orderer, std::iter::empty()).unwrap();
    assert_eq!(orderer.external_address, nodes[0].address());
    let peer = nodes[3].settings().unwrap();
    let peer = PeerSettings::load(&peer, std::iter::empty()).unwrap();
    assert_eq!(peer.external_address, nodes[3].address());
    assert_eq!(peer.msp.id, "Org1MSP");
}

#[test]
fn an_override_reaches_the_settings_and_a_bad_one_is_named() {
    let (mut nodes, _) = example();
    nodes[3].overrides.insert("limits.maxConnections".to_owned(), "7".to_owned());
    let yaml = nodes[3].settings().unwrap();
    assert_eq!(PeerSettings::load(&yaml, std::iter::empty()).unwrap().limits.max_connections, 7);
    nodes[3].overrides.insert("limits.maxConnections".to_owned(), "many".to_owned());
    let error = nodes[3].settings().unwrap_err().to_string();
    assert!(error.contains("limits.maxConnections"), "{error}");
    nodes[3].overrides.clear();
    nodes[3].overrides.insert("limits.connections".to_owned(), "7".to_owned());
    let error = nodes[3].settings().unwrap_err().to_string();
    assert!(error.contains("no setting \"limits.connections\""), "{error}");
}

/// The nodes of two organizations with two peers each, by a setting of the first one's.
fn with_ports(state: &mut State, listen: &str, contracts: &str) -> Result<Vec<Node>, StateError> {
    let text = include_str!("../../../../../examples/basic.yaml");
    let node = format!(
        "{{hosts: [peer0.org1.example.com], config: {{listen: {listen:?}, chaincode.listen: {contracts:?}}}}}"
    );
    let peers = format!("mspId: Org1MSP\n  peers: {{replicas: 2, node: {node}}}");
    let manifest = Manifest::parse(&text.replacen("mspId: Org1MSP", &peers, 1)).unwrap();
    let network = weft_model::validate(&manifest).unwrap().remove(0);
    nodes(&network, &Layout::new(PathBuf::from("/net")), state)
}

#[test]
fn ports_and_hosts_are_those_of_the_manifest() {
    let mut state = State::default();
    let nodes = with_ports(&mut state, "0.0.0.0:7051", "127.0.0.1:0").unwrap();
    let peers: Vec<_> = nodes.iter().filter(|node| node.organization == "org1").collect();
    assert_eq!(peers.iter().map(|node| node.grpc).collect::<Vec<_>>(), [7051, 7052]);
    assert!(peers[1].leaves()[1].hosts.contains(&"peer0.org1.example.com".to_owned()));
    let settings = PeerSettings::load(&peers[1].settings().unwrap(), std::iter::empty());
    let settings = settings.unwrap();
    assert_eq!(settings.listen, "0.0.0.0:7052");
    assert_eq!(settings.external_address, "localhost:7052");
    assert_ne!(settings.chaincode.listen, "127.0.0.1:0");

    let error = with_ports(&mut state, "0.0.0.0:7051", "127.0.0.1:7052").unwrap_err();
    let expected = "port 7052 is wanted for peer0.org1 (contracts) and for peer1.org1 (clients)";
    assert!(error.to_string().starts_with(expected), "{error}");
}

#[test]
fn an_orderer_that_channels_name_keeps_its_port() {
    let manifest = Manifest::parse(include_str!("../../../../../examples/basic.yaml")).unwrap();
    let mut network = weft_model::validate(&manifest).unwrap().remove(0);
    let layout = Layout::new(PathBuf::from("/net"));
    let mut state = State::default();
    nodes(&network, &layout, &mut state).unwrap();
    let listen = ("listen".to_owned(), "127.0.0.1:7050".to_owned());
    network.ordering.node.config.extend([listen]);
    let found = nodes(&network, &layout, &mut state).unwrap();
    assert_eq!(found[0].grpc, 7050, "no channel names it yet");
    state.channels.insert("supply".to_owned(), crate::directory::state::ChannelRecord::default());
    nodes(&network, &layout, &mut state).unwrap();
    network.ordering.node.config.insert("listen".to_owned(), "127.0.0.1:8050".to_owned());
    let error = nodes(&network, &layout, &mut state).unwrap_err();
    assert!(matches!(error, StateError::PortFixed { found: 7050, wanted: 8050, .. }), "{error}");
    network.ordering.node.config.insert("listen".to_owned(), "127.0.0.2:7050".to_owned());
    state.ports.insert("orderer0/grpc".to_owned(), 7050);
    let error = nodes(&network, &layout, &mut state).unwrap_err();
    assert!(error.to_string().contains("at localhost: it cannot move to 127.0.0.2"), "{error}");
}
