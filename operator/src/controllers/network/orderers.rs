//! The state of running orderers, on which a rollout depends.

use weft_converge::observe;
use weft_converge::quorum::Quorums;
use weft_model::Network;
use weft_objects::topology::Node;
use weft_plan::facts::Observation;

use crate::controllers::context::Context;
use crate::controllers::endpoints;
use crate::controllers::group::apply::ChannelState;
use crate::controllers::snapshot::Snapshot;

/// Asks the orderers which of them lead, which are behind, and which must not stop.
pub(super) async fn state(
    context: &Context,
    snapshot: &Snapshot,
    network: &Network,
    nodes: &[Node],
) -> ChannelState {
    let access = endpoints::access(context, snapshot, network);
    let refs: Vec<_> = nodes.iter().map(|node| endpoints::node_ref(context, node)).collect();
    let seen = observe::observe(&access, &refs).await;
    let quorums = Quorums::of(&access, &refs, &seen).await;
    let names = || nodes.iter().map(|node| node.name.clone());
    ChannelState {
        serving: names().filter(|name| seen.serves_any(name)).collect(),
        leaders: names().filter(|name| seen.leads(name)).collect(),
        behind: names().filter(|name| is_behind(&seen, name)).collect(),
        out_of_service: names().filter(|name| seen.orders_nothing(name)).collect(),
        quorums,
    }
}

/// Whether an orderer does not answer, or lacks blocks that others have.
fn is_behind(seen: &Observation, name: &str) -> bool {
    let channels = seen.orderers.get(name).and_then(|facts| facts.channels.as_ref());
    channels.is_none_or(|channels| {
        channels.iter().any(|(channel, facts)| !facts.keeps_up(seen.height(channel)))
    })
}
