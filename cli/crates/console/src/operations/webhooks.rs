//! Creates, lists, resumes and deletes webhooks. `deliveries` posts them.

use std::collections::BTreeMap;

use aws_lc_rs::hmac;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use subtle::ConstantTimeEq as _;
use weft_api::ConsolePermission;
use weft_crypto::{random_bytes, sha256};
use weft_index::read::{EventFilter, Page};
use weft_index::records::{self, Action};
use weft_index::{Position, Time};

use super::idempotency::framed;
use super::parameters::{Answer, Nothing};
use super::turn::Turn;
use crate::app::now;
use crate::outbound;
use crate::problem::{Kind, Problem};
use crate::scope::Scope;

const MAX_WEBHOOKS: usize = 20;
const MAX_TEXT_BYTES: usize = 2048;

/// What a webhook posts.
#[derive(Clone, Copy, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(inline)]
pub(crate) enum Posts {
    Blocks,
    Events,
}

/// A webhook to create.
#[derive(Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(crate) struct NewWebhook {
    /// Where it posts. The console's settings must allow it.
    pub url: String,
    pub kind: Posts,
    /// Only events of this contract.
    pub chaincode: Option<String>,
    /// Only events of this name.
    pub event: Option<String>,
    /// The first block; the next one when absent.
    pub from_block: Option<u64>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct OneWebhook {
    /// Its id.
    pub webhook: String,
}

/// A webhook.
#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Webhook {
    /// Its id.
    pub id: String,
    /// Where it posts.
    pub url: String,
    pub kind: Posts,
    /// The contract whose events it posts.
    pub chaincode: Option<String>,
    /// The name of the events that it posts.
    pub event: Option<String>,
    /// Who created it.
    pub created_by: String,
    /// Its checkpoint: all before this place is delivered.
    pub next: Position,
    /// When and why its last attempt failed.
    pub failure: Option<String>,
    /// Whether its receiver has answered 410 Gone. It posts nothing until it is resumed.
    pub is_stopped: bool,
    /// Whether it was resumed, and has made no attempt since.
    pub is_retrying: bool,
    /// The key of its signatures. Only the answer to its creation has it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub secret: Option<String>,
}

impl From<records::Webhook> for Webhook {
    fn from(stored: records::Webhook) -> Self {
        let kind = if stored.events.is_some() { Posts::Events } else { Posts::Blocks };
        let EventFilter { chaincode, name: event } = stored.events.unwrap_or_default();
        let records::Webhook {
            id,
            url,
            person: created_by,
            next,
            failure,
            is_stopped,
            is_retrying,
            ..
        } = stored;
        Self {
            id,
            url,
            kind,
            chaincode,
            event,
            created_by,
            next,
            failure,
            is_stopped,
            is_retrying,
            secret: None,
        }
    }
}

impl Webhook {
    fn with_secret(stored: records::Webhook) -> Self {
        let secret = Some(format!("whsec_{}", STANDARD.encode(&stored.secret)));
        Self { secret, ..stored.into() }
    }
}

/// What came of a form that creates a webhook.
pub(crate) enum Creation {
    /// By this request, or by an earlier one of the same form.
    Created(Webhook),
    /// Nothing, because this webhook posts the same to the same URL.
    Twin(Webhook),
}

pub(crate) async fn list(scope: Scope, _: Nothing) -> Answer<Page<Webhook>> {
    Ok(Page::whole(stored(&scope).await?.into_iter().map(Webhook::from).collect()))
}

/// When each webhook was created, by its id.
pub(crate) async fn creation_times(scope: &Scope) -> Answer<BTreeMap<String, Time>> {
    scope.require(ConsolePermission::Webhooks)?;
    scope.read_unchecked(|reader| reader.webhook_creations()).await
}

pub(crate) async fn create(scope: Scope, _: Nothing, wanted: NewWebhook) -> Answer<Webhook> {
    add(scope, wanted, random_bytes::<32>().map_err(Problem::internal)?.to_vec()).await
}

/// The secret follows from the form's random key and its fields. A form that is sent twice thus finds
/// its webhook, and can show the secret although the browser has discarded the first answer.
pub(crate) async fn create_once(
    scope: Scope,
    wanted: NewWebhook,
    key: &str,
    allows_twin: bool,
) -> Answer<Creation> {
    scope.require(ConsolePermission::Webhooks)?;
    let fields = serde_json::to_vec(&wanted).map_err(Problem::internal)?;
    let form = framed([scope.channel.id.as_str().as_bytes(), &fields]);
    let secret = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key.as_bytes()), &form);
    // A task of its own, so that the turn lasts until the webhook is stored.
    let creating = tokio::spawn(async move {
        let turn = Turn::take(&scope.app, &sha256(secret.as_ref()).to_string()).await;
        let turn = turn.map_err(|problem| Problem { outcome: None, ..problem })?;
        let creation = find_or_add(scope, wanted, secret.as_ref(), allows_twin).await;
        turn.end().await;
        creation
    });
    creating.await.map_err(Problem::internal)?
}

