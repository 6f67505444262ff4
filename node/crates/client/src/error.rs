//! Errors between a client and a node.

use prost::Message;
use weft_protos::cause::{self, Cause};
use weft_protos::common::Status as BroadcastStatus;
use weft_protos::gateway::ErrorDetail;
use weft_rpc::connect::{ConnectError, explain};
use weft_rpc::tls::HandshakeFailure;
use weft_types::transaction::AssembleError;
use weft_types::{SignError, TxId, ValidationCode};

/// A failed call. The texts begin with what happened, in the words of the contract or the node.
#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    /// The connection cannot be set up.
    #[error("{source}")]
    Connect {
        /// Its address.
        node: String,
        /// The cause, which names the node.
        #[source]
        source: Box<ConnectError>,
    },
    /// The node answered a call with an error, or not at all.
    #[error("{}", rpc_message(.node, .method, .status, .endorsers))]
    Rpc {
        /// The node's address.
        node: String,
        /// The call.
        method: &'static str,
        /// The node's status.
        status: Box<tonic::Status>,
        /// The errors of the endorsers, if the Gateway called several.
        endorsers: Vec<EndorserError>,
    },
    /// An endorser refused a proposal.
    #[error("{} ({chaincode} at {node}, status {status})", words(.message, "the endorser refused the proposal"))]
    Proposal {
        /// The endorser's address.
        node: String,
        /// The chaincode, and the function for system chaincodes.
        chaincode: String,
        /// Its status; 500 for errors.
        status: i32,
        /// Its message.
        message: String,
        /// The kind of failure.
        cause: Cause,
    },
    /// An orderer refused an envelope.
    #[error(
        "{} (broadcast to {node}, {})",
        words(.info, "the orderer refused the envelope"),
        status.as_str_name()
    )]
    Broadcast {
        /// The orderer's address.
        node: String,
        /// Its status.
        status: BroadcastStatus,
        /// Its message.
        info: String,
        /// The kind of failure.
        cause: Cause,
    },
    /// A Deliver stream ended with a status instead of the block.
    #[error("the node sent no block (deliver from {node}, {})", status.as_str_name())]
    Deliver {
        /// The node's address.
        node: String,
        /// The status.
        status: BroadcastStatus,
    },
    /// A transaction was committed as invalid.
    #[error("transaction {tx_id} is in block {block} and invalid: {}", code.as_str_name())]
    Invalid {
        /// The transaction.
        tx_id: TxId,
        /// The block.
        block: u64,
        /// The cause.
        code: ValidationCode,
    },
    /// The participation API refused.
    #[error("{message} (participation of {node}, HTTP {status})")]
    Participation {
        /// The orderer's address.
        node: String,
        /// The HTTP status.
        status: u16,
        /// The API's message.
        message: String,
    },
    /// A REST API of the node could not be reached.
    #[error("{source}")]
    Https {
        /// The address of the API.
        node: String,
        /// The cause, which names the API.
        #[source]
        source: Box<weft_rpc::https::ClientError>,
    },
    /// A request could not be signed.
    #[error("failed to sign a request")]
    Sign(#[source] SignError),
    /// A nonce could not be drawn.
    #[error("failed to draw a nonce")]
    Nonce(#[source] weft_crypto::RandomError),
    /// The endorsements do not form a transaction.
    #[error("failed to make a transaction of the endorsements")]
    Assemble(#[source] AssembleError),
    /// The node sent an invalid response.
    #[error("failed to read the answer of {node}: {what}")]
    Answer {
        /// The node's address.
        node: String,
        /// The response's fault.
        what: String,
    },
    /// A timeout.
    #[error("{what} took longer than {seconds} s at {node}")]
    Timeout {
        /// The node's address.
        node: String,
        /// The awaited event.
        what: &'static str,
        /// The timeout.
        seconds: u64,
    },
}

/// An endorser's error, as reported by the Gateway (Fabric: `gateway/gateway.proto`,
/// `ErrorDetail`).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EndorserError {
    /// Its address.
    pub address: String,
    /// Its organization.
    pub msp_id: String,
    /// Its message.
    pub message: String,
    /// The kind of failure.
    pub cause: Cause,
}

/// `google.rpc.Status` (google/rpc/status.proto), which carries the details of a gRPC error.
#[derive(Clone, PartialEq, prost::Message)]
struct RpcStatus {
    #[prost(int32, tag = "1")]
    code: i32,
    #[prost(string, tag = "2")]
    message: String,
    #[prost(message, repeated, tag = "3")]
    details: Vec<prost_types::Any>,
}

impl ClientError {
    pub(crate) fn rpc(node: &str, method: &'static str, status: tonic::Status) -> ClientError {
        let endorsers = endorser_errors(&status);
        ClientError::Rpc { node: node.to_owned(), method, status: Box::new(status), endorsers }
    }

    pub(crate) fn answer(node: &str, what: impl ToString) -> ClientError {
        ClientError::Answer { node: node.to_owned(), what: what.to_string() }
    }

    /// The failed TLS handshake behind the error, if there is one: which side refused, and why.
    pub fn handshake(&self) -> Option<&HandshakeFailure> {
        match self {
            ClientError::Rpc { status, .. } => HandshakeFailure::behind(status.as_ref()),
            other => HandshakeFailure::behind(other),
        }
    }

    /// The words with which a contract or a peer refused a call, without the node and the method.
    /// `None` if the call got no answer, or may succeed later, as when an endorser or the contract's
    /// process is down.
    pub fn refusal(&self) -> Option<&str> {
        use tonic::Code::{Cancelled, DeadlineExceeded};
        match self {
            _ if self.can_retry() => None,
            ClientError::Proposal { message, .. } => Some(message),
            ClientError::Rpc { status, endorsers, method, .. } => {
                // A status with a source was made here, of a failure of the connection.
                let is_answer = std::error::Error::source(status.as_ref()).is_none()
                    && !matches!(status.code(), Cancelled | DeadlineExceeded);
                let message = match *method {
                    "endorse" | "evaluate" => {
                        let (cause, message) = decisive(status, endorsers);
                        cause.is_refusal().then_some(message)?
                    }
                    _ => endorsers.first().map_or(status.message(), |first| &first.message),
                };
                is_answer.then(|| contract_words(message))
            }
            _ => None,
        }
    }

    /// The kind of failure, for programs to decide by. Among several endorsers' answers, a contract's
    /// error comes first, and an outage last.
    pub fn cause(&self) -> Cause {
        match self {
            ClientError::Broadcast { status: BroadcastStatus::Forbidden, .. }
            | ClientError::Deliver { status: BroadcastStatus::Forbidden, .. } => Cause::Denied,
            ClientError::Proposal { cause, .. } | ClientError::Broadcast { cause, .. } => *cause,
            ClientError::Rpc { status, endorsers, .. } => decisive(status, endorsers).0,
            ClientError::Invalid { .. } => Cause::Invalid,
            _ => Cause::Unavailable,
        }
    }

    /// Whether the node refuses the caller: its identity is revoked or expired, or lacks the right.
    pub fn is_denied(&self) -> bool {
        self.cause() == Cause::Denied
    }

    /// Where the endorsers' answers differ, as lines of text, if that is the error. Fabric's gateway
    /// and earlier releases do not report it.
    pub fn differences(&self) -> Option<&str> {
        match self {
            ClientError::Rpc { status, endorsers, .. } => differences(status, endorsers),
            _ => None,
        }
    }

    /// Whether the same call may succeed later: the node is starting, electing a leader, or cannot
    /// be reached.
    pub fn can_retry(&self) -> bool {
        match self {
            ClientError::Connect { source, .. } => source.is_transient(),
            ClientError::Rpc { status, .. } => {
                matches!(status.code(), tonic::Code::Unavailable | tonic::Code::ResourceExhausted)
            }
            ClientError::Broadcast { status, .. } | ClientError::Deliver { status, .. } => {
                matches!(status, BroadcastStatus::ServiceUnavailable | BroadcastStatus::NotFound)
            }
            ClientError::Https { source, .. } => source.is_transient(),
            ClientError::Participation { status, .. } => *status == 503,
            ClientError::Timeout { .. } => true,
            _ => false,
        }
    }
}

fn endorser_errors(status: &tonic::Status) -> Vec<EndorserError> {
    let Ok(decoded) = RpcStatus::decode(status.details()) else { return Vec::new() };
    let mut codes = cause::codes(status.metadata()).skip(1);
    decoded
        .details
        .iter()
        .filter(|any| any.type_url.ends_with("gateway.ErrorDetail"))
        .filter_map(|any| ErrorDetail::decode(any.value.as_slice()).ok())
        .map(|detail| EndorserError {
            cause: Cause::read(
                codes.next().unwrap_or_default(),
                &detail.message,
                Cause::Unavailable,
            ),
            address: detail.address,
            msp_id: detail.msp_id,
            message: detail.message,
        })
        .collect()
}

/// The failure that decides a call, among those of its endorsers and the node's own.
fn decisive<'a>(status: &'a tonic::Status, endorsers: &'a [EndorserError]) -> (Cause, &'a str) {
    let own = (Cause::of_status(status), status.message());
    let all = endorsers.iter().map(|endorser| (endorser.cause, endorser.message.as_str()));
    let rank = |(cause, _): &(Cause, &str)| {
        (*cause != Cause::Contract, !cause.is_refusal(), *cause == Cause::Unavailable)
    };
    all.chain([own]).min_by_key(rank).unwrap_or(own)
}

