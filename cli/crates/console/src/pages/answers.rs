//! Puts the answers of operations on a page.

use axum::http::StatusCode;
use axum::response::Response;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::frame::Frame;
use crate::operations::parameters::Answer;
use crate::scope::Scope;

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
