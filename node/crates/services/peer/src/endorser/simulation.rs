//! Executes an admitted proposal's chaincode on a snapshot of the state.

use std::sync::Arc;

use weft_blocking::{Blocking, blocking, reading};
use weft_committer::private::Push;
use weft_endorsing::{interest, syscc};
use weft_ledger::SimulationResults;
use weft_ledger::rwset::TxRwSet;
use weft_ledger::state::{KvState, StateReader};
use weft_protos::cause::Cause;
use weft_protos::peer::{ChaincodeEvent, ChaincodeInterest, Response};
use weft_runtime::{Call, ExecuteError, LedgerState, Outcome, Streams};

use super::admission::Admitted;
use super::distribution;
use super::error::{ResolveError, RunError};
use super::host::ProposalHost;
use super::parts::EndorserParts;
use super::results::ResultMemory;
use crate::syscc::{Reply, SystemCall};

/// From this status on a chaincode's response is an error, and is not endorsed.
pub const ERROR_THRESHOLD: i32 = 400;

/// How often a call runs again after its process has gone. The call itself may be what crashes them.
const MAX_RERUNS: u32 = 2;

/// The result of a chaincode's execution.
pub(super) struct Run {
    pub response: Response,
    /// Why, if the response is an error.
    pub cause: Cause,
    pub event: Option<ChaincodeEvent>,
    pub results: SimulationResults,
    /// The same, parsed; empty for system chaincodes, which take no turns.
    pub rwset: TxRwSet,
    /// Private writes for other members of their collections.
    pub pushes: Vec<Push>,
    pub interest: Option<ChaincodeInterest>,
    pub version: String,
    /// The streams to the contracts that ran.
    pub streams: Streams,
    /// The state that a contract has read, in a dry run.
    pub snapshot: Option<KvState>,
}

impl EndorserParts {
    pub(super) async fn simulate(
        &self,
        admitted: &Admitted,
        memory: &ResultMemory<'_>,
    ) -> Result<Run, RunError> {
        // Queries of blocks and of the config stay possible: this peer may have their last copy.
        if let Some(channel) = &admitted.channel
            && syscc::simulates(&admitted.proposal.chaincode)
        {
            let forked = channel.fork().map(RunError::Forked);
            forked.or_else(|| channel.rewound().map(RunError::Rewound)).map_or(Ok(()), Err)?;
        }
        if syscc::is_system(&admitted.proposal.chaincode) {
            // Boxed, or its size would be allocated and copied for every proposal.
            return Box::pin(self.run_system(admitted)).await;
        }
        if let Some(refusal) = admitted.channel.as_ref().and_then(|it| it.relation().exclusion()) {
            return Err(RunError::Excluded(refusal));
        }
        let mut reruns = 0;
        loop {
            match self.run_contract(admitted, memory).await {
                Err(RunError::Simulation(error))
                    if matches!(error.source, ExecuteError::InstanceLost)
                        && reruns < MAX_RERUNS =>
                {
                    reruns += 1;
                }
                run => return run,
            }
        }
    }

    async fn run_system(&self, admitted: &Admitted) -> Result<Run, RunError> {
        let chaincode = admitted.proposal.chaincode.as_str();
        let mut state = match &admitted.channel {
            Some(_) if syscc::simulates(chaincode) => reading(|| self.state(admitted)).await,
            _ => None,
        }
        .map(Blocking::new);
        let bundle = admitted.channel.as_ref().map(|channel| channel.bundle());
        let call = SystemCall {
            chaincode,
            args: &admitted.proposal.input.args,
            channel: bundle.as_deref(),
            creator: &admitted.creator,
            now: admitted.now,
        };
        let Reply { response, cause } = self.system.invoke(call, state.as_mut()).await;
        let finished = match state {
            // The reads and writes of a failed call are dropped.
            Some(state) if response.status < ERROR_THRESHOLD => {
                let finish = |mut state: LedgerState| {
                    let snapshot = state.simulator().state().clone();
                    let results = state.finish();
                    pushes(admitted, &snapshot, &results).map(|pushes| (results, pushes))
                };
                state.finish(finish).await
            }
            _ => Ok((SimulationResults::default(), Vec::new())),
        };
        let (results, pushes) = finished.map_err(|error| *error)?;
        let interest = Some(ChaincodeInterest::default());
        let version = syscc::VERSION.to_owned();
        Ok(Run {
            response,
            cause,
            event: None,
            results,
            rwset: TxRwSet::default(),
            pushes,
            interest,
            version,
            streams: Streams::default(),
            snapshot: None,
        })
    }

