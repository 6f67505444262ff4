//! What a manifest's `service` makes of a group, against what Kubernetes should get.

use serde_json::{Value, json};
use weft_model::manifest::Manifest;

use super::group::{self, NodeGroup};
use super::{node, route};
use crate::names::Group;
use crate::topology::Node;

/// Objects of an organization with one peer, whose peers are reached like this.
fn objects(service: &str) -> (NodeGroup, Node) {
    with_node(&format!("{{service: {service}}}"))
}

fn with_node(node: &str) -> (NodeGroup, Node) {
    let text = format!(
        "apiVersion: weft.dev/v1alpha1\nkind: LedgerNetwork\nmetadata: {{name: net}}\nspec: {{}}\n---\n\
         apiVersion: weft.dev/v1alpha1\nkind: Organization\nmetadata: {{name: org1}}\n\
         spec: {{networkRef: net, mspId: A, peers: {{node: {node}}}}}\n"
    );
    let network = weft_model::validate(&Manifest::parse(&text).unwrap()).unwrap().remove(0);
    let node = Node::peer("net", &network.organizations[0], "ns", 0);
    let group = NodeGroup {
        group: Group::Organization("org1".to_owned()),
        network: "net".to_owned(),
        namespace: "ns".to_owned(),
        replicas: 1,
        quorum: None,
        service: node.spec.service.clone().unwrap(),
        callers: group::Callers::of(std::slice::from_ref(&node)),
    };
    (group, node)
}

fn ports(service: &Value) -> Vec<&str> {
    let ports = service["spec"]["ports"].as_array().unwrap();
    ports.iter().map(|port| port["name"].as_str().unwrap()).collect()
}

#[test]
fn a_node_of_a_group_with_a_load_balancer_may_have_its_own() {
    let (group, node) =
        objects("{type: LoadBalancer, perNode: true, annotations: {host: \"{name}.example.com\"}}");
    let shared = json!(group::client_service(&group, &Default::default()));
    assert_eq!(shared["metadata"]["annotations"]["host"], "org1-peer.example.com");
    let own = json!(node::access(&node, &Default::default()).unwrap());
    assert_eq!(own["metadata"]["name"], "org1-peer-0-access");
    assert_eq!(own["metadata"]["annotations"]["host"], "org1-peer-0.example.com");
    assert_eq!(own["spec"]["type"], "LoadBalancer");
    assert_eq!(own["spec"]["selector"]["weft.dev/node"], "org1-peer-0");
    assert_eq!(ports(&own), ["grpc"], "nothing but gRPC is open to the outside");
}

#[test]
fn a_node_that_is_reached_within_the_cluster_has_no_second_service() {
    for service in ["{type: LoadBalancer}", "{perNode: true}"] {
        let (_, node) = objects(service);
        assert!(node::access(&node, &Default::default()).is_none(), "{service}");
    }
}

#[test]
fn a_route_has_the_names_outside_and_within_the_cluster() {
    let gateway = "{gateway: {name: edge, sectionName: peers, domain: example.com}}";
    let (group, node) = objects(gateway);
    let routes = json!(route::routes(&group, &[node], &Default::default()));
    let expected = |name: &str| {
        json!({
            "parentRefs": [{ "name": "edge", "namespace": "ns", "sectionName": "peers" }],
            "hostnames": [format!("{name}.example.com"), format!("{name}.ns.svc")],
            "rules": [{ "backendRefs": [{ "name": name, "port": 7051 }] }],
        })
    };
    assert_eq!(routes[0]["spec"], expected("org1-peer"));
    assert_eq!(routes[1]["spec"], expected("org1-peer-0"));
    assert_eq!(routes[0]["apiVersion"], "gateway.networking.k8s.io/v1");
    assert_eq!(routes.as_array().unwrap().len(), 2);
}

#[test]
fn the_port_of_an_address_leads_to_its_node() {
    let access = |kind: &str| {
        let service = format!("service: {{type: {kind}, perNode: true}}");
        let (_, mut node) = with_node(&format!("{{address: 'a.example.com:30050', {service}}}"));
        node.addresses.remember("a.example.com:443");
        json!(node::access(&node, &Default::default()).unwrap())
    };
    let by_node_port = access("NodePort");
    assert_eq!(ports(&by_node_port), ["grpc"]);
    assert_eq!(by_node_port["spec"]["ports"][0]["nodePort"], 30050);
    let balanced = access("LoadBalancer");
    assert_eq!(ports(&balanced), ["grpc", "grpc-443", "grpc-30050"]);
    let last = &balanced["spec"]["ports"][2];
    assert_eq!(json!([last["port"], last["targetPort"]]), json!([30050, "grpc"]));
}

#[test]
fn a_route_has_the_hosts_of_a_nodes_addresses() {
    let (group, mut node) = with_node(
        "{address: '{name}.example.com:443', service: {gateway: {name: e, domain: example.com}}}",
    );
    node.addresses.remember("old.example.com:443 192.0.2.1:443");
    let routes = json!(route::routes(&group, &[node], &Default::default()));
    let expected = json!(["org1-peer-0.example.com", "org1-peer-0.ns.svc", "old.example.com"]);
    assert_eq!(routes[1]["spec"]["hostnames"], expected);
}

/// Istio takes the protocol from `appProtocol`, or else from the name, where `grpc` is without TLS.
#[test]
fn a_service_mesh_is_told_that_grpc_is_inside_tls() {
    let (group, node) = objects("{type: NodePort, perNode: true}");
    let owner = Default::default();
    let shared = [group::headless(&group, &owner), group::client_service(&group, &owner)];
    let own = [node::service(&node, &owner), node::access(&node, &owner).unwrap()];
    for service in shared.into_iter().chain(own) {
        let port = json!(service)["spec"]["ports"][0].take();
        assert_eq!([&port["name"], &port["appProtocol"]], ["grpc", "tls"]);
    }
}

#[test]
fn only_load_balancers_get_a_class_and_source_ranges() {
    let fields = "perNode: true, loadBalancerClass: a, loadBalancerSourceRanges: ['2001:db8::/32']";
    for (kind, expected) in
        [("LoadBalancer", json!(["a", ["2001:db8::/32"]])), ("NodePort", json!([null, null]))]
    {
        let (group, node) = objects(&format!("{{type: {kind}, {fields}}}"));
        let owner = Default::default();
        for service in [group::client_service(&group, &owner), node::access(&node, &owner).unwrap()]
        {
            let spec = json!(service.spec);
            assert_eq!(
                json!([spec["loadBalancerClass"], spec["loadBalancerSourceRanges"]]),
                expected
            );
        }
    }
}

#[test]
fn a_node_that_does_not_serve_blocks_no_drain() {
    let budget = json!(group::disruption_budget(&objects("{}").0, None, &Default::default()));
    assert_eq!(budget["spec"]["unhealthyPodEvictionPolicy"], "AlwaysAllow");
}
