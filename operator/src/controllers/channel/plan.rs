//! Plan: the channel as it should be. Pure.

use weft_model::channel_config::succession::Successor;
use weft_model::channel_config::{DesiredChannel, DesiredMember};
use weft_model::{self as model, Network};
use weft_objects::names::Group;

use super::dereference::Found;

/// A channel that is planned and not yet brought about.
pub(super) struct Planned {
    /// Its config.
    pub desired: DesiredChannel,
    /// Name of the ordering service, as connections know it.
    pub ordering: String,
    /// Groups whose administrators sign config updates here, if the config has them.
    pub signers: Vec<String>,
    /// The group that asks other owners for the genesis block: a member, if one runs here.
    pub asking: String,
    /// The organization that the orderers here are to give the channel to.
    pub successor: Option<Successor>,
}

/// What the channel should be.
pub(super) fn channel(network: &Network, channel: &model::Channel, found: &Found) -> Planned {
    let ordering = &network.ordering;
    let members = || {
        let names = channel.organizations.iter();
        names.filter_map(|name| network.organization(name))
    };
    let desired = DesiredChannel::new(
        ordering,
        channel,
        found.orderer_msp.clone(),
        found.orderers.iter().map(|one| one.desired(ordering)).collect(),
        members().filter_map(|one| Some((one.msp_id.clone(), member(one, found)?))).collect(),
    );
    let ordering = Group::Ordering(network.name.clone()).name();
    let has_admin = |name: &String| found.access.admin(name).is_some();
    let group = |organization: &model::Organization| Group::Organization(organization.name.clone());
    let own: Vec<String> = members().map(|member| group(member).name()).filter(has_admin).collect();
    let asking = own.first().unwrap_or(&ordering).clone();
    // The ledger may have any of the others, which would else count as another owner.
    let others = network.organizations.iter().map(|other| group(other).name());
    let others: Vec<String> = others.filter(|name| !own.contains(name)).collect();
    let signers = [vec![ordering.clone()], own, others].concat();
    let signers = signers.into_iter().filter(has_admin).collect();
    let hands_over = channel.sharing.ordering_elsewhere && !found.orderers.is_empty();
    let external = network.ordering.external.as_ref();
    let successor = external.filter(|external| hands_over && external.hand_over);
    let successor = successor.map(|external| Successor {
        msp_id: found.orderer_msp_id.clone(),
        msp: found.orderer_msp.clone(),
        endpoints: external.endpoints.iter().filter_map(|at| at.parse().ok()).collect(),
    });
    Planned { desired, ordering, signers, asking, successor }
}

/// A member with its anchor peers: its own peers, or those that an external organization names.
fn member(organization: &model::Organization, found: &Found) -> Option<DesiredMember> {
    let msp = found.msps.get(&organization.name)?.clone();
    let own = found.peers.get(&organization.name).into_iter().flatten();
    let own = own.map(|node| node.endpoint());
    Some(DesiredMember::new(msp, own, organization.external.as_ref()))
}
