//! The volumes of surplus peers under the deletion policy `Delete`.
//!
//! A peer is removed in any case. Its volume goes with it only if the peers that stay hold all that
//! it may hold, which they are asked while it still runs.

use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use weft_api::DeletionPolicy;
use weft_converge::holdings;
use weft_model::storage::discards_blocks;
use weft_model::text::report;
use weft_objects::group::{GroupSpec, is_blank};
use weft_objects::names::Group;
use weft_objects::topology::Node;

use crate::apply::ApplyError;
use crate::controllers::context::Context;
use crate::controllers::group::existing;
use crate::controllers::snapshot::Snapshot;
use crate::controllers::stores::find;
use crate::controllers::{endpoints, volumes};
use crate::events::Note;

/// Deletes the claims that are not needed, and returns a warning for each that stays.
///
/// # Errors
/// An [`ApplyError`] that a retry may solve.
pub(super) async fn delete_volumes(
    context: &Context,
    snapshot: &Snapshot,
    spec: &GroupSpec,
) -> Result<Vec<Note>, ApplyError> {
    let mut warnings = Vec::new();
    let (Some(network), Group::Organization(name)) = (&snapshot.network, &spec.group) else {
        return Ok(warnings);
    };
    let member = network.organization(name);
    let Some(member) = member.filter(|_| spec.deletion == DeletionPolicy::Delete) else {
        return Ok(warnings);
    };
    let namespace = &spec.namespace;
    let mut surplus = existing::nodes(&context.stores, namespace, &spec.network, &spec.group);
    surplus.retain(|index| *index >= member.peers);
    for index in surplus {
        let peer = Node::peer(&spec.network, member, namespace, index);
        let claim = find(&context.stores.volumes, namespace, &peer.name);
        let Some(claim) = claim.filter(|claim| claim.metadata.deletion_timestamp.is_none()) else {
            continue;
        };
        let applier = &context.applier;
        let deleted = if is_blank(&claim) {
            applier.delete_if::<PersistentVolumeClaim>(namespace, &peer.name, is_blank).await
        } else {
            let access = endpoints::access(context, snapshot, network);
            let leaving = endpoints::node_ref(context, &peer);
            let staying = volumes::staying(context, &spec.nodes).await?;
            let channels = volumes::kept_channels(context, spec);
            let discards = discards_blocks(&spec.node);
            let checked =
                holdings::check_deletion(&access, &leaving, &staying, &channels, discards).await;
            let needed = match checked {
                Ok(()) => volumes::hand_over(context, snapshot, &access, &leaving, &staying).await,
                Err(shortfall) => Some(shortfall.to_string()),
            };
            if let Some(why) = needed {
                warnings.push(kept(&peer.name, &why));
                continue;
            }
            applier.delete::<PersistentVolumeClaim>(namespace, &peer.name).await
        };
        match deleted {
            Err(error) if !error.can_retry() => warnings.push(kept(&peer.name, &report(&error))),
            deleted => deleted?,
        }
    }
    Ok(warnings)
}

fn kept(peer: &str, why: &str) -> Note {
    let text = format!("the volume of {peer} is not deleted with it: {why}");
    Note { warning: true, reason: "VolumeKept", text }
}
