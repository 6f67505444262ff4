//! The service `weft.dryrun.DryRun`: a simulation whose results go to its caller and nowhere else.
//!
//! A proposal is admitted and executed as for an endorsement. But it takes no turn, nothing is signed,
//! and private values are neither stored nor pushed.

mod changes;
mod endorsers;
mod error;

use prost::Message as _;
use tonic::{Request, Status};
use weft_blocking::blocking;
use weft_endorsing::syscc;
use weft_protos::cause::{self, Cause};
use weft_protos::dryrun::{Outcome, dry_run_server};
use weft_protos::peer::{Response, SignedProposal};
use weft_rpc::budget::{self, Holder, counted};
use weft_rpc::clock;

use self::changes::Reader;
use self::error::DryRunError;
use super::admission::{self, Admitted};
use super::error::{EndorserError, RunError};
use super::results::ResultMemory;
use super::simulation::{ERROR_THRESHOLD, Run};
use super::{ERROR, Endorser};

/// The status of an outcome.
const OK: i32 = 200;

#[tonic::async_trait]
impl dry_run_server::DryRun for Endorser {
    async fn simulate(
        &self,
        request: Request<SignedProposal>,
    ) -> Result<tonic::Response<Response>, Status> {
        let call = budget::Call::of(&request).cloned();
        let admit = || admission::admit(&self.parts, request.into_inner(), clock::now());
        let admitted = Admitted { is_dry_run: true, ..blocking(admit).await? };
        let _slot = self.slot(&admitted, call.as_ref())?;
        let creator = Holder::organization(admitted.creator.claimed_msp_id());
        let memory = ResultMemory::new(&self.results, creator);
        let answer = self.dry_run(&admitted, &memory).await;
        let share = memory.finish().map_err(EndorserError::NoMemory)?;
        let cause = answer.as_ref().map_or_else(DryRunError::cause, |_| Cause::Contract);
        let mut response = answer.unwrap_or_else(|error| Response {
            status: ERROR,
            message: error.to_string(),
            ..Response::default()
        });
        if let Some(share) = share {
            response.payload = counted(response.payload, share);
        }
        let mut response = tonic::Response::new(response);
        cause::state(response.metadata_mut(), [cause]);
        Ok(response)
    }
}

impl Endorser {
    async fn dry_run(
        &self,
        admitted: &Admitted,
        memory: &ResultMemory<'_>,
    ) -> Result<Response, DryRunError> {
        let chaincode = &admitted.proposal.chaincode;
        let channel = admitted.channel.as_ref().filter(|_| !syscc::is_system(chaincode));
        let channel = channel.ok_or_else(|| DryRunError::NoContract(chaincode.clone()))?;
        let failed = |error| DryRunError::Run(Box::new(error));
        let executing = self.wait_if_large(admitted).await;
        let run = self.parts.simulate(admitted, memory).await.map_err(failed)?;
        drop(executing);
        let Run { response, event, results, rwset, interest, version, snapshot, .. } = run;
        let hold = |bytes| memory.add(bytes).map_err(RunError::NoMemory).map_err(failed);
        hold(response.payload.len())?;
        if response.status >= ERROR_THRESHOLD {
            return Ok(response);
        }
        let state = snapshot.ok_or_else(|| DryRunError::NoContract(chaincode.clone()))?;
        let bundle = channel.bundle();
        let outcome = blocking(|| {
            let reader = Reader::new(&self.parts.acl, &bundle, &state, admitted);
            let changes = reader.changes(&rwset, results.private.as_ref(), &hold)?;
            let needed = endorsers::needed(&bundle, &state, &interest.unwrap_or_default());
            let (policies, endorsers) = needed.map_err(DryRunError::Endorsers)?;
            Ok(Outcome {
                response: Some(response),
                results: results.public_bytes,
                event,
                chaincode_version: version,
                changes,
                policies,
                endorsers,
            })
        });
        let outcome: Result<Outcome, DryRunError> = outcome.await;
        Ok(Response {
            status: OK,
            message: String::new(),
            payload: outcome?.encode_to_vec().into(),
        })
    }
}
