//! A contract's page, and its form that calls a function.

use std::sync::Arc;

use axum::http::{StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use serde_json::{Value, json};
use weft_api::ConsolePermission::{Query, Submit};

use super::answers::{self, attempt, render};
use super::display::{self, Extent};
use super::draft::Draft;
use super::fields::{Body, Fields};
use super::frame::Frame;
use super::outline::Outline;
use super::transactions;
use crate::operations::contracts::{self, OneContract};
use crate::operations::dry_run::{self, DryRun};
use crate::operations::input::Call;
use crate::operations::metadata::{self, Function};
use crate::operations::parameters::Answer;
use crate::operations::repeats::{self, Once};
use crate::operations::{audit, calls};
use crate::problem::{Outcome, Problem};
use crate::scope::Scope;
use crate::sessions::{COOKIE_LIFETIME, cookie, is_random_text, random_text};

/// Gives all forms of a browser one key, so that a call is recognized after Back, in another tab and
/// in another session. The console does not keep it: with it, one could test guesses of transient data.
const KEY_COOKIE: &str = "weft-calls";

pub(super) async fn open(frame: Frame, scope: Scope) -> Answer<Response> {
    let key = browser_key(&scope)?;
    let cookie = scope.app.sessions.set_cookie(KEY_COOKIE, &key, COOKIE_LIFETIME);
    let view = |scope, _| async move {
        let mut content = describe(scope).await?;
        content["key"] = key.into();
        Ok(content)
    };
    let page = answers::show(&frame, scope, "contract", view).await;
    Ok(([(header::SET_COOKIE, cookie)], page).into_response())
}

fn browser_key(scope: &Scope) -> Answer<String> {
    match cookie(&scope.headers, KEY_COOKIE).filter(|key| is_random_text(key)) {
        Some(key) => Ok(key.to_owned()),
        None => random_text().map_err(Problem::internal),
    }
}

async fn describe(mut scope: Scope) -> Answer<Value> {
    let chosen = scope.take("function");
    let wanted: OneContract = scope.parse()?;
    let (contract, indexes) = tokio::join!(
        contracts::contract(scope.clone(), wanted.clone()),
        contracts::indexes(scope.clone(), wanted.clone()),
    );
    let contract = json!(contract?);
    // A peer tries for seconds to reach a contract that is down.
    let described = match contract["running"] == "stopped" {
        true => Arc::default(),
        false => metadata::read(&scope, &wanted.chaincode).await.unwrap_or_default(),
    };
    let functions = metadata::functions_of(&described);
    let chaincode = wanted.chaincode.as_str();
    let offer = |function: &Function| {
        let may_query = scope.grant.may(Query, chaincode, &function.name);
        let may_submit =
            !function.is_read_only && scope.grant.may(Submit, chaincode, &function.name);
        let parameters =
            function.parameters.iter().filter(|_| Some(&function.name) == chosen.as_ref());
        let outlines: Vec<_> = parameters.map(|it| Outline::of(&described, &it.schema)).collect();
        json!({
            "function": function, "outlines": outlines, "mayQuery": may_query, "maySubmit": may_submit,
            "mayTry": may_submit && scope.grant.may_try(chaincode, &function.name),
        })
    };
    Ok(json!({
        "contract": contract, "offers": functions.iter().map(offer).collect::<Vec<_>>(),
        "any": offer_of_any(&scope, chaincode), "indexes": attempt(indexes),
    }))
}

fn offer_of_any(scope: &Scope, chaincode: &str) -> Value {
    let [may_query, may_submit] = [Query, Submit].map(|it| scope.grant.may_some(it, chaincode));
    json!({"mayQuery": may_query, "maySubmit": may_submit, "mayTry": may_query && may_submit})
}

pub(super) async fn send(frame: Frame, mut scope: Scope, body: Body) -> Answer<Response> {
    let fields = Fields::read(body)?;
    answers::prepare(&mut scope);
    let page = scope.clone();
    scope.take("function");
    let wanted: OneContract = scope.parse()?;
    let key = fields.key().map(str::to_owned).or_else(|_| browser_key(&scope))?;
    let draft = Draft::of(&fields);
    let extent = frame.extent();
    let outcome = match (fields.check(&scope), fields.one("mode")) {
        (Err(problem), _) => Err(problem),
        (_, "submit") => submit(&scope, wanted.clone(), (&draft, &fields), extent)
            .await
            .map_err(Problem::not_done),
        (_, "dry-run") => dry_run(scope.clone(), wanted.clone(), &draft, extent).await,
        _ => query(scope.clone(), wanted.clone(), &draft, extent).await,
    };
    let status = outcome.as_ref().map_or_else(Problem::status, |_| StatusCode::OK);
    scope.is_partial = true;
    // The outcome and the form are there also when no peer is left to describe the contract.
    let mut content =
        describe(Scope { is_partial: true, ..page }).await.unwrap_or_else(|problem| {
            json!({
                "contract": {"name": wanted.chaincode}, "undescribed": problem, "offers": [],
                "any": offer_of_any(&scope, &wanted.chaincode),
            })
        });
    content["repeat"] = offer_to_repeat(&outcome, fields.one("repeat"));
    content["outcome"] = attempt(outcome);
    content["key"] = key.into();
    content["sent"] = json!(draft);
    content["arguments"] = draft.arguments().collect();
    Ok(render(&frame, &scope, "contract", status, content).await)
}

/// The box that asks for another transaction. It stays ticked until that one is made.
fn offer_to_repeat(outcome: &Answer<Value>, ticked: &str) -> Value {
    let made = match outcome {
        Ok(answer) => answer["transactionId"].as_str(),
        Err(problem) if problem.outcome == Some(Outcome::Unknown) => {
            problem.transaction_id.as_deref()
        }
        Err(_) => None,
    };
    json!({"transactionId": made.unwrap_or(ticked), "isTicked": made.is_none()})
}

async fn query(
    scope: Scope,
    contract: OneContract,
    draft: &Draft,
    extent: Extent,
) -> Answer<Value> {
    let evaluation = calls::query(scope, contract, draft.call()?).await?;
    Ok(json!({ "result": display::listing(&evaluation.result, extent) }))
}

async fn dry_run(
    scope: Scope,
    contract: OneContract,
    draft: &Draft,
    extent: Extent,
) -> Answer<Value> {
    let DryRun { result, writes } = dry_run::dry_run(scope, contract, draft.call()?).await?;
    Ok(
        json!({"result": display::listing(&result, extent), "dryRun": transactions::writes(writes, extent)}),
    )
}

/// The call of a form that is submitted.
async fn to_submit(scope: &Scope, chaincode: &str, draft: &Draft) -> Answer<Call> {
    let call = draft.call()?;
    // A name that is typed had Submit beside it before the page knew the function.
    match metadata::function(scope, chaincode, &call.function).await {
        Ok(function) if function.is_read_only => {
            Err(Problem::bad_request("this function only reads, so it is not submitted: query it"))
        }
        _ => Ok(call),
    }
}

async fn submit(
    scope: &Scope,
    contract: OneContract,
    (draft, fields): (&Draft, &Fields),
    extent: Extent,
) -> Answer<Value> {
    let call = match to_submit(scope, &contract.chaincode, draft).await {
        Ok(call) => call,
        Err(problem) => {
            let names = [&contract.chaincode, fields.one("function")];
            return Err(audit::log_unread(scope, names, problem).await);
        }
    };
    let Once { receipt, is_earlier } =
        repeats::submit(scope.clone(), contract, call, fields.key()?, fields.one("repeat")).await?;
    let id = receipt.transaction_id.clone();
    let indexed = scope.read_unchecked(move |reader| reader.transaction(&id)).await;
    Ok(json!({
        "result": display::listing(&receipt.result, extent), "transactionId": receipt.transaction_id,
        "isEarlier": is_earlier, "time": indexed.ok().flatten().map(|found| found.time),
    }))
}
