//! The public addresses of a network's nodes: usable, and distinct.

use std::collections::BTreeMap;
use std::net::IpAddr;

use rustls_pki_types::ServerName;
use weft_api::{LedgerNetworkSpec, NodeSpec, OrganizationSpec};
use weft_config::Endpoint;

use super::checker::Checker;
use super::nodes::merge;
use crate::addresses::text_of;
use crate::manifest::Object;
use crate::problem::{NETWORK, ORGANIZATION, ObjectId};

/// The nodes of one group.
struct Group<'a> {
    object: ObjectId,
    field: &'static str,
    /// Its `node`, without what it inherits.
    own: &'a NodeSpec,
    replicas: u32,
    /// What follows the object's name in the names of its nodes.
    kind: &'static str,
}

impl Checker {
    /// A problem is the group's even if it inherits the address: an invalid network would stop all groups.
    pub(super) fn addresses(
        &mut self,
        network: &Object<LedgerNetworkSpec>,
        members: &[&Object<OrganizationSpec>],
    ) {
        let mut groups = vec![Group {
            object: ObjectId::new(NETWORK, &network.name),
            field: "spec.ordering.node",
            own: &network.spec.ordering.node,
            replicas: network.spec.ordering.replicas,
            kind: "orderer",
        }];
        for member in members.iter().filter(|member| member.spec.external.is_none()) {
            groups.push(Group {
                object: ObjectId::new(ORGANIZATION, &member.name),
                field: "spec.peers.node",
                own: &member.spec.peers.node,
                replicas: member.spec.peers.replicas,
                kind: "peer",
            });
        }
        let mut holders = BTreeMap::new();
        for group in &groups {
            let spec = merge(&network.spec.node, group.own);
            if let Some((field, message)) = first_fault(group, &spec, &mut holders) {
                self.problem(&group.object, format!("{}.{field}", group.field), message);
            }
        }
    }
}

/// The field at fault, and what is wrong with it. `holders` has the addresses that are given so far.
fn first_fault(
    group: &Group<'_>,
    spec: &NodeSpec,
    holders: &mut BTreeMap<Endpoint, String>,
) -> Option<(String, String)> {
    if spec.address.is_none() && spec.address_by_index.is_empty() {
        return None;
    }
    if spec.config.contains_key("externalAddress") {
        let message = "is set by the node's address: remove it";
        return Some(("config[\"externalAddress\"]".to_owned(), message.to_owned()));
    }
    for index in 0..group.replicas {
        let node = format!("{} {index} of {}", group.kind, group.object.name);
        let name = format!("{}-{}-{index}", group.object.name, group.kind);
        let Some(text) = text_of(spec, &name, index) else {
            let message = format!("has no address for {node}: add one, or set address");
            return Some(("addressByIndex".to_owned(), message));
        };
        let field = match spec.address_by_index.get(index as usize) {
            Some(_) => format!("addressByIndex[{index}]"),
            None => "address".to_owned(),
        };
        let Some(address) = text.parse::<Endpoint>().ok().filter(can_be_dialled) else {
            let message = format!(
                "gives {node} the address {text:?}, which cannot be dialled: it needs a host name \
                 or an IP address, and a port from 1 to 65535"
            );
            return Some((field, message));
        };
        if let Some(holder) = holders.get(&address) {
            let message = format!(
                "gives {node} the address {address}, which {holder} has: use {{name}}, {{index}} or \
                 addressByIndex to tell them apart"
            );
            return Some((field, message));
        }
        holders.insert(address, node);
    }
    None
}

fn can_be_dialled(address: &Endpoint) -> bool {
    let host = address.host.as_str();
    let is_any = host.parse::<IpAddr>().is_ok_and(|address| address.is_unspecified());
    !is_any && !host.ends_with('.') && ServerName::try_from(host).is_ok()
}

#[cfg(test)]
mod tests {
    use crate::addresses::Addresses;
    use crate::manifest::{Manifest, Reading};
    use crate::place::{Place, misplaced};
    use crate::validate::{check, validate};

    /// Three orderers and two peers, with these `node`s of the network and of the peers.
    fn manifest(network: &str, peers: &str) -> String {
        format!(
            "apiVersion: weft.dev/v1alpha1\nkind: LedgerNetwork\nmetadata: {{name: net}}\n\
             spec: {{node: {{{network}}}}}\n---\n\
             apiVersion: weft.dev/v1alpha1\nkind: Organization\nmetadata: {{name: org1}}\n\
             spec: {{networkRef: net, mspId: A, peers: {{replicas: 2, node: {{{peers}}}}}}}\n"
        )
    }

    #[test]
    fn a_group_inherits_the_template_and_overrides_it_node_by_node() {
        let template = "address: '{name}.example.com:443'";
        let list = "addressByIndex: ['a:1', 'a:2', 'a:3']";
        for (network, peers, expected) in [
            (template, "", ["p.example.com:443", "p.example.com:443"]),
            (template, "addressByIndex: ['[fd00::1]:1']", ["[fd00::1]:1", "p.example.com:443"]),
            (list, "address: '192.0.2.1:3005{index}'", ["192.0.2.1:30050", "192.0.2.1:30051"]),
        ] {
            let manifest = Manifest::parse(&manifest(network, peers)).unwrap();
            let spec = validate(&manifest).unwrap().remove(0).organizations.remove(0).node;
            let address = |index| Addresses::of(&spec, "p", index).present.unwrap().to_string();
            assert_eq!([address(0), address(1)], expected);
        }
    }

    #[test]
    fn every_node_needs_an_address_of_its_own_that_can_be_dialled() {
        for (network, peers, expected) in [
            (
                "address: 'a:1'",
                "",
                "spec.ordering.node.address: gives orderer 1 of net the address",
            ),
            (
                "address: 'a:1{index}'",
                "",
                "\"org1\": spec.peers.node.address: gives peer 0 of org1",
            ),
            ("", "addressByIndex: ['a:1', 'a:1']", "addressByIndex[1]: gives peer 1 of org1"),
            ("", "addressByIndex: ['a:1']", "has no address for peer 1 of org1"),
            ("", "address: 'a:7051{index}'", "\"a:70510\", which cannot be dialled"),
            ("", "address: '0.0.0.0:1{index}'", "cannot be dialled"),
            ("", "address: '192.0.2.30{index}:1'", "cannot be dialled"),
            ("", "address: '{name}..example.com:1'", "cannot be dialled"),
            ("", "address: '{node}.example.com:1'", "host:port in lower case"),
            ("", "address: '{name}.example.com'", "host:port in lower case"),
            ("", "address: '{name}:1', config: {externalAddress: 'a:1'}", "remove it"),
        ] {
            let mut reading = Reading::default();
            reading.add(manifest(network, peers).as_bytes()).unwrap();
            let problems = check(&reading).unwrap_err().to_string();
            assert!(problems.contains(expected), "{network} {peers}: {problems}");
        }
    }

    #[test]
    fn a_loopback_address_is_for_one_machine() {
        let manifest = Manifest::parse(&manifest("", "address: 'localhost:705{index}'")).unwrap();
        assert_eq!(misplaced(&manifest, Place::Machine), []);
        assert_eq!(misplaced(&manifest, Place::Cluster)[0].field, "spec.peers.node.address");
    }
}
