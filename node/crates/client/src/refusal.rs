//! Tells a refusal from an outage in a gateway's error. Both have the same gRPC codes, so only their
//! texts differ (Fabric: `internal/pkg/gateway`, `core/endorser`, `core/chaincode`). A text that is not
//! known counts as an outage: a needless retry does less harm than a dropped call.

use tonic::{Code, Status};

/// A gateway's detail for an endorser whose answer differs.
pub(crate) const MISMATCH: &str = "ProposalResponsePayloads do not match";

/// What stands before the status and the words of a contract.
const OF_CONTRACT: &str = "chaincode response ";

/// Parts of the texts with which a peer rejects the call itself.
const FINAL: [&str; 15] = [
    MISMATCH,
    "access denied",
    "error validating proposal",
    "proposal client identity expired",
    "failed evaluating policy",
    "Failed evaluating policy",
    "No metadata was found for chaincode",
    "called as init",
    "must call as init first",
    "transaction returned with failure",
    "larger than the limit",
    "calls are nested more than",
    "doesn't exist in collection config",
    "endorsement policy cannot be satisfied",
    "not in the distribution policy",
];

/// Parts of the texts with which a peer rejects the caller.
pub(crate) const DENIED: [&str; 2] = ["access denied", "identity expired"];

/// The message that refuses a call, among those of its endorsers or else the gateway's own. The
/// contract's words come first: an endorser that was down does not hide them.
pub(crate) fn among<'a>(
    status: &'a Status,
    endorsers: impl Iterator<Item = &'a str> + Clone,
) -> Option<&'a str> {
    let mut messages = endorsers.chain([status.message()]);
    let of_contract = messages.clone().find(|message| message.starts_with(OF_CONTRACT));
    let of_peer = messages.find(|message| FINAL.iter().any(|part| message.contains(part)));
    let is_wrong_request = matches!(
        status.code(),
        Code::InvalidArgument | Code::PermissionDenied | Code::Unimplemented | Code::OutOfRange
    );
    of_contract.or(of_peer).or(is_wrong_request.then(|| status.message()))
}

#[cfg(test)]
mod tests {
    use super::*;

    const DOWN: &str = "error in simulation: failed to execute transaction 1f: could not launch \
        chaincode asset:2e: failed to connect to the chaincode server at a:1: connection refused";
    const NO: &str = "chaincode response 500, could not launch the rocket";

    fn refusal(status: &Status, endorsers: &[&str]) -> Option<String> {
        among(status, endorsers.iter().copied()).map(str::to_owned)
    }

    #[test]
    fn an_outage_is_no_refusal() {
        let aborted = Status::aborted("failed to endorse transaction");
        let absent = "make sure the chaincode a has been successfully defined on channel c and try \
            again: chaincode definition for 'a' exists, but chaincode is not installed";
        for detail in [DOWN, absent, "error sending: chaincode stream terminated"] {
            assert_eq!(refusal(&aborted, &[detail]), None, "{detail}");
        }
        let too_few = "no combination of peers can be derived which satisfy the endorsement policy: \
            no peer combination can satisfy the endorsement policy";
        assert_eq!(refusal(&Status::failed_precondition(too_few), &[]), None);
    }

    #[test]
    fn a_refusal_counts_although_another_endorser_is_down() {
        let aborted = Status::aborted("failed to endorse transaction");
        let uninitialized = "error in simulation: chaincode 'a' has not been initialized for this \
            version, must call as init first";
        for detail in [NO, MISMATCH, uninitialized] {
            assert_eq!(refusal(&aborted, &[DOWN, detail]).as_deref(), Some(detail));
        }
    }
}
