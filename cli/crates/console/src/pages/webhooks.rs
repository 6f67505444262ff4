//! The page of webhooks, and its forms that create, resume and delete one.

use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Redirect, Response};
use serde_json::{Value, json};

use super::answers::render;
use super::fields::{Body, Fields};
use super::frame::Frame;
use crate::operations::parameters::{Answer, Nothing};
use crate::operations::webhooks::{self, NewWebhook, OneWebhook, Posts, Webhook};
use crate::problem::Problem;
use crate::scope::Scope;

pub(super) async fn show(scope: Scope) -> Answer<Value> {
    let list = webhooks::list(scope.clone(), Nothing {}).await?;
    let spaces = scope.read(|reader| reader.spaces()).await?;
    Ok(json!({"list": list, "spaces": spaces, "allowed": scope.app.settings.webhooks.allow}))
}

pub(super) async fn send(frame: Frame, mut scope: Scope, body: Body) -> Answer<Response> {
    let fields = Fields::read(&scope, body)?;
    scope.is_partial = true;
    let one = OneWebhook { webhook: fields.one("webhook").to_owned() };
    match fields.one("mode") {
        "create" => return create(&frame, scope, &fields).await,
        "resume" => webhooks::resume(scope.clone(), one).await?,
        "delete" => webhooks::delete(scope.clone(), one).await?,
        _ => return Err(Problem::bad_request("the mode is create, resume or delete")),
    };
    Ok(Redirect::to(&format!("/channels/{}/webhooks", scope.channel.id)).into_response())
}

/// The answer is the page itself, because no later request gets the secret.
async fn create(frame: &Frame, scope: Scope, fields: &Fields) -> Answer<Response> {
    // Before the change, so that no failure afterwards loses the secret.
    let before = show(scope.clone()).await?;
    let created = add(scope.clone(), fields).await;
    let mut content = show(scope.clone()).await.unwrap_or(before);
    let status = created.as_ref().map_or_else(Problem::status, |_| StatusCode::OK);
    match created {
        Ok(webhook) => content["created"] = json!(webhook),
        Err(problem) => {
            content["failure"] = json!(problem);
            for name in ["url", "kind", "chaincode", "event", "fromBlock"] {
                content["sent"][name] = fields.one(name).into();
            }
        }
    }
    Ok(render(frame, &scope, "webhooks", status, content).await)
}

async fn add(scope: Scope, fields: &Fields) -> Answer<Webhook> {
    let from_block = fields.filled("fromBlock").map(|text| text.parse()).transpose();
    let wanted = NewWebhook {
        url: fields.one("url").trim().to_owned(),
        kind: if fields.one("kind") == "blocks" { Posts::Blocks } else { Posts::Events },
        chaincode: fields.filled("chaincode"),
        event: fields.filled("event"),
        from_block: from_block
            .map_err(|_| Problem::bad_request("the first block must be a number"))?,
    };
    webhooks::create(scope, Nothing {}, wanted).await
}
