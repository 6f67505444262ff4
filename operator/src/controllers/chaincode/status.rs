//! Status of a `Chaincode`.

use std::time::Duration;

use weft_api::{Chaincode, ChaincodeStatus};
use weft_converge::chaincode::{ChaincodeOutcome, ChaincodeState};
use weft_objects::conditions::{Finding, kind};

use super::apply::{Applied, Program};
use crate::controllers::report::{Report, status_of};
use crate::events::Note;

/// When a chaincode that is ready is reconciled again.
const QUIET: Duration = Duration::from_secs(60);
/// When one is reconciled again that waits for nodes.
const SOON: Duration = Duration::from_millis(500);
/// When one is reconciled again whose pods do not run.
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
    // Programs without pods are not starting.
    let is_hibernated = committed.reason == "Hibernated";
    let running = programs(&done.programs).filter(|_| !is_hibernated);
    let parts: Vec<Finding> = running.into_iter().chain([committed]).collect();
    let all_well = parts.iter().all(|part| part.status == Some(true));
    let in_trouble = done.programs.iter().any(|program| program.trouble.is_some());
    let version = &object.spec.version;
    Report {
        ready: format!(
            "version {version} is committed with sequence {}",
            status.sequence.unwrap_or_default()
        ),
        status,
        parts,
        others: Vec::new(),
        notes,
        again: match (all_well || is_hibernated, in_trouble) {
            (true, _) => QUIET,
            // A change of its pods is watched.
            (_, true) => TROUBLED,
            _ => SOON,
        },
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

/// The condition of the programs; `None` for a contract that runs elsewhere. It has the first that is
/// in trouble, or else the first that does not serve yet: its name has the organization.
fn programs(programs: &[Program]) -> Option<Finding> {
    let trouble = programs.iter().find_map(|one| Some((&one.name, one.trouble.as_ref()?)));
    let starting = programs.iter().find(|one| !one.serves);
    let names: Vec<&str> = programs.iter().map(|one| one.name.as_str()).collect();
    Some(match (trouble, starting, names.as_slice()) {
        (_, _, []) => return None,
        (Some((name, trouble)), ..) => {
            Finding::no(kind::PROGRAM, "PodsNotRunning", format!("{name}: {trouble}"))
        }
        (None, Some(one), _) => {
            Finding::no(kind::PROGRAM, "Starting", format!("{} does not serve yet", one.name))
        }
        (None, None, [name]) => Finding::yes(kind::PROGRAM, "Serving", format!("{name} serves")),
        (None, None, _) => {
            Finding::yes(kind::PROGRAM, "Serving", format!("{} serve", names.join(", ")))
        }
    })
}
