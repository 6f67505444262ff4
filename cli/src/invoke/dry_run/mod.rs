//! `weft invoke --dry-run`: what a transaction would do.

mod fields;
mod json;
mod text;

use weft_client::dryrun::{Endorsers, Outcome};
use weft_client::{Call, inspect};

use crate::answer::{CommandError, Output, patiently, put};
use crate::call::Reached;

/// Runs the call at the peer alone, and prints its outcome.
pub(super) async fn run(reached: &Reached, call: Call, output: Output) -> Result<(), CommandError> {
    let named = call.organizations.clone();
    let gateway = reached.gateway();
    let outcome: Outcome = patiently("waiting for the answer", gateway.dry_run(call))
        .await
        .map_err(|error| reached.error(error))?;
    let namespaces = inspect::namespaces(outcome.results.clone())?;
    match output {
        Output::Text => {
            put(&text::outcome(&outcome, &namespaces))?;
            eprintln!("dry run: nothing was submitted");
        }
        Output::Json | Output::Yaml => put(&json::outcome(&outcome, &namespaces, output))?,
    }
    let is_among_named = |endorsers: &Endorsers| {
        endorsers.principals.iter().all(|principal| named.contains(&principal.msp_id))
    };
    if !named.is_empty() && !outcome.endorsers.iter().any(is_among_named) {
        eprintln!("warning: the MSP ids of --endorsers do not suffice for this transaction");
    }
    Ok(())
}
