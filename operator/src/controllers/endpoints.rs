//! Addresses of a network's running nodes, and connections to them.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::ConfigMap;
use weft_converge::{Access, Actor, ELSEWHERE, NodeRef};
use weft_crypto::{Certificate, LeafUsage};
use weft_model::channel_config::DesiredOrderer;
use weft_model::{Network, NodeKind, Ordering};
use weft_objects::identity::announced;
use weft_objects::names::{self, Group, key, port};
use weft_objects::resources::group;
use weft_objects::shortcuts;
use weft_objects::topology::Node;
use weft_types::MspId;

use super::actor;
use super::addresses;
use super::context::Context;
use super::group::existing;
use super::snapshot::Snapshot;
use super::stores::find;

/// Name of the administrator that every group has.
const ADMIN: &str = "admin";

/// The orderers that a network should have, and surplus ones.
#[derive(Clone, Debug, Default)]
pub struct Orderers {
    /// Wanted.
    pub wanted: Vec<Node>,
    /// To be removed.
    pub surplus: Vec<Node>,
}

/// The orderers of a network.
pub fn orderers(context: &Context, snapshot: &Snapshot, network: &Network) -> Orderers {
    let node = |index| Node::orderer(network, &snapshot.namespace, index);
    let group = Group::Ordering(network.name.clone());
    let existing = existing::nodes(&context.stores, &snapshot.namespace, &network.name, &group);
    let surplus = existing.into_iter().filter(|index| *index >= network.ordering.replicas);
    Orderers {
        wanted: (0..network.ordering.replicas).map(node).collect(),
        surplus: surplus.map(node).collect(),
    }
}

/// The peers of the organizations of those names that run here.
pub fn peers(snapshot: &Snapshot, network: &Network, organizations: &[String]) -> Vec<Node> {
    network
        .organizations
        .iter()
        .filter(|one| organizations.contains(&one.name) && one.external.is_none())
        .flat_map(|one| {
            (0..one.peers).map(|index| Node::peer(&network.name, one, &snapshot.namespace, index))
        })
        .collect()
}

/// The nodes of a group with the addresses that load balancers have given to their Services: their
/// certificates name them. And with their former addresses, and the ways to other nodes.
pub fn placed(context: &Context, snapshot: &Snapshot, nodes: Vec<Node>) -> Vec<Node> {
    let Some(network) = &snapshot.network else { return nodes };
    let stores = &context.stores;
    let names: Vec<String> =
        network.organizations.iter().map(|member| member.name.clone()).collect();
    let all_peers = addresses::with_former(stores, peers(snapshot, network, &names));
    let all_orderers = all_orderers(context, snapshot, network);
    let is_shared = addresses::is_shared(stores, &snapshot.namespace, &network.name);
    let mut nodes = addresses::with_former(stores, nodes);
    for node in &mut nodes {
        node.overrides = snapshot.overrides();
        shortcuts::connect(node, &all_orderers, &all_peers);
        node.serves_partners |= is_shared && node.kind == NodeKind::Orderer;
        if !node.addresses.former.is_empty()
            && let Some(tls) = certificate(context, node, key::TLS_CERT)
        {
            let former = node.addresses.former_hosts(&tls);
            node.spec.hosts.extend(former.into_iter().map(str::to_owned));
        }
        for service in [node.name.clone(), node.group.service()] {
            node.spec.hosts.extend(context.full_host(&service, &node.namespace));
        }
        for service in [Some(node.group.service()), node.access()].into_iter().flatten() {
            let service = find(&context.stores.services, &node.namespace, &service);
            let outside = service.as_deref().map(group::outside).unwrap_or_default();
            let known = node.spec.hosts.clone();
            node.spec.hosts.extend(outside.into_iter().filter(|host| !known.contains(host)));
        }
    }
    nodes
}

/// The wanted and the surplus orderers, with their former addresses.
fn all_orderers(context: &Context, snapshot: &Snapshot, network: &Network) -> Vec<Node> {
    let Orderers { wanted, surplus } = orderers(context, snapshot, network);
    addresses::with_former(&context.stores, [wanted, surplus].concat())
}

/// The orderers that take a network's transactions: those here, and those of an external service.
pub fn ordering(
    context: &Context,
    snapshot: &Snapshot,
    network: &Network,
    access: &Access,
) -> Vec<NodeRef> {
    let own = orderers(context, snapshot, network).wanted;
    own.iter().map(|node| node_ref(context, node)).chain(external(network, access)).collect()
}

/// The orderers of an external ordering service.
pub fn external(network: &Network, access: &Access) -> impl Iterator<Item = NodeRef> {
    network.ordering.external.iter().flat_map(|external| {
        let of = |at: &String| {
            Some(access.elsewhere(at.parse().ok()?, MspId::new(&external.msp_id).ok()?))
        };
        external.endpoints.iter().filter_map(of)
    })
}

