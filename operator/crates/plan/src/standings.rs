//! How each orderer stands with a channel, by its config, the manifest and the orderer's own answer.

use std::collections::BTreeSet;

use weft_config::{Bundle, Endpoint};
use weft_model::channel_config::{self, DesiredChannel, Edit, seats};

use crate::consenters::{Chain, Standing};
use crate::consortium::seating;
use crate::facts::Observation;

/// An orderer that was asked about the channel.
#[derive(Clone, Copy, Debug)]
pub struct Asked<'a> {
    /// Its name in the observation.
    pub name: &'a str,
    /// Where it serves.
    pub endpoint: &'a Endpoint,
    /// Whether this owner runs it.
    pub here: bool,
}

/// Every orderer that was asked, is wanted or is a consenter.
pub fn of<'a>(
    bundle: &Bundle,
    desired: &DesiredChannel,
    seen: &Observation,
    asked: impl IntoIterator<Item = Asked<'a>>,
) -> Vec<Standing> {
    let consenters = channel_config::consenters(bundle);
    let stale = channel_config::consenter_differences(bundle, desired);
    let wanted: Vec<&Endpoint> = desired.orderers.iter().map(|orderer| &orderer.endpoint).collect();
    let standing = |name: String, endpoint: &Endpoint, here, chain| {
        let wanted = wanted.contains(&endpoint);
        Standing {
            name,
            endpoint: endpoint.clone(),
            here,
            wanted,
            // A channel that names no consenters has the one orderer that is wanted.
            listed: consenters.contains(endpoint) || (consenters.is_empty() && wanted),
            current_certificates: !stale.contains(&Edit::ReplaceConsenter(endpoint.clone())),
            expelled: channel_config::is_expelled(bundle, desired, endpoint),
            chain,
        }
    };
    let mut all: Vec<Standing> = Vec::new();
    for Asked { name, endpoint, here } in asked {
        let chain = chain_at(seen, name, desired.id.as_str());
        all.push(standing(name.to_owned(), endpoint, here, chain));
    }
    for endpoint in consenters.iter().chain(wanted.iter().copied()) {
        if !all.iter().any(|orderer| orderer.endpoint == *endpoint) {
            all.push(standing(endpoint.to_string(), endpoint, true, Chain::Unknown));
        }
    }
    all
}

/// The names of this owner's orderers whose certificates need no change of the config.
pub fn recognized(
    bundle: &Bundle,
    desired: &DesiredChannel,
    standings: &[Standing],
) -> BTreeSet<String> {
    let is_shared = !desired.orders_alone(bundle);
    let listed = seats::consenters(bundle);
    let is_recognized = |standing: &&Standing| {
        let wanted = desired.orderers.iter().find(|orderer| orderer.endpoint == standing.endpoint);
        let pinned = listed.iter().find(|consenter| consenter.endpoint == standing.endpoint);
        pinned.zip(wanted).is_some_and(|(pinned, wanted)| match is_shared {
            true => seating::has_same_keys(pinned, wanted),
            false => standing.current_certificates,
        })
    };
    standings.iter().filter(is_recognized).map(|standing| standing.name.clone()).collect()
}

fn chain_at(seen: &Observation, orderer: &str, channel: &str) -> Chain {
    let Some(facts) = seen.orderers.get(orderer) else { return Chain::Unknown };
    if let Some(genesis) = facts.foreign.get(channel) {
        return Chain::Foreign(genesis.clone());
    }
    match facts.channels.as_ref().map(|channels| channels.get(channel)) {
        None => Chain::Unknown,
        Some(None) => Chain::Missing,
        Some(Some(chain)) => Chain::Has(chain.clone()),
    }
}