/// Weft's gateway puts them below Fabric's message.
fn differences<'a>(status: &'a tonic::Status, endorsers: &[EndorserError]) -> Option<&'a str> {
    let (_, below) = status.message().split_once('\n')?;
    endorsers.iter().any(|endorser| endorser.cause == Cause::Mismatch).then_some(below)
}

/// The words of the endorsers, or else of the node, then the call. Endorsers that say the same are
/// one; those that differ have a line each.
fn rpc_message(
    node: &str,
    method: &str,
    status: &tonic::Status,
    endorsers: &[EndorserError],
) -> String {
    let mut reasons: Vec<(&str, Vec<String>)> = Vec::new();
    for EndorserError { address, msp_id, message, .. } in endorsers {
        let (message, who) = (contract_words(message), format!("{address} of {msp_id}"));
        match reasons.iter_mut().find(|(known, _)| *known == message) {
            Some((_, all)) => all.push(who),
            None => reasons.push((message, vec![who])),
        }
    }
    let text = match reasons.as_slice() {
        // It names the node.
        [] if ConnectError::of_status(status).is_some() => explain(status),
        [] => format!("{} ({method} at {node})", contract_words(&explain(status))),
        [(message, _)] => format!("{message} ({method} at {node})"),
        several => {
            let lines =
                several.iter().map(|(message, who)| format!("{message} ({})", who.join(", ")));
            lines.collect::<Vec<_>>().join("\n")
        }
    };
    match differences(status, endorsers) {
        Some(differences) => format!("{text}\n{differences}"),
        None => text,
    }
}

