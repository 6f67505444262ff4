//! Statuses in the form of Fabric's gateway: a code, a message, and a `gateway.ErrorDetail` for the answer
//! of each node (Fabric: internal/pkg/gateway/apiutils.go).

use prost::Message as _;
use tonic::{Code, Status};
use weft_protos::cause::{self, Cause};
use weft_protos::gateway::ErrorDetail;

/// `google.rpc.Status`, which travels in the trailer `grpc-status-details-bin`.
#[derive(Clone, PartialEq, prost::Message)]
struct RpcStatus {
    #[prost(int32, tag = "1")]
    code: i32,
    #[prost(string, tag = "2")]
    message: String,
    #[prost(message, repeated, tag = "3")]
    details: Vec<prost_types::Any>,
}

const DETAIL_TYPE: &str = "type.googleapis.com/gateway.ErrorDetail";

/// Bytes of all details at most: they travel in a header, and headers are limited.
const MAX_DETAIL_BYTES: usize = 8 * 1024;
/// Bytes of a detail's message at most.
const MAX_MESSAGE_BYTES: usize = 2 * 1024;

/// A status with details.
#[must_use]
pub fn with_details(code: Code, message: impl Into<String>, details: &[ErrorDetail]) -> Status {
    let message = message.into();
    if details.is_empty() {
        return Status::new(code, message);
    }
    let mut left = MAX_DETAIL_BYTES;
    let mut packed = Vec::with_capacity(details.len());
    for detail in details {
        let value = shortened(detail).encode_to_vec();
        let Some(rest) = left.checked_sub(value.len()) else { break };
        left = rest;
        packed.push(prost_types::Any { type_url: DETAIL_TYPE.to_owned(), value });
    }
    let status = RpcStatus { code: code.into(), message: message.clone(), details: packed };
    Status::with_details(code, message, status.encode_to_vec().into())
}

/// The same for the failures of endorsers, each with its cause.
pub(super) fn with_causes(
    code: Code,
    message: impl Into<String>,
    failures: &[(Cause, ErrorDetail)],
) -> Status {
    let details = Vec::from_iter(failures.iter().map(|(_, detail)| detail.clone()));
    let mut status = with_details(code, message, &details);
    let causes = failures.iter().map(|(cause, _)| *cause);
    cause::state(status.metadata_mut(), [Cause::Unavailable].into_iter().chain(causes));
    status
}

/// The status with the cause that its code implies, unless it has one.
pub(super) fn stated(status: Status) -> Status {
    Cause::of_code(status.code()).stated_in(status)
}

fn shortened(detail: &ErrorDetail) -> ErrorDetail {
    let mut detail = detail.clone();
    if detail.message.len() > MAX_MESSAGE_BYTES {
        let fits = |at: &usize| detail.message.is_char_boundary(*at);
        let cut = (0..=MAX_MESSAGE_BYTES).rev().find(fits).unwrap_or_default();
        detail.message.truncate(cut);
        detail.message.push('…');
    }
    detail
}

/// The details of a status from [`with_details`] or from Fabric.
#[must_use]
pub fn details(status: &Status) -> Vec<ErrorDetail> {
    let Ok(status) = RpcStatus::decode(status.details()) else { return Vec::new() };
    let ours = status.details.iter().filter(|any| any.type_url == DETAIL_TYPE);
    ours.filter_map(|any| ErrorDetail::decode(&any.value[..]).ok()).collect()
}

/// The text of a status, as Fabric's peers report it.
pub(super) fn describe(status: &tonic::Status) -> String {
    let text = weft_rpc::connect::explain(status);
    format!("rpc error: code = {:?} desc = {text}", status.code())
}
