//! What of a manifest runs in this directory, and which channels other owners have a say in.

use weft_model::{Channel, Network, Organization};
use weft_types::MspId;

use crate::directory::layout::{Layout, ORDERING};
use crate::directory::records;

/// The organizations that run here. A partner has no CA, user, node or program in this directory.
pub fn own_organizations(network: &Network) -> impl Iterator<Item = &Organization> {
    network.organizations.iter().filter(|organization| organization.external.is_none())
}

/// The members of a channel that run here, in the channel's order.
pub fn own_members<'a>(network: &'a Network, channel: &Channel) -> Vec<&'a Organization> {
    let members = channel.organizations.iter().filter_map(|name| network.organization(name));
    members.filter(|member| member.external.is_none()).collect()
}

/// The directory and the MSP id of each organization whose CAs are here, the orderers' last.
pub(crate) fn own_msps(network: &Network) -> impl Iterator<Item = (&str, &MspId)> {
    let members = own_organizations(network).map(|own| (own.name.as_str(), &own.msp_id));
    members.chain([(ORDERING, &network.ordering.msp_id)])
}

/// Whether a channel's ledger has, or had, another owner.
pub(crate) fn has_other_owner(layout: &Layout, channel: &Channel) -> bool {
    !channel.sharing.is_founder() || records::was_shared(layout, &channel.id)
}

/// Whether a channel has another owner, or its manifest expects one.
pub fn is_shared(layout: &Layout, channel: &Channel) -> bool {
    channel.sharing.names_others()
        || !channel.sharing.decisions.is_empty()
        || has_other_owner(layout, channel)
}

pub(crate) fn shares_a_channel(layout: &Layout, network: &Network) -> bool {
    network.channels.iter().any(|channel| is_shared(layout, channel))
}
