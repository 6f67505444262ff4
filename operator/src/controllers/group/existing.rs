//! Dereference: the existing objects of a group on which its plan depends.

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{Secret, Service};
use kube::ResourceExt;
use weft_model::storage::lost_access;
use weft_objects::group::{Existing, GroupSpec, labels_of};
use weft_objects::names::Group;
use weft_objects::resources::labels::in_group;
use weft_objects::resources::node::recorded_archive;

use super::archives::{has_no_segments, lacks_volume};
use crate::apply::ApplyError;
use crate::controllers::context::Context;
use crate::controllers::stores::{Stores, find, select};

/// Reads the objects of the group's nodes from the caches, and the user's Secrets from the API server.
pub async fn of(context: &Context, spec: &GroupSpec) -> Result<Existing, ApplyError> {
    let (stores, mut existing) = (&context.stores, Existing::default());
    for node in &spec.nodes {
        let (namespace, name) = (&node.namespace, &node.name);
        let set = find(&stores.stateful_sets, namespace, name);
        if let Some(archive) = set.as_deref().and_then(recorded_archive)
            && lost_access(&archive, &node.spec).is_some()
            && (lacks_volume(context, namespace, &archive).await?
                || has_no_segments(context, node).await)
        {
            existing.without_segments.insert(name.clone());
        }
        existing.sets.extend(set.map(|one| (name.clone(), one)));
        let volume = find(&stores.volumes, namespace, name);
        existing.volumes.extend(volume.map(|one| (name.clone(), one)));
    }
    // The user's Secrets are not watched: a change is noticed with the next regular reconcile.
    for name in spec.nodes.iter().take(1).flat_map(|node| node.credentials.secrets()) {
        let secret = context.applier.get::<Secret>(&spec.namespace, name).await?;
        existing.secrets.extend(secret.map(|secret| (name.to_owned(), (&secret).into())));
    }
    Ok(existing)
}

/// Indexes of the nodes that exist, in order, whether the group should have them or not. A node
/// whose removal was interrupted still has its Service.
pub fn nodes(stores: &Stores, namespace: &str, network: &str, group: &Group) -> Vec<u32> {
    let (organization, component) = labels_of(group);
    let sets = select(&stores.stateful_sets, namespace, |set: &StatefulSet| {
        in_group(set, network, organization, component)
    });
    let services = select(&stores.services, namespace, |service: &Service| {
        in_group(service, network, organization, component)
    });
    let names = sets.iter().map(|set| set.name_any());
    let names = names.chain(services.iter().map(|service| service.name_any()));
    let mut indexes: Vec<u32> = names.filter_map(|name| index_of(group, &name)).collect();
    indexes.sort_unstable();
    indexes.dedup();
    indexes
}

/// The index in a node's name; `None` for a name that is not of this group.
pub(super) fn index_of(group: &Group, node: &str) -> Option<u32> {
    let digits = node.strip_prefix(&group.service())?.strip_prefix('-')?;
    digits.parse().ok().filter(|index| group.node(*index) == node)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_names_of_the_groups_own_nodes_have_an_index() {
        let group = Group::Organization("org1".to_owned());
        assert_eq!(index_of(&group, "org1-peer-12"), Some(12));
        for other in ["org1-peer-", "org1-peer-01", "org1-peer-+1", "org2-peer-0", "org1-peer-0-0"]
        {
            assert_eq!(index_of(&group, other), None, "{other}");
        }
    }
}
