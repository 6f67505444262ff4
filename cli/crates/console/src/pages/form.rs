//! A contract's page, and its form that calls a function.

use axum::body::Bytes;
use axum::http::{HeaderName, HeaderValue, StatusCode};
use axum::response::Response;
use serde_json::{Value, json};
use weft_api::ConsolePermission::{Query, Submit};

use super::answers::{attempt, render};
use super::display;
use super::fields::{Body, Fields};
use super::frame::Frame;
use crate::operations::calls::{self, IDEMPOTENCY_KEY};
use crate::operations::contracts::{self, OneContract};
use crate::operations::input::{Argument, Call};
use crate::operations::metadata::{self, Function};
use crate::operations::parameters::Answer;
use crate::problem::Problem;
use crate::scope::Scope;
use crate::sessions::random_text;

pub(super) async fn show(mut scope: Scope) -> Answer<Value> {
    scope.take("function");
    let wanted: OneContract = scope.parse()?;
    let (contract, indexes) = tokio::join!(
        contracts::contract(scope.clone(), wanted.clone()),
        contracts::indexes(scope.clone(), wanted.clone()),
    );
    let contract = json!(contract?);
    // A peer tries for seconds to reach a contract that is down.
    let functions = match contract["running"] == "stopped" {
        true => None,
        false => metadata::functions(scope.clone(), wanted.clone()).await.ok(),
    };
    let functions = functions.map(|page| page.items).unwrap_or_default();
    let chaincode = wanted.chaincode.as_str();
    let offer = |function: &Function| {
        let may_query = scope.grant.may(Query, chaincode, &function.name);
        let may_submit =
            !function.is_read_only && scope.grant.may(Submit, chaincode, &function.name);
        json!({"function": function, "mayQuery": may_query, "maySubmit": may_submit})
    };
    let any = json!({
        "mayQuery": scope.grant.may_some(Query, chaincode),
        "maySubmit": scope.grant.may_some(Submit, chaincode),
    });
    // With it, a form that is sent twice makes one transaction.
    let key = random_text().map_err(Problem::internal)?;
    Ok(json!({
        "contract": contract, "offers": functions.iter().map(offer).collect::<Vec<_>>(),
        "any": any, "indexes": attempt(indexes), "key": key,
    }))
}

pub(super) async fn send(frame: Frame, mut scope: Scope, body: Body) -> Answer<Response> {
    let fields = Fields::read(&scope, body)?;
    scope.take("function");
    let wanted: OneContract = scope.parse()?;
    let is_submit = fields.one("mode") == "submit";
    let outcome = match is_submit {
        true => submit(scope.clone(), wanted.clone(), &fields).await.map_err(Problem::not_done),
        false => query(scope.clone(), wanted.clone(), &fields).await,
    };
    let status = outcome.as_ref().map_or_else(Problem::status, |_| StatusCode::OK);
    scope.is_partial = true;
    // What came of the call is told also when no peer is left to describe the contract.
    let mut content = show(scope.clone()).await.unwrap_or_else(
        |problem| json!({"contract": {"name": wanted.chaincode}, "undescribed": problem}),
    );
    content["outcome"] = attempt(outcome);
    // Sending the form again must ask about this transaction, not make another.
    if content["outcome"]["problem"]["outcome"] == "unknown" {
        content["key"] = fields.one("key").into();
    }
    // Transient data is not shown again.
    let lines: Vec<&str> = fields.one("lines").lines().collect();
    content["sent"] = json!({
        "function": fields.one("function"), "arguments": fields.all("argument").collect::<Vec<_>>(),
        "lines": lines.join("\n"), "isInit": fields.filled("init").is_some(),
    });
    Ok(render(&frame, &scope, "contract", status, content).await)
}

async fn query(scope: Scope, contract: OneContract, fields: &Fields) -> Answer<Value> {
    let evaluation = calls::query(scope, contract, call(fields)?).await?;
    Ok(json!({ "result": display::listing(&evaluation.result) }))
}

async fn submit(mut scope: Scope, contract: OneContract, fields: &Fields) -> Answer<Value> {
    let call = call(fields)?;
    // A name that is typed had Submit beside it before the page knew the function.
    let known = metadata::function(&scope, &contract.chaincode, &call.function).await;
    if known.is_ok_and(|function| function.is_read_only) {
        return Err(Problem::bad_request(
            "this function only reads, so it is not submitted: query it",
        ));
    }
    let key = HeaderValue::from_str(fields.one("key"));
    scope.headers.extend(key.map(|key| (HeaderName::from_static(IDEMPOTENCY_KEY), key)));
    let receipt = calls::submit(scope, contract, call).await?;
    let result = display::listing(&receipt.result);
    Ok(json!({"result": result, "transactionId": receipt.transaction_id}))
}

/// A function with known parameters has a field for each; another has one line for each.
fn call(fields: &Fields) -> Answer<Call> {
    let argument = |text: &str| Argument(Bytes::copy_from_slice(text.as_bytes()));
    let entry = |line: &str| {
        let (name, value) = line
            .split_once('=')
            .ok_or_else(|| Problem::bad_request("write transient data as NAME=VALUE"))?;
        Ok((name.trim().to_owned(), argument(value)))
    };
    let arguments = fields.all("argument").chain(fields.one("lines").lines());
    let transient = fields.one("transient").lines().filter(|line| !line.trim().is_empty());
    Ok(Call {
        function: fields.one("function").trim().to_owned(),
        arguments: arguments.map(argument).collect(),
        transient: transient.map(entry).collect::<Answer<_>>()?,
        init: fields.filled("init").is_some(),
        ..Call::default()
    })
}
