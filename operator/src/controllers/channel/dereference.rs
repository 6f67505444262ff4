//! Dereference: MSPs, certificates and running nodes of a channel's members.

use std::collections::BTreeMap;

use weft_api::LedgerMember;
use weft_converge::{Access, NodeRef};
use weft_model::{self as model, Network};
use weft_objects::conditions::Finding;
use weft_objects::names::{self, Group};
use weft_objects::topology::Node;
use weft_protos::msp::FabricMspConfig;
use weft_types::MspId;

use crate::controllers::context::Context;
use crate::controllers::endpoints::{self, Certified};
use crate::controllers::error::ReconcileError;
use crate::controllers::msps::{self, MspUnusable};
use crate::controllers::report;
use crate::controllers::snapshot::Snapshot;
use crate::controllers::stores::find;

/// What a channel's spec refers to.
pub(super) struct Found {
    /// Connections to nodes, in the names of the administrators whose keys are here.
    pub access: Access,
    /// The MSP id of the ordering service: that of the external one, if it alone orders.
    pub orderer_msp_id: MspId,
    /// Its MSP.
    pub orderer_msp: FabricMspConfig,
    /// The orderers that the network should have.
    pub orderers: Vec<Certified>,
    /// MSPs of the member organizations, by name. A partner without a bundle has none.
    pub msps: BTreeMap<String, FabricMspConfig>,
    /// The peers of the member organizations, by name of the organization.
    pub peers: BTreeMap<String, Vec<Node>>,
    /// Every running orderer, those included that are to be removed.
    pub orderer_refs: Vec<NodeRef>,
    /// Every running peer of the members, those included that only the ledger still has.
    pub peer_refs: Vec<NodeRef>,
}

/// Reads it; the condition says what is missing. `on_ledger` are the members by the last status.
pub(super) async fn channel(
    context: &Context,
    snapshot: &Snapshot,
    network: &Network,
    channel: &model::Channel,
    on_ledger: &[LedgerMember],
) -> Result<Result<Found, Finding>, ReconcileError> {
    let ordering = Group::Ordering(network.name.clone());
    let msp_id = &network.ordering.msp_id;
    let ordered_by = if channel.sharing.ordering_elsewhere {
        let name = names::external_msp(&network.name);
        let map = find(&context.stores.config_maps, &snapshot.namespace, &name);
        msps::of_ordering(name, map.as_deref(), &network.ordering)
    } else {
        let own = msps::of_group(context, &snapshot.namespace, &ordering, msp_id);
        own.map(|msp| (msp_id.clone(), msp))
    };
    let (orderer_msp_id, orderer_msp) = match ordered_by {
        Ok(found) => found,
        Err(error) => return Ok(Err(report::waiting(error.to_string()))),
    };
    let all = endpoints::orderers(context, snapshot, network);
    let orderers = match endpoints::certified(context, &all.wanted) {
        Ok(orderers) => orderers,
        Err(name) => return Ok(Err(report::waiting(format!("{name} has no certificate yet")))),
    };
    let (mut msps, mut peers) = (BTreeMap::new(), BTreeMap::new());
    for name in &channel.organizations {
        let Some(organization) = network.organization(name) else { continue };
        match msp(context, snapshot, channel, organization).await? {
            Some(Ok(msp)) => msps.insert(name.clone(), msp),
            Some(Err(error)) => return Ok(Err(report::waiting(error.to_string()))),
            None => continue,
        };
        let nodes = endpoints::peers(snapshot, network, std::slice::from_ref(name));
        peers.insert(name.clone(), nodes);
    }
    // The peers of a member that leaves have the board from which the others read its proposal.
    let leaving = on_ledger.iter().map(|member| member.name.clone());
    let leaving: Vec<String> =
        leaving.filter(|name| !channel.organizations.contains(name)).collect();
    let leaving = endpoints::peers(snapshot, network, &leaving);
    let node_ref = |node: &Node| endpoints::node_ref(context, node);
    let access = endpoints::access(context, snapshot, network);
    let own = all.wanted.iter().chain(&all.surplus).map(node_ref);
    Ok(Ok(Found {
        orderer_msp_id,
        orderer_msp,
        orderers,
        msps,
        orderer_refs: own.chain(endpoints::external(network, &access)).collect(),
        access,
        peer_refs: peers.values().flatten().chain(&leaving).map(node_ref).collect(),
        peers,
    }))
}

async fn msp(
    context: &Context,
    snapshot: &Snapshot,
    channel: &model::Channel,
    organization: &model::Organization,
) -> Result<Option<Result<FabricMspConfig, MspUnusable>>, ReconcileError> {
    let namespace = &snapshot.namespace;
    if organization.external.is_some() {
        return Ok(msps::of_external(context, namespace, organization, Some(channel)).await?);
    }
    let group = Group::Organization(organization.name.clone());
    Ok(Some(msps::of_group(context, namespace, &group, &organization.msp_id)))
}
