//! Puts the answers of operations on a page.

use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Redirect, Response};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::display::Extent;
use super::frame::{Frame, TRAIL, WHOLE};
use crate::operations::parameters::Answer;
use crate::operations::pasted;
use crate::scope::{Scope, query_of};

/// Runs an operation with the page's parameters.
pub(super) async fn run<P: DeserializeOwned, T, F: Future<Output = Answer<T>>>(
    scope: &Scope,
    operation: fn(Scope, P) -> F,
) -> Answer<T> {
    let parameters = scope.parse()?;
    operation(scope.clone(), parameters).await
}

/// An answer, or its problem for a page that shows the rest without it.
pub(super) fn attempt(answer: Answer<impl Serialize>) -> Value {
    answer.map_or_else(|problem| json!({ "problem": problem }), |found| json!(found))
}

/// A list, or the problem with its filters, for a page that shows its form in any case.
pub(super) fn listed(answer: Answer<impl Serialize>) -> Answer<Value> {
    match answer {
        Err(problem) if matches!(problem.status, 400 | 404) => {
            Ok(json!({"problem": problem, "items": []}))
        }
        answer => answer.map(|found| json!(found)),
    }
}

/// Makes the parameters of a page or an export those of its operation.
pub(super) fn prepare(scope: &mut Scope) {
    // A form sends its empty fields too.
    scope.parameters.retain(|(name, value)| !value.is_empty() && name != WHOLE && name != TRAIL);
    // For people, a period until a date includes that day.
    let [from, until] = ["from", "until"].map(|name| scope.get(name).and_then(pasted::moment));
    if let Some(day) = until.filter(|it| it.is_day() && from.is_none_or(|from| from.start < it.end))
    {
        scope.set("until", day.end);
    }
    if let Some(block) = scope.get("block").map(pasted::id) {
        scope.set("block", block);
    }
}

/// A view gives the content of a template. With `redirect` in it, that page is shown instead.
pub(super) async fn show<F: Future<Output = Answer<Value>>>(
    frame: &Frame,
    mut scope: Scope,
    template: &str,
    view: impl FnOnce(Scope, Extent) -> F,
) -> Response {
    // A field cannot hold the U+0000 of a composite key, so a form sends its key as an encoded query.
    if let Some(encoded) = scope.take("of") {
        let query = [query_of(Some(&encoded)), scope.parameters].concat();
        let query = serde_urlencoded::to_string(query).unwrap_or_default();
        return Redirect::to(&format!("{}?{query}", frame.path())).into_response();
    }
    prepare(&mut scope);
    scope.is_partial = true;
    let (template, status, content) = match view(scope.clone(), frame.extent()).await {
        Ok(content) => {
            let status = content["list"]["problem"]["status"].as_u64();
            let status = status.and_then(|code| StatusCode::from_u16(code.try_into().ok()?).ok());
            (template, status.unwrap_or(StatusCode::OK), content)
        }
        Err(problem) => ("problem", problem.status(), json!({ "problem": problem })),
    };
    match content["redirect"].as_str() {
        Some(target) => Redirect::to(target).into_response(),
        None => render(frame, &scope, template, status, content).await,
    }
}

/// A page of a channel shows what the index has, below a banner with what it lacks.
pub(super) async fn render(
    frame: &Frame,
    scope: &Scope,
    template: &str,
    status: StatusCode,
    mut content: Value,
) -> Response {
    match scope.shortfall().await {
        Ok(shortfall) if shortfall.is_none() => {}
        found => content["shortfall"] = attempt(found),
    }
    frame.render(template, status, content)
}

/// The scope with other parameters.
pub(super) fn with<const N: usize>(scope: &Scope, parameters: [(&str, String); N]) -> Scope {
    Scope {
        parameters: parameters.map(|(name, value)| (name.to_owned(), value)).into(),
        ..scope.clone()
    }
}
