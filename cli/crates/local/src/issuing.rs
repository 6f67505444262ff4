//! The certificates of a network's users and nodes that are due.

use std::collections::BTreeMap;

use weft_model::{Network, pki};
use weft_types::Timestamp;

use super::access::ADMIN;
use super::error::LocalError;
use super::layout::Layout;
use super::material::{Issued, OrgMaterial};
use super::nodes::Node;

pub(super) fn issue(
    network: &Network,
    layout: &Layout,
    nodes: &[Node],
    organizations: &BTreeMap<String, OrgMaterial>,
    now: Timestamp,
) -> Result<Vec<Issued>, LocalError> {
    let mut issued = Vec::new();
    let admin = weft_api::UserSpec::new(ADMIN, weft_api::UserRole::Admin);
    for (name, material) in organizations {
        let users = network.organization(name).map_or_else(
            || std::slice::from_ref(&admin),
            |organization| organization.users.as_slice(),
        );
        for user in users {
            issued.extend(material.ensure_user(layout, user, now)?);
        }
        for node in nodes.iter().filter(|node| node.organization == *name) {
            issued.extend(material.ensure_node(node, now)?);
        }
    }
    Ok(issued)
}

pub(super) fn issued_summary(issued: &[Issued]) -> String {
    if issued.is_empty() {
        return "none due".to_owned();
    }
    let renewed =
        issued.iter().filter(|certificate| certificate.reason != pki::Reason::Missing).count();
    format!("{} issued, {renewed} of them renewed", issued.len())
}
