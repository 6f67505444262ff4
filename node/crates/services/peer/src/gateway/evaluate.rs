//! `Evaluate`: one peer's answer (Fabric: internal/pkg/gateway/evaluate.go).

use std::sync::Arc;

use bytes::Bytes;
use tonic::{Code, Status};
use weft_endorsing::gossip::table::Member;
use weft_endorsing::request::Call;
use weft_protos::cause::Cause;
use weft_protos::ext::{DecodeError, decode};
use weft_protos::gateway::{EvaluateRequest, EvaluateResponse};
use weft_protos::peer::{ChaincodeAction, ProposalResponse, ProposalResponsePayload};

use super::error::with_causes;
use super::inner::Inner;
use super::propose::{Proposed, detail};
use super::selection::Candidates;

impl Inner {
    pub(super) async fn evaluate(
        &self,
        request: EvaluateRequest,
    ) -> Result<EvaluateResponse, Status> {
        let proposal = request.proposed_transaction.unwrap_or_default();
        let call = Call::read(&proposal).map_err(|error| {
            Status::invalid_argument(format!("failed to unpack transaction proposal: {error}"))
        })?;
        let channel = self.channel(&call.channel).map_err(Status::unavailable)?;
        let peers = self.evaluators(
            self.candidates(&channel, &call.chaincode),
            &call,
            &request.target_organizations,
        )?;
        let proposal = Proposed { signed: &proposal, turn: None, may_delegate: true };
        let answer =
            self.propose_first(&channel, &call, &peers, proposal, |failure| !failure.retry);
        let failures = match answer.await {
            Ok((_, response)) => return Ok(evaluated(response)),
            Err(failures) => failures,
        };
        let last = failures.last().map(|(_, failure)| failure);
        let message = match last.filter(|failure| !failure.retry) {
            Some(failure) => {
                format!("evaluate call to endorser returned error: {}", failure.message)
            }
            None => "failed to evaluate transaction, see attached details for more info".to_owned(),
        };
        let code = last.map_or(Code::Unavailable, |failure| failure.code);
        let details: Vec<_> = failures
            .iter()
            .map(|(peer, failure)| detail(peer, failure.cause, &failure.message))
            .collect();
        Err(with_causes(code, message, &details))
    }

    /// The peers to call, by height, those of this peer's organization first.
    fn evaluators(
        &self,
        candidates: Candidates,
        call: &Call,
        targets: &[String],
    ) -> Result<Vec<Arc<Member>>, Status> {
        let own = self.deps.acl.msp_id().as_str();
        let allowed = |org: &str| targets.is_empty() || targets.iter().any(|target| target == org);
        let (mut peers, far): (Vec<_>, Vec<_>) = self
            .healthy_first(candidates.into_sorted(self.turn()))
            .into_iter()
            .filter(|peer| allowed(peer.identity.claimed_msp_id().as_str()))
            .partition(|peer| peer.identity.claimed_msp_id().as_str() == own);
        // Nothing checks one peer's answer, so another organization could lie. Transient data leaves
        // only on the client's word.
        let protect = call.has_transient && targets.is_empty();
        let may_leave = !targets.is_empty() || (self.options.query_other_organizations && !protect);
        let others_could = !far.is_empty();
        if may_leave {
            peers.extend(far);
        }
        match peers.is_empty() {
            true => Err(explain_no_peers(call, protect, others_could)),
            false => Ok(peers),
        }
    }
}

/// Fabric's words, and the way to other organizations if their peers have the chaincode.
fn explain_no_peers(call: &Call, protect: bool, others_could: bool) -> Status {
    let none = format!(
        "no peers available to evaluate chaincode {} in channel {}",
        call.chaincode, call.channel
    );
    let message = match (protect, others_could) {
        (true, _) => format!(
            "no endorsers found in the gateway's organization; retry specifying target organization(s) to protect transient data: {none}"
        ),
        (false, true) => format!(
            "{none}: only other organizations' peers have it; to trust their answer, name target \
             organizations in the call, or turn on the peer's setting gateway.queryOtherOrganizations"
        ),
        (false, false) => none,
    };
    Cause::NotInstalled.stated_in(Status::failed_precondition(message))
}

/// The result in the transaction's payload, else the one in the response.
fn evaluated(response: ProposalResponse) -> EvaluateResponse {
    let payload = response.payload;
    let mut result = response.response.unwrap_or_default();
    if let Ok(Some(transaction_result)) = transaction_result(payload) {
        result.payload = transaction_result;
    }
    EvaluateResponse { result: Some(result) }
}

fn transaction_result(payload: Bytes) -> Result<Option<Bytes>, DecodeError> {
    let payload: ProposalResponsePayload = decode("proposal response payload", payload)?;
    let action: ChaincodeAction = decode("chaincode action", payload.extension)?;
    Ok(action.response.map(|response| response.payload))
}
