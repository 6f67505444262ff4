//! The one place where errors become conditions: whatever the API server refuses, and whatever cannot
//! be built or issued, ends here.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use weft_model::text;
use weft_objects::conditions::{Finding, kind};
use weft_objects::credentials::SecretError;
use weft_objects::group::NodeError;
use weft_objects::identity::CaError;
use weft_objects::resources::ResourceError;

use super::context::Context;
use super::error::ReconcileError;
use super::group::GroupError;
use super::report::{self, Managed, REFUSED_RETRY, Report, invalid};

/// A reconciliation in progress.
pub type Reconciling = Pin<Box<dyn Future<Output = Result<Duration, ReconcileError>> + Send>>;

/// Reconciles an object of a kind.
pub type Reconcile<K> = fn(Context, Arc<K>) -> Reconciling;

/// Failures in a row after which an error that may pass is reported as well.
const ENOUGH: u32 = 3;

/// Reconciles an object. An error that a retry cannot solve becomes a condition, and so does one that
/// came again and again: `failures` is how often in a row the object failed before.
///
/// # Errors
/// [`ReconcileError`] for an error that may pass.
pub async fn attempt<K: Managed>(
    context: &Context,
    object: &Arc<K>,
    reconcile: Reconcile<K>,
    failures: u32,
) -> Result<Duration, ReconcileError> {
    // Not even a deletion goes ahead: the unknown value may be its policy.
    if let Some(finding) = report::unknown_value(object.as_ref()) {
        let report = Report::held(object.as_ref(), finding, REFUSED_RETRY);
        return Ok(report::conclude(context, object.as_ref(), report).await?);
    }
    let error = match reconcile(context.clone(), object.clone()).await {
        Ok(again) => return Ok(again),
        Err(error) => error,
    };
    let passes = error.can_retry();
    if error.is_namespace_ending() || (passes && failures.saturating_add(1) < ENOUGH) {
        return Err(error);
    }
    let report = Report::held(object.as_ref(), of(&error), REFUSED_RETRY);
    let concluded = report::conclude(context, object.as_ref(), report).await;
    if passes { Err(error) } else { Ok(concluded?) }
}

/// The condition of an object that cannot be reconciled.
pub fn of(error: &ReconcileError) -> Finding {
    let text = text::report(error);
    let error = match error {
        ReconcileError::Apply(error) | ReconcileError::Group(GroupError::Apply(error)) => {
            return report::refused(error);
        }
        ReconcileError::Group(error) => error,
    };
    match error {
        GroupError::Ca(CaError::Gone { .. }) => Finding::no(kind::CERTIFICATES, "CaGone", text),
        GroupError::Ca(CaError::Altered { .. }) => {
            Finding::no(kind::CERTIFICATES, "CaAltered", text)
        }
        GroupError::Ca(error) if error.is_waiting() => {
            Finding::no(kind::CERTIFICATES, "Waiting", text)
        }
        GroupError::Ca(_) | GroupError::Bundle { .. } => {
            Finding::no(kind::CERTIFICATES, "CaUnusable", text)
        }
        GroupError::Signer(finding) => finding.clone(),
        GroupError::Identity(_) | GroupError::Random(_) => {
            Finding::no(kind::CERTIFICATES, "NotIssued", text)
        }
        GroupError::Node(NodeError::Secret(SecretError::Missing { .. })) => {
            Finding::no(kind::PROGRESSING, "SecretMissing", text)
        }
        GroupError::Node(
            NodeError::Secret(SecretError::Ours { .. })
            | NodeError::Settings { .. }
            | NodeError::Archive { .. }
            | NodeError::Address(_)
            | NodeError::Unprotected(_)
            | NodeError::Resource(ResourceError::Pod { .. }),
        )
        | GroupError::MspId { .. } => invalid(text),
        GroupError::Node(NodeError::Resource(_)) | GroupError::Apply(_) => {
            Finding::no(kind::PROGRESSING, "Failed", text)
        }
    }
}
