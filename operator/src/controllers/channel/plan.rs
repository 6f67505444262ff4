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
    /// Groups whose administrators sign config updates here.
    pub signers: Vec<String>,
    /// Who sees to its config.
    pub duty: Duty,
}

/// Who sees to a channel's config.
pub(super) enum Duty {
    /// This operator.
    Ours,
    /// Another owner's.
    Theirs,
    /// That of a successor, once it was given the channel.
    HandOver(Box<Successor>),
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
    let names = members().map(|one| Group::Organization(one.name.clone()).name());
    let signers = std::iter::once(ordering.clone())
        .chain(names)
        .filter(|name| found.access.admin(name).is_some())
        .collect();
    let duty = match &network.ordering.external {
        None => Duty::Ours,
        Some(external) if external.hand_over && !found.orderers.is_empty() => {
            Duty::HandOver(Box::new(Successor {
                msp_id: found.orderer_msp_id.clone(),
                msp: found.orderer_msp.clone(),
                endpoints: external.endpoints.iter().filter_map(|at| at.parse().ok()).collect(),
            }))
        }
        Some(_) => Duty::Theirs,
    };
    Planned { desired, ordering, signers, duty }
}

/// A member with its anchor peers: its own peers, or those that an external organization names.
fn member(organization: &model::Organization, found: &Found) -> Option<DesiredMember> {
    let msp = found.msps.get(&organization.name)?.clone();
    let own = found.peers.get(&organization.name).into_iter().flatten();
    let own = own.map(|node| node.endpoint());
    Some(DesiredMember::new(msp, own, organization.external.as_ref()))
}
