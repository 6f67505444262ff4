//! The part of the participation API that guards and continues an old copy of a ledger. Not in Fabric.
//!
//! | Path below `/participation/v1/channels/{id}` | Method | Body |
//! | --- | --- | --- |
//! | `/peers` | PUT | a JSON list: `own:MSPID@host:port` for the owner's peers, `MSPID@host:port` for others' |
//! | `/suspend` | POST | |
//! | `/blocks` | POST | the next block of a suspended channel |
//! | `/resume` | POST | `{"besideOthers":false,"isLossAccepted":false}` |
//!
//! Each answers 204, 400 with the reason, 404, or 503 while the channel is out of service.

use std::sync::Arc;

use axum::extract::{DefaultBodyLimit, Path, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::{post, put};
use axum::{Json, Router};
use bytes::Bytes;
use serde::Deserialize;
use weft_config::PeerAddress;
use weft_ordering::chain::Command;
use weft_ordering::store::Resumption;
use weft_protos::common::Status;
use weft_protos::ext::decode;

use crate::participation::failure;
use crate::registrar::Registrar;

const MAX_PEERS: usize = 256;

/// The routes. A block may be as large as a message.
pub(crate) fn router(registrar: Arc<Registrar>, max_message_bytes: usize) -> Router {
    let blocks = post(append).layer(DefaultBodyLimit::max(max_message_bytes));
    Router::new()
        .route("/participation/v1/channels/{id}/peers", put(peers))
        .route("/participation/v1/channels/{id}/suspend", post(suspend))
        .route("/participation/v1/channels/{id}/blocks", blocks)
        .route("/participation/v1/channels/{id}/resume", post(resume))
        .with_state(registrar)
}

async fn peers(
    State(registrar): State<Arc<Registrar>>,
    Path(id): Path<String>,
    Json(peers): Json<Vec<String>>,
) -> Response {
    if peers.len() > MAX_PEERS {
        return failure(StatusCode::BAD_REQUEST, format_args!("more than {MAX_PEERS} peers"));
    }
    match peers.iter().map(|address| address.parse::<PeerAddress>()).collect() {
        Ok(peers) => obey(&registrar, &id, Command::Peers(peers)).await,
        Err(error) => failure(StatusCode::BAD_REQUEST, error),
    }
}

async fn suspend(State(registrar): State<Arc<Registrar>>, Path(id): Path<String>) -> Response {
    obey(&registrar, &id, Command::Suspend).await
}

async fn append(
    State(registrar): State<Arc<Registrar>>,
    Path(id): Path<String>,
    block: Bytes,
) -> Response {
    match decode("block", block) {
        Ok(block) => obey(&registrar, &id, Command::Append(block)).await,
        Err(error) => failure(StatusCode::BAD_REQUEST, error),
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct ResumeBody {
    beside_others: bool,
    is_loss_accepted: bool,
}

async fn resume(
    State(registrar): State<Arc<Registrar>>,
    Path(id): Path<String>,
    Json(ResumeBody { beside_others, is_loss_accepted }): Json<ResumeBody>,
) -> Response {
    obey(&registrar, &id, Command::Resume(Resumption { beside_others, is_loss_accepted })).await
}

async fn obey(registrar: &Registrar, id: &str, command: Command) -> Response {
    let Some(channel) = registrar.find(id) else {
        return match registrar.info(id) {
            Some(_) => failure(StatusCode::SERVICE_UNAVAILABLE, "channel is out of service"),
            None => failure(StatusCode::NOT_FOUND, "channel does not exist"),
        };
    };
    match channel.command(command).await {
        (Status::Success, _) => StatusCode::NO_CONTENT.into_response(),
        (Status::ServiceUnavailable, reason) => failure(StatusCode::SERVICE_UNAVAILABLE, reason),
        (_, reason) => failure(StatusCode::BAD_REQUEST, reason),
    }
}
