//! What a channel should be, by the manifest and the certificates on disk.

use std::collections::BTreeMap;
use std::path::Path;

use bytes::Bytes;
use weft_model::channel_config::{DesiredChannel, DesiredMember, DesiredOrderer};
use weft_model::{Channel, NodeKind, pki};
use weft_protos::msp::FabricMspConfig;

use crate::certificates::material::next_keys::to_pin;
use crate::certificates::material::{OrgMaterial, pinned_certificate};
use crate::directory::layout::ORDERING;
use crate::error::LocalError;
use crate::manifest::owners::own_members;
use crate::network::LocalNetwork;
use crate::nodes::Node;

pub(crate) fn desired_channel(
    local: &LocalNetwork,
    channel: &Channel,
) -> Result<DesiredChannel, LocalError> {
    let ordering = &local.network.ordering;
    let mut orderers = Vec::new();
    for (node, stake) in local.nodes_of(NodeKind::Orderer).zip(&ordering.stakes) {
        orderers.push(DesiredOrderer {
            stake: *stake,
            endpoint: node.endpoint(),
            tls_cert: pinned(local, &to_pin(node, node.tls_cert()))?,
            identity: pinned(local, &to_pin(node, node.sign_cert()))?,
        });
    }
    let mut members = BTreeMap::new();
    for member in own_members(&local.network, channel) {
        let name = &member.name;
        let material = local.material(name)?;
        let peers = local
            .nodes_of(NodeKind::Peer)
            .filter(|node| node.organization == *name)
            .map(Node::endpoint);
        let msp = msp_of(local, material)?;
        members.insert(material.msp_id.clone(), DesiredMember::new(msp, peers, None));
    }
    let orderer_msp = msp_of(local, local.material(ORDERING)?)?;
    Ok(DesiredChannel::new(ordering, channel, orderer_msp, orderers, members))
}

/// An orderer's certificate as a config has it. A plan does without one that is not issued yet.
fn pinned(local: &LocalNetwork, path: &Path) -> Result<Bytes, LocalError> {
    if local.only_plans() && !path.exists() {
        return Ok(Bytes::new());
    }
    Ok(pinned_certificate(path)?)
}

/// An organization's MSP as a config has it. A plan adds what is not written yet.
fn msp_of(local: &LocalNetwork, material: &OrgMaterial) -> Result<FabricMspConfig, LocalError> {
    let written = material.msp_config(&local.layout);
    if !local.only_plans() {
        return Ok(written?);
    }
    let Ok(due) = pki::define_msp(&material.msp_id, &material.public_parts()) else {
        return Ok(written?);
    };
    let has_lists = |msp: &FabricMspConfig| {
        due.revocation_list.iter().all(|list| msp.revocation_list.contains(list))
    };
    Ok(written.ok().filter(has_lists).unwrap_or(due))
}
