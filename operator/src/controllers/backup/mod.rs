//! `LedgerBackup`, `ScheduledLedgerBackup` ([`schedule`]) with its increments ([`shipping`]), and a
//! network's `restoreFrom` ([`restore`]).
//!
//! The operator moves every byte itself, between the nodes' ports and the destination: no other pod gets
//! the user's key or credentials. So a reconciliation here lasts as long as its transfer. Each has a
//! controller of its own, which delays no other, and may be ended at any moment.

mod cached;
pub(crate) mod consoles;
mod contents;
mod continuity;
mod destination;
mod earlier;
mod error;
mod fill;
mod holders;
mod increments;
mod later;
mod lineage;
mod listing;
mod packages;
mod request;
pub mod restore;
#[cfg(test)]
mod restore_tests;
mod round;
pub mod schedule;
mod series;
pub mod shipping;
mod signs;
mod suspended;
mod take;
mod taken;

use std::sync::Arc;
use std::time::{Duration, Instant};

use kube::ResourceExt;
use weft_api::{LedgerBackup, LedgerBackupStatus};
use weft_archive::{Backup, Repository, new_id};
use weft_base::Backoff;
use weft_objects::conditions::{Finding, is_true, kind};
use weft_objects::names::{annotation, label};
use weft_objects::resources::labels::{is_set, label_of};

use super::context::Context;
use super::error::ReconcileError;
use super::report::{self, Managed, Report};
use super::snapshot::Snapshot;
use crate::events::Note;
use destination::Secrets;
use error::BackupError;

/// The reason of a backup that is being taken.
const RUNNING: &str = "Running";

/// The reason of one that was deleted at its destination.
const DISCARDED: &str = "Discarded";

/// The reason of one that has data at its destination which cannot be deleted.
const DELETE_FAILED: &str = "DeleteFailed";

/// When a backup that failed is tried again: at first, and at the latest.
const RETRY: Duration = Duration::from_secs(30);
const LONGEST_RETRY: Duration = Duration::from_secs(1800);

/// Ids of failed attempts that a status holds.
const MOST_UNDELETED: usize = 100;

/// Lacks that a status lists, and the characters of each.
const MOST_LACKS: usize = 20;
const LACK_CHARS: usize = 600;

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
    let status = taken::status(&object);
    let report = if is_set(&object, annotation::DISCARD) {
        discard(context, &object, status).await
    } else {
        keep(context, &object, status).await
    };
    let taken_at = report.status.taken_at.as_deref();
    context.metrics.backup(&context.key(&object), LedgerBackup::KIND, taken_at);
    // Its status was written meanwhile.
    let Some(object) = live(context, seen).await? else { return Ok(LATE) };
    let status = report.status.clone();
    let again = report::conclude(context, &object, report).await?;
    taken::note(context, &object, &status).await?;
    Ok(again)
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

/// Deletes all that a backup has at its destination.
async fn discard(
    context: &Context,
    object: &LedgerBackup,
    mut status: LedgerBackupStatus,
) -> Report<LedgerBackupStatus> {
    let mut ids = Vec::from_iter(status.undeleted.iter().chain(&status.id).cloned());
    let deleted = delete(context, object, &mut ids).await;
    status.undeleted.retain(|id| ids.contains(id));
    let Err(error) = deleted else {
        let status = LedgerBackupStatus { newer: status.newer, ..LedgerBackupStatus::default() };
        let ready = Finding::no(kind::READY, DISCARDED, "is deleted at its destination");
        return Report::plain(status, ready, LATE);
    };
    count_failure(&mut status);
    let again = pause(&status);
    Report { others: vec![not_deleted(&error)], ..Report::plain(status, not_ready(&error), again) }
}

/// Takes a backup unless it is whole. What earlier attempts left is deleted if it can be.
async fn keep(
    context: &Context,
    object: &LedgerBackup,
    mut status: LedgerBackupStatus,
) -> Report<LedgerBackupStatus> {
    if let Err(error) = forget_unless_whole(context, object, &mut status).await {
        return Report::plain(status, not_ready(&error), RETRY);
    }
    // First, as the destination may need the room.
    let left = delete(context, object, &mut status.undeleted).await.err();
    let is_new = status.id.is_none();
    let taken = match status.id {
        Some(_) => Ok(()),
        None => attempt(context, object, &mut status).await,
    };
    let mut notes = Vec::new();
    let (ready, again) = match taken {
        Ok(()) => {
            status.failures = None;
            let mebibytes = status.bytes.unwrap_or(0).div_ceil(1 << 20);
            let remark = incompleteness(&status);
            let text = format!("{mebibytes} MiB were written, read back and checked{remark}");
            if is_new && !status.lacks.is_empty() {
                notes.push(Note { warning: true, reason: "BackupIncomplete", text: text.clone() });
            }
            (Finding::yes(kind::READY, "Ready", text), LATE)
        }
        // Nothing was moved, so asking again is cheap.
        Err(error) if status.id.is_none() => (not_ready(&error), RETRY),
        Err(error) => {
            count_failure(&mut status);
            (not_ready(&error), pause(&status))
        }
    };
    let others = left.iter().map(not_deleted).collect();
    Report { others, notes, ..Report::plain(status, ready, again) }
}

