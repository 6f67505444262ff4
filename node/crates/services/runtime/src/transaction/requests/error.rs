//! Errors of requests.

use bytes::Bytes;
use weft_protos::ext::DecodeError;

use crate::error::ExecuteError;
use crate::host::HostError;
use crate::state::StateError;

/// The payload of an answer.
pub(in crate::transaction) type Answer = Result<Bytes, RequestError>;

/// A request failed. The contract receives the text and may continue.
#[derive(Debug, thiserror::Error)]
pub(in crate::transaction) enum RequestError {
    #[error("unmarshal failed: {0}")]
    Decode(#[source] DecodeError),
    #[error("{0}")]
    State(#[source] StateError),
    #[error("{0}")]
    Host(#[source] HostError),
    #[error("execute failed: {0}")]
    Call(#[source] ExecuteError),
    #[error("{0}")]
    Refused(&'static str),
    #[error("{0}")]
    Private(#[source] PrivateError),
}

/// A request for private data is refused. The texts reach contracts and clients, who know Fabric's.
#[derive(Debug, thiserror::Error)]
pub(in crate::transaction) enum PrivateError {
    #[error("private data APIs are not allowed in chaincode Init()")]
    Init,
    #[error("collection must not be an empty string")]
    Unnamed,
    #[error("collection {channel}/{chaincode}/{collection} could not be found")]
    Unknown { channel: String, chaincode: String, collection: String },
    #[error(
        "tx creator does not have read access permission on privatedata in chaincodeName:{chaincode} collectionName: {collection}"
    )]
    MayNotRead { chaincode: String, collection: String },
    #[error(
        "tx creator does not have write access permission on privatedata in chaincodeName:{chaincode} collectionName: {collection}"
    )]
    MayNotWrite { chaincode: String, collection: String },
    #[error(
        "private data is not available: the organization of this peer is not a member of collection {collection} of chaincode {chaincode}"
    )]
    NotHeld { chaincode: String, collection: String },
    #[error("pagination is not supported for private data")]
    Paged,
    #[error("only applicable for private data")]
    PurgeOfPublic,
    #[error(
        "purge private data is not enabled, channel application capability of V2_5 or later is required"
    )]
    PurgeDisabled,
    #[error("{0}")]
    Host(#[source] HostError),
}
