//! `Chaincode`: the contract's programs and packages, one of each organization that runs peers here,
//! and the definition on the channel.
//!
//! | Step | File | |
//! | --- | --- | --- |
//! | dereference, validate | [`validate`] | the chaincode with its channel and network |
//! | plan | [`plan`] | packages, and objects of the programs |
//! | apply | [`apply`] | the objects or the [`stored`] package first; once the programs serve, the ledger |
//! | status | [`status`] | |

mod apply;
mod hangs;
mod plan;
mod status;
mod stored;
mod validate;

use std::sync::Arc;
use std::time::Duration;

use kube::{Resource, ResourceExt};
use weft_api::Chaincode;
use weft_objects::conditions::Finding;

use super::context::Context;
use super::error::ReconcileError;
use super::report::{self, Report};
use super::snapshot::Snapshot;
use super::stores::find;
pub use hangs::replace_lost_pods;
pub use plan::unfit_for_pods;
pub use stored::lacks_package;

/// When a chaincode is reconciled again whose spec has to change, or that waits for other objects.
const LATE: Duration = Duration::from_secs(60);

/// Reconciles a chaincode.
///
/// # Errors
/// [`ReconcileError`] when the API server did not do its part.
pub async fn reconcile(
    context: &Context,
    object: &Arc<Chaincode>,
) -> Result<Duration, ReconcileError> {
    let namespace = object.namespace().unwrap_or_default();
    if object.meta().deletion_timestamp.is_some() {
        return Ok(LATE);
    }
    let Some(channel) = find(&context.stores.channels, &namespace, &object.spec.channel_ref) else {
        let text = format!("there is no Channel {:?}", object.spec.channel_ref);
        return hold(context, object, report::waiting(text)).await;
    };
    let snapshot = Snapshot::of_network(&context.stores, &namespace, &channel.spec.network_ref);
    if let Some(finding) = snapshot.hindrance(object.as_ref(), object.spec.paused) {
        return hold(context, object, finding).await;
    }
    let subject = match validate::subject(object, &channel, &snapshot) {
        Ok(subject) => subject,
        Err(finding) => return hold(context, object, finding).await,
    };
    // The channel's policies count a member, and need its program, until the ledger has changed.
    let mut members = subject.members.clone();
    members.organizations.extend(channel.leaving().map(|one| one.name.clone()));
    let subject = validate::Subject { members: &members, ..subject };
    if let Some(finding) = apply::refusal(context, &subject).await {
        return hold(context, object, finding).await;
    }
    let planned = match plan::plan(context, &subject)? {
        Ok(planned) => planned,
        Err(finding) => return hold(context, object, finding).await,
    };
    let applied = apply::apply(context, &subject, planned).await?;
    let report = status::report(object, applied);
    Ok(report::conclude(context, object.as_ref(), report).await?)
}

async fn hold(
    context: &Context,
    object: &Chaincode,
    finding: Finding,
) -> Result<Duration, ReconcileError> {
    let report = Report::held(object, finding, LATE);
    Ok(report::conclude(context, object, report).await?)
}
