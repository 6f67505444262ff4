//! Which ledgers the running nodes have, and where those of the peers begin.

use futures::future::join_all;
use tokio::time::timeout;
use weft_client::Peer;
use weft_converge::CALL;
use weft_model::NodeKind;
use weft_plan::diff::{Config, NetworkFacts, NodeState};
use weft_plan::history::{LedgerStart, gaps};
use weft_types::ChannelId;

use crate::network::LocalNetwork;
use crate::network::earlier::Recorded;
use crate::nodes::{self, Node};

/// Completes facts that have the nodes, the surplus ones and the channels' configs.
pub(crate) async fn add_ledgers(
    local: &LocalNetwork,
    facts: &mut NetworkFacts,
    recorded: Option<&Recorded>,
) {
    facts.missing_ledgers = missing_ledgers(local, facts).await;
    if facts.missing_ledgers.is_empty() && facts.surplus_nodes.is_empty() {
        return;
    }
    let mut all = local.nodes.clone();
    if let Some(recorded) = recorded {
        let earlier = nodes::nodes(&recorded.network, &local.layout, &mut local.state.clone());
        let earlier = earlier.unwrap_or_default().into_iter();
        all.extend(earlier.filter(|node| facts.surplus_nodes.contains(&node.name)));
    }
    facts.ledger_starts = ledger_starts(local, &all).await;
}

/// Notes the early blocks that no peer of an organization has.
pub(crate) async fn note_gaps(local: &LocalNetwork) {
    let starts = ledger_starts(local, &local.nodes).await;
    for gap in gaps(&local.network, &starts) {
        local.note(&gap.to_string());
    }
}

async fn missing_ledgers(local: &LocalNetwork, facts: &NetworkFacts) -> Vec<(String, ChannelId)> {
    let mut running = Vec::new();
    let mut asked = Vec::new();
    for node in &local.nodes {
        // Another program may listen at the address of a node that is refused.
        let runs = facts.nodes.iter().any(|found| {
            found.name == node.name
                && !matches!(found.state, NodeState::Absent | NodeState::Refused(_))
        });
        if runs {
            running.push(node);
            asked.push(local.access.joined_channels(node));
        }
    }
    let answers = join_all(asked).await;
    let mut missing = Vec::new();
    for channel in &local.network.channels {
        // Nobody can join a channel whose config no orderer has.
        let ledger = facts.ledgers.get(&channel.id);
        if !ledger.is_some_and(|ledger| matches!(ledger.config, Config::Known(_))) {
            continue;
        }
        for (node, joined) in running.iter().zip(&answers) {
            let Some(joined) = joined else { continue };
            let is_member = node.kind == NodeKind::Orderer
                || channel.organizations.contains(&node.organization);
            if is_member && !joined.contains(&channel.id.to_string()) {
                missing.push((node.name.clone(), channel.id.clone()));
            }
        }
    }
    missing
}

async fn ledger_starts(local: &LocalNetwork, nodes: &[Node]) -> Vec<LedgerStart> {
    let mut asked = Vec::new();
    for node in nodes {
        if node.kind == NodeKind::Peer {
            asked.push(starts_at(local, node));
        }
    }
    join_all(asked).await.concat()
}

async fn starts_at(local: &LocalNetwork, node: &Node) -> Vec<LedgerStart> {
    let peer = if local.is_running(&node.name) { local.access.peer(node).ok() } else { None };
    let mut starts = Vec::new();
    for channel in &local.network.channels {
        if channel.organizations.contains(&node.organization) {
            let first_block = block_after_snapshot(peer.as_ref(), &channel.id).await;
            starts.push(LedgerStart {
                peer: node.name.clone(),
                organization: node.organization.clone(),
                channel: channel.id.to_string(),
                first_block: first_block.unwrap_or(0),
            });
        }
    }
    starts
}

/// The first block of a peer that joined by a snapshot. Its gauge appears only a moment after a join.
async fn block_after_snapshot(peer: Option<&Peer>, channel: &ChannelId) -> Option<u64> {
    let info = timeout(CALL, peer?.chain_info(channel)).await.ok()?.ok()?;
    Some(info.bootstrapping_snapshot_info?.last_block_in_snapshot.saturating_add(1))
}
