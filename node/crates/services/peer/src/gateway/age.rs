//! `Submit` sends no transaction whose private values the peers may have dropped.

use tonic::Status;
use weft_committer::private::erasure::{PURGED_SUBMIT_WINDOW, may_be_erased};
use weft_committer::private::expiry::SUBMIT_WINDOW;
use weft_crypto::Suite;
use weft_ledger::Ledger;
use weft_ledger::rwset::TxRwSet;
use weft_protos::common::Envelope;
use weft_types::transaction::ParsedTransaction;
use weft_types::{ParsedPayload, Timestamp};
use weft_validation::has_private_writes;

/// Refuses a transaction with private writes that is older than [`SUBMIT_WINDOW`], or than
/// [`PURGED_SUBMIT_WINDOW`] if one of its keys was purged. What cannot be read is left to the orderers.
pub(super) fn check(ledger: &Ledger, envelope: &Envelope, now: Timestamp) -> Result<(), Status> {
    let Ok(payload) = ParsedPayload::parse(envelope.payload.clone()) else { return Ok(()) };
    let Some(created) = payload.header.timestamp() else { return Ok(()) };
    let is_older_than = |window| now > created.saturating_add(window);
    if !is_older_than(PURGED_SUBMIT_WINDOW) {
        return Ok(());
    }
    let Some(rwset) = with_private_writes(ledger.suite(), &payload) else { return Ok(()) };
    let unreadable = |error| Status::unavailable(weft_base::report(&error));
    let when = if is_older_than(SUBMIT_WINDOW) {
        format!("more than {} days ago", SUBMIT_WINDOW.as_secs() / (24 * 60 * 60))
    } else if may_be_erased(ledger, &rwset, created).map_err(unreadable)? {
        "possibly before the purge of one of its keys".to_owned()
    } else {
        return Ok(());
    };
    Err(Status::failed_precondition(format!(
        "the transaction writes private data and was created at {created}, {when}, so peers may \
         have dropped its values. It was not sent: have the call endorsed again"
    )))
}

fn with_private_writes(suite: Suite, payload: &ParsedPayload) -> Option<TxRwSet> {
    let transaction = ParsedTransaction::parse(suite, payload).ok()?;
    TxRwSet::parse(transaction.action.results).ok().filter(has_private_writes)
}
