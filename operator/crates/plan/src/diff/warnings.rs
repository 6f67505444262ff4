//! What a change does to stored data, as far as the two validated networks show it.

use weft_api::{NodeSpec, StorageSpec};
use weft_model::{Network, storage};

use super::groups::groups;
use crate::preview::Plan;

/// Adds every warning that follows from two networks. A new kind of warning is one more call here.
pub(super) fn add(plan: &mut Plan, before: &Network, after: &Network) {
    pruning(plan, before, after);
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
        if let Some(lost) = was.archive.and_then(|was| storage::lost_access(&was, group.node)) {
            plan.change(&subject, format!("refused if a node has pruned: {lost}"));
        }
    }
}
