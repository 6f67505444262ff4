//! The audit log's entries of submits.

use serde_json::Value;
use weft_client::Call;
use weft_index::records::{Action, NOT_DONE, REFUSED};

use crate::app::now;
use crate::network::Actor;
use crate::problem::{Outcome, Problem};
use crate::scope::Scope;

/// The most characters of a reason in the audit log.
const MAX_REASON_CHARS: usize = 2000;
/// A shorter transient value is too likely a part of other words.
const MIN_HIDDEN_BYTES: usize = 3;

/// `actor` is absent if no role gave the call an identity.
pub(super) fn entry(scope: &Scope, actor: Option<&Actor>, call: &Call, outcome: &str) -> Action {
    let identity = actor.and_then(|actor| actor.signer.certificate().subject_cn());
    Action {
        time: now(),
        channel: scope.channel.id.to_string(),
        person: scope.visitor.person.name(),
        action: "submit",
        target: call.chaincode.clone(),
        identity: identity.map(str::to_owned),
        input: call.args.clone(),
        outcome: outcome.to_owned(),
        ..Action::default()
    }
}

/// Records a submit that made no transaction, and returns the problem for its caller.
pub(super) async fn log_failure(
    scope: &Scope,
    actor: Option<&Actor>,
    call: &Call,
    problem: Problem,
) -> Problem {
    let problem = problem.not_done();
    let outcome = if problem.status().is_client_error() && problem.outcome != Some(Outcome::NotDone)
    {
        REFUSED
    } else {
        NOT_DONE
    };
    let detail = Some(reason(&problem.detail, call));
    let action = Action { detail, ..entry(scope, actor, call, outcome) };
    match scope.app.index.record(|records| records.log(action)).await {
        Ok(_) => problem,
        Err(error) if problem.outcome == Some(Outcome::Unknown) => Problem::from(error).unknown(),
        Err(error) => Problem::from(error).not_done(),
    }
}

/// Records a submit that was refused before its call could be read. `function` is empty if it is unknown.
pub(crate) async fn log_unread(
    scope: &Scope,
    [chaincode, function]: [&str; 2],
    problem: Problem,
) -> Problem {
    log_failure(scope, None, &Call::new(chaincode, function, [""; 0]), problem).await
}

/// A contract's message for the audit log, without the transient data that it may quote.
fn reason(message: &str, call: &Call) -> String {
    let mut secrets = Vec::new();
    for value in call.transient.values() {
        secrets.push(String::from_utf8_lossy(value).into_owned());
        add_leaves(&serde_json::from_slice(value).unwrap_or_default(), &mut secrets);
    }
    secrets.retain(|secret| secret.len() >= MIN_HIDDEN_BYTES);
    // Room for a secret that begins in the part which is kept.
    let mut text: String = message.chars().take(4 * MAX_REASON_CHARS).collect();
    for secret in secrets {
        // Stars of the same length keep the text from growing.
        text = text.replace(&secret, &"*".repeat(secret.len()));
    }
    text.chars().take(MAX_REASON_CHARS).collect()
}

fn add_leaves(value: &Value, leaves: &mut Vec<String>) {
    match value {
        Value::Object(fields) => fields.values().for_each(|field| add_leaves(field, leaves)),
        Value::Array(items) => items.iter().for_each(|item| add_leaves(item, leaves)),
        Value::String(text) => leaves.push(text.clone()),
        Value::Number(number) => leaves.push(number.to_string()),
        Value::Bool(_) | Value::Null => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reason_quotes_no_transient_data() {
        let call = Call::new("asset", "Bid", ["a1"]).with_transient("price", "1250");
        assert_eq!(reason("1250 is too low for a1", &call), "**** is too low for a1");
        let bid = call.clone().with_transient("price", r#"{"bids": [{"by": "eve", "at": 990}]}"#);
        assert_eq!(reason("990 by eve is too low", &bid), "*** by *** is too low");
        assert_eq!(reason(&"é".repeat(3000), &call).chars().count(), MAX_REASON_CHARS);
    }
}
