//! How a network's nodes dial each other: at their Services, whatever they announce. Many load
//! balancers cannot be reached from within their own cluster.
//!
//! A template for a group's addresses becomes one override for any number of nodes, so the group grows
//! without a change of the others' settings.

use weft_model::NodeKind;
use weft_model::addresses;
use weft_settings::AddressOverride;

use crate::names::{port, service_host};
use crate::resources::hash;
use crate::topology::Node;

/// Gives a node the shortcuts to the network's nodes that it dials. They precede the user's overrides.
pub fn connect(node: &mut Node, orderers: &[Node], peers: &[Node]) {
    let peers: &[Node] = if node.kind == NodeKind::Peer { peers } else { &[] };
    let dialled: Vec<&Node> = orderers.iter().chain(peers).collect();
    let mut overrides = to(&dialled);
    overrides.append(&mut node.overrides);
    node.overrides = overrides;
    node.shortcuts_hash = fingerprint(orderers);
}

/// Hash of the shortcuts to these orderers; `None` if they need none.
pub fn fingerprint(orderers: &[Node]) -> Option<String> {
    let dialled: Vec<&Node> = orderers.iter().collect();
    let overrides = to(&dialled);
    let texts =
        overrides.iter().flat_map(|shortcut| [shortcut.from.as_str(), shortcut.to.as_str()]);
    (!overrides.is_empty()).then(|| hash::texts(texts))
}

fn to(nodes: &[&Node]) -> Vec<AddressOverride> {
    let patterns = nodes.iter().copied().filter(|node| node.index == 0).filter_map(of_group);
    let each: Vec<_> = nodes.iter().map(|node| (node.direct(), &node.addresses)).collect();
    addresses::shortcuts(&each, patterns.collect())
}

fn of_group(node: &Node) -> Option<AddressOverride> {
    let name = format!("{}-{}", node.group.service(), AddressOverride::NUMBER);
    let direct = format!("{}:{}", service_host(&name, &node.namespace), port::grpc(node.kind));
    addresses::pattern(node.spec.address.as_deref()?, &name, direct)
}

#[cfg(test)]
mod tests {
    use weft_model::manifest::Manifest;
    use weft_settings::{OrdererSettings, PeerSettings, Settings as _};

    use super::*;

    /// The orderers and the one peer of a network, by the number and the `node` of the orderers.
    fn network(replicas: u32, node: &str) -> (Vec<Node>, Node) {
        let text = format!(
            "apiVersion: weft.dev/v1alpha1\nkind: LedgerNetwork\nmetadata: {{name: net}}\n\
             spec: {{ordering: {{replicas: {replicas}, node: {node}}}}}\n---\n\
             apiVersion: weft.dev/v1alpha1\nkind: Organization\nmetadata: {{name: org1}}\n\
             spec: {{networkRef: net, mspId: A}}\n"
        );
        let network = weft_model::validate(&Manifest::parse(&text).unwrap()).unwrap().remove(0);
        let orderers = (0..replicas).map(|index| Node::orderer(&network, "ns", index)).collect();
        (orderers, Node::peer("net", &network.organizations[0], "ns", 0))
    }

    fn connected(node: &Node, orderers: &[Node]) -> Node {
        let mut node = node.clone();
        connect(&mut node, orderers, &[]);
        node
    }

    #[test]
    fn nodes_announce_their_addresses_and_dial_the_services() {
        for (node, host, port) in [
            ("{address: '{name}.example.com:443'}", "net-orderer-1.example.com", 443),
            ("{address: '192.0.2.1:3005{index}'}", "192.0.2.1", 30051),
            ("{address: 'o{index}.example.com:705{index}'}", "o1.example.com", 7051),
            ("{addressByIndex: ['a.example.com:1', '[fd00::1]:2']}", "fd00::1", 2),
        ] {
            let (orderers, peer) = network(2, node);
            let second = connected(&orderers[1], &orderers);
            assert_eq!(second.endpoint(), weft_config::Endpoint::new(host, port));
            let [_, tls] = second.leaves();
            assert!(tls.hosts.contains(&host.to_owned()) && tls.hosts.contains(&second.host()));
            let own =
                OrdererSettings::load(&second.settings().unwrap(), std::iter::empty()).unwrap();
            assert_eq!(own.external_address, second.address());
            let peer = connected(&peer, &orderers).settings().unwrap();
            let peer = PeerSettings::load(&peer, std::iter::empty()).unwrap();
            for overrides in [own.address_overrides, peer.address_overrides] {
                let way = AddressOverride::way(&overrides, host, port).unwrap();
                assert_eq!(way.address, "net-orderer-1.ns.svc:7050", "{node}");
                assert_eq!(way.server_name, second.host());
            }
        }
    }

    #[test]
    fn a_partner_with_the_same_names_is_dialled_where_it_announces() {
        let (orderers, _) = network(3, "{address: '{name}.example.com:443'}");
        let overrides = connected(&orderers[0], &orderers).overrides;
        assert_eq!(AddressOverride::way(&overrides, "net-orderer-0.b.example.com", 443), None);
    }

    #[test]
    fn a_group_with_a_template_grows_without_a_restart() {
        for node in ["{address: '{name}.example.com:443'}", "{address: '192.0.2.1:3005{index}'}"] {
            let [before, after] = [3, 5].map(|replicas| {
                let (orderers, peer) = network(replicas, node);
                let nodes = [&orderers[0], &peer].map(|node| connected(node, &orderers));
                nodes.map(|node| (node.settings().unwrap(), node.shortcuts_hash))
            });
            assert_eq!(before, after);
        }
    }

    #[test]
    fn a_former_address_still_leads_to_its_node() {
        let (mut orderers, peer) = network(1, "{}");
        assert_eq!(connected(&peer, &orderers), peer, "nothing changes without an address");
        orderers[0].addresses.remember("old.example.com:443");
        let peer = connected(&peer, &orderers);
        let way = AddressOverride::way(&peer.overrides, "old.example.com", 443).unwrap();
        assert_eq!(way.address, orderers[0].address());
        assert!(peer.shortcuts_hash.is_some());
    }
}
