//! Decides whether a run equals the ledger, differs from it, or proves nothing.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use weft_crypto::Suite;

use crate::difference::{Difference, Part, Place, Side, shortened};
use crate::effects::Effects;

/// One run of a transaction.
#[derive(Clone, Debug, Default)]
pub struct Run {
    /// What it did, up to its failure if it has one.
    pub effects: Effects,
    /// The contract's error, or why it gave no answer.
    pub failure: Option<String>,
    /// The first thing that it asked for and could not have.
    pub lacks: Option<Reason>,
    /// The namespaces and keys that its rich queries and pages found.
    pub rows_found: BTreeSet<(String, String)>,
    /// The namespaces and keys whose histories it read.
    pub histories_read: BTreeSet<(String, String)>,
}

/// What a run says about the contract.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// It did what the ledger has.
    Equal,
    /// It did something else, in at least one place.
    Different(Vec<Difference>),
    /// It says nothing.
    Apart(Reason),
}

/// Why a transaction cannot be replayed faithfully.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Reason {
    /// The function takes transient data, which no ledger has.
    Transient,
    /// It needs private values, or those that came as transient data.
    Private,
    /// It calls a contract that the replay lacks.
    OtherContract,
    /// A contract that the replay lacks calls it.
    OtherCaller,
    /// It calls a contract on another channel.
    OtherChannel,
    /// It reads a history that begins before the ledger, or that may have grown since its endorsement.
    History,
    /// Its rich query finds rows that its endorsers did not.
    Query,
    /// The transaction has no call that can be read.
    Unreadable,
    /// The user asked for that.
    Skipped,
}

/// Compares a run with what its transaction did.
#[must_use]
pub fn judge(recorded: &Effects, run: &Run, suite: Suite) -> Verdict {
    // A contract may catch the error, and come to the same result by chance.
    if let Some(reason) = run.lacks {
        return Verdict::Apart(reason);
    }
    let differences = match &run.failure {
        None => recorded.differences(&run.effects, suite),
        Some(error) => vec![Difference {
            place: Place::of(Part::Failure),
            recorded: Side::Nothing,
            replayed: Side::Text(shortened(error)),
        }],
    };
    if differences.is_empty() {
        return Verdict::Equal;
    }
    excuse(recorded, run, &differences).map_or(Verdict::Different(differences), Verdict::Apart)
}

/// What else than the contract's code could have caused the differences.
fn excuse(recorded: &Effects, run: &Run, differences: &[Difference]) -> Option<Reason> {
    // A contract takes transient data out of the proposal, so only these signs show that it wanted any.
    let names_transient = |error: &String| error.to_lowercase().contains("transient");
    let is_private = |difference: &Difference| difference.place.collection.is_some();
    let lacks_private_input = match run.failure {
        Some(_) => recorded.uses_collections(),
        None => recorded.writes_private_values() && differences.iter().any(is_private),
    };
    // The rows that the endorsers found are among the recorded reads, and so still there.
    let is_row = |(namespace, key): &(&str, &str)| {
        run.rows_found.contains(&((*namespace).to_owned(), (*key).to_owned()))
    };
    let has_more_rows = || run.effects.keys_read().difference(&recorded.keys_read()).any(is_row);
    let may_have_grown = |(namespace, key): &(String, String)| !recorded.pins(namespace, key);
    if run.failure.as_ref().is_some_and(names_transient) {
        Some(Reason::Transient)
    } else if lacks_private_input {
        Some(Reason::Private)
    } else if run.histories_read.iter().any(may_have_grown) {
        Some(Reason::History)
    } else {
        has_more_rows().then_some(Reason::Query)
    }
}

#[cfg(test)]
mod tests;
