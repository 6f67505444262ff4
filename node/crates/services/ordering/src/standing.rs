//! An orderer's account of its part in a channel, for its [report](weft_report) and for other nodes.

use std::collections::BTreeMap;

use weft_engine::NodeId;
use weft_report::{Fault, Role, Sighting, Standing};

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
    let mut standing = own;
    let address = status.node.and_then(&address_of);
    standing.reaches.extend(address.filter(|_| standing.role.votes()));
    for (address, seen) in sightings {
        let list = match seen {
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
