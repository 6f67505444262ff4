//! A submit returns its function's result, so it must not stand in for a query that no role allows.
//! Whether a result would publish a private value is for the peer's gateway to decide.

use weft_api::ConsolePermission;
use weft_crypto::Suite;
use weft_ledger::rwset::{NsRwSet, TxRwSet};
use weft_protos::common::Envelope;
use weft_types::ParsedPayload;
use weft_types::transaction::ParsedTransaction;

use super::metadata;
use super::parameters::Answer;
use crate::problem::{Kind, Problem};
use crate::scope::Scope;

/// Refuses an endorsed call that writes nothing to somebody who may not query it, if it reads a
/// collection or its function is marked as read-only.
pub(super) async fn check(
    scope: &Scope,
    [chaincode, function]: [&str; 2],
    (envelope, result): (&Envelope, &[u8]),
    suite: Suite,
) -> Answer<()> {
    let may_read = scope.grant.may(ConsolePermission::Query, chaincode, function)
        || scope.grant.publishes(chaincode, function);
    if result.is_empty() || may_read {
        return Ok(());
    }
    let parts = rwset(envelope, suite)?.namespaces;
    if parts.iter().any(NsRwSet::has_writes) {
        return Ok(());
    }
    let reads_private = parts.iter().any(|part| !part.collections.is_empty());
    if !reads_private && !metadata::is_read_only(scope, chaincode, function).await? {
        return Ok(());
    }
    let detail = "the console does not submit this call: it only reads, and no role of yours allows \
        that as a query";
    Err(Problem::new(Kind::Forbidden, detail))
}

pub(super) fn rwset(envelope: &Envelope, suite: Suite) -> Answer<TxRwSet> {
    let payload = ParsedPayload::parse(envelope.payload.clone()).map_err(Problem::internal)?;
    let call = ParsedTransaction::parse(suite, &payload).map_err(Problem::internal)?;
    TxRwSet::parse(call.action.results).map_err(Problem::internal)
}
