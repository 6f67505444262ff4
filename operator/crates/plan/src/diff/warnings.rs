//! What a change does to stored data, as far as the two validated networks show it.

use weft_api::{ArchiveSpec, NodeSpec, StorageSpec};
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
        if let Some(archive) = &was.archive
            && !wanted.archive.as_ref().is_some_and(|next| is_same_place(archive, next))
        {
            let text = "leave the archive; nodes that have pruned need its segments";
            plan.change(&subject, text);
        }
    }
}

fn is_same_place(first: &ArchiveSpec, second: &ArchiveSpec) -> bool {
    let bucket_of =
        |archive: &ArchiveSpec| archive.s3.clone().map(|s3| (s3.endpoint, s3.bucket, s3.prefix));
    first.volume == second.volume && bucket_of(first) == bucket_of(second)
}
