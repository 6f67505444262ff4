//! What the nodes of a group share: addresses, and how many of them may be stopped.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{Service, ServiceSpec};
use k8s_openapi::api::policy::v1::{PodDisruptionBudget, PodDisruptionBudgetSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use weft_api::{ServiceOptions, ServiceType};
use weft_model::{NodeKind, Quorum};

use super::labels::{self, Labels};
use super::ports::{grpc_port, ports};
use super::{meta, selector};
use crate::names::Group;
use crate::topology::Node;

/// The nodes of one group together.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeGroup {
    /// The group.
    pub group: Group,
    /// Name of the `LedgerNetwork`.
    pub network: String,
    /// Namespace of the network.
    pub namespace: String,
    /// How many nodes there should be.
    pub replicas: usize,
    /// How many orderers have to take part; `None` for peers.
    pub quorum: Option<Quorum>,
    /// How clients reach them.
    pub service: ServiceOptions,
    /// Who calls them, whatever their Service is.
    pub callers: Callers,
}

/// Who calls the gRPC port of a group's nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Callers {
    /// The network's own nodes, and clients.
    Own,
    /// Also other owners' nodes, which dial the Services from their namespaces.
    Partners,
    /// Everyone: the nodes have public addresses, and calls arrive from any proxy or machine.
    Everyone,
}

impl Callers {
    /// Those of a group with these nodes.
    pub fn of(nodes: &[Node]) -> Callers {
        if nodes.iter().any(|node| node.addresses.present.is_some()) {
            Callers::Everyone
        } else if nodes.iter().any(|node| node.serves_partners) {
            Callers::Partners
        } else {
            Callers::Own
        }
    }
}

impl NodeGroup {
    /// The kind of its nodes.
    pub fn kind(&self) -> NodeKind {
        labels::kind(&self.group)
    }

    /// Labels of what its nodes share.
    pub fn labels(&self) -> Labels {
        labels::for_group(&self.group, &self.network)
    }

    /// Its pods.
    pub fn selector(&self) -> Labels {
        labels::selector_for_group(&self.group, &self.network)
    }
}

/// The headless Service that gives the pods of the group their names, ready or not.
pub fn headless(group: &NodeGroup, owner: &OwnerReference) -> Service {
    let spec = ServiceSpec {
        cluster_ip: Some("None".to_owned()),
        ports: Some(ports(group.kind())),
        publish_not_ready_addresses: Some(true),
        type_: Some("ClusterIP".to_owned()),
        ..ServiceSpec::default()
    };
    service(group, &group.group.headless(), spec, owner)
}

/// The Service for clients: any node of the group that is ready, gRPC only.
pub fn client_service(group: &NodeGroup, owner: &OwnerReference) -> Service {
    let spec =
        ServiceSpec { ports: Some(vec![grpc_port(group.kind())]), ..exposed(&group.service) };
    let mut service = service(group, &group.group.service(), spec, owner);
    service.metadata.annotations = annotations(&group.service, &group.group.service());
    service
}

/// The type of a Service for callers from outside. The API server refuses the fields of a load balancer
/// with any other type.
pub(super) fn exposed(options: &ServiceOptions) -> ServiceSpec {
    let balancer = (options.kind == ServiceType::LoadBalancer).then_some(options);
    let ranges = balancer.map(|options| options.load_balancer_source_ranges.clone());
    ServiceSpec {
        type_: Some(options.kind.word().to_owned()),
        load_balancer_class: balancer.and_then(|options| options.load_balancer_class.clone()),
        load_balancer_source_ranges: ranges.filter(|ranges| !ranges.is_empty()),
        ..ServiceSpec::default()
    }
}

/// The user's annotations on the Service of the group or node of that name.
pub(super) fn annotations(
    options: &ServiceOptions,
    name: &str,
) -> Option<BTreeMap<String, String>> {
    let filled = |(key, value): (&String, &String)| (key.clone(), value.replace("{name}", name));
    (!options.annotations.is_empty()).then(|| options.annotations.iter().map(filled).collect())
}

/// The addresses that a load balancer has given to a Service.
pub fn outside(service: &Service) -> Vec<String> {
    let balancer = service.status.as_ref().and_then(|status| status.load_balancer.as_ref());
    let given = balancer.and_then(|balancer| balancer.ingress.as_ref()).into_iter().flatten();
    given.filter_map(|one| one.hostname.clone().or_else(|| one.ip.clone())).collect()
}

fn service(group: &NodeGroup, name: &str, spec: ServiceSpec, owner: &OwnerReference) -> Service {
    Service {
        metadata: meta(name, &group.namespace, group.labels(), Some(owner)),
        spec: Some(ServiceSpec { selector: Some(group.selector()), ..spec }),
        ..Service::default()
    }
}

/// How many nodes an administrator of the cluster may evict at a time. No more orderers are missing
/// than may fail; peers go one by one. A single orderer may be evicted: a budget of none would block
/// every drain of its machine. `evictable` is the number that channels of several owners allow.
pub fn disruption_budget(
    group: &NodeGroup,
    evictable: Option<usize>,
    owner: &OwnerReference,
) -> PodDisruptionBudget {
    let nodes = |count: usize| Some(IntOrString::Int(i32::try_from(count).unwrap_or(i32::MAX)));
    let (min_available, max_unavailable) = match (evictable, group.quorum) {
        (Some(evictable), _) => (nodes(group.replicas.saturating_sub(evictable)), None),
        (None, Some(quorum)) if group.replicas > 1 => {
            (nodes(quorum.least_running(group.replicas)), None)
        }
        _ => (None, nodes(1)),
    };
    // An unready orderer may still be needed for the quorum of another channel. A peer that crashes again
    // and again must not block the drain of its machine.
    let unready = if group.quorum.is_some() { "IfHealthyBudget" } else { "AlwaysAllow" };
    let spec = PodDisruptionBudgetSpec {
        min_available,
        max_unavailable,
        selector: Some(selector(group.selector())),
        unhealthy_pod_eviction_policy: Some(unready.to_owned()),
    };
    PodDisruptionBudget {
        metadata: meta(&group.group.service(), &group.namespace, group.labels(), Some(owner)),
        spec: Some(spec),
        ..PodDisruptionBudget::default()
    }
}
