//! Nodes with public addresses.

use weft_model::manifest::Manifest;
use weft_settings::Settings as _;

use super::*;
use crate::directory::state::ChannelRecord;

/// The nodes of a network with this `ordering` and one peer.
fn with_ordering(state: &mut State, ordering: &str) -> Result<Vec<Node>, StateError> {
    let text = format!(
        "apiVersion: weft.dev/v1alpha1\nkind: LedgerNetwork\nmetadata: {{name: net}}\n\
         spec: {{ordering: {ordering}}}\n---\n\
         apiVersion: weft.dev/v1alpha1\nkind: Organization\nmetadata: {{name: org1}}\n\
         spec: {{networkRef: net, mspId: A}}\n"
    );
    let network = weft_model::validate(&Manifest::parse(&text).unwrap()).unwrap().remove(0);
    nodes(&network, &Layout::new(PathBuf::from("/net")), state)
}

fn dialled(node: &Node, host: &str, port: u16) -> Option<String> {
    AddressOverride::way(&node.shortcuts, host, port).map(|way| way.address)
}

#[test]
fn a_node_announces_its_address_and_listens_at_its_port_unless_a_setting_says_otherwise() {
    for (node, announced, listen, direct) in [
        ("address: 'a.example:705{index}'", "a.example:7051", "0.0.0.0:7051", "localhost:7051"),
        ("address: 'localhost:705{index}'", "localhost:7051", "127.0.0.1:7051", "localhost:7051"),
        (
            "address: '{name}.example:443', config: {listen: '127.0.0.1:8050'}",
            "orderer1.example:443",
            "127.0.0.1:8051",
            "localhost:8051",
        ),
    ] {
        let ordering = format!("{{replicas: 2, node: {{{node}}}}}");
        let all = with_ordering(&mut State::default(), &ordering).unwrap();
        let settings = OrdererSettings::load(&all[1].settings().unwrap(), std::iter::empty());
        let settings = settings.unwrap();
        assert_eq!([settings.external_address, settings.listen], [announced, listen]);
        assert_eq!(all[1].address(), direct);
        let Endpoint { host, port } = all[1].endpoint();
        assert!(all[1].leaves()[1].hosts.contains(&host));
        for caller in [&all[0], &all[2]] {
            assert_eq!(dialled(caller, &host, port).as_deref().unwrap_or(announced), direct);
        }
    }
}

#[test]
fn consenters_stay_reachable_under_the_addresses_that_channels_may_still_name() {
    let mut state = State::default();
    with_ordering(&mut state, "{replicas: 2, node: {addressByIndex: ['a:7050', 'a:7051']}}")
        .unwrap();
    state.channels.insert("supply".to_owned(), ChannelRecord::default());
    let all = with_ordering(&mut state, "{replicas: 1, node: {address: 'b:7050'}}").unwrap();
    for (host, port) in [("a", 7050), ("a", 7051), ("b", 7050)] {
        assert_eq!(dialled(&all[1], host, port), Some(format!("localhost:{port}")), "{host}");
    }
    let error = with_ordering(&mut state, "{replicas: 1, node: {address: 'b:443'}}").unwrap_err();
    assert!(matches!(error, StateError::PortFixed { found: 7050, wanted: 443, .. }), "{error}");
}
