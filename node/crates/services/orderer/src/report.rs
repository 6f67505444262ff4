//! An orderer's section of its [report](weft_report): its part in each channel, and the consenters that
//! it reaches.

use std::collections::BTreeMap;

use weft_ops::report::{rules, sighting};
use weft_ordering::standing;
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
        let failed = info.failure.map(|reason| Fault::Failed { reason });
        own.fault = failed.or(standing::fault(info.doubt, info.trouble));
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
    let (role, term) = channel.role_and_term();
    let role = Role::numbered(role.cast_unsigned()).unwrap_or_default();
    let own = Standing { height: channel.store().height(), role, term, ..Standing::default() };
    standing::of(own, &channel.status(), |node| channel.address_of(node), sightings)
}
