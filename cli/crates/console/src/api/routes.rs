//! Turns an operation into a route and its entry in the OpenAPI document.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::State;
use axum::extract::rejection::BytesRejection;
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::Response;
use axum::routing::{self, MethodRouter};
use axum::{Json, Router};
use schemars::JsonSchema;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};
use weft_index::read::Page;

use super::document::{self, Document, JSON, ROOT};
use crate::app::App;
use crate::operations::audit;
use crate::operations::calls::IDEMPOTENCY_KEY;
use crate::operations::overview;
use crate::operations::parameters::Answer;
use crate::problem::{Kind, Outcome, Problem};
use crate::scope::Scope;
use crate::sessions::Visitor;

const CSRF_HEADER: &str = "x-csrf-token";
const PARTIAL: &str = "partial";

/// What a request states: its parameters, or its body.
pub(super) trait Input: DeserializeOwned + JsonSchema + Send + 'static {}
impl<T: DeserializeOwned + JsonSchema + Send + 'static> Input for T {}

/// An operation under way.
pub(super) trait Work<T>: Future<Output = Answer<T>> + Send + 'static {}
impl<T, F: Future<Output = Answer<T>> + Send + 'static> Work<T> for F {}

/// The method of a change.
pub(super) enum Change {
    Post,
    Delete,
}

pub(super) struct Routes {
    router: Router<Arc<App>>,
    document: Document,
}

impl Routes {
    /// It has the one route that is on no channel.
    pub(super) fn new() -> Self {
        let path = format!("{ROOT}/channels");
        let mut document = Document::new();
        let answer = document.output::<Page<overview::Channel>>();
        document.add(("get", &path), "listChannels", (JSON, answer))["summary"] =
            "The channels that you may read".into();
        let channels = async |State(app): State<Arc<App>>, visitor: Visitor| {
            overview::channels(&app, &visitor.person).await.map(Json)
        };
        Self { router: Router::new().route(&path, routing::get(channels)), document }
    }

    pub(super) fn get<P: Input, T: Serialize + JsonSchema, F: Work<T>>(
        &mut self,
        path: &str,
        id: &str,
        summary: &str,
        run: fn(Scope, P) -> F,
    ) {
        let handler =
            move |scope: Scope| async move { run(scope.clone(), scope.parse()?).await.map(Json) };
        let answer = self.document.output::<T>();
        self.add::<P>(("get", path), [id, summary], (JSON, answer), routing::get(handler));
    }

    pub(super) fn stream<P: Input, F: Work<Response>>(
        &mut self,
        path: &str,
        id: &str,
        summary: &str,
        run: fn(Scope, P) -> F,
    ) {
        let handler = move |scope: Scope| async move { run(scope.clone(), scope.parse()?).await };
        let answer = ("text/event-stream", json!({"type": "string"}));
        let operation = self.add::<P>(("get", path), [id, summary], answer, routing::get(handler));
        let description = "The id of the last event received; the stream continues after it.";
        push_parameter(
            operation,
            json!({"name": "Last-Event-ID", "in": "header", "description": description, "schema": {"type": "string"}}),
        );
    }

    pub(super) fn post<P: Input, B: Input, T: Serialize + JsonSchema, F: Work<T>>(
        &mut self,
        path: &str,
        id: &str,
        summary: &str,
        run: fn(Scope, P, B) -> F,
    ) {
        let is_submit = id.starts_with("submit");
        let handler = move |scope: Answer<Scope>,
                            headers: HeaderMap,
                            body: Result<Bytes, BytesRejection>| async move {
            let scope = scope.and_then(|scope| check_csrf(&scope).map(|()| scope));
            let scope = scope.map_err(|problem| match is_submit {
                true => unadmitted(problem, &headers),
                false => problem,
            })?;
            let read = read_body(&scope, body).and_then(|body| Ok((body, scope.parse()?)));
            let (body, parameters) = match read {
                Err(problem) if is_submit => {
                    let names =
                        ["chaincode", "function"].map(|name| scope.get(name).unwrap_or_default());
                    return Err(audit::log_unread(&scope, names, problem).await);
                }
                read => read?,
            };
            run(scope, parameters, body).await.map(Json)
        };
        let body = document::body(self.document.input::<B>());
        let answer = self.document.output::<T>();
        let operation =
            self.add::<P>(("post", path), [id, summary], (JSON, answer), routing::post(handler));
        operation["requestBody"] = body;
        if is_submit {
            push_parameter(operation, document::idempotency_key());
        }
    }

