//! The certificates of a network's users and nodes that are due, and their record.

use std::collections::BTreeMap;

use weft_api::{UserRole, UserSpec};
use weft_config::Bundle;
use weft_model::Network;
use weft_model::channel_config::{DesiredChannel, unknown_revocations};
use weft_model::pki::{self, Barred, Register};
use weft_types::Timestamp;

use super::access::ADMIN;
use super::material::{Issued, OrgMaterial, register};
use crate::directory::layout::Layout;
use crate::error::LocalError;
use crate::nodes::Node;

/// The users of an organization or of the ordering service.
pub(crate) fn users_of(network: &Network, organization: &str) -> Vec<UserSpec> {
    let only_admin = || vec![UserSpec::new(ADMIN, UserRole::Admin)];
    network.organization(organization).map_or_else(only_admin, |own| own.users.clone())
}

/// Issues what is due. The record is written before a certificate is replaced, and again with the new
/// ones.
pub(crate) fn issue(
    network: &Network,
    layout: &Layout,
    nodes: &[Node],
    organizations: &BTreeMap<String, OrgMaterial>,
    now: Timestamp,
) -> Result<Vec<Issued>, LocalError> {
    let mut issued = Vec::new();
    for (name, material) in organizations {
        register::save(layout, name, &material.register)?;
        for user in users_of(network, name) {
            issued.extend(material.ensure_user(layout, &user, now)?);
        }
        for node in nodes.iter().filter(|node| node.organization == *name) {
            issued.extend(material.ensure_node(node, now)?);
        }
        record(network, layout, name)?;
    }
    Ok(issued)
}

/// Adds the certificates in an organization's folders to its record.
fn record(network: &Network, layout: &Layout, organization: &str) -> Result<Register, LocalError> {
    let record = register::load(layout, organization, &users_of(network, organization))?;
    register::save(layout, organization, &record)?;
    Ok(record)
}

/// Records the revocations of this owner that only a channel has, as after a restore.
pub(crate) fn follow_revocations(
    layout: &Layout,
    organizations: &BTreeMap<String, OrgMaterial>,
    config: &Bundle,
    desired: &DesiredChannel,
) -> Result<(), LocalError> {
    for (name, material) in organizations {
        let lists = unknown_revocations(config, desired, &material.msp_id);
        if !lists.is_empty() {
            let mut record = register::stored(layout, name)?;
            record.follow(&lists);
            register::save(layout, name, &record)?;
        }
    }
    Ok(())
}

/// Records the certificates of contracts. Returns whether a channel has brought revocations that
/// certificates and lists have yet to follow.
pub(crate) fn update_records(
    network: &Network,
    layout: &Layout,
    organizations: &BTreeMap<String, OrgMaterial>,
    now: Timestamp,
) -> Result<bool, LocalError> {
    let mut has_news = false;
    for (name, material) in organizations {
        let record = record(network, layout, name)?;
        has_news |= record.revocations(now) != material.register.revocations(now);
    }
    Ok(has_news)
}

/// The users of the manifest that get no certificate, each with its organization.
pub(crate) fn barred_users<'a>(
    network: &Network,
    organizations: &'a BTreeMap<String, OrgMaterial>,
) -> Vec<(&'a str, Barred)> {
    let mut barred = Vec::new();
    for (name, material) in organizations {
        let users = users_of(network, name).into_iter();
        let found = users.filter_map(|user| material.register.barred(&user.name));
        barred.extend(found.map(|user| (name.as_str(), user)));
    }
    barred
}

pub(crate) fn issued_summary(issued: &[Issued]) -> String {
    if issued.is_empty() {
        return "none due".to_owned();
    }
    let renewed =
        issued.iter().filter(|certificate| certificate.reason != pki::Reason::Missing).count();
    format!("{} issued, {renewed} of them renewed", issued.len())
}
