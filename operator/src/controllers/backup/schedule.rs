//! `ScheduledLedgerBackup`: begins backups, and discards those that are no longer kept.

use std::sync::Arc;
use std::time::Duration;

use chrono::{DateTime, Utc};
use croner::Cron;
use croner::parser::{CronParser, Seconds, Year};
use kube::ResourceExt;
use weft_api::{
    Condition, LedgerBackup, ScheduledLedgerBackup, ScheduledLedgerBackupSpec,
    ScheduledLedgerBackupStatus, Stored,
};
use weft_objects::conditions::{Finding, UNKNOWN_VALUE, kind};
use weft_objects::names::{MANAGER, annotation, label};
use weft_objects::resources::labels::is_set;
use weft_objects::restore::Cause;

use super::series::{self, is_good, ready};
use super::{
    DELETE_FAILED, DISCARDED, LATE, RUNNING, continuity, incompleteness, increments, listing,
};
use crate::apply::ApplyError;
use crate::controllers::context::Context;
use crate::controllers::error::ReconcileError;
use crate::controllers::report::{self, Managed, Report, status_of};

/// The reason of a schedule whose newest backup failed.
const BACKUP_FAILED: &str = "BackupFailed";

/// Reconciles a schedule.
///
/// # Errors
/// [`ReconcileError`] when the API server did not do its part.
pub async fn reconcile(
    context: &Context,
    object: &Arc<ScheduledLedgerBackup>,
) -> Result<Duration, ReconcileError> {
    let (object, mut status) = (object.as_ref(), status_of(object.as_ref()));
    let (namespace, name) = (object.namespace().unwrap_or_default(), object.name_any());
    let created = object.creation_timestamp().map_or(0, |time| time.0.as_second());
    let (due, again) = match times(&object.spec.schedule, created, context.now().seconds()) {
        Ok(times) => times,
        Err(why) => {
            let report =
                Report::held(object, report::invalid(format!("spec.schedule: {why}")), LATE);
            return Ok(report::conclude(context, object, report).await?);
        }
    };
    let backups = series::of(context, object);
    let key = context.key(object);
    let shipment = context.shipments.get(&key).filter(|_| series::is_continuous(object));
    let due_at = due.to_rfc3339_opts(chrono::SecondsFormat::Secs, true);
    let is_busy =
        backups.first().and_then(|one| ready(one)).is_some_and(|one| one.reason == RUNNING);
    let is_due = status.last_scheduled_at.as_ref() < Some(&due_at);
    let outdated = shipment.as_ref().and_then(|shipment| shipment.outdated.as_ref());
    let newest = backups.first().and_then(|newest| newest.status.as_ref()?.id.as_ref());
    // Its name follows from the outdated one's id, so that it is begun once.
    let successor = outdated.filter(|id| newest == Some(id)).map(|id| increments::began(id) + 1);
    // After a change of the destination. The minute gives one name while the cache lags.
    let first = (backups.is_empty() && series::is_continuous(object))
        .then(|| context.now().seconds() / 60 * 60)
        .filter(|minute| *minute > due.timestamp());
    let begun_for = is_due.then(|| due.timestamp()).or(successor).or(first);
    if let Some(time) = begun_for.filter(|_| !object.spec.suspend && !is_busy) {
        // The cache has only the fields of the destination that this version knows.
        let Some(whole) = context.applier.get(&namespace, &name).await? else { return Ok(LATE) };
        context.applier.create(&backup(&whole, time)).await?;
        status.last_scheduled_at = Some(due_at);
    }
    let continued = shipment.as_ref().and_then(|shipment| shipment.backup.as_ref());
    prune(context, &backups, object.spec.keep as usize, continued).await?;

    let ends = ends(&object.spec, created, context.now().seconds());
    let names = backups.iter().filter(|one| is_good(one)).map(|one| one.name_any());
    status.kept_until = names.zip(ends).collect();
    let good = backups.iter().find(|one| is_good(one));
    // The last whole backup stays for as long as the later ones lack something.
    if good.is_some_and(|newest| !is_whole(newest))
        && let Some(whole) = backups.iter().find(|one| is_whole(one))
    {
        status.kept_until.remove(&whole.name_any());
    }
    status.last_good = good.map(|one| one.name_any());
    status.last_good_at = good.and_then(|one| status_of(one.as_ref()).taken_at);
    context.metrics.backup(&key, ScheduledLedgerBackup::KIND, status.last_good_at.as_deref());
    let began = good.and_then(|good| Some(increments::began(good.status.as_ref()?.id.as_ref()?)));
    let next = began.filter(|_| !object.spec.suspend).and_then(|began| {
        let (_, until_next) = times(&object.spec.schedule, created, began).ok()?;
        Some(began + until_next.as_secs().cast_signed())
    });
    context.metrics.backup_due(&key, next);
    let continuity = continuity::follow(context, object, shipment, began, &mut status);
    let mut finding = readiness(&backups, &status);
    status.listed = None;
    if is_set(object, annotation::LIST) {
        match listing::list(context, object).await {
            Ok(listed) => status.listed = Some(listed),
            Err(error) => finding = Finding::no(kind::READY, "ListingFailed", error.problem().1),
        }
    }
    let again = again.min(if continuity.is_some() { continuity::REFRESH } else { LATE });
    let others = Vec::from_iter(continuity);
    let report = Report { others, ..Report::plain(status, finding, again) };
    Ok(report::conclude(context, object, report).await?)
}

