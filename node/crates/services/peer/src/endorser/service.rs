//! The gRPC service `protos.Endorser` (Fabric: core/endorser/endorser.go).

use tonic::{Request, Response, Status};
use weft_protos::peer::endorser_server;
use weft_protos::peer::{ProposalResponse, SignedProposal};
use weft_rpc::budget;
use weft_rpc::clock;

use super::delegated::Delegation;
use super::{Caller, Endorser, seen};
use crate::turns::wire::Sender;

#[tonic::async_trait]
impl endorser_server::Endorser for Endorser {
    async fn process_proposal(
        &self,
        request: Request<SignedProposal>,
    ) -> Result<Response<ProposalResponse>, Status> {
        let delegation = Delegation::of(&request);
        let caller = Caller {
            call: budget::Call::of(&request).cloned(),
            height: seen::of(&request),
            gateway: Sender::of(&request),
            turn: None,
            delegation: delegation.as_ref(),
        };
        let answer = self.process_call(request.into_inner(), caller, clock::now()).await?;
        let mut response = Response::new(answer);
        if let Some(delegation) = delegation {
            delegation.add_receipt(&mut response);
        }
        Ok(response)
    }
}
