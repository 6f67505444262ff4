//! The last step of every controller: status, Events and metrics.

use std::fmt::Debug;
use std::time::Duration;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, OwnerReference, Time};
use kube::ResourceExt;
use serde::Serialize;
use weft_api::{
    Chaincode, ChaincodeStatus, Channel, ChannelStatus, ChannelUpdate, ChannelUpdateStatus,
    LedgerBackup, LedgerBackupStatus, LedgerNetwork, LedgerNetworkStatus, ManifestRecord,
    Organization, OrganizationStatus, ScheduledLedgerBackup, ScheduledLedgerBackupStatus,
};
use weft_model::{Problem, Remedy, text};
use weft_objects::conditions::{self, Finding, kind};
use weft_types::Timestamp;

use super::context::Context;
use crate::apply::{ApplyError, Object, Refusals};
use crate::events::Note;

/// When a refused step is tried again: a quota may have been raised.
pub const REFUSED_RETRY: Duration = Duration::from_secs(30);

/// One of our kinds.
pub trait Managed: Object {
    /// Its status.
    type Status: Clone + Debug + Default + PartialEq + Serialize + Send + Sync;
    /// Its name in CamelCase.
    const KIND: &'static str;
    /// The status as last seen.
    fn status(&self) -> Option<&Self::Status>;
    /// The conditions of a status.
    fn conditions(status: &Self::Status) -> &[Condition];
    /// Where a status has the record of the manifest; `None` for a kind without one.
    fn record(_status: &mut Self::Status) -> Option<&mut Option<ManifestRecord>> {
        None
    }
    /// Sets the fields that every status has.
    fn conclude(
        status: &mut Self::Status,
        generation: Option<i64>,
        message: String,
        conditions: Vec<Condition>,
    );
}

macro_rules! managed {
    ($($kind:ident, $status:ident $(, $record:ident)?;)*) => {$(
        impl Managed for $kind {
            type Status = $status;
            const KIND: &'static str = stringify!($kind);
            fn status(&self) -> Option<&$status> {
                self.status.as_ref()
            }
            fn conditions(status: &$status) -> &[Condition] {
                &status.conditions
            }
            $(fn record(status: &mut $status) -> Option<&mut Option<ManifestRecord>> {
                Some(&mut status.$record)
            })?
            fn conclude(
                status: &mut $status,
                generation: Option<i64>,
                message: String,
                conditions: Vec<Condition>,
            ) {
                status.observed_generation = generation;
                status.message = Some(message);
                status.conditions = conditions;
            }
        }
    )*};
}

managed! {
    LedgerNetwork, LedgerNetworkStatus;
    Organization, OrganizationStatus;
    Channel, ChannelStatus, record;
    Chaincode, ChaincodeStatus, record;
    ChannelUpdate, ChannelUpdateStatus;
    LedgerBackup, LedgerBackupStatus;
    ScheduledLedgerBackup, ScheduledLedgerBackupStatus;
}

/// The status of an object as last seen.
pub fn status_of<K: Managed>(object: &K) -> K::Status {
    object.status().cloned().unwrap_or_default()
}

/// The latest record of an object's manifest. The status as last seen may have an earlier one.
pub fn record_of<K: Managed>(context: &Context, object: &K) -> Option<ManifestRecord> {
    let kept = context.stores.records.get(&context.key(object));
    kept.or_else(|| {
        let mut status = status_of(object);
        K::record(&mut status).and_then(Option::take)
    })
}

/// What a controller found and did.
#[derive(Debug)]
pub struct Report<S> {
    /// The status but for conditions and message.
    pub status: S,
    /// The parts of `Ready`, in order of importance.
    pub parts: Vec<Finding>,
    /// Conditions that do not count for `Ready`.
    pub others: Vec<Finding>,
    /// The summary when every part is `True`.
    pub ready: String,
    /// What was done, for Events.
    pub notes: Vec<Note>,
    /// When to reconcile again although nothing has changed.
    pub again: Duration,
}

impl<S> Report<S> {
    /// The report of a kind that has no condition but `Ready`.
    pub fn plain(status: S, ready: Finding, again: Duration) -> Report<S> {
        let (text, parts) = (ready.message.clone(), vec![ready]);
        Report { status, parts, others: Vec::new(), ready: text, notes: Vec::new(), again }
    }

    /// The report with what [`refusals`] found. That comes first: other parts may only wait for it.
    pub fn with(mut self, refused: Option<Finding>) -> Report<S> {
        if let Some(finding) = refused {
            self.parts.retain(|part| part.kind != kind::PROGRESSING);
            self.parts.insert(0, finding);
            self.again = self.again.min(REFUSED_RETRY);
        }
        self
    }

    /// A report that says why nothing was done.
    pub fn held<K: Managed<Status = S>>(
        object: &K,
        finding: Finding,
        again: Duration,
    ) -> Report<S> {
        Report {
            status: status_of(object),
            parts: vec![finding],
            others: Vec::new(),
            ready: String::new(),
            notes: Vec::new(),
            again,
        }
    }
}