    /// A change whose request has no body.
    pub(super) fn change<P: Input, T: Serialize + JsonSchema, F: Work<T>>(
        &mut self,
        (method, path): (Change, &str),
        id: &str,
        summary: &str,
        run: fn(Scope, P) -> F,
    ) {
        let handler = move |scope: Scope| async move {
            check_csrf(&scope)?;
            run(scope.clone(), scope.parse()?).await.map(Json)
        };
        let answer = self.document.output::<T>();
        let (method, route) = match method {
            Change::Post => ("post", routing::post(handler)),
            Change::Delete => ("delete", routing::delete(handler)),
        };
        self.add::<P>((method, path), [id, summary], (JSON, answer), route);
    }

    /// The routes, and that of their document.
    pub(super) fn into_router(self) -> Router<Arc<App>> {
        let (router, document) = self.finish();
        let document = Bytes::from(document.to_string());
        let serve = move |_: Visitor| async move { ([(header::CONTENT_TYPE, JSON)], document) };
        router.route(&format!("{ROOT}/openapi.json"), routing::get(serve))
    }

    pub(super) fn finish(self) -> (Router<Arc<App>>, Value) {
        (self.router, self.document.finish("Weft console", Map::new()))
    }

    fn add<P: Input>(
        &mut self,
        (method, path): (&str, &str),
        [id, summary]: [&str; 2],
        answer: (&str, Value),
        handler: MethodRouter<Arc<App>>,
    ) -> &mut Value {
        let path = format!("{ROOT}/channels/{{channel}}{path}");
        self.router = std::mem::take(&mut self.router).route(&path, handler);
        let mut parameters = vec![
            json!({"name": "channel", "in": "path", "required": true, "schema": {"type": "string"}}),
        ];
        let mut stated = self.document.parameters::<P>(&path);
        if method == "get" {
            // `Scope` takes it, so no operation's type has it.
            stated.retain(|parameter| parameter["name"] != PARTIAL);
            let place = stated.partition_point(|other| other["name"].as_str() < Some(PARTIAL));
            stated.insert(place, partial());
        }
        parameters.extend(stated);
        let operation = self.document.add((method, &path), id, answer);
        operation["summary"] = summary.into();
        operation["parameters"] = parameters.into();
        operation
    }
}

fn partial() -> Value {
    let description = "Answers also if the index lacks blocks that may change the answer, or is of another ledger.";
    json!({"name": PARTIAL, "in": "query", "required": false, "description": description, "schema": {"type": "boolean"}})
}

fn push_parameter(operation: &mut Value, parameter: Value) {
    if let Some(parameters) = operation["parameters"].as_array_mut() {
        parameters.push(parameter);
    }
}

/// The problem of a submit whose key was not looked up. A request with that key may have been let
/// in before: with a token that has changed since, or on a channel that is not followed yet.
fn unadmitted(problem: Problem, headers: &HeaderMap) -> Problem {
    match headers.contains_key(IDEMPOTENCY_KEY) {
        true => Problem { outcome: Some(Outcome::Unknown), ..problem },
        false => problem.not_done(),
    }
}

fn check_csrf(scope: &Scope) -> Answer<()> {
    scope.visitor.check_csrf(scope.headers.get(CSRF_HEADER).map(|value| value.as_bytes()))
}

fn read_body<B: Input>(scope: &Scope, body: Result<Bytes, BytesRejection>) -> Answer<B> {
    let body = body.map_err(|error| match error.status() {
        StatusCode::PAYLOAD_TOO_LARGE => Problem::too_large(scope.app.settings.limits.body_bytes),
        _ => Problem::bad_request(error.body_text()),
    })?;
    let media_type = scope
        .headers
        .get(header::CONTENT_TYPE)
        .and_then(|value| value.to_str().ok()?.split(';').next());
    if !media_type.is_some_and(|name| name.trim().eq_ignore_ascii_case(JSON)) {
        return Err(Problem::new(
            Kind::MediaType,
            "send the header Content-Type: application/json",
        ));
    }
    let text = weft_base::text::decode(&body)
        .map_err(|_| Problem::bad_request("the body must be JSON in UTF-8"))?;
    let json = text.trim_ascii_start();
    // Serde would also read a struct from an array.
    if !json.starts_with('{') {
        return Err(Problem::bad_request("the body must be a JSON object"));
    }
    let mut reader = serde_json::Deserializer::from_str(json);
    let read = serde_path_to_error::deserialize(&mut reader).map_err(|error| error.to_string());
    read.and_then(|body| reader.end().map(|()| body).map_err(|error| error.to_string()))
        .map_err(Problem::bad_request)
}
