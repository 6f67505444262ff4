//! `LedgerBackup`, `ScheduledLedgerBackup` ([`schedule`]), and a network's `restoreFrom` ([`restore`]).
//!
//! The operator moves every byte itself, between the nodes' ports and the destination: no other pod gets
//! the user's key or credentials. So a reconciliation here lasts as long as its transfer. Each has a
//! controller of its own, which delays no other, and may be ended at any moment.

mod contents;
mod destination;
mod error;
mod fill;
mod holders;
pub mod restore;
pub mod schedule;
mod take;

use std::sync::Arc;
use std::time::Duration;

use kube::ResourceExt;
use weft_api::{LedgerBackup, LedgerBackupStatus};
use weft_archive::{Backup, new_id};
use weft_objects::conditions::{Finding, kind};
use weft_objects::names::annotation;
use weft_objects::resources::labels::is_set;

use super::context::Context;
use super::error::ReconcileError;
use super::report::{self, Managed, Report, status_of};
use super::snapshot::Snapshot;
use destination::Secrets;
use error::BackupError;

/// The reason of a backup that is being taken.
const RUNNING: &str = "Running";

/// The reason of one that was deleted at its destination.
const DISCARDED: &str = "Discarded";

/// When a backup that failed is tried again.
const RETRY: Duration = Duration::from_secs(30);

/// When one that needs nothing is reconciled again.
const LATE: Duration = Duration::from_secs(3600);

/// Reconciles a backup.
///
/// # Errors
/// [`ReconcileError`] when the API server did not do its part.
pub async fn reconcile(
    context: &Context,
    seen: &Arc<LedgerBackup>,
) -> Result<Duration, ReconcileError> {
    // The cache may not show yet that it was taken.
    let Some(object) = live(context, seen).await? else { return Ok(LATE) };
    let mut status = status_of(&object);
    let ready = match advance(context, &object, &mut status).await {
        Ok(ready) => ready,
        Err(error) => {
            let (cause, text) = error.problem();
            Finding::no(kind::READY, cause.reason(), text)
        }
    };
    context.metrics.backup(&context.key(&object), LedgerBackup::KIND, status.taken_at.as_deref());
    let again = if ready.status == Some(true) || ready.reason == DISCARDED { LATE } else { RETRY };
    // Its status was written meanwhile.
    let Some(object) = live(context, seen).await? else { return Ok(LATE) };
    Ok(report::conclude(context, &object, Report::plain(status, ready, again)).await?)
}

async fn live(
    context: &Context,
    seen: &LedgerBackup,
) -> Result<Option<LedgerBackup>, ReconcileError> {
    let found = context
        .applier
        .get::<LedgerBackup>(&seen.namespace().unwrap_or_default(), &seen.name_any())
        .await?;
    // An unknown value is reported when the cache shows it.
    Ok(found.filter(|live| live.uid() == seen.uid() && weft_api::unknown_value(live).is_none()))
}

async fn advance(
    context: &Context,
    object: &LedgerBackup,
    status: &mut LedgerBackupStatus,
) -> Result<Finding, BackupError> {
    let (namespace, destination) =
        (object.namespace().unwrap_or_default(), &object.spec.destination);
    let (secrets, discard) = (Secrets(context, &namespace), is_set(object, annotation::DISCARD));
    if let Some(id) = status.id.as_ref().filter(|_| discard || status.taken_at.is_none()) {
        // Of an attempt that failed, too.
        secrets.repository(destination).await?.delete(id).await?;
        *status = LedgerBackupStatus::default();
    }
    if discard {
        return Ok(Finding::no(kind::READY, DISCARDED, "is deleted at its destination"));
    }
    if status.id.is_none() {
        let (repository, keys) =
            (secrets.repository(destination).await?, secrets.keys(destination).await?);
        let _permit = context.transfers.acquire().await;
        let began = report::rfc3339(context.now());
        let backup = Backup { repository, keys, id: new_id(&object.spec.network_ref, &began)? };
        // The id is recorded before anything is written under it.
        status.id = Some(backup.id.clone());
        let running = Finding::unknown(kind::READY, RUNNING, "is being taken");
        report::conclude(context, object, Report::plain(status.clone(), running, RETRY)).await?;
        let snapshot = Snapshot::of_network(&context.stores, &namespace, &object.spec.network_ref);
        let index = take::take(context, &snapshot, &backup).await?;
        status.bytes = Some(index.copies.values().flatten().map(|segment| segment.bytes).sum());
        (status.taken_at, status.heights) = (Some(began), index.contents.heights);
    }
    let mebibytes = status.bytes.unwrap_or(0).div_ceil(1 << 20);
    Ok(Finding::yes(
        kind::READY,
        "Ready",
        format!("{mebibytes} MiB were written, read back and checked"),
    ))
}
