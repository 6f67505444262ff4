//! The page of webhooks, and its forms that create, resume and delete one.

use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Redirect, Response};
use serde_json::{Value, json};

use super::answers::{prepare, render};
use super::display::Extent;
use super::fields::{Body, Fields};
use super::frame::Frame;
use crate::operations::parameters::{Answer, Nothing};
use crate::operations::webhooks::{self, Creation, NewWebhook, OneWebhook, Posts};
use crate::problem::Problem;
use crate::scope::Scope;
use crate::sessions::random_text;

pub(super) async fn show(scope: Scope, _: Extent) -> Answer<Value> {
    let list = webhooks::list(scope.clone(), Nothing {}).await?;
    let contracts = scope.read(|reader| reader.chaincodes()).await?;
    let key = random_text().map_err(Problem::internal)?;
    let allowed = &scope.app.settings.webhooks.allow;
    Ok(json!({
        "list": list, "times": webhooks::creation_times(&scope).await?, "contracts": contracts,
        "allowed": allowed, "key": key,
    }))
}

pub(super) async fn send(frame: Frame, mut scope: Scope, body: Body) -> Answer<Response> {
    let fields = Fields::read(body)?;
    prepare(&mut scope);
    scope.is_partial = true;
    if fields.one("mode") == "create" {
        return create(&frame, scope, &fields).await;
    }
    fields.check(&scope)?;
    let one = OneWebhook { webhook: fields.one("webhook").to_owned() };
    match fields.one("mode") {
        "resume" => drop(webhooks::resume(scope.clone(), one).await?),
        "delete" => match webhooks::delete(scope.clone(), one).await {
            Err(problem) if problem.status() != StatusCode::NOT_FOUND => return Err(problem),
            // The second click of two finds it gone.
            _ => {}
        },
        _ => return Err(Problem::bad_request("the mode is create, resume or delete")),
    }
    Ok(Redirect::to(&format!("/channels/{}/webhooks", scope.channel.id)).into_response())
}

/// The answer is the page itself, because no request but this form gets the secret.
async fn create(frame: &Frame, scope: Scope, fields: &Fields) -> Answer<Response> {
    // Before the change, so that no failure afterwards loses the secret.
    let before = show(scope.clone(), frame.extent()).await?;
    let creation = add(scope.clone(), fields).await;
    let mut content = show(scope.clone(), frame.extent()).await.unwrap_or(before);
    let (status, name, outcome) = match creation {
        Ok(Creation::Created(webhook)) => (StatusCode::OK, "created", json!(webhook)),
        Ok(Creation::Twin(webhook)) => (StatusCode::CONFLICT, "twin", json!(webhook)),
        Err(problem) => (problem.status(), "failure", json!(problem)),
    };
    content[name] = outcome;
    if status != StatusCode::OK {
        for name in ["url", "kind", "chaincode", "event", "fromBlock", "twin"] {
            content["sent"][name] = fields.one(name).into();
        }
        // The database may have stored the webhook although it reported a failure.
        if let Ok(key) = fields.check(&scope).and_then(|()| fields.key()) {
            content["key"] = key.into();
        }
    }
    Ok(render(frame, &scope, "webhooks", status, content).await)
}

async fn add(scope: Scope, fields: &Fields) -> Answer<Creation> {
    fields.check(&scope)?;
    let from_block = fields.filled("fromBlock").map(|text| text.parse()).transpose();
    let wanted = NewWebhook {
        url: fields.one("url").to_owned(),
        kind: if fields.one("kind") == "blocks" { Posts::Blocks } else { Posts::Events },
        chaincode: fields.filled("chaincode"),
        event: fields.filled("event"),
        from_block: from_block
            .map_err(|_| Problem::bad_request("the first block must be a number"))?,
    };
    if wanted.event.as_ref().is_some_and(|name| name.trim() != name) {
        return Err(Problem::bad_request("write the event's name without spaces around it"));
    }
    webhooks::create_once(scope, wanted, fields.key()?, fields.filled("twin").is_some()).await
}
