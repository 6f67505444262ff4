//! The channel participation API (Fabric: `orderer/common/channelparticipation/restapi.go`).
//!
//! | Path | Method | Answer |
//! | --- | --- | --- |
//! | `/participation/v1/channels` | GET | 200 `{"systemChannel":null,"channels":[{"name","url"}]}` |
//! | | POST (multipart, field `config-block`) | 201 with the channel; 400, 405 (joined already) |
//! | | PUT (multipart, field `config-update-envelope`) | 201 with the channel: the update is queued; 400, 403 (not a consenter), 405 (not joined), 503 (no leader) |
//! | `/participation/v1/channels/{id}` | GET | 200 with the channel; 404 |
//! | | DELETE | 204, also for a failed channel; 404 |
//! | `/participation/v1/channels/{id}/blocks/{block}` | GET | 200, the block's bytes; `block` is a number, `oldest`, `newest` or `config`; 404; 503 while the channel is out of service |
//! | `/participation/v1/channels/{id}/consensus` | GET | 200 `{"role","term"}`, as in the metrics; 404. Not in Fabric |
//!
//! A channel is `{"name","url","consensusRelation","status","height"}`, with `genesisHash` (the hash
//! of the header of block 0, hexadecimal) once it has that block, and `failure` (why) when its
//! status is `failed`. `unavailable` says why a channel that runs orders nothing, if that is known.
//! `peers` lists the peers that the orderer compares its ledger with, and `doubt` is `asking`, `outdated`
//! or `suspended` while that ledger may be an old copy. If consenters signed two blocks, `equivocations` has the proof against each:
//! `{"consenter","block","view","evidence"}`, the last an `orderer.evidence.Equivocation` in Base64.
//! Those six are not in Fabric, whose clients ignore them. A failed channel, or one that is
//! reopened, is listed like any other and cannot be joined.
//!
//! Errors are `{"error":"…"}`. Other methods get 405 with `Allow`. The listener requires a client
//! certificate, and answers 403 unless it is an administrator's or `participation.rootCas` is set.
//! Deviation: Fabric answers 400 where this API answers 503.

use std::sync::Arc;

use axum::extract::multipart::{Multipart, MultipartRejection};
use axum::extract::{DefaultBodyLimit, Path, State};
use axum::http::header::{ACCEPT, ALLOW, CACHE_CONTROL, CONTENT_TYPE, LOCATION};
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode};
use axum::middleware::{Next, from_fn};
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::get;
use axum::{Json, Router};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use prost::Message as _;
use serde_json::{Value, json};
use weft_channels::JoinRefused;
use weft_config::evidence::Equivocation;
use weft_ordering::join::JoinError;
use weft_protos::ext::decode;
use weft_types::ChannelId;

use crate::reconfigure::{self, UpdateError};
use crate::registrar::{ChannelInfo, Registrar, RemoveError};

const BASE: &str = "/participation/v1";
const CHANNELS: &str = "/participation/v1/channels";
const BLOCK: &str = "config-block";
const UPDATE: &str = "config-update-envelope";

/// The routes of the API.
pub fn router(registrar: Arc<Registrar>, max_body: usize) -> Router {
    Router::new()
        .route(BASE, get(|| async { Redirect::to(CHANNELS) }))
        .route(
            CHANNELS,
            get(list)
                .post(join)
                .put(update)
                .fallback(|method| not_allowed(method, "GET, POST, PUT")),
        )
        .route(
            "/participation/v1/channels/{id}",
            get(one).delete(remove).fallback(|method| not_allowed(method, "GET, DELETE")),
        )
        .route(
            "/participation/v1/channels/{id}/blocks/{block}",
            get(block).fallback(|method| not_allowed(method, "GET")),
        )
        .route(
            "/participation/v1/channels/{id}/consensus",
            get(consensus).fallback(|method| not_allowed(method, "GET")),
        )
        .layer(from_fn(negotiate))
        .layer(DefaultBodyLimit::max(max_body))
        .with_state(registrar)
}

pub(crate) fn failure(status: StatusCode, error: impl std::fmt::Display) -> Response {
    (status, Json(json!({ "error": error.to_string() }))).into_response()
}

async fn not_allowed(method: Method, allow: &'static str) -> Response {
    let mut response =
        failure(StatusCode::METHOD_NOT_ALLOWED, format_args!("invalid request method: {method}"));
    response.headers_mut().insert(ALLOW, HeaderValue::from_static(allow));
    response
}