/// How a node is dialled.
pub fn node_ref(context: &Context, node: &Node) -> NodeRef {
    let host = context.stores.host_of(&node.namespace, &node.name);
    let at = |port: u16| format!("{host}:{port}");
    NodeRef {
        name: node.name.clone(),
        kind: node.kind,
        organization: node.group.name(),
        msp_id: node.msp_id.clone(),
        endpoint: node.endpoint(),
        address: at(port::grpc(node.kind)),
        server_name: node.host(),
        participation: (node.kind == NodeKind::Orderer).then(|| at(port::PARTICIPATION)),
        operations: Some(at(port::operations(node.kind))),
    }
}

/// Connections in the names of the administrators whose keys are here.
pub fn access(context: &Context, snapshot: &Snapshot, network: &Network) -> Access {
    let ordering = (Group::Ordering(network.name.clone()), network.ordering.msp_id.clone());
    let organizations = network.organizations.iter().filter(|one| one.external.is_none());
    let organizations =
        organizations.map(|one| (Group::Organization(one.name.clone()), one.msp_id.clone()));
    let unaware = addresses::unaware(&context.stores, &all_orderers(context, snapshot, network));
    let mut access = Access::new(context.connections.clone())
        .with_unaware(unaware)
        .with_delay(network.ordering.consensus.delay())
        .overriding(snapshot.overrides());
    if network.ordering.external.is_some() {
        let roots = tls_roots(context, &snapshot.namespace, &names::external_msp(&network.name));
        access = access.with_organization(ELSEWHERE, ordering.1.clone(), roots, None);
    }
    std::iter::once(ordering).chain(organizations).fold(access, |access, (group, msp_id)| {
        let roots = tls_roots(context, &snapshot.namespace, &group.msp());
        let admin = admin(context, &snapshot.namespace, &group, &msp_id);
        access.with_organization(&group.name(), msp_id, roots, admin)
    })
}

/// Roots and intermediates of TLS certificates in the ConfigMap of an MSP.
fn tls_roots(context: &Context, namespace: &str, msp: &str) -> Vec<Certificate> {
    let map = find(&context.stores.config_maps, namespace, msp);
    let data = map.as_deref().and_then(|map: &ConfigMap| map.data.as_ref());
    let texts = data.into_iter().flat_map(|data| {
        [key::TLS_CA_CERTS, key::TLS_INTERMEDIATE_CERTS].map(|name| data.get(name))
    });
    texts.flatten().filter_map(|pem| Certificate::all_from_pem(pem).ok()).flatten().collect()
}

fn admin(context: &Context, namespace: &str, group: &Group, msp_id: &MspId) -> Option<Actor> {
    let name = group.user(ADMIN);
    let secret = find(&context.stores.secrets, namespace, &name)?;
    let place = super::key_service::cached(context, namespace, group);
    match actor::read(&name, secret.data.as_ref()?, msp_id, &place) {
        Ok(actor) => Some(actor),
        Err(error) => {
            let error = weft_model::text::report(&error);
            tracing::warn!(%error, "failed to use an administrator's identity");
            None
        }
    }
}

/// The TLS certificate of each node that has one.
pub fn tls_certificates(context: &Context, nodes: &[Node]) -> BTreeMap<String, Certificate> {
    let of_node =
        |node: &Node| Some((node.name.clone(), certificate(context, node, key::TLS_CERT)?));
    nodes.iter().filter_map(of_node).collect()
}

/// A node's certificate as its Secret holds it: the first one of the file.
pub fn certificate(context: &Context, node: &Node, name: &str) -> Option<Certificate> {
    let secret = find(&context.stores.secrets, &node.namespace, &node.identity())?;
    let pem = secret.data.as_ref()?.get(name)?;
    Certificate::from_pem(std::str::from_utf8(&pem.0).ok()?).ok()
}

/// An orderer with the certificates that channels are to pin: the ones that it announces, or has.
pub struct Certified {
    /// The orderer.
    pub node: Node,
    /// Its TLS certificate.
    pub tls: Certificate,
    /// The certificate that it signs with.
    pub identity: Certificate,
}

impl Certified {
    /// The orderer as a channel's config has it.
    pub fn desired(&self, ordering: &Ordering) -> DesiredOrderer {
        let stake = ordering.stakes.get(self.node.index as usize);
        DesiredOrderer {
            endpoint: self.node.endpoint(),
            tls_cert: self.tls.pem().into(),
            identity: self.identity.pem().into(),
            stake: stake.copied().unwrap_or_default(),
        }
    }
}

/// Orderers with their certificates.
///
/// # Errors
/// The name of one that has none yet.
pub fn certified(context: &Context, nodes: &[Node]) -> Result<Vec<Certified>, String> {
    let of_node = |node: &Node| {
        let secret = find(&context.stores.secrets, &node.namespace, &node.identity())?;
        let next = |usage| announced(secret.data.as_ref()?, usage);
        let [tls, identity] = [LeafUsage::Tls, LeafUsage::Identity].map(next);
        Some(Certified {
            node: node.clone(),
            tls: tls.or_else(|| certificate(context, node, key::TLS_CERT))?,
            identity: identity.or_else(|| certificate(context, node, key::SIGN_CERT))?,
        })
    };
    nodes.iter().map(|node| of_node(node).ok_or_else(|| node.name.clone())).collect()
}
