//! Calls of contracts: queries, and transactions.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use weft_api::ConsolePermission;
use weft_client::inspect::explain;
use weft_index::Data;
use weft_types::ValidationCode;

use super::contracts::OneContract;
use super::input::{Call, TypedCall};
use super::metadata;
use super::parameters::Answer;
use super::submission::{self, CALL_TIMEOUT};
use crate::problem::{Kind, Problem};
use crate::scope::Scope;

pub(crate) const IDEMPOTENCY_KEY: &str = "idempotency-key";
pub(crate) const MAX_KEY_BYTES: usize = 255;
/// They answer about other channels too, and administer peers.
const SYSTEM_CHAINCODES: [&str; 6] = ["_lifecycle", "cscc", "escc", "lscc", "qscc", "vscc"];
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
    let actor = scope.require(ConsolePermission::Query)?;
    let call = &of_client(&scope, chaincode, call).await?;
    let id = &scope.channel.id;
    let result = scope.ask(actor, CALL_TIMEOUT, |peer| async move {
        peer.gateway(id).evaluate(call.clone()).await
    });
    Ok(Evaluation { result: Data::of(&result.await?) })
}

pub(crate) async fn submit(
    scope: Scope,
    OneContract { chaincode }: OneContract,
    call: Call,
) -> Answer<Receipt> {
    scope.require(ConsolePermission::Submit)?;
    let call = of_client(&scope, chaincode, call).await?;
    let key = scope.headers.get(IDEMPOTENCY_KEY).map(|value| value.as_bytes().to_vec());
    if key.as_ref().is_some_and(|key| key.is_empty() || key.len() > MAX_KEY_BYTES) {
        return Err(Problem::bad_request(format!(
            "an Idempotency-Key has 1 to {MAX_KEY_BYTES} bytes"
        )));
    }
    let mut heights = scope.channel.height.subscribe();
    // A task of its own, so that the outcome is recorded although the client has gone.
    let submitting = tokio::spawn(async move {
        submission::submit(&scope, scope.require(ConsolePermission::Submit)?, call, key.as_deref())
            .await
    });
    let stored = submitting.await.map_err(Problem::internal)??;
    let block = stored.block.unwrap_or_default();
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

pub(crate) async fn query_typed(
    scope: Scope,
    wanted: OneFunction,
    call: TypedCall,
) -> Answer<Evaluation> {
    scope.require(ConsolePermission::Query)?;
    let call = untyped(&scope, &wanted, call).await?;
    query(scope, OneContract { chaincode: wanted.chaincode }, call).await
}

pub(crate) async fn submit_typed(
    scope: Scope,
    wanted: OneFunction,
    call: TypedCall,
) -> Answer<Receipt> {
    scope.require(ConsolePermission::Submit)?;
    let call = untyped(&scope, &wanted, call).await?;
    submit(scope, OneContract { chaincode: wanted.chaincode }, call).await
}

async fn untyped(scope: &Scope, wanted: &OneFunction, call: TypedCall) -> Answer<Call> {
    let function = metadata::function(scope, &wanted.chaincode, &wanted.function).await?;
    call.into_call(function).map_err(Problem::bad_request)
}

async fn of_client(scope: &Scope, chaincode: String, call: Call) -> Answer<weft_client::Call> {
    if SYSTEM_CHAINCODES.contains(&chaincode.as_str()) {
        return Err(Problem::new(Kind::Forbidden, "the console calls no system chaincode"));
    }
    check_endorsers(scope, &call.endorsers).await?;
    let arguments = call.arguments.into_iter().map(|argument| argument.0);
    Ok(weft_client::Call {
        chaincode,
        args: std::iter::once(call.function.into()).chain(arguments).collect(),
        transient: call.transient.into_iter().map(|(name, value)| (name, value.0)).collect(),
        is_init: false,
        organizations: call.endorsers,
    })
}

/// A peer reports an organization that is no member as unavailable, which would invite a retry.
async fn check_endorsers(scope: &Scope, endorsers: &[String]) -> Answer<()> {
    if endorsers.is_empty() {
        return Ok(());
    }
    let Some((_, config)) = scope.read(|reader| reader.config_at(u64::MAX)).await? else {
        return Ok(());
    };
    let members = config.application().into_iter().flat_map(|application| application.msp_ids());
    let members: Vec<&str> = members.map(|id| id.as_str()).collect();
    if endorsers.iter().all(|id| members.contains(&id.as_str())) {
        return Ok(());
    }
    Err(Problem::bad_request(format!(
        "endorsers must be among the members: {}",
        members.join(", ")
    )))
}