/// Answers are JSON, so a client has to accept JSON.
async fn negotiate(request: axum::extract::Request, next: Next) -> Response {
    if accepts_json(request.headers()) || request.uri().path().contains("/blocks/") {
        return next.run(request).await;
    }
    failure(StatusCode::NOT_ACCEPTABLE, "response Content-Type is application/json only")
}

fn accepts_json(headers: &HeaderMap) -> bool {
    let mut values = headers.get_all(ACCEPT).iter().peekable();
    if values.peek().is_none() {
        return true;
    }
    values.filter_map(|value| value.to_str().ok()).flat_map(|value| value.split(',')).any(|range| {
        let kind = range.split(';').next().unwrap_or_default().trim();
        kind.is_empty() || ["application/json", "application/*", "*/*"].contains(&kind)
    })
}

/// The metrics `consensus_role` and `consensus_term` of one channel. All metrics grow with the channels.
async fn consensus(State(registrar): State<Arc<Registrar>>, Path(id): Path<String>) -> Response {
    match registrar.find(&id).map(|channel| channel.role_and_term()) {
        Some((role, term)) => Json(json!({ "role": role, "term": term })).into_response(),
        None => failure(StatusCode::NOT_FOUND, "channel does not exist"),
    }
}

fn url(name: &str) -> String {
    format!("{CHANNELS}/{name}")
}

fn describe(info: &ChannelInfo, genesis: Option<String>) -> Value {
    let mut shown = json!({
        "name": info.name,
        "url": url(&info.name),
        "consensusRelation": info.relation,
        "status": info.status,
        "height": info.height,
    });
    if let Some(genesis) = genesis {
        shown["genesisHash"] = genesis.into();
    }
    if !info.equivocations.is_empty() {
        shown["equivocations"] = info.equivocations.iter().map(describe_lie).collect();
    }
    if let Some(trouble) = &info.trouble {
        shown["unavailable"] = trouble.as_str().into();
    }
    if let Some(doubt) = info.doubt {
        shown["doubt"] = doubt.reported().word().into();
    }
    if let Some(number) = info.offered {
        shown["offeredBlock"] = number.into();
    }
    if let Some(peers) = &info.peers {
        shown["peers"] = peers.as_slice().into();
    }
    if let Some(failure) = &info.failure {
        shown["failure"] = failure.as_str().into();
    }
    shown
}

fn describe_lie(found: &Equivocation) -> Value {
    json!({
        "consenter": found.consenter(),
        "block": found.number(),
        "view": found.view(),
        "evidence": STANDARD.encode(found.encode()),
    })
}

fn fresh(body: Value) -> Response {
    ([(CACHE_CONTROL, "no-store")], Json(body)).into_response()
}

async fn list(State(registrar): State<Arc<Registrar>>) -> Response {
    let channels = registrar.names().into_iter().map(|channel| {
        let name = channel.as_str();
        json!({ "name": name, "url": url(name) })
    });
    let channels: Vec<Value> = channels.collect();
    fresh(json!({ "systemChannel": null, "channels": channels }))
}

async fn one(State(registrar): State<Arc<Registrar>>, Path(id): Path<String>) -> Response {
    if let Err(error) = ChannelId::new(&id) {
        return failure(StatusCode::BAD_REQUEST, format_args!("invalid channel ID: {error}"));
    }
    match registrar.info(&id) {
        Some(info) => fresh(describe(&info, registrar.genesis_hash(&id).await)),
        None => failure(StatusCode::NOT_FOUND, "channel does not exist"),
    }
}

async fn join(
    State(registrar): State<Arc<Registrar>>,
    form: Result<Multipart, MultipartRejection>,
) -> Response {
    let block = match read_part(form, BLOCK, "a block").await {
        Ok(block) => block,
        Err(error) => return failure(StatusCode::BAD_REQUEST, error),
    };
    match registrar.join(block).await {
        Ok(info) => created(&registrar, &info).await,
        Err(error @ JoinError::Refused(JoinRefused::Stopping)) => {
            failure(StatusCode::SERVICE_UNAVAILABLE, error)
        }
        Err(error @ JoinError::Refused(JoinRefused::Exists)) => {
            let mut response = failure(StatusCode::METHOD_NOT_ALLOWED, error);
            response.headers_mut().insert(ALLOW, HeaderValue::from_static("GET, DELETE"));
            response
        }
        Err(error @ JoinError::Open(_)) => failure(StatusCode::INTERNAL_SERVER_ERROR, error),
        Err(error) => failure(StatusCode::BAD_REQUEST, error),
    }
}

