//! How many orderers a drain may evict where other owners run consenters too. Pure.

use weft_api::ChannelStatus;
use weft_model::Quorum;

use crate::topology::Node;

/// How many of these orderers the channels can spare, by their last status; `None` if no other owner
/// orders beside them. It is one at most, because the other owners' drains count on the same reserve.
pub fn evictable(quorum: Quorum, orderers: &[Node], channels: &[&ChannelStatus]) -> Option<usize> {
    let is_here = |name: &String| orderers.iter().any(|node| node.name == *name);
    let mut is_shared = false;
    let mut spares_one = true;
    for channel in channels.iter().filter(|channel| channel.consenters.keys().any(is_here)) {
        let others = || channel.consenters.keys().filter(|name| !is_here(name));
        let silent = others().filter(|name| !channel.orderer_heights.contains_key(*name)).count();
        is_shared |= others().next().is_some();
        spares_one &= match quorum.spares(channel.consenters.len()) {
            // As with one owner, a single orderer does not block every drain of its machine.
            0 => orderers.len() == 1,
            spares => spares > silent,
        };
    }
    is_shared.then_some(usize::from(spares_one))
}
