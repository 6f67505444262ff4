//! Status of a `Chaincode`.

use std::time::Duration;

use weft_api::{Chaincode, ChaincodeStatus};
use weft_converge::chaincode::{ChaincodeOutcome, ChaincodeState};
use weft_objects::conditions::{Finding, kind};
use weft_plan::indexes::{Concern, Warning};

use super::apply::Applied;
use super::stored;
use crate::controllers::programs;
use crate::controllers::report::{Report, and_more, status_of};
use crate::events::Note;

/// When a chaincode that is ready is reconciled again.
const QUIET: Duration = Duration::from_secs(60);
/// When one is reconciled again that waits for nodes.
const SOON: Duration = Duration::from_millis(500);
/// When one is reconciled again whose pods do not run, or whose indexes are unsettled.
const TROUBLED: Duration = Duration::from_secs(10);

/// The status that follows from what was found and done.
pub(super) fn report(object: &Chaincode, done: Applied) -> Report<ChaincodeStatus> {
    let mut status = status_of(object);
    status.packages = done.packages;
    status.programs = done.programs.iter().map(|program| program.name.clone()).collect();
    status.package_id = done.first_package;
    status.program = status.programs.first().cloned();
    let mut notes = Vec::new();
    let committed = match &done.ledger {
        Err(finding) => finding.clone(),
        Ok(outcome) => {
            status.sequence = outcome.sequence;
            status.approvals.clone_from(&outcome.approvals);
            notes = outcome.did.iter().map(|did| Note::normal("ChaincodeChanged", did)).collect();
            committed(outcome)
        }
    };
    for pod in &done.replaced {
        let text = format!("deleted pod {pod}, whose contract had stopped answering");
        notes.push(Note { warning: true, reason: "ContractRestarted", text });
    }
    // Programs without pods are not starting.
    let is_hibernated = committed.reason == "Hibernated";
    let lacks_package = committed.reason == stored::MISSING;
    let running = programs::condition(kind::PROGRAM, &done.programs).filter(|_| !is_hibernated);
    let is_unresponsive = done.unresponsive.is_some();
    let running = done.unresponsive.or(running);
    let parts: Vec<Finding> = running.into_iter().chain([committed]).collect();
    let all_well = parts.iter().all(|part| part.status == Some(true));
    let in_trouble =
        is_unresponsive || done.programs.iter().any(|program| program.trouble.is_some());
    let version = &object.spec.version;
    let is_refused = done.refused.is_some();
    let mut report = Report {
        ready: format!(
            "version {version} is committed with sequence {}",
            status.sequence.unwrap_or_default()
        ),
        status,
        parts,
        others: Vec::new(),
        notes,
        again: match (all_well || is_hibernated, in_trouble || lacks_package || is_refused) {
            (true, _) => QUIET,
            // A change of its pods is watched.
            (_, true) => TROUBLED,
            _ => SOON,
        },
    };
    if let Ok(outcome) = &done.ledger {
        add_indexes(&mut report, &outcome.index_warnings);
    }
    report.with(done.refused)
}

/// Adds the gravest warning. `Ready` waits for it only where queries fail or differ today.
fn add_indexes(report: &mut Report<ChaincodeStatus>, warnings: &[Warning]) {
    let Some(Warning { concern, message }) = warnings.first() else { return };
    let text = format!("{message}{}", and_more(warnings.len()));
    match concern {
        Concern::Differ => report.parts.push(Finding::no(kind::INDEXES, "IndexesDiffer", text)),
        Concern::Building => report.parts.push(Finding::no(kind::INDEXES, "BuildingIndexes", text)),
        Concern::Leftover => {
            report.others.push(Finding::no(kind::INDEXES, "LeftoverIndexes", text))
        }
        Concern::Unknown => {
            report.others.push(Finding::unknown(kind::INDEXES, "IndexesUnknown", text));
        }
    }
    if warnings.iter().any(|warning| warning.concern != Concern::Leftover) {
        report.again = report.again.min(TROUBLED);
    }
}

fn committed(outcome: &ChaincodeOutcome) -> Finding {
    match &outcome.state {
        ChaincodeState::Ready => {
            Finding::yes(kind::COMMITTED, "Committed", "the definition matches the spec")
        }
        ChaincodeState::Waiting(waiting) => {
            Finding::no(kind::COMMITTED, waiting.reason, &waiting.message)
        }
        ChaincodeState::NeedsApprovals { message, .. } => {
            Finding::no(kind::COMMITTED, "ApprovalsNeeded", message)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The reason of `Ready`, and those of the conditions that it does not wait for.
    fn reasons(concerns: &[Concern]) -> (&'static str, Vec<&'static str>) {
        let committed = Finding::yes(kind::COMMITTED, "Committed", "");
        let mut report = Report::plain(ChaincodeStatus::default(), committed, QUIET);
        let warning = |concern: &Concern| Warning { concern: *concern, message: String::new() };
        add_indexes(&mut report, &concerns.iter().map(warning).collect::<Vec<_>>());
        let others = report.others.iter().map(|finding| finding.reason).collect();
        (Finding::roll_up(&report.parts, "").reason, others)
    }

    #[test]
    fn a_chaincode_is_not_ready_while_its_peers_indexes_differ() {
        assert_eq!(reasons(&[]), ("Ready", vec![]));
        assert_eq!(reasons(&[Concern::Differ, Concern::Leftover]), ("IndexesDiffer", vec![]));
        assert_eq!(reasons(&[Concern::Building]), ("BuildingIndexes", vec![]));
        assert_eq!(reasons(&[Concern::Leftover]), ("Ready", vec!["LeftoverIndexes"]));
        assert_eq!(reasons(&[Concern::Unknown]), ("Ready", vec!["IndexesUnknown"]));
    }
}