/// A message without the words that Fabric's gateway puts before those of a contract (Fabric:
/// `internal/pkg/gateway`).
fn contract_words(message: &str) -> &str {
    let gateway = "evaluate call to endorser returned error: ";
    let message = message.strip_prefix(gateway).unwrap_or(message);
    message.strip_prefix("chaincode response 500, ").unwrap_or(message)
}

/// The text, or `none` for an empty one.
fn words<'a>(text: &'a str, none: &'a str) -> &'a str {
    if text.trim().is_empty() { none } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MISMATCH: &str = "ProposalResponsePayloads do not match";

    #[test]
    fn a_refused_caller_is_told_from_other_failures() {
        let node = || "peer0".to_owned();
        let delivery = |status| ClientError::Deliver { node: node(), status };
        assert!(delivery(BroadcastStatus::Forbidden).is_denied());
        assert!(!delivery(BroadcastStatus::ServiceUnavailable).is_denied());
        let refused =
            |text| ClientError::rpc("n", "process proposal", tonic::Status::unknown(text));
        assert!(refused("error validating proposal: access denied").is_denied());
        assert!(!refused("no such block").is_denied());
    }

    fn failed(message: &str, endorsers: &[(&str, &str)]) -> String {
        let endorsers: Vec<_> = endorsers
            .iter()
            .map(|(address, message)| EndorserError {
                address: (*address).to_owned(),
                msp_id: "Org1MSP".to_owned(),
                message: (*message).to_owned(),
                cause: Cause::read(0, message, Cause::Unavailable),
            })
            .collect();
        rpc_message("peer0:7051", "endorse", &tonic::Status::aborted(message), &endorsers)
    }

    #[test]
    fn the_words_of_the_contract_come_first() {
        let attached = "failed to endorse transaction, see attached details for more info";
        let response = "chaincode response 500, no such asset";
        let alone = "no such asset (endorse at peer0:7051)";
        assert_eq!(failed(attached, &[("a:1", response), ("b:1", response)]), alone);
        let several = failed(attached, &[("a:1", response), ("b:1", "timeout"), ("c:1", response)]);
        assert_eq!(
            several,
            "no such asset (a:1 of Org1MSP, c:1 of Org1MSP)\ntimeout (b:1 of Org1MSP)"
        );
        let evaluated = format!("evaluate call to endorser returned error: {response}");
        assert_eq!(failed(&evaluated, &[]), alone);
        assert_eq!(failed("no such channel", &[]), "no such channel (endorse at peer0:7051)");
        let silent = failed("", &[]);
        assert_eq!(silent, "The operation was aborted (endorse at peer0:7051)");
    }

    #[test]
    fn differences_follow_a_mismatch() {
        let message = "failed to collect enough transaction endorsements\nkey \"a\"";
        let explained = format!("{MISMATCH} (endorse at peer0:7051)\nkey \"a\"");
        assert_eq!(failed(message, &[("a:1", MISMATCH)]), explained);
        assert_eq!(failed(message, &[("a:1", "timeout")]), "timeout (endorse at peer0:7051)");
    }

    #[test]
    fn a_node_that_cannot_be_reached_is_named_with_the_reason() {
        let limit = std::time::Duration::from_secs(5);
        let source = ConnectError::Timeout { address: "peer0:7051".to_owned(), limit };
        let mut status = tonic::Status::unavailable("transport error");
        status.set_source(std::sync::Arc::new(source));
        let text = rpc_message("peer0:7051", "endorse", &status, &[]);
        assert_eq!(text, "failed to connect to peer0:7051 in 5000 ms");
    }

    #[test]
    fn details_are_read_from_the_status() {
        let detail = ErrorDetail {
            address: "a:1".to_owned(),
            msp_id: "Org1MSP".to_owned(),
            message: "no".to_owned(),
        };
        let any = prost_types::Any {
            type_url: "type.googleapis.com/gateway.ErrorDetail".to_owned(),
            value: detail.encode_to_vec(),
        };
        let details = RpcStatus { code: 10, message: "m".to_owned(), details: vec![any] };
        let status =
            tonic::Status::with_details(tonic::Code::Aborted, "m", details.encode_to_vec().into());
        let ClientError::Rpc { endorsers, .. } = ClientError::rpc("n", "endorse", status) else {
            panic!("another error");
        };
        assert_eq!(endorsers[0].address, "a:1");
    }

    #[test]
    fn a_refusal_counts_although_another_endorser_is_down() {
        let refusal = |causes: &[Cause]| {
            let endorser = |cause: &Cause| EndorserError {
                address: "a:1".to_owned(),
                msp_id: "Org1MSP".to_owned(),
                message: format!("{cause:?}"),
                cause: *cause,
            };
            let status = Box::new(tonic::Status::aborted("failed to endorse transaction"));
            let endorsers = causes.iter().map(endorser).collect();
            let error =
                ClientError::Rpc { node: String::new(), method: "endorse", status, endorsers };
            error.refusal().map(str::to_owned)
        };
        assert_eq!(refusal(&[Cause::Unavailable, Cause::NotInstalled, Cause::ContractEnded]), None);
        assert_eq!(refusal(&[Cause::Unavailable, Cause::Mismatch]).unwrap(), "Mismatch");
        assert_eq!(refusal(&[Cause::Denied, Cause::Contract]).unwrap(), "Contract");
    }

    #[test]
    fn what_may_pass_is_tried_again() {
        let broadcast = |status| ClientError::Broadcast {
            node: String::new(),
            status,
            info: String::new(),
            cause: Cause::Unavailable,
        };
        assert!(broadcast(BroadcastStatus::ServiceUnavailable).can_retry());
        assert!(!broadcast(BroadcastStatus::Forbidden).can_retry());
        let rpc = |status| ClientError::rpc("n", "m", status);
        assert!(rpc(tonic::Status::unavailable("")).can_retry());
        assert!(!rpc(tonic::Status::aborted("")).can_retry());
    }
}
