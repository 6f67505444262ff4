//! The end of a restore whose orderers wait suspended for other members. The Channel's controller has
//! them begin again; the restore only reports that wait as its own.

use weft_converge::NodeRef;
use weft_converge::observe::observe;
use weft_model::NodeKind;
use weft_objects::conditions::kind;
use weft_objects::restore::Record;
use weft_plan::facts::Doubt;
use weft_plan::restore::CONSENT_NEEDED;

use super::error::BackupError;
use super::holders;
use super::request::Restore;
use crate::controllers::endpoints;
use crate::controllers::stores::find;

/// Takes the channels out of the record on which no orderer is suspended any more, or that were deleted.
pub(super) async fn follow(restore: Restore<'_>, record: &mut Record) -> Result<(), BackupError> {
    let Restore { context, snapshot, network, .. } = restore;
    let orderers = holders::nodes(&holders::of(context, snapshot, network), NodeKind::Orderer);
    let seen = observe(&endpoints::access(context, snapshot, network), &orderers).await;
    record.suspended.retain(|channel| {
        // A channel that has failed, or is being opened, reports no doubt.
        let may_wait = |node: &NodeRef| match seen.chain(&node.name, channel) {
            Some(chain) => chain.doubt == Some(Doubt::Suspended) || chain.status != "active",
            None => !seen.answered(&node.name),
        };
        network.channels.iter().any(|it| it.id.as_str() == channel) && orderers.iter().any(may_wait)
    });
    let Some(channel) = record.suspended.first() else { return Ok(()) };
    let object = find(&context.stores.channels, &snapshot.namespace, channel);
    let conditions = object.iter().flat_map(|it| &it.status).flat_map(|it| &it.conditions);
    let mut unmet = conditions.filter(|it| it.type_ == kind::CONFIG && it.status == "False");
    Err(match unmet.next() {
        Some(found) if found.reason == CONSENT_NEEDED => {
            BackupError::Consent(found.message.clone())
        }
        Some(found) => BackupError::Waiting(format!("channel {channel}: {}", found.message)),
        None => BackupError::Waiting(format!("the orderers of {channel} are suspended")),
    })
}
