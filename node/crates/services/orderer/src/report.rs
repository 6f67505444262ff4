//! An orderer's section of its [report](weft_report): its part in each channel, and the consenters that
//! it reaches.

use std::collections::BTreeMap;

use weft_ops::report::{rules, sighting};
use weft_report::{Fault, NodeReport, Role, Rules, Sighting, Standing};
use weft_rpc::contacts::Contacts;

use crate::chain::Channel;
use crate::registrar::Registrar;

/// Adds every channel.
pub(crate) fn add_channels(registrar: &Registrar, report: &mut NodeReport) {
    for name in registrar.names() {
        let Some(info) = registrar.info(name.as_str()) else { continue };
        let own = report.channel(name.as_str());
        own.height = info.height;
        let unavailable = info.trouble.map(|reason| Fault::Unavailable { reason });
        own.fault = info.failure.map(|reason| Fault::Failed { reason }).or(unavailable);
        let Some(channel) = registrar.find(name.as_str()) else { continue };
        let rules = rules(&channel.bundle()).unwrap_or_default();
        own.orderers = sightings(&channel, &registrar.context().contacts, &rules);
        own.standing = Some(standing_by(&channel, &own.orderers));
        own.rules = Some(rules);
    }
}

/// This orderer's part in a channel.
pub(crate) fn standing(channel: &Channel, contacts: &Contacts) -> Standing {
    let rules = rules(&channel.bundle()).unwrap_or_default();
    standing_by(channel, &sightings(channel, contacts, &rules))
}

fn sightings(channel: &Channel, contacts: &Contacts, rules: &Rules) -> BTreeMap<String, Sighting> {
    let addresses = channel.others().into_iter().map(|node| node.endpoint.to_string());
    let seen = |address: String| {
        let seen = sighting(contacts.answer(&address), channel.id().as_str(), rules);
        (address, seen)
    };
    addresses.map(seen).collect()
}

fn standing_by(channel: &Channel, sightings: &BTreeMap<String, Sighting>) -> Standing {
    let status = channel.status();
    let (role, term) = channel.role_and_term();
    let mut standing = Standing { height: channel.store().height(), term, ..Standing::default() };
    if status.failure.is_some() || status.trouble.is_some() || status.onboarding {
        return standing;
    }
    standing.role = Role::numbered(role.cast_unsigned()).unwrap_or_default();
    let own = status.node.and_then(|node| channel.address_of(node));
    standing.reaches.extend(own.filter(|_| standing.role.votes()));
    for (address, seen) in sightings {
        let list = match seen {
            Sighting::Serves(other) if other.role.votes() => &mut standing.reaches,
            Sighting::Answers => &mut standing.reaches,
            Sighting::Awaited => &mut standing.awaits,
            Sighting::Serves(_) | Sighting::Withholds | Sighting::Silent { .. } => continue,
        };
        list.insert(address.clone());
    }
    let leader = status.leader.and_then(|node| channel.address_of(node));
    let is_heard = |leader| standing.reaches.contains(&leader) || standing.awaits.contains(&leader);
    standing.has_leader = match standing.role {
        Role::Leader => true,
        Role::Follower => leader.is_some_and(is_heard),
        Role::Observer | Role::Candidate | Role::Quarantined => false,
    };
    standing
}