/// `Ready` of a schedule, from its backups, the newest first.
fn readiness(backups: &[Arc<LedgerBackup>], status: &ScheduledLedgerBackupStatus) -> Finding {
    let (discarded, kept): (Vec<&LedgerBackup>, Vec<_>) =
        backups.iter().map(Arc::as_ref).partition(|one| is_set(*one, annotation::DISCARD));
    let quote = |backup: &LedgerBackup, said: &Condition| {
        format!("{}: {}", backup.name_any(), said.message)
    };
    let failure = kept.first().and_then(|newest| match ready(newest) {
        Some(said) if said.status == "True" || said.reason == DISCARDED => None,
        // The network is still starting.
        Some(said) if said.reason == Cause::Waiting.reason() && status.last_good.is_none() => None,
        Some(said) if said.status == "False" && said.reason != RUNNING => Some(quote(newest, said)),
        // Only a good backup ends a failure. If another attempt did, no alert would last its hour.
        _ => with_reason(&status.conditions, BACKUP_FAILED).map(|said| said.message.clone()),
    });
    let undeleted = discarded.iter().find_map(|one| {
        Some(quote(one, with_reason(&one.status.as_ref()?.conditions, DELETE_FAILED)?))
    });
    match (failure, undeleted, &status.last_good) {
        (Some(text), ..) => Finding::no(kind::READY, BACKUP_FAILED, text),
        (_, Some(text), _) => Finding::no(kind::READY, DELETE_FAILED, text),
        (.., Some(name)) => {
            let good = backups.iter().find(|backup| backup.name_any() == *name);
            let remark = good.and_then(|good| good.status.as_ref()).map(incompleteness);
            let text = format!("the last good backup is {name}{}", remark.unwrap_or_default());
            Finding::yes(kind::READY, "Ready", text)
        }
        (.., None) => {
            let said = kept.first().and_then(|newest| Some(quote(newest, ready(newest)?)));
            let why = said.map(|said| format!("; {said}")).unwrap_or_default();
            Finding::no(kind::READY, "Waiting", format!("has no good backup yet{why}"))
        }
    }
}

fn with_reason<'a>(conditions: &'a [Condition], reason: &str) -> Option<&'a Condition> {
    conditions.iter().find(|one| one.reason == reason)
}

/// The last time that a backup was due, which is the schedule's creation at first, and how long it is
/// until the next. Times that were missed count as one.
fn times(schedule: &str, created: i64, now: i64) -> Result<(DateTime<Utc>, Duration), String> {
    let schedule = match schedule.trim().split_once(' ') {
        Some(("@every", interval)) => return intervals(interval.trim(), created, now),
        None if schedule.trim() == "@midnight" => "@daily",
        _ => schedule,
    };
    let parser = CronParser::builder().seconds(Seconds::Disallowed).year(Year::Disallowed);
    // As in a CronJob, a step may follow a single number: `5/15`.
    let parser = parser.sloppy_ranges(true).build();
    let cron: Cron = parser.parse(schedule).map_err(|error| error.to_string())?;
    let [created, now] =
        [created, now].map(|at| DateTime::from_timestamp(at, 0).unwrap_or_default());
    let next = cron.find_next_occurrence(&now, false).map_err(|_| "that time never comes")?;
    let last = cron.find_previous_occurrence(&now, true).map_or(created, |last| last.max(created));
    Ok((last, (next - now).to_std().unwrap_or_default()))
}

/// When the good backups are deleted, the newest first: once `keep` later ones exist.
fn ends(
    spec: &ScheduledLedgerBackupSpec,
    created: i64,
    now: i64,
) -> impl Iterator<Item = String> + use<> {
    let next = |after: &i64| {
        let (_, until_next) = times(&spec.schedule, created, *after).ok()?;
        Some(after + until_next.as_secs().cast_signed())
    };
    let count = if spec.suspend { 0 } else { spec.keep as usize };
    let coming: Vec<i64> = std::iter::successors(next(&now), next).take(count).collect();
    let text = |seconds| report::rfc3339(weft_types::Timestamp::from_seconds(seconds));
    coming.into_iter().rev().map(text)
}

