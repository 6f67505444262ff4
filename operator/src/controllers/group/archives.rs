//! Dereference: whether a node needs the archive that its spec is about to take from it.

use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use weft_api::ArchiveSpec;
use weft_client::Operations;
use weft_converge::CALL;
use weft_objects::group::is_blank;
use weft_objects::names::port;
use weft_objects::topology::Node;

use crate::apply::ApplyError;
use crate::controllers::context::Context;

/// Whether an archive's claim does not exist or has no volume, as after a typo. No pod starts with
/// it, and nothing can be read from it. That a node was never seen ready would prove nothing: it may
/// have pruned all the same.
pub(super) async fn lacks_volume(
    context: &Context,
    namespace: &str,
    archive: &ArchiveSpec,
) -> Result<bool, ApplyError> {
    let Some(volume) = &archive.volume else { return Ok(false) };
    let claim = context.applier.get::<PersistentVolumeClaim>(namespace, &volume.claim_name).await?;
    Ok(claim.as_ref().is_none_or(is_blank))
}

/// Whether a node reports that no ledger of its has archived blocks. A node that is silent or still
/// starts, or that has a failed channel, may have some.
pub(super) async fn has_no_segments(context: &Context, node: &Node) -> bool {
    let host = context.stores.host_of(&node.namespace, &node.name);
    let operations = Operations::new(format!("{host}:{}", port::operations(node.kind)), CALL);
    if !operations.healthy().await.is_ok_and(|failed_channels| failed_channels.is_empty()) {
        return false;
    }
    let Ok(report) = weft_converge::port::report(&operations, false).await else { return false };
    report.channels.values().all(|channel| channel.holdings.archive.is_none())
}
