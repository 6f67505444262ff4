//! How many orderers a drain may evict where other owners run consenters too. Pure.

use weft_api::ChannelStatus;
use weft_config::consensus::stake_quorum;
use weft_model::Quorum;

use crate::topology::Node;

/// How many of these orderers the channels can spare, by their last status; `None` if no other owner
/// orders beside them. It is one at most, because the other owners' drains count on the same reserve.
pub fn evictable(quorum: Quorum, orderers: &[Node], channels: &[&ChannelStatus]) -> Option<usize> {
    let is_here = |name: &String| orderers.iter().any(|node| node.name == *name);
    let mut is_shared = false;
    let mut spares_one = true;
    for channel in channels.iter().filter(|channel| channel.consenters.keys().any(is_here)) {
        let (own, others): (Vec<&String>, Vec<&String>) =
            channel.consenters.keys().partition(|name| is_here(name));
        is_shared |= !others.is_empty();
        let weight = |name: &String| channel.stakes.get(name).copied().unwrap_or(1);
        let total: u64 = channel.consenters.keys().map(weight).sum();
        let reserve = match quorum {
            Quorum::Stake => total - stake_quorum(total),
            _ => quorum.spares(channel.consenters.len()) as u64,
        };
        // A budget cannot choose the pod that is evicted.
        let heaviest = own.into_iter().map(weight).max().unwrap_or(0);
        let silent = others.into_iter().filter(|name| !channel.orderer_heights.contains_key(*name));
        spares_one &= match reserve.checked_sub(heaviest) {
            // As with one owner, a single orderer does not block every drain of its machine.
            None => orderers.len() == 1,
            Some(rest) => rest >= silent.map(weight).sum(),
        };
    }
    is_shared.then_some(usize::from(spares_one))
}
