//! A console's connection profile, in Fabric's format.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use weft_profile::{Document, Endpoint, Organization};
use weft_types::MspId;

use crate::resources::group::NodeGroup;
use crate::topology::Node;

/// The nodes of one group.
#[derive(Clone, Copy, Debug)]
pub struct Nodes<'a> {
    /// The nodes.
    pub nodes: &'a [Node],
    /// The CAs of their TLS certificates, PEM: during a rollover the old and the new ones.
    pub tls_cas: &'a str,
}

pub(super) fn json(
    group: &NodeGroup,
    msp_id: &MspId,
    peers: Nodes<'_>,
    orderers: Nodes<'_>,
) -> Value {
    let organization = group.group.name();
    let names = peers.nodes.iter().map(|node| node.name.clone()).collect();
    json!(Document {
        organizations: [(organization.clone(), Organization::new(msp_id.as_str(), names))].into(),
        peers: entries(peers),
        orderers: Some(entries(orderers)),
        ..Document::new(&group.network, &organization)
    })
}

/// None until the group has published its CAs.
fn entries(Nodes { nodes, tls_cas }: Nodes<'_>) -> BTreeMap<String, Endpoint> {
    let entry = |node: &Node| {
        let entry = Endpoint {
            announced_address: node.addresses.present.as_ref().map(ToString::to_string),
            ..Endpoint::new(node.direct(), tls_cas)
        };
        (node.name.clone(), entry)
    };
    nodes.iter().filter(|_| !tls_cas.is_empty()).map(entry).collect()
}
