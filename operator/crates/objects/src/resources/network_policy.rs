//! Which pods may reach the nodes of a group. Pods that a NetworkPolicy selects refuse every other
//! call: one policy a group both closes its nodes and defines what stays open.
//!
//! | Port | Open to |
//! | --- | --- |
//! | orderer 7050 | nodes of the network; pods labelled `weft.dev/client: "true"` in any namespace; the operator |
//! | orderer 7053 | the operator |
//! | orderer 8443 | the operator; scrapers |
//! | peer 7051 | every pod of the cluster |
//! | peer 7052 | programs of contracts of the network |
//! | peer 9443 | the operator; scrapers |
//! | both 7055 | the operator |
//!
//! A [console](super::console) has a policy that opens 7050 of the orderers to its pods. It
//! reaches no operations port, where it could change the log level.
//!
//! Where a group is reached from outside of the cluster, by its Services, a Gateway or public
//! addresses, its gRPC port (7050, 7051) is open to everyone. Where a network has partners, 7050 is open
//! to the orderers and peers of every namespace: the manifest does not say where partners run.
//!
//! *Scrapers* are the pods of namespaces labelled `weft.dev/scrape: "true"`, and pods labelled
//! `app.kubernetes.io/name: prometheus` in any namespace.
//!
//! - Orderers talk to each other on the port that clients use, as in Fabric without a separate
//!   cluster listener. Its cluster service requires a consenter's TLS certificate.
//! - A peer's port is open to the pods of other organizations and of clients: peers exchange
//!   blocks across organizations, and requests are authenticated by their signatures. Nothing else
//!   of an organization is open to another.
//! - A label proves nothing about a pod. The policies only limit access to ports; mutual TLS and
//!   signatures decide what a caller may do there.
//! - Probes come from the kubelet, which the policies of a pod on its machine do not stop.
//! - Egress is restricted only where the spec asks for that ([`super::egress`]): the targets of a node,
//!   such as partners and brokers, are unknown here.

use std::collections::BTreeMap;

use k8s_openapi::api::networking::v1::{
    NetworkPolicy, NetworkPolicyIngressRule, NetworkPolicyPeer, NetworkPolicyPort,
    NetworkPolicySpec,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{LabelSelector, OwnerReference};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use weft_model::NodeKind;

use super::group::{Callers, NodeGroup};
use super::labels::{self, Labels};
use super::{TCP, meta, selector};
use crate::names::{MANAGER, component, label, port};

/// Value of `app.kubernetes.io/name` on the pods of a Prometheus.
const PROMETHEUS: &str = "prometheus";

/// The policy of the nodes of a group.
pub fn policy(group: &NodeGroup, owner: &OwnerReference) -> NetworkPolicy {
    let mut rules = match group.kind() {
        NodeKind::Orderer => orderer_rules(&group.network),
        NodeKind::Peer => peer_rules(&group.network),
    };
    rules.push(copies());
    let grpc = port::grpc(group.kind());
    if group.service.is_outside() || group.callers == Callers::Everyone {
        rules.push(open(grpc));
    } else if group.callers == Callers::Partners {
        rules.push(allow(grpc, all_nodes()));
    }
    NetworkPolicy {
        metadata: meta(&group.group.service(), &group.namespace, group.labels(), Some(owner)),
        spec: Some(ingress(selector(group.selector()), rules)),
    }
}

fn orderer_rules(network: &str) -> Vec<NetworkPolicyIngressRule> {
    let nodes = here(selector(labels::selector_for_network(network)));
    let clients = anywhere(selector(one(label::CLIENT, "true")));
    vec![
        allow(port::ORDERER, vec![nodes, clients, operator()]),
        allow(port::PARTICIPATION, vec![operator()]),
        allow(port::ORDERER_OPERATIONS, operations()),
    ]
}

fn peer_rules(network: &str) -> Vec<NetworkPolicyIngressRule> {
    let programs = Labels::from([
        (label::COMPONENT.to_owned(), component::CHAINCODE.to_owned()),
        (label::NETWORK.to_owned(), labels::value(network)),
    ]);
    vec![
        allow(port::PEER, vec![namespaces(LabelSelector::default())]),
        allow(port::PEER_CHAINCODE, vec![here(selector(programs))]),
        allow(port::PEER_OPERATIONS, operations()),
    ]
}

/// The orderers and peers of all networks.
fn all_nodes() -> Vec<NetworkPolicyPeer> {
    let of_kind = |kind: &str| {
        let mut pods = one(label::NAME, labels::NODE_PROGRAM);
        pods.insert(label::COMPONENT.to_owned(), kind.to_owned());
        anywhere(selector(pods))
    };
    vec![of_kind(component::ORDERER), of_kind(component::PEER)]
}

/// The operator alone copies stores.
pub(super) fn copies() -> NetworkPolicyIngressRule {
    allow(port::BACKUP, vec![operator()])
}

/// Pods that may read metrics and health.
pub(super) fn operations() -> Vec<NetworkPolicyPeer> {
    let scraped = namespaces(selector(one(label::SCRAPE, "true")));
    let prometheus = anywhere(selector(one(label::NAME, PROMETHEUS)));
    vec![operator(), scraped, prometheus]
}

/// The operator, in whichever namespace it runs.
pub(super) fn operator() -> NetworkPolicyPeer {
    anywhere(selector(one(label::NAME, MANAGER)))
}

fn one(key: &str, value: &str) -> Labels {
    BTreeMap::from([(key.to_owned(), value.to_owned())])
}

/// Pods of the policy's own namespace.
pub(super) fn here(pods: LabelSelector) -> NetworkPolicyPeer {
    NetworkPolicyPeer { pod_selector: Some(pods), ..NetworkPolicyPeer::default() }
}

/// Pods of any namespace: an empty selector selects all of them.
fn anywhere(pods: LabelSelector) -> NetworkPolicyPeer {
    NetworkPolicyPeer { pod_selector: Some(pods), ..namespaces(LabelSelector::default()) }
}

/// All pods of the namespaces.
fn namespaces(selector: LabelSelector) -> NetworkPolicyPeer {
    NetworkPolicyPeer { namespace_selector: Some(selector), ..NetworkPolicyPeer::default() }
}

/// Opens a port to peers. There must be one: a rule without any is open to everyone.
pub(super) fn allow(port: u16, from: Vec<NetworkPolicyPeer>) -> NetworkPolicyIngressRule {
    NetworkPolicyIngressRule { from: Some(from), ..open(port) }
}

/// Opens a port to everyone, callers outside of the cluster included.
pub(super) fn open(port: u16) -> NetworkPolicyIngressRule {
    NetworkPolicyIngressRule {
        from: None,
        ports: Some(vec![NetworkPolicyPort {
            port: Some(IntOrString::Int(i32::from(port))),
            protocol: Some(TCP.to_owned()),
            ..NetworkPolicyPort::default()
        }]),
    }
}

/// An ingress policy for `pods`, without any rule for egress.
pub(super) fn ingress(
    pods: LabelSelector,
    rules: Vec<NetworkPolicyIngressRule>,
) -> NetworkPolicySpec {
    NetworkPolicySpec {
        ingress: Some(rules),
        pod_selector: Some(pods),
        policy_types: Some(vec!["Ingress".to_owned()]),
        ..NetworkPolicySpec::default()
    }
}

#[cfg(test)]
#[path = "network_policy_tests.rs"]
mod tests;
