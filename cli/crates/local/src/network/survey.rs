//! What a network's directory has, and the nodes and certificates that it should have.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use weft_api::CaSpec;
use weft_model::Network;
use weft_model::pki::{self, Leaf, Role};
use weft_types::Timestamp;

use crate::certificates::access::ADMIN;
use crate::certificates::issuing::{issue, users_of};
use crate::certificates::material::{Issued, OrgMaterial};
use crate::directory::layout::{Layout, ORDERING};
use crate::directory::lock::Lock;
use crate::directory::state::State;
use crate::error::LocalError;
use crate::manifest::owners::own_organizations;
use crate::nodes::{self, Node};

pub(crate) type Organizations = BTreeMap<String, OrgMaterial>;

pub(crate) fn lock_network(directory: &Path) -> Result<(Layout, Lock), LocalError> {
    let layout = Layout::new(absolute(directory)?);
    // Read before the lock file is created: any other directory must stay untouched.
    if State::load(&layout)?.is_none() {
        return Err(LocalError::NoNetwork { folder: directory.to_owned() });
    }
    let lock = Lock::take(&layout)?;
    Ok((layout, lock))
}

/// The record of the network, or a new one.
pub(crate) fn load(layout: &Layout, network: &Network) -> Result<State, LocalError> {
    crate::directory::deletion::check_not_begun(layout)?;
    if crate::directory::journal::is_pending(layout) {
        drop(Lock::take(layout)?);
    }
    let state = State::load(layout)?.unwrap_or_default();
    if !state.network.is_empty() && state.network != network.name {
        let folder = layout.root().to_owned();
        let (found, expected) = (state.network, network.name.clone());
        return Err(LocalError::OtherNetwork { folder, found, expected });
    }
    crate::directory::copies::check_no_twin(layout, &state)?;
    Ok(state)
}

/// Writes roots and MSPs, and issues what is due.
pub(crate) fn certify(
    network: &Network,
    layout: &Layout,
    state: &mut State,
    now: Timestamp,
) -> Result<(Vec<Node>, Organizations, Vec<Issued>), LocalError> {
    let (nodes, organizations) = survey(network, layout, state, now)?;
    for material in organizations.values() {
        material.keep(layout, state)?;
    }
    // Recorded before anything is signed with them.
    state.save(layout)?;
    let issued = issue(network, layout, &nodes, &organizations, now)?;
    Ok((nodes, organizations, issued))
}

pub(crate) fn ca_spec<'a>(network: &'a Network, organization: &str) -> &'a CaSpec {
    network.organization(organization).map_or(&network.ordering.ca, |one| &one.ca)
}

/// The certificates that an organization's CAs must be able to issue.
pub(crate) fn leaves(nodes: &[Node], organization: &str) -> Vec<Leaf> {
    let own = nodes.iter().filter(|node| node.organization == organization);
    let users = [(ADMIN, Role::Admin), ("user", Role::Client)];
    let users =
        users.into_iter().flat_map(|(name, role)| pki::user_leaves(name, role, organization));
    own.flat_map(Node::leaves).chain(users).collect()
}

/// The nodes and roots that the network should have, each checked. Nothing is written.
pub(crate) fn survey(
    network: &Network,
    layout: &Layout,
    state: &mut State,
    now: Timestamp,
) -> Result<(Vec<Node>, BTreeMap<String, OrgMaterial>), LocalError> {
    let nodes = nodes::nodes(network, layout, state)?;
    let ordering = &network.ordering;
    let mut organizations = BTreeMap::new();
    let own = own_organizations(network).map(|o| (o.name.as_str(), &o.msp_id, o.certificates));
    for (name, msp_id, certificates) in
        own.chain([(ORDERING, &ordering.msp_id, ordering.certificates)])
    {
        let mut to_issue = leaves(&nodes, name);
        for node in nodes.iter().filter(|node| node.organization == name && node.brings_identity())
        {
            let [identity, _] = node.leaves();
            to_issue.retain(|leaf| *leaf != identity);
        }
        let mut material =
            OrgMaterial::find(layout, state, name, msp_id, certificates, to_issue, now)?;
        material.settle(layout, &users_of(network, name), &ca_spec(network, name).revoked, now)?;
        organizations.insert(name.to_owned(), material);
    }
    Ok((nodes, organizations))
}

/// The path from the root, whether or not it exists yet.
pub(crate) fn absolute(path: &Path) -> Result<PathBuf, LocalError> {
    std::path::absolute(path).map_err(|error| LocalError::System {
        step: "find the working folder",
        source: error.into(),
    })
}