    async fn run_contract(
        &self,
        admitted: &Admitted,
        memory: &ResultMemory<'_>,
    ) -> Result<Run, RunError> {
        let chaincode = admitted.proposal.chaincode.clone();
        let undefined = |source| RunError::Undefined {
            chaincode: chaincode.clone(),
            channel: admitted.channel_id().to_owned(),
            source: Box::new(source),
        };
        let state = reading(|| self.state(admitted)).await;
        let state = state.ok_or_else(|| undefined(ResolveError::NoChannel))?;
        let mut state = Blocking::new(state);
        let mut host = ProposalHost::new(self, admitted, memory);
        let endorsable = state.run_mut(|state| host.look_up_first(state)).await;
        let mut endorsable = endorsable.map_err(undefined)?;
        if self.prepares_indexes(admitted, &endorsable.package_id).await {
            // The first snapshot is older than the indexes.
            let newer = reading(|| self.state(admitted)).await;
            state = Blocking::new(newer.ok_or_else(|| undefined(ResolveError::NoChannel))?);
            let found = state.run_mut(|state| host.look_up_first(state)).await;
            endorsable = found.map_err(undefined)?;
        }
        let call = Call {
            channel_id: admitted.channel_id().to_owned(),
            tx_id: admitted.proposal.tx_id.to_string(),
            chaincode: chaincode.clone(),
            input: admitted.proposal.input.clone(),
            proposal: Some(admitted.signed.clone()),
            creator: admitted.proposal.header.creator().clone(),
            ..Call::default()
        };
        let outcome = self.runtime.invoke(call, &mut state, &host).await;
        let outcome = outcome.map_err(RunError::Simulation)?;
        let version = endorsable.version.clone();
        let run = state.finish(|state| concluded(admitted, outcome, version, state)).await;
        run.map_err(|error| *error)
    }

    /// Defines the indexes of the proposal's package if that is still to do, and says whether it was.
    async fn prepares_indexes(&self, admitted: &Admitted, package_id: &str) -> bool {
        let chaincode = &admitted.proposal.chaincode;
        let Some(channel) = &admitted.channel else { return false };
        if channel.ledger().indexes().are_of_package(chaincode, package_id) {
            return false;
        }
        self.runtime.await_build(package_id).await;
        blocking(|| crate::indexer::prepare(&self.runtime, &self.sources, channel, chaincode))
            .await;
        true
    }

    fn state(&self, admitted: &Admitted) -> Option<LedgerState> {
        let channel = admitted.channel.as_ref()?;
        let (ledger, tx_id) = (Arc::clone(channel.ledger()), &admitted.proposal.tx_id);
        let state = LedgerState::new(ledger, tx_id.to_string(), self.keeps_history);
        Some(state.noting_lacks(Arc::clone(&admitted.has_lacked)))
    }
}

/// Ends a simulation: derives the endorsers that its results need, and the private values to push, from
/// the definitions in its snapshot.
fn concluded(
    admitted: &Admitted,
    outcome: Outcome,
    version: String,
    mut state: LedgerState,
) -> Result<Run, Box<RunError>> {
    let Outcome { response, event, streams } = outcome;
    let proposal = &admitted.proposal;
    let snapshot = state.simulator().state().clone();
    let results = state.finish();
    let rwset = TxRwSet::from_proto(results.public.clone())
        .map_err(|source| Box::new(RunError::Interest(interest::InterestError::RwSet(source))))?;
    let interest = interest::of(&proposal.chaincode, &rwset, &results, &snapshot);
    let interest = Some(interest.map_err(|source| Box::new(RunError::Interest(source)))?);
    let pushes = match response.status < ERROR_THRESHOLD && !admitted.is_dry_run {
        true => pushes(admitted, &snapshot, &results)?,
        false => Vec::new(),
    };
    let snapshot = admitted.is_dry_run.then_some(snapshot);
    let cause = Cause::Contract;
    Ok(Run { response, cause, event, results, rwset, pushes, interest, version, streams, snapshot })
}

/// The private writes for other members, by the definitions in the simulation's snapshot.
fn pushes(
    admitted: &Admitted,
    snapshot: &dyn StateReader,
    results: &SimulationResults,
) -> Result<Vec<Push>, Box<RunError>> {
    let (Some(channel), Some(values)) = (&admitted.channel, &results.private) else {
        return Ok(Vec::new());
    };
    distribution::pushes(channel, snapshot, &admitted.proposal.tx_id, values)
        .map_err(|source| Box::new(RunError::Distribution(source)))
}