async fn created(registrar: &Registrar, info: &ChannelInfo) -> Response {
    let location = [(LOCATION, url(&info.name))];
    let genesis = registrar.genesis_hash(&info.name).await;
    (StatusCode::CREATED, location, Json(describe(info, genesis))).into_response()
}

async fn update(
    State(registrar): State<Arc<Registrar>>,
    form: Result<Multipart, MultipartRejection>,
) -> Response {
    let envelope = match read_part(form, UPDATE, "an envelope").await {
        Ok(envelope) => envelope,
        Err(error) => return failure(StatusCode::BAD_REQUEST, error),
    };
    match reconfigure::update(&registrar, envelope).await {
        Ok(info) => created(&registrar, &info).await,
        Err(error) => {
            let status = match &error {
                UpdateError::Unknown => StatusCode::METHOD_NOT_ALLOWED,
                UpdateError::Follower => StatusCode::FORBIDDEN,
                UpdateError::Unavailable { .. } => StatusCode::SERVICE_UNAVAILABLE,
                _ => StatusCode::BAD_REQUEST,
            };
            failure(status, error)
        }
    }
}

/// The message in a form's only part, which must have this name.
async fn read_part<M: prost::Message + Default>(
    form: Result<Multipart, MultipartRejection>,
    name: &str,
    what: &'static str,
) -> Result<M, String> {
    let unreadable =
        |error: &dyn std::fmt::Display| format!("cannot read form from request body: {error}");
    let mut form = form.map_err(|error| format!("unsupported Content-Type: {error}"))?;
    let mut found: Option<Bytes> = None;
    while let Some(field) = form.next_field().await.map_err(|error| unreadable(&error))? {
        if field.name() != Some(name) || found.is_some() {
            return Err(match found {
                Some(_) => "form contains too many parts".to_owned(),
                None => format!("form does not contains part key: {name}"),
            });
        }
        found = Some(field.bytes().await.map_err(|error| unreadable(&error))?);
    }
    let bytes = found.ok_or_else(|| format!("form does not contains part key: {name}"))?;
    decode(what, bytes)
        .map_err(|error| format!("cannot unmarshal file part {name} into {what}: {error}"))
}

async fn remove(State(registrar): State<Arc<Registrar>>, Path(id): Path<String>) -> Response {
    if let Err(error) = ChannelId::new(&id) {
        return failure(StatusCode::BAD_REQUEST, format_args!("invalid channel ID: {error}"));
    }
    match registrar.remove(&id).await {
        Ok(()) => StatusCode::NO_CONTENT.into_response(),
        Err(error @ RemoveError::Unknown) => failure(StatusCode::NOT_FOUND, error),
        Err(error @ (RemoveError::Kv(_) | RemoveError::Broken)) => {
            failure(StatusCode::INTERNAL_SERVER_ERROR, error)
        }
    }
}

async fn block(
    State(registrar): State<Arc<Registrar>>,
    Path((id, which)): Path<(String, String)>,
) -> Response {
    let Some(channel) = registrar.find(&id) else {
        return match registrar.info(&id) {
            Some(_) => failure(StatusCode::SERVICE_UNAVAILABLE, "channel is out of service"),
            None => failure(StatusCode::NOT_FOUND, "channel does not exist"),
        };
    };
    let tip = channel.store().tip();
    let number = match which.as_str() {
        "oldest" => Some(0),
        "newest" => Some(tip.height.saturating_sub(1)),
        "config" => Some(tip.last_config),
        other => other.parse().ok(),
    };
    let Some(number) = number else {
        let forms = "it must be oldest, newest, config or a number";
        return failure(
            StatusCode::BAD_REQUEST,
            format_args!("invalid block ID {which:?}: {forms}"),
        );
    };
    match channel.block(number).await {
        Ok(Some(block)) => {
            let headers = [(CACHE_CONTROL, "no-store"), (CONTENT_TYPE, "application/octet-stream")];
            (headers, block.encode_to_vec()).into_response()
        }
        Ok(None) => failure(StatusCode::NOT_FOUND, "block does not exist"),
        Err(error) => failure(StatusCode::INTERNAL_SERVER_ERROR, error),
    }
}
