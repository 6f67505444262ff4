//! Surplus orderers: each leaves its channels before its objects are deleted.

use std::collections::BTreeSet;

use kube::ResourceExt;
use weft_client::ClientError;
use weft_converge::quorum::Quorums;
use weft_converge::{Access, NodeRef, holdings};
use weft_model::Network;
use weft_model::text::report;
use weft_objects::topology::Node;

use super::retained::Retained;
use crate::apply::ApplyError;
use crate::controllers::context::Context;
use crate::controllers::endpoints::{self, Orderers};
use crate::controllers::snapshot::Snapshot;
use crate::controllers::stores::find;
use crate::controllers::volumes;

/// The surplus orderers of a network.
#[derive(Clone, Debug, Default)]
pub(super) struct Leaving {
    /// Those that have left all channels.
    pub left: BTreeSet<String>,
    /// Why one of the others is still needed.
    pub waiting: Option<String>,
}

/// Asks surplus orderers that no channel needs any more to leave their channels. The channels'
/// controller takes them off the consenters first.
///
/// # Errors
/// [`ApplyError`] if a claim cannot be read.
pub(super) async fn leave(
    context: &Context,
    snapshot: &Snapshot,
    network: &Network,
    orderers: &Orderers,
    retained: &Retained,
) -> Result<Leaving, ApplyError> {
    let mut leaving = Leaving::default();
    if orderers.surplus.is_empty() {
        return Ok(leaving);
    }
    let access = endpoints::access(context, snapshot, network);
    // Without orderers here, other owners order the channels.
    let is_handed_over = orderers.wanted.is_empty();
    // Other owners' channels need no object here.
    let mut quorums = Quorums::default();
    if network.ordering.shared {
        let all = orderers.wanted.iter().chain(&orderers.surplus);
        let all: Vec<NodeRef> = all.map(|node| endpoints::node_ref(context, node)).collect();
        quorums = Quorums::ask(&access, &all).await;
    }
    for node in orderers.surplus.iter().rev() {
        let shared = quorums
            .shared_channels_of(&node.name)
            .first()
            .map(|channel| format!("{} is still a consenter of channel {channel}", node.name));
        if let Some(why) = needed(context, snapshot, network, node).or(shared) {
            leaving.waiting = Some(why);
            continue;
        }
        // One without a StatefulSet has left before: its removal was interrupted.
        let runs = find(&context.stores.stateful_sets, &node.namespace, &node.name).is_some();
        let left = match runs {
            true => {
                let staying = volumes::staying(context, &orderers.wanted).await?;
                let staying = (!is_handed_over).then_some(staying.as_slice());
                leave_channels(&access, &endpoints::node_ref(context, node), staying, retained)
                    .await
            }
            false => Ok(()),
        };
        match left {
            Ok(()) => {
                leaving.left.insert(node.name.clone());
            }
            Err(why) => leaving.waiting = Some(why),
        }
    }
    Ok(leaving)
}

/// The channel that has the orderer as a consenter, or whose consenters are unknown.
fn needed(
    context: &Context,
    snapshot: &Snapshot,
    network: &Network,
    node: &Node,
) -> Option<String> {
    let channels = context.stores.channels_of(&snapshot.namespace, &network.name);
    channels.iter().find_map(|channel| {
        let status = channel.status.clone().unwrap_or_default();
        let unknown = status.consenters.is_empty() && status.genesis_hash.is_some();
        let is_consenter = status.consenters.contains_key(&node.name);
        (unknown || is_consenter).then(|| {
            format!("{} is still a consenter of channel {}", node.name, channel.name_any())
        })
    })
}

/// Has an orderer leave its channels, which deletes its ledgers. It stays while it reports to be a
/// consenter, and until one of those `staying` has all its blocks. With `None`, no orderer here
/// needs to have them.
async fn leave_channels(
    access: &Access,
    node: &NodeRef,
    staying: Option<&[NodeRef]>,
    retained: &Retained,
) -> Result<(), String> {
    let failed = |error: ClientError| {
        format!("failed to remove {} from its channels: {}", node.name, report(&error))
    };
    let participation = access.participation(node).map_err(failed)?;
    let channels = participation.channels().await.map_err(failed)?;
    let mut ids = Vec::new();
    let mut kept = Vec::new();
    for name in channels {
        let Ok(id) = weft_types::ChannelId::new(&name) else { continue };
        let info = participation.channel(&id).await.map_err(failed)?;
        let is_consenter = info.is_some_and(|info| info.consensus_relation == "consenter");
        if is_consenter && !retained.is_deleted(&name) && !retained.has_excluded_us(&name) {
            let why = retained.why(&name).map(|why| format!(": {why}")).unwrap_or_default();
            return Err(format!("{} is still a consenter of channel {name}{why}", node.name));
        }
        if !retained.is_deleted(&name) {
            kept.push(name);
        }
        ids.push(id);
    }
    if let Some(staying) = staying.filter(|_| !kept.is_empty()) {
        let checked = holdings::check_deletion(access, node, staying, &kept, false).await;
        checked.map_err(|shortfall| format!("{} keeps its ledgers: {shortfall}", node.name))?;
    }
    for id in ids {
        participation.remove(&id).await.map_err(failed)?;
    }
    Ok(())
}