/// What follows the message of a backup that lacks something; otherwise nothing.
fn incompleteness(status: &LedgerBackupStatus) -> String {
    let more = report::and_more(status.lacks.len());
    status
        .lacks
        .first()
        .map(|first| format!("; it is incomplete: {first}{more}"))
        .unwrap_or_default()
}

/// Moves the id of a backup that is not whole to those that are to be deleted.
async fn forget_unless_whole(
    context: &Context,
    object: &LedgerBackup,
    status: &mut LedgerBackupStatus,
) -> Result<(), BackupError> {
    let Some(id) = status.id.clone() else { return Ok(()) };
    // A discard that failed, and was called off, may have deleted the index.
    let is_whole = status.taken_at.is_some()
        && (is_true(&status.conditions, kind::READY)
            || repository(context, object).await?.has(&id).await?);
    if is_whole {
        return Ok(());
    }
    (status.id, status.taken_at, status.bytes) = (None, None, None);
    status.uploaded_bytes = None;
    status.heights.clear();
    status.erased_below.clear();
    status.lacks.clear();
    status.undeleted.push(id);
    if status.undeleted.len() > MOST_UNDELETED {
        let id = status.undeleted.remove(0);
        tracing::warn!(namespace = object.namespace(), id, "failed to delete a backup for good");
    }
    Ok(())
}

/// Tries to delete each backup, and leaves those in `ids` that remain. Returns the last failure.
async fn delete(
    context: &Context,
    object: &LedgerBackup,
    ids: &mut Vec<String>,
) -> Result<(), BackupError> {
    if ids.is_empty() {
        return Ok(());
    }
    let repository = repository(context, object).await?;
    let began = Instant::now();
    let mut outcome = Ok(());
    for id in std::mem::take(ids) {
        // A destination that does not answer would cost a timeout for each of them.
        if outcome.is_err() && began.elapsed() > RETRY {
            ids.push(id);
        } else if let Err(error) = repository.delete(&id).await {
            outcome = Err(error.into());
            ids.push(id);
        }
    }
    outcome
}

async fn attempt(
    context: &Context,
    object: &LedgerBackup,
    status: &mut LedgerBackupStatus,
) -> Result<(), BackupError> {
    let namespace = object.namespace().unwrap_or_default();
    let repository = repository(context, object).await?;
    let keys = Secrets(context, &namespace).keys(&object.spec.destination).await?;
    let _permit = context.transfers.acquire().await;
    let began = report::rfc3339(context.now());
    let backup = Backup { repository, keys, id: new_id(&object.spec.network_ref, &began)? };
    // The id is recorded before anything is written under it.
    let record_id = async {
        status.id = Some(backup.id.clone());
        let running = Finding::unknown(kind::READY, RUNNING, "is being taken");
        report::conclude(context, object, Report::plain(status.clone(), running, RETRY)).await?;
        Ok(())
    };
    let snapshot = Snapshot::of_network(&context.stores, &namespace, &object.spec.network_ref);
    let is_scheduled = label_of(object, label::SCHEDULE).is_some();
    let take::Written { index, lacks, erased_below } =
        take::take(context, &snapshot, &backup, is_scheduled, record_id).await?;
    status.erased_below = erased_below;
    let lacks = lacks.iter().take(MOST_LACKS);
    status.lacks = lacks.map(|lack| lack.chars().take(LACK_CHARS).collect()).collect();
    let uploaded = index.copies.values().flatten().filter(|segment| segment.is_uploaded());
    status.uploaded_bytes = Some(uploaded.map(|segment| segment.bytes).sum());
    status.bytes = Some(index.copies.values().flatten().map(|segment| segment.bytes).sum());
    (status.taken_at, status.heights) = (Some(began), index.contents.heights);
    Ok(())
}

async fn repository(context: &Context, object: &LedgerBackup) -> Result<Repository, BackupError> {
    let namespace = object.namespace().unwrap_or_default();
    Secrets(context, &namespace).repository(&object.spec.destination).await
}

fn count_failure(status: &mut LedgerBackupStatus) {
    status.failures = Some(status.failures.unwrap_or(0).saturating_add(1));
}

fn pause(status: &LedgerBackupStatus) -> Duration {
    let doublings = status.failures.unwrap_or(0).saturating_sub(1);
    Backoff::new(RETRY, LONGEST_RETRY).delay(doublings)
}

fn not_ready(error: &BackupError) -> Finding {
    let (cause, text) = error.problem();
    Finding::no(kind::READY, cause.reason(), text)
}

fn not_deleted(error: &BackupError) -> Finding {
    Finding::no(kind::PROGRESSING, DELETE_FAILED, error.problem().1)
}
