//! The gRPC service `protos.Endorser` (Fabric: core/endorser/endorser.go).

use tonic::{Request, Response, Status};
use weft_protos::peer::endorser_server;
use weft_protos::peer::{ProposalResponse, SignedProposal};
use weft_rpc::budget;
use weft_rpc::clock;

use super::{Caller, Endorser, seen};
use crate::turns::wire::Sender;

#[tonic::async_trait]
impl endorser_server::Endorser for Endorser {
    async fn process_proposal(
        &self,
        request: Request<SignedProposal>,
    ) -> Result<Response<ProposalResponse>, Status> {
        let caller = Caller {
            call: budget::Call::of(&request).cloned(),
            height: seen::of(&request),
            gateway: Sender::of(&request),
            turn: None,
        };
        let answer = self.process_call(request.into_inner(), caller, clock::now()).await?;
        Ok(Response::new(answer))
    }
}