/// Writes a changed status, publishes Events for what is new, and returns when to reconcile again.
///
/// # Errors
/// [`ApplyError`] when the status cannot be written.
pub async fn conclude<K: Managed>(
    context: &Context,
    object: &K,
    report: Report<K::Status>,
) -> Result<Duration, ApplyError> {
    let before = status_of(object);
    let mut findings = report.parts;
    let ready = Finding::roll_up(&findings, report.ready);
    context.metrics.ready(&context.key(object), K::KIND, ready.status == Some(true));
    let message = ready.message.clone();
    let stalled = ready.stalled();
    findings.retain(|part| part.kind != kind::READY);
    findings.insert(0, ready);
    findings.extend(report.others);
    let manifest = findings.iter().find(|finding| finding.kind == kind::MANIFEST);
    let is_behind = manifest.map(|finding| finding.status == Some(false));
    context.metrics.behind(&context.key(object), K::KIND, is_behind);
    let is_no = |one: &&Finding| one.kind == kind::CAN_COMMIT && one.status == Some(false);
    let obstacle = findings.iter().find(is_no).map(|finding| finding.reason);
    context.metrics.cannot_commit(&context.key(object), obstacle);
    let known = K::conditions(&before);
    let new: Vec<&Finding> = conditions::transitions(known, &findings);
    let generation = object.meta().generation;
    // `Stalled` repeats `Ready`, and needs no Event.
    let all: Vec<Finding> = findings.iter().cloned().chain(stalled).collect();
    let merged = conditions::merge(known, &all, generation, &now());
    let mut status = report.status;
    K::conclude(&mut status, generation, message, merged);
    if let Some(record) = K::record(&mut status) {
        *record = record_of(context, object);
    }
    if status != before {
        context.applier.patch_status(object, &status).await?;
    }
    for note in joined_by_reason(&report.notes) {
        context.events.publish(object, &note).await;
    }
    context.events.publish_transitions(object, &new).await;
    tracing::debug!(
        kind = K::KIND,
        namespace = object.namespace().unwrap_or_default(),
        name = object.name_any(),
        "reconciled"
    );
    Ok(report.again)
}

/// One note for each reason: the API server counts Events of the same reason as one, and keeps
/// the words of the first.
fn joined_by_reason(notes: &[Note]) -> Vec<Note> {
    let mut joined: Vec<Note> = Vec::new();
    for note in notes {
        match joined.iter_mut().find(|one| one.reason == note.reason) {
            Some(one) => {
                one.text.push_str("; ");
                one.text.push_str(&note.text);
            }
            None => joined.push(note.clone()),
        }
    }
    joined
}

/// The condition of an invalid spec.
pub fn invalid(message: impl Into<String>) -> Finding {
    Finding::no(kind::PROGRESSING, conditions::INVALID_SPEC, message)
}

/// The condition of an object for which a request failed.
pub fn refused(error: &ApplyError) -> Finding {
    let is_taken = matches!(error, ApplyError::Foreign { .. } | ApplyError::Taken { .. });
    let reason = if is_taken { "NameTaken" } else { "Refused" };
    Finding::no(kind::PROGRESSING, reason, text::report(error))
}

/// The condition of an object of which some steps were refused; `None` if none was.
///
/// # Errors
/// A refusal that a retry may solve.
pub fn refusals(all: Refusals) -> Result<Option<Finding>, ApplyError> {
    let lasting = all.lasting()?;
    let mut finding = lasting.first().map(refused);
    if let Some(finding) = &mut finding {
        finding.message += &and_more(lasting.len());
    }
    Ok(finding)
}

/// What follows the first of so many faults in a message.
pub fn and_more(count: usize) -> String {
    match count {
        0 | 1 => String::new(),
        count => format!(" (and {} more)", count - 1),
    }
}

fn now() -> Time {
    Time(k8s_openapi::jiff::Timestamp::now())
}

/// The condition of a paused object.
pub fn paused() -> Finding {
    Finding::no(kind::PROGRESSING, "Paused", "is paused: nothing is reconciled")
}

/// The condition of an object that has a value of a newer CustomResourceDefinition.
pub fn unknown_value<K: Managed>(object: &K) -> Option<Finding> {
    let value = weft_api::unknown_value(object)?;
    let version = env!("CARGO_PKG_VERSION");
    let text = format!(
        "{value}, which operator {version} does not support: upgrade the operator, or change the field"
    );
    Some(Finding::no(kind::PROGRESSING, conditions::UNKNOWN_VALUE, text))
}

/// The condition of an object that waits for another one.
pub fn waiting(message: impl Into<String>) -> Finding {
    Finding::no(kind::PROGRESSING, "Waiting", message)
}

/// The condition of a spec that breaks rules, or refers to missing objects.
pub fn problem(problems: &[&Problem]) -> Option<Finding> {
    let first = problems.first()?;
    let more = and_more(problems.len());
    let text = format!("{}: {}{more}", first.field, first.message);
    Some(match first.remedy {
        Remedy::Correct => invalid(text),
        Remedy::Wait => waiting(text),
    })
}

/// The owner reference to an object.
pub fn owner<K: Managed>(object: &K) -> OwnerReference {
    OwnerReference {
        api_version: weft_api::API_VERSION.to_owned(),
        kind: K::KIND.to_owned(),
        name: object.name_any(),
        uid: object.uid().unwrap_or_default(),
        controller: Some(true),
        block_owner_deletion: Some(true),
    }
}

/// A time as status fields hold it.
pub fn rfc3339(time: Timestamp) -> String {
    k8s_openapi::jiff::Timestamp::from_second(time.seconds())
        .map(|time| time.to_string())
        .unwrap_or_default()
}

/// How long it is until then; nothing when it is past.
pub fn until(now: Timestamp, then: Option<Timestamp>) -> Option<Duration> {
    let seconds = u64::try_from(then?.seconds() - now.seconds()).unwrap_or(0);
    Some(Duration::from_secs(seconds.saturating_add(1)))
}