/// As [`times`], for an interval that is counted from the schedule's creation.
fn intervals(interval: &str, created: i64, now: i64) -> Result<(DateTime<Utc>, Duration), String> {
    let interval = weft_base::duration::parse(interval).map_err(|error| error.to_string())?;
    if interval < Duration::from_secs(60) {
        return Err("the shortest interval is 1m".to_owned());
    }
    let seconds = interval.as_secs().cast_signed();
    let last = created + (now - created).max(0) / seconds * seconds;
    let until_next = Duration::from_secs((last + seconds - now).unsigned_abs());
    Ok((DateTime::from_timestamp(last, 0).unwrap_or_default(), until_next))
}

/// It has no owner: it outlives its schedule, as what it stands for does.
fn backup(schedule: &Stored<ScheduledLedgerBackup>, due: i64) -> Stored<LedgerBackup> {
    let mut backup = schedule.backup(&format!("{}-{due}", schedule.name_any()));
    backup.object.metadata.namespace = schedule.namespace();
    backup.labels_mut().insert(label::MANAGED_BY.to_owned(), MANAGER.to_owned());
    backup.labels_mut().insert(label::SCHEDULE.to_owned(), schedule.name_any());
    backup
}

/// Of `backups`, the newest first, keeps `keep` good ones, the newest that lacks nothing, the
/// newest while it is tried, and the one whose id is `continued`: its increments have the latest changes.
async fn prune(
    context: &Context,
    backups: &[Arc<LedgerBackup>],
    keep: usize,
    continued: Option<&String>,
) -> Result<(), ApplyError> {
    let last_whole = backups.iter().position(|backup| is_whole(backup));
    let mut good = 0;
    for (age, backup) in backups.iter().enumerate() {
        good += usize::from(is_good(backup));
        if ready(backup).is_some_and(|one| one.reason == DISCARDED) {
            context
                .applier
                .delete::<LedgerBackup>(&backup.namespace().unwrap_or_default(), &backup.name_any())
                .await?;
        } else if !is_set(backup.as_ref(), annotation::DISCARD)
            && Some(age) != last_whole
            && continued.is_none_or(|id| status_of(backup.as_ref()).id.as_ref() != Some(id))
            && if is_good(backup) { good > keep } else { age > 0 && has_failed(backup) }
        {
            context.applier.annotate(backup.as_ref(), annotation::DISCARD, "true").await?;
        }
    }
    Ok(())
}

fn is_whole(backup: &LedgerBackup) -> bool {
    is_good(backup) && backup.status.as_ref().is_some_and(|status| status.lacks.is_empty())
}

/// A backup with an unknown value may be a good one of a newer operator, and one that was whole may
/// still be.
fn has_failed(backup: &LedgerBackup) -> bool {
    let is_failure = |reason: &str| ![RUNNING, UNKNOWN_VALUE].contains(&reason);
    backup.status.as_ref().is_some_and(|status| status.taken_at.is_none())
        && ready(backup).is_some_and(|one| one.status == "False" && is_failure(&one.reason))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backup_ends_when_as_many_later_ones_exist_as_are_kept() {
        let mut spec: ScheduledLedgerBackupSpec = serde_json::from_value(serde_json::json!({
            "networkRef": "a", "destination": {"keySecretRef": {"name": "a"}},
            "schedule": "0 3 * * *", "keep": 2,
        }))
        .unwrap();
        let found = Vec::from_iter(ends(&spec, 0, 4 * 3600));
        assert_eq!(found, ["1970-01-03T03:00:00Z", "1970-01-02T03:00:00Z"]);
        spec.suspend = true;
        assert_eq!(ends(&spec, 0, 4 * 3600).count(), 0);
    }

    #[test]
    fn the_first_backup_is_due_at_once_and_missed_ones_count_as_one() {
        const HOUR: i64 = 3600;
        let at = |schedule, now| {
            times(schedule, 5 * HOUR, now)
                .map(|(last, next)| (last.timestamp(), next.as_secs() as i64))
        };
        assert_eq!(at("0 3 * * *", 6 * HOUR), Ok((5 * HOUR, 21 * HOUR)));
        assert_eq!(at("0 3 * * *", 27 * HOUR), Ok((27 * HOUR, 24 * HOUR)));
        assert_eq!(at("0 2/6 * * *", 9 * HOUR), Ok((8 * HOUR, 5 * HOUR)));
        assert_eq!(at("@hourly", 100 * HOUR + 10), Ok((100 * HOUR, HOUR - 10)));
        assert_eq!(at("@midnight", 25 * HOUR), Ok((24 * HOUR, 23 * HOUR)));
        assert_eq!(at("@every 1h30m", 6 * HOUR), Ok((5 * HOUR, HOUR / 2)));
        assert_eq!(at("@every 7h", 20 * HOUR), Ok((19 * HOUR, 6 * HOUR)));
        // 1970 began on a Thursday.
        assert_eq!(at("0 0 * * 0", 6 * HOUR), Ok((5 * HOUR, 66 * HOUR)));
        for wrong in ["daily", "* * * * * *", "0 0 30 2 *", "@every 59s", "@every 1d", "@every"] {
            assert!(at(wrong, 6 * HOUR).is_err(), "{wrong}");
        }
    }
}
