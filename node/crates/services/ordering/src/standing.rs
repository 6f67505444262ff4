//! An orderer's account of its part in a channel, for its [report](weft_report) and for other nodes.

use std::collections::BTreeMap;

use weft_engine::NodeId;
use weft_report::{Fault, Role, Rules, Sighting, Standing};

use crate::chain::{ChannelStatus, Doubt};

/// Completes `own`, which has the height and the engine's role and term, by what the orderer has seen of
/// the other consenters.
pub fn of(
    own: Standing,
    status: &ChannelStatus,
    address_of: impl Fn(NodeId) -> Option<String>,
    sightings: &BTreeMap<String, Sighting>,
) -> Standing {
    let is_troubled = status.failure.is_some() || status.trouble.is_some();
    if is_troubled || status.doubt.is_some() || status.has_unlisted_keys || status.onboarding {
        return Standing { role: Role::Observer, doubt: status.doubt.map(Doubt::reported), ..own };
    }
    let is_led = status.leader.is_some() && own.term > 0;
    let is_unknown_to_leader = |other: &Standing| is_led && other.term == 0 && !other.has_leader;
    let mut standing = Standing { lacks_offered: status.is_offer_overdue, ..own };
    let address = status.node.and_then(&address_of);
    standing.reaches.extend(address.filter(|_| standing.role.votes()));
    for (address, seen) in sightings {
        let list = match seen {
            // It has no log yet, and may turn out to have lost one.
            Sighting::Serves(other) if other.role.votes() && is_unknown_to_leader(other) => {
                &mut standing.awaits
            }
            Sighting::Serves(other) if other.role.votes() => &mut standing.reaches,
            Sighting::Answers => &mut standing.reaches,
            Sighting::Awaited => &mut standing.awaits,
            Sighting::Serves(_) | Sighting::Withholds | Sighting::Silent { .. } => continue,
        };
        list.insert(address.clone());
    }
    let leader = status.leader.and_then(address_of);
    let is_heard = |leader| standing.reaches.contains(&leader) || standing.awaits.contains(&leader);
    standing.has_leader = match standing.role {
        Role::Leader => true,
        Role::Follower => leader.is_some_and(is_heard),
        Role::Observer | Role::Candidate | Role::Quarantined => false,
    };
    standing
}

/// The least height up to which the consenters that order are a quorum, together with the one at the
/// address `own`. At least one of them is another.
pub fn quorum_height(rules: &Rules, own: &str, seen: impl Fn(&str) -> Sighting) -> Option<u64> {
    let ordering = rules.votes.iter().filter_map(|(address, votes)| match seen(address) {
        Sighting::Serves(other) if other.has_leader && address != own => {
            Some((other.height, *votes))
        }
        _ => None,
    });
    let mut ordering = Vec::from_iter(ordering);
    ordering.sort_unstable();
    let mut present = rules.votes.get(own).copied().unwrap_or(0);
    ordering.into_iter().find_map(|(height, votes)| {
        present += votes;
        (present >= rules.quorum).then_some(height)
    })
}

/// The role that an engine's role is reported as.
pub fn role(of_engine: weft_engine::Role) -> Role {
    match of_engine {
        weft_engine::Role::Evicted => Role::Observer,
        weft_engine::Role::Follower => Role::Follower,
        weft_engine::Role::Candidate => Role::Candidate,
        weft_engine::Role::Leader => Role::Leader,
        weft_engine::Role::Quarantined => Role::Quarantined,
    }
}

/// Why a channel that has not failed orders nothing.
pub fn fault(doubt: Option<Doubt>, trouble: Option<String>) -> Option<Fault> {
    let outdated = doubt.filter(|doubt| *doubt != Doubt::Asking).map(|_| Fault::Outdated);
    outdated.or(trouble.map(|reason| Fault::Unavailable { reason }))
}
