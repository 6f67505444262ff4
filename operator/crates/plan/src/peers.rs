//! Which peers join a channel, and what they still lack.

use std::collections::BTreeMap;

use crate::Waiting;
use crate::facts::{Observation, OrdererChannel};

/// Whether a peer says that it has no ledger of this name.
pub fn may_join(seen: &Observation, peer: &str, channel: &str) -> bool {
    seen.peers.get(peer).is_some_and(|facts| {
        let lacks = facts.heights.as_ref().is_some_and(|heights| !heights.contains_key(channel));
        lacks && !facts.foreign.contains_key(channel)
    })
}

/// Whether a peer may have any height: it does not answer, or has joined and reports none.
pub fn is_silent(seen: &Observation, peer: &str, channel: &str) -> bool {
    let heights = seen.peers.get(peer).and_then(|facts| facts.heights.as_ref());
    heights.is_none_or(|heights| heights.get(channel) == Some(&0))
}

/// What keeps these peers from serving a channel, under the reason of the first. `joining` says what
/// the peers that join by a snapshot wait for.
pub fn lack<'a>(
    seen: &Observation,
    channel: &str,
    peers: impl IntoIterator<Item = &'a str>,
    joining: &BTreeMap<String, Waiting>,
) -> Option<Waiting> {
    let lacks = peers.into_iter().filter_map(|peer| lack_of(seen, channel, peer, joining));
    let lacks: Vec<Waiting> = lacks.collect();
    let reason = lacks.first()?.reason;
    let messages: Vec<String> = lacks.into_iter().map(|lack| lack.message).collect();
    Some(Waiting::new(reason, messages.join("; ")))
}

fn lack_of(
    seen: &Observation,
    channel: &str,
    name: &str,
    joining: &BTreeMap<String, Waiting>,
) -> Option<Waiting> {
    let facts = seen.peers.get(name)?;
    let Some(heights) = &facts.heights else {
        return Some(Waiting::new("PeersNotReady", format!("{name} does not answer")));
    };
    if let Some(genesis) = facts.foreign.get(channel) {
        let message = format!(
            "{name} has a ledger of an earlier channel of this name (genesis block {genesis}): \
             copy its volume if that channel matters, then give it an empty one"
        );
        return Some(Waiting::new("ForeignLedger", message));
    }
    if let Some(why) = facts.failures.get(channel) {
        let message = format!("the channel has failed at {name}: {why}");
        return Some(Waiting::new("ChannelFailed", message));
    }
    let Some(&height) = heights.get(channel) else {
        let why = facts.problem.as_deref().unwrap_or("it is about to join");
        let unjoined = Waiting::new("PeersNotReady", format!("{name} has not joined: {why}"));
        return Some(joining.get(name).cloned().unwrap_or(unjoined));
    };
    let newest = seen.height(channel);
    let is_behind = height == 0 || height + OrdererChannel::LAG < newest;
    is_behind.then(|| Waiting::new("CatchingUp", format!("{name} has {height} of {newest} blocks")))
}
