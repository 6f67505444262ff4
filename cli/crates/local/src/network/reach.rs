//! The nodes of a network's directory, for commands that only read. They take no lock.

use std::fs::{File, TryLockError};

use weft_converge::{Access, Connections, NodeRef};
use weft_model::{Network, NodeKind};
use weft_types::ChannelId;

use super::programs::LOOK;
use crate::certificates::access::{ADMIN, load_actor};
use crate::certificates::material::load_tls_roots;
use crate::directory::copies::check_no_twin;
use crate::directory::layout::Layout;
use crate::directory::state::State;
use crate::error::LocalError;
use crate::manifest::owners::own_msps;
use crate::nodes::{self, Node, node_ref};

/// Waits while `weft up --watch` deploys an edit, so that the earlier code does not answer a call.
pub async fn await_edits(layout: &Layout) {
    let Ok(lock) = File::open(layout.edit_lock()) else { return };
    while matches!(lock.try_lock_shared(), Err(TryLockError::WouldBlock)) {
        tokio::time::sleep(LOOK).await;
    }
}

/// The channel's peers that run here, then the orderers, and an access with every administrator of
/// the directory. Nothing is dialled yet.
///
/// # Errors
/// [`LocalError`] if there is no such network or channel, or a key cannot be read.
pub fn own_nodes(
    layout: &Layout,
    network: &Network,
    channel: &ChannelId,
) -> Result<(Access, Vec<NodeRef>), LocalError> {
    let no_network = || LocalError::NoNetwork { folder: layout.root().to_owned() };
    let mut state = State::load(layout)?.ok_or_else(no_network)?;
    check_no_twin(layout, &state)?;
    let found = network.channels.iter().find(|known| known.id == *channel);
    let found = found.ok_or_else(|| LocalError::NoChannel { channel: channel.clone() })?;
    let mut access = Access::new(Connections::default())
        .with_delay(network.ordering.consensus.delay())
        .overriding(network.addresses.clone());
    for (name, msp_id) in own_msps(network) {
        let roots = load_tls_roots(layout, name)?;
        let admin = load_actor(layout, name, ADMIN, msp_id)?;
        access = access.with_organization(name, msp_id.clone(), roots, Some(admin));
    }
    let all = nodes::nodes(network, layout, &mut state)?;
    let (orderers, mut peers): (Vec<&Node>, Vec<&Node>) =
        all.iter().partition(|node| node.kind == NodeKind::Orderer);
    peers.retain(|peer| found.organizations.contains(&peer.organization));
    Ok((access, peers.into_iter().chain(orderers).map(node_ref).collect()))
}
