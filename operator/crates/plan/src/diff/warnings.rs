//! What a change does to stored data.

use weft_api::{NodeSpec, StorageSpec};
use weft_model::{Network, storage};

use super::groups::groups;
use super::network_facts::NetworkFacts;
use crate::history::{LedgerStart, gaps};
use crate::preview::Plan;

/// Adds every warning that follows from two networks. A new kind of warning is one more call here.
pub(super) fn add(plan: &mut Plan, before: &Network, after: &Network) {
    pruning(plan, before, after);
}

/// Warns if the peers that may have a channel's early blocks stop, or join it anew by a snapshot.
pub(super) fn early_blocks(plan: &mut Plan, facts: &NetworkFacts) {
    let joins_by_snapshot = |start: &LedgerStart| {
        let organization = facts.after.organization(&start.organization);
        let mut missing = facts.missing_ledgers.iter();
        organization.is_some_and(|organization| organization.snapshot_join.is_some())
            && missing.any(|(node, id)| *node == start.peer && start.channel == id.as_str())
    };
    let mut staying = facts.ledger_starts.clone();
    staying.retain(|start| !facts.surplus_nodes.contains(&start.peer) && !joins_by_snapshot(start));
    let present = gaps(&facts.after, &facts.ledger_starts);
    for gap in gaps(&facts.after, &staying).iter().filter(|gap| !present.contains(gap)) {
        let subject = format!("organization {}", gap.organization);
        plan.change(&subject, format!("warning: afterwards {gap}"));
    }
}

fn pruning(plan: &mut Plan, before: &Network, after: &Network) {
    let storage_of = |node: &NodeSpec| node.storage.clone().unwrap_or_default();
    let keep_of = |spec: &StorageSpec| storage::keep(&spec.keep.clone().unwrap_or_default());
    let earlier = groups(before);
    for (name, group) in groups(after) {
        let Some(earlier_group) = earlier.get(name) else { continue };
        let subject = format!("organization {name}");
        let was = storage_of(earlier_group.node);
        let wanted = storage_of(group.node);
        let keep = keep_of(&wanted);
        if keep.has_limit() && keep != keep_of(&was) {
            let text = match keep.without_archive {
                true => "delete the blocks outside storage.keep for good",
                false => "move the blocks outside storage.keep to the archive",
            };
            plan.change(&subject, text);
        }
        let Some(archive) = &was.archive else { continue };
        if let Some(lost) = storage::lost_access(archive, group.node) {
            plan.change(&subject, format!("refused if a node has pruned: {lost}"));
        } else if let Some(lost) = storage::access_given_up(archive, group.node) {
            let may_have_copy = wanted.archive.is_some() && !lost.loses_keys;
            let unless =
                if may_have_copy { ", unless they were copied to the new one" } else { "" };
            let name = lost.archive;
            let text =
                format!("warning: the blocks in the archive {name} become unreadable{unless}");
            plan.change(&subject, text);
        }
    }
}
