//! Those who have stores: orderers, peers and CA servers, each with the name of the copy that serves it.

use weft_base::address::{host_of, join};
use weft_config::Endpoint;
use weft_converge::NodeRef;
use weft_model::{Network, NodeKind};
use weft_objects::names::{Group, port, service_host};
use weft_objects::restore::Member;
use weft_types::MspId;

use crate::controllers::context::Context;
use crate::controllers::endpoints;
use crate::controllers::snapshot::Snapshot;

/// A node or a CA server.
pub(super) struct Holder {
    /// Name of the copy: that of the group's Service, or of the CA server.
    pub copy: String,
    /// `None` for a CA server.
    pub kind: Option<NodeKind>,
    /// How it is dialled. Its claim and its StatefulSet have its name.
    pub node: NodeRef,
}

impl Holder {
    /// As the plan of a restore knows it.
    pub(super) fn member(&self) -> Member {
        Member { name: self.node.name.clone(), copy: self.copy.clone(), kind: self.kind }
    }

    /// At its port for copies.
    pub(super) fn for_copies(&self) -> NodeRef {
        NodeRef { address: join(host_of(&self.node.address), port::BACKUP), ..self.node.clone() }
    }
}

/// All that a network should have.
pub(super) fn of(context: &Context, snapshot: &Snapshot, network: &Network) -> Vec<Holder> {
    let names: Vec<String> = network.organizations.iter().map(|one| one.name.clone()).collect();
    let nodes = [
        endpoints::orderers(context, snapshot, network).wanted,
        endpoints::peers(snapshot, network, &names),
    ];
    let nodes = nodes.iter().flatten().map(|node| Holder {
        copy: node.group.service(),
        kind: Some(node.kind),
        node: endpoints::node_ref(context, node),
    });
    let ordering = &network.ordering;
    let ordering = (ordering.replicas > 0)
        .then(|| (Group::Ordering(network.name.clone()), &ordering.msp_id, &ordering.ca));
    let members = network.organizations.iter().filter(|one| one.external.is_none());
    let groups = members
        .map(|one| (Group::Organization(one.name.clone()), &one.msp_id, &one.ca))
        .chain(ordering);
    let servers = groups.filter(|(_, _, ca)| ca.server.is_some());
    nodes
        .chain(
            servers.map(|(group, msp_id, _)| server(context, &snapshot.namespace, &group, msp_id)),
        )
        .collect()
}

/// Those of one kind.
pub(super) fn nodes(holders: &[Holder], kind: NodeKind) -> Vec<NodeRef> {
    holders.iter().filter(|one| one.kind == Some(kind)).map(|one| one.node.clone()).collect()
}

fn server(context: &Context, namespace: &str, group: &Group, msp_id: &MspId) -> Holder {
    let (name, host) = (group.ca_server(), service_host(&group.ca_server(), namespace));
    let node = NodeRef {
        address: format!("{}:{}", context.stores.host_of(namespace, &name), port::CA),
        name: name.clone(),
        // It is copied as a peer is.
        kind: NodeKind::Peer,
        organization: group.name(),
        msp_id: msp_id.clone(),
        endpoint: Endpoint::new(&host, port::CA),
        server_name: host,
        participation: None,
        operations: None,
    };
    Holder { copy: name, kind: None, node }
}
