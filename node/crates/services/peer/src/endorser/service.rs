//! The gRPC service `protos.Endorser` (Fabric: core/endorser/endorser.go).

use tonic::{Request, Response, Status};
use weft_protos::peer::endorser_server;
use weft_protos::peer::{ProposalResponse, SignedProposal};
use weft_rpc::budget;
use weft_rpc::clock;

use super::{Endorser, seen};

#[tonic::async_trait]
impl endorser_server::Endorser for Endorser {
    async fn process_proposal(
        &self,
        request: Request<SignedProposal>,
    ) -> Result<Response<ProposalResponse>, Status> {
        let (call, height) = (budget::Call::of(&request).cloned(), seen::of(&request));
        let now = clock::now();
        let answer = self.process_call(request.into_inner(), call.as_ref(), height, now).await?;
        Ok(Response::new(answer))
    }
}