async fn find_or_add(
    scope: Scope,
    wanted: NewWebhook,
    secret: &[u8],
    allows_twin: bool,
) -> Answer<Creation> {
    let all = stored(&scope).await?;
    if let Some(own) = all.iter().find(|hook| hook.secret.ct_eq(secret).into()) {
        return Ok(Creation::Created(Webhook::with_secret(own.clone())));
    }
    let url = outbound::parse(&wanted.url).map(String::from);
    let is_twin = |hook: &Webhook| {
        (Some(&hook.url), hook.kind, &hook.chaincode, &hook.event)
            == (url.as_ref(), wanted.kind, &wanted.chaincode, &wanted.event)
    };
    match all.into_iter().map(Webhook::from).find(is_twin).filter(|_| !allows_twin) {
        Some(twin) => Ok(Creation::Twin(twin)),
        None => add(scope, wanted, secret.to_vec()).await.map(Creation::Created),
    }
}

async fn add(scope: Scope, wanted: NewWebhook, secret: Vec<u8>) -> Answer<Webhook> {
    if stored(&scope).await?.len() >= MAX_WEBHOOKS {
        return Err(Problem::bad_request(format!(
            "a channel has at most {MAX_WEBHOOKS} webhooks; delete one"
        )));
    }
    let filters: Vec<&String> = wanted.chaincode.iter().chain(&wanted.event).collect();
    if wanted.kind == Posts::Blocks && !filters.is_empty() {
        return Err(Problem::bad_request(
            "chaincode and event are for webhooks of the kind events",
        ));
    }
    if filters.into_iter().chain([&wanted.url]).any(|text| text.len() > MAX_TEXT_BYTES) {
        return Err(Problem::bad_request(format!(
            "url, chaincode and event have at most {MAX_TEXT_BYTES} bytes"
        )));
    }
    let url = outbound::allowed(&wanted.url, &scope.app.settings.webhooks.allow);
    let url = url.ok_or_else(|| {
        Problem::new(Kind::Forbidden, "the URL is not among the console's webhooks.allow")
    })?;
    if *scope.channel.is_other_ledger.borrow() {
        return Err(scope.missing("ledger").await);
    }
    let from_block = match wanted.from_block {
        Some(block) => block,
        None => scope.next_block().await,
    };
    let filter = EventFilter { chaincode: wanted.chaincode, name: wanted.event };
    let hook = records::Webhook {
        id: hex::encode(random_bytes::<8>().map_err(Problem::internal)?),
        person: scope.visitor.person.name(),
        url: url.into(),
        events: (wanted.kind == Posts::Events).then_some(filter),
        secret,
        next: Position::start_of(from_block),
        failure: None,
        is_stopped: false,
        is_retrying: false,
    };
    let answer = Webhook::with_secret(hook.clone());
    let action = action(&scope, "create-webhook", &hook);
    change(scope, move |records| {
        records.add_webhook(&action.channel, hook).and_then(|()| records.log(action))
    })
    .await?;
    Ok(answer)
}

/// It goes on from its checkpoint, so nothing is lost.
pub(crate) async fn resume(
    scope: Scope,
    OneWebhook { webhook: id }: OneWebhook,
) -> Answer<Webhook> {
    let hook = stored(&scope).await?.into_iter().find(|hook| hook.id == id);
    let hook = hook.ok_or_else(|| Problem::not_found("webhook"))?;
    if !hook.is_stopped && hook.failure.is_none() {
        return Ok(hook.into());
    }
    let action = action(&scope, "resume-webhook", &hook);
    change(scope, move |records| {
        records.stop_webhook(&id, None).and_then(|()| records.log(action))
    })
    .await?;
    Ok(records::Webhook { failure: None, is_stopped: false, is_retrying: true, ..hook }.into())
}

pub(crate) async fn delete(
    scope: Scope,
    OneWebhook { webhook: id }: OneWebhook,
) -> Answer<Webhook> {
    let hook = stored(&scope).await?.into_iter().find(|hook| hook.id == id);
    let hook = hook.ok_or_else(|| Problem::not_found("webhook"))?;
    let action = action(&scope, "delete-webhook", &hook);
    change(scope, move |records| records.delete_webhook(&id).and_then(|()| records.log(action)))
        .await?;
    Ok(hook.into())
}

async fn stored(scope: &Scope) -> Answer<Vec<records::Webhook>> {
    scope.require(ConsolePermission::Webhooks)?;
    scope.read_unchecked(|reader| reader.webhooks()).await
}

/// In a task of its own, so that the deliveries learn of the change although the client has gone.
async fn change(
    scope: Scope,
    work: impl FnOnce(&mut records::Records<'_>) -> Result<Option<u64>, weft_index::IndexError>
    + Send
    + 'static,
) -> Answer<()> {
    let changing = tokio::spawn(async move {
        scope.app.index.record(work).await.map(|_| scope.channel.webhooks_changed.notify_one())
    });
    Ok(changing.await.map_err(Problem::internal)??)
}

fn action(scope: &Scope, action: &'static str, hook: &records::Webhook) -> Action {
    Action {
        time: now(),
        channel: scope.channel.id.to_string(),
        person: scope.visitor.person.name(),
        action,
        // A query may hold a secret.
        target: hook.url.split('?').next().unwrap_or_default().to_owned(),
        outcome: records::DONE.to_owned(),
        // Several webhooks may post to one URL, and a restore must know which was deleted.
        detail: Some(hook.id.clone()),
        ..Action::default()
    }
}
