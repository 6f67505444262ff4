//! Calls of contracts: queries, and transactions.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use weft_api::ConsolePermission;
use weft_client::inspect::explain;
use weft_index::Data;
use weft_types::ValidationCode;

use super::audit;
use super::contracts::OneContract;
use super::idempotency::Key;
pub(crate) use super::idempotency::{IDEMPOTENCY_KEY, MAX_KEY_BYTES};
use super::input::{Call, TypedCall};
use super::parameters::Answer;
use super::request::{Input, Request, unless_undefined};
use super::submission::{CALL_TIMEOUT, Submit};
use crate::problem::{Kind, Outcome, Problem};
use crate::running::Running;
use crate::scope::Scope;

/// How long a receipt waits for the index, so that the next request finds the transaction.
const INDEX_PATIENCE: Duration = Duration::from_secs(2);

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct OneFunction {
    /// The contract's name.
    pub chaincode: String,
    /// The function, as the contract's metadata names it.
    pub function: String,
}

/// The answer to a query.
#[derive(Serialize, JsonSchema)]
pub(crate) struct Evaluation {
    /// What the function returned.
    pub result: Data,
}

/// A transaction that is committed and valid.
#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Receipt {
    /// Its id.
    pub transaction_id: String,
    /// Its block.
    pub block: u64,
    /// What the function returned.
    pub result: Data,
}

pub(crate) async fn query(
    scope: Scope,
    OneContract { chaincode }: OneContract,
    call: Call,
) -> Answer<Evaluation> {
    evaluate(&scope, chaincode, Input::Ordered(call)).await
}

pub(crate) async fn query_typed(
    scope: Scope,
    OneFunction { chaincode, function }: OneFunction,
    call: TypedCall,
) -> Answer<Evaluation> {
    evaluate(&scope, chaincode, Input::Named { function, call }).await
}

pub(crate) async fn submit(
    scope: Scope,
    OneContract { chaincode }: OneContract,
    call: Call,
) -> Answer<Receipt> {
    transact(scope, chaincode, Input::Ordered(call)).await
}

pub(crate) async fn submit_typed(
    scope: Scope,
    OneFunction { chaincode, function }: OneFunction,
    call: TypedCall,
) -> Answer<Receipt> {
    transact(scope, chaincode, Input::Named { function, call }).await
}

async fn evaluate(scope: &Scope, chaincode: String, input: Input) -> Answer<Evaluation> {
    let request = Request { chaincode, input };
    let actor = request.caller(scope, ConsolePermission::Query)?;
    let resolved = request.resolve(scope).await?;
    let call = &resolved.call;
    let id = &scope.channel.id;
    let asked = scope.ask(actor, CALL_TIMEOUT, |peer| async move {
        peer.gateway(id).evaluate(call.clone()).await
    });
    let result = match asked.await {
        Ok(result) => result,
        Err(problem) => return Err(unless_undefined(scope, &request.chaincode, problem).await),
    };
    resolved.confirm(scope).await?;
    Ok(Evaluation { result: Data::of(&result) })
}

async fn transact(scope: Scope, chaincode: String, input: Input) -> Answer<Receipt> {
    // A task of its own, so that the outcome is recorded although the client has gone.
    let submitting = tokio::spawn(async move {
        let answer = commit(&scope, chaincode, input).await.map_err(Problem::not_done);
        let outcome = match answer.as_ref().map_err(|problem| problem.outcome) {
            Ok(_) => "committed",
            Err(Some(Outcome::Refused)) => "refused",
            Err(Some(Outcome::NotDone)) => "not-done",
            Err(Some(Outcome::Unknown) | None) => "unknown",
        };
        scope.app.metrics.count_submit(scope.channel.id.as_str(), outcome);
        answer
    });
    submitting.await.map_err(|error| Problem::internal(error).unknown())?
}

async fn commit(scope: &Scope, chaincode: String, input: Input) -> Answer<Receipt> {
    let request = Request { chaincode, input };
    let key = match Key::of(scope) {
        Ok(key) => key,
        Err(problem) => return Err(audit::log_unread(scope, request.names(), problem).await),
    };
    let actor = match request.caller(scope, ConsolePermission::Submit) {
        Ok(actor) => actor,
        Err(mut problem) => {
            // The role may have allowed the call when it was first made.
            if let Some(key) = &key
                && key.is_used(scope).await
            {
                problem.outcome = Some(Outcome::Unknown);
            }
            return Err(audit::log_failure(scope, None, &request.outline(), problem).await);
        }
    };
    let is_unknown = (scope.channel.contracts.borrow().as_ref())
        .and_then(|all| all.get(&request.chaincode))
        .is_some_and(|contract| contract.running == Running::Unknown);
    let stored = Submit { scope, actor, request, key }.run().await?;
    if is_unknown {
        scope.channel.contract_ran.notify_one();
    }
    let block = stored.block.unwrap_or_default();
    // Later requests then wait for this block, or fail: none misses the caller's own write.
    scope.channel.note_ledger_height(block + 1);
    let mut heights = scope.channel.height.subscribe();
    let _ = tokio::time::timeout(INDEX_PATIENCE, heights.wait_for(|height| *height > block)).await;
    let transaction_id = stored.submission.tx_id;
    match ValidationCode::from_str_name(&stored.outcome)
        .unwrap_or(ValidationCode::InvalidOtherReason)
    {
        ValidationCode::Valid => {
            Ok(Receipt { transaction_id, block, result: Data::of(&stored.submission.result) })
        }
        code => {
            let problem = Problem::new(Kind::InvalidTransaction, explain(code))
                .of_transaction(&transaction_id);
            Err(Problem { code: Some(stored.outcome.into()), ..problem })
        }
    }
}
