//! Why a pod does not run, in the words of the scheduler, the kubelet and the program itself. Pure.
//!
//! A program's last words are in its container's termination message: our containers ask the kubelet
//! to take it from the end of the log (`terminationMessagePolicy: FallbackToLogsOnError`), so that
//! nobody needs the right to read logs.

use k8s_openapi::api::core::v1::{
    ContainerStateTerminated, ContainerStateWaiting, ContainerStatus, Pod, PodStatus,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use weft_types::Timestamp;

use crate::resources::package::BUILD;

/// Seconds for which a pod may wait before that is worth a word: volumes are bound and mounted, and
/// images pulled, in that time.
pub const PATIENCE: i64 = 15;
/// Longest last words, in characters.
const MOST: usize = 400;

/// A pod that does not serve.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Trouble {
    /// What is wrong, without a full stop.
    Explained(String),
    /// No machine takes it, and what the scheduler says. Events about its volume may say more.
    Unscheduled(String),
    /// It has waited for long, and its status has no reason: Events about it may have one.
    Unexplained,
}

/// What keeps a pod from running; `None` for one that runs or has just begun.
pub fn of_pod(pod: &Pod, now: Timestamp) -> Option<Trouble> {
    if pod.metadata.deletion_timestamp.is_some() {
        return None;
    }
    let status = pod.status.as_ref()?;
    if let Some(text) = unscheduled(status, now) {
        return Some(Trouble::Unscheduled(text));
    }
    let containers = status.container_statuses.iter().flatten();
    let steps = status.init_container_statuses.iter().flatten();
    let reason = evicted(status)
        .or_else(|| steps.clone().filter(|one| !has_succeeded(one)).find_map(of_container))
        .or_else(|| containers.clone().filter(|one| !one.ready).find_map(of_container));
    if let Some(text) = reason {
        return Some(Trouble::Explained(text));
    }
    let begun = containers.clone().any(|one| one.started == Some(true) || is_running(one));
    let begun = begun || steps.clone().any(|one| is_running(one) || has_succeeded(one));
    let waits = !begun && is_older_than(pod.metadata.creation_timestamp.as_ref(), now);
    waits.then_some(Trouble::Unexplained)
}

/// The compiler's message, if the last build in the pod of a source package failed. The kubelet
/// repeats the build, and the message stays until one succeeds.
pub fn failed_build(pod: &Pod) -> Option<String> {
    let status = pod.status.as_ref().filter(|_| pod.metadata.deletion_timestamp.is_none())?;
    let mut steps = status.init_container_statuses.iter().flatten();
    let build = steps.find(|one| one.name == BUILD && !has_succeeded(one))?;
    let ended = last_end(build).filter(|ended| ended.exit_code != 0)?;
    let message = ended.message.as_deref().unwrap_or_default().trim();
    if ended.reason.as_deref() != Some("Error") || message.is_empty() {
        return Some(format!("failed to build: {}", end(ended)));
    }
    // The package's own scripts can write the message, and terminals show it.
    Some(message.chars().filter(|c| !c.is_control() || matches!(c, '\n' | '\t')).collect())
}

fn has_succeeded(container: &ContainerStatus) -> bool {
    let ended = container.state.as_ref().and_then(|state| state.terminated.as_ref());
    ended.is_some_and(|ended| ended.exit_code == 0)
}

fn last_end(container: &ContainerStatus) -> Option<&ContainerStateTerminated> {
    let mut states = container.state.iter().chain(&container.last_state);
    states.find_map(|state| state.terminated.as_ref())
}

/// Whether a moment is longer ago than [`PATIENCE`].
pub fn is_older_than(since: Option<&Time>, now: Timestamp) -> bool {
    since.is_none_or(|since| now.seconds() - since.0.as_second() >= PATIENCE)
}

fn is_running(container: &ContainerStatus) -> bool {
    container.state.as_ref().is_some_and(|state| state.running.is_some())
}

/// A machine has ended the pod.
fn evicted(status: &PodStatus) -> Option<String> {
    let reason = status.reason.as_deref().filter(|_| status.phase.as_deref() == Some("Failed"))?;
    Some(join(reason, status.message.as_deref()))
}

fn unscheduled(status: &PodStatus, now: Timestamp) -> Option<String> {
    let condition = status.conditions.iter().flatten().find(|one| {
        one.type_ == "PodScheduled"
            && one.status == "False"
            && is_older_than(one.last_transition_time.as_ref(), now)
    })?;
    Some(join("cannot be scheduled", condition.message.as_deref()))
}

fn of_container(container: &ContainerStatus) -> Option<String> {
    let waiting = container.state.as_ref().and_then(|state| state.waiting.as_ref());
    match (waiting.and_then(refused), last_end(container)) {
        (Some(refused), _) => Some(refused),
        (None, Some(ended)) => Some(end(ended)),
        (None, None) => None,
    }
}

/// Why the kubelet does not start a container; nothing for one that it is about to start, or that
/// ended: its end says more.
fn refused(waiting: &ContainerStateWaiting) -> Option<String> {
    let reason = waiting.reason.as_deref()?;
    let message = waiting.message.as_deref().unwrap_or_default();
    match reason {
        "ContainerCreating" | "PodInitializing" | "CrashLoopBackOff" => None,
        // The two alternate, and the second quotes the first.
        "ErrImagePull" | "ImagePullBackOff" => {
            let cause = message.split_once("ErrImagePull: ").map_or(message, |(_, cause)| cause);
            Some(join("ImagePullBackOff", Some(cause)))
        }
        reason => Some(join(reason, Some(message))),
    }
}

/// How a container ended.
fn end(ended: &ContainerStateTerminated) -> String {
    let how = match (ended.reason.as_deref(), ended.exit_code) {
        (Some(reason), _) if !matches!(reason, "Error" | "Completed") => reason.to_owned(),
        (_, code) => format!("ended with exit code {code}"),
    };
    join(&how, last_words(ended.message.as_deref().unwrap_or_default()).as_deref())
}

fn join(what: &str, why: Option<&str>) -> String {
    match why.map(str::trim).filter(|why| !why.is_empty()) {
        Some(why) => format!("{what}: {}", shortened(why.trim_end_matches('.'))),
        None => what.to_owned(),
    }
}

fn shortened(text: &str) -> String {
    match text.char_indices().nth(MOST) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

/// The line at a log's end that says what went wrong: the last one that speaks of an error, as what
/// follows it is mostly a stack; else the last one.
fn last_words(log: &str) -> Option<String> {
    let lines: Vec<&str> = log.lines().filter(|line| !line.trim().is_empty()).collect();
    let speaks = |line: &&str| {
        let line = line.to_ascii_lowercase();
        let in_stack = line.starts_with(char::is_whitespace) || line.starts_with("note:");
        !in_stack && ["error", "exception", "panic", "fatal"].iter().any(|word| line.contains(word))
    };
    let at = lines.iter().rposition(speaks).or_else(|| lines.len().checked_sub(1))?;
    let line = lines.get(at)?.trim();
    // Rust and Go give the place first and the message on the next line.
    let next = lines.get(at + 1).filter(|_| line.ends_with(':'));
    Some(next.map_or_else(|| line.to_owned(), |next| format!("{line} {}", next.trim())))
}

#[cfg(test)]
#[path = "trouble_tests.rs"]
mod tests;
