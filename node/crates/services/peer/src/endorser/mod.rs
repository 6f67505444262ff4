//! The endorser: it simulates a client's proposal on the current state and signs the result.
//!
//! A proposal is checked (`admission`), its chaincode is executed by [`weft_runtime`] or
//! [`crate::syscc`] in a simulation, and the result is signed. The state does not change: results take
//! effect when their transaction is committed (Fabric: core/endorser).
//!
//! Written private values go to the transient store and to other members of their collections
//! (`distribution`) before the result is signed, so that an endorsement implies that as many peers have
//! the values as the collection requires.
//!
//! # Answers to failures
//!
//! | Failure | Answer |
//! | --- | --- |
//! | the proposal is malformed, or its id, time, creator or signature is invalid | an error |
//! | the creator may not propose, or the transaction is on the ledger | an error |
//! | the channel or the chaincode does not exist, or the chaincode cannot be executed | a response of status 500, not endorsed |
//! | the chaincode answers with status 400 to 499 | its response alone |
//! | the chaincode answers with status 500 and more | its response and the simulation's results, not endorsed |
//! | too many concurrent proposals | an error, RESOURCE_EXHAUSTED |
//!
//! A proposal without a channel is for the peer as a whole; its response is never endorsed.
//!
//! # Where this differs from Fabric
//!
//! - Endorsement plugins other than the default cannot be loaded: a definition that names one is
//!   endorsed by the default.
//! - Private values are neither stored nor pushed when the response is an error.

mod admission;
mod distribution;
mod error;
mod host;
mod metrics;
mod parts;
pub(crate) mod seen;
mod service;

use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use prost::Message;
use weft_blocking::{Blocking, blocking, reading};
use weft_committer::Channel;
use weft_committer::private::{Push, transient};
use weft_ledger::SimulationResults;
use weft_ledger::rwset::TxRwSet;
use weft_ledger::state::StateReader;
use weft_protos::peer::{
    ChaincodeEvent, ChaincodeId, ChaincodeInterest, ProposalResponse, Response, SignedProposal,
};
use weft_protos::rwset::TxPvtReadWriteSet;
use weft_rpc::budget::{self, Holder, Refusals, Slot, Slots};
use weft_rpc::clock;
use weft_runtime::{Call, LedgerState, Outcome};
use weft_types::Timestamp;
use weft_types::proposal::{self, Simulation};

use self::admission::Admitted;
pub use self::distribution::DistributionError;
pub use self::error::{EndorserError, ResolveError, RunError};
use self::host::ProposalHost;
pub use self::metrics::EndorserMetrics;
pub use self::parts::EndorserParts;
use crate::syscc::SystemCall;
use crate::turns::wire::Sender;
use crate::turns::{Scheduler, Simulated, Turn};
use weft_endorsing::{interest, syscc};

/// From this status on a chaincode's response is an error, and is not endorsed.
pub const ERROR_THRESHOLD: i32 = 400;
/// From this status on a chaincode's response is a failure. Fabric: shim.ERROR.
pub const ERROR: i32 = 500;
/// Default of [`EndorserParts::time_window`], as in Fabric.
pub const TIME_WINDOW: Duration = Duration::from_secs(15 * 60);
/// Bytes of a proposal from which on hashing it would hold a worker up.
const LARGE: usize = 64 * 1024;

/// The endorser. Clones share everything.
#[derive(Clone)]
pub struct Endorser {
    parts: Arc<EndorserParts>,
    slots: Slots,
    metrics: Option<EndorserMetrics>,
    scheduler: Option<Arc<Scheduler>>,
}

/// What is known of a proposal's sender.
#[derive(Default)]
struct Caller<'a> {
    call: Option<budget::Call>,
    /// The blocks that it has seen.
    height: u64,
    /// Another peer's gateway, which holds a claim for the proposal.
    gateway: Option<Sender>,
    /// The turn of this peer's gateway.
    turn: Option<&'a Turn>,
}

/// The result of a chaincode's execution.
struct Run {
    response: Response,
    event: Option<ChaincodeEvent>,
    results: SimulationResults,
    /// The same, parsed; empty for system chaincodes, which take no turns.
    rwset: TxRwSet,
    /// Private writes for other members of their collections.
    pushes: Vec<Push>,
    interest: Option<ChaincodeInterest>,
    version: String,
}

impl Endorser {
    /// An endorser over these parts of the peer.
    #[must_use]
    pub fn new(parts: EndorserParts) -> Self {
        let slots = Slots::new("endorsements", parts.max_concurrent);
        Self { parts: Arc::new(parts), slots, metrics: None, scheduler: None }
    }

    /// Counts and times proposals.
    #[must_use]
    pub fn with_metrics(self, metrics: EndorserMetrics) -> Self {
        Self { metrics: Some(metrics), ..self }
    }

    /// Enters what this peer endorses for other gateways in its own schedules.
    #[must_use]
    pub fn with_scheduler(self, scheduler: Option<Arc<Scheduler>>) -> Self {
        Self { scheduler, ..self }
    }

    /// Counts proposals that find no slot.
    #[must_use]
    pub fn counted(self, refusals: &Refusals) -> Self {
        Self { slots: self.slots.counted(refusals), ..self }
    }

    /// Answers a proposal. Dropping the future cancels it.
    ///
    /// # Errors
    /// [`EndorserError`] for a proposal that is refused. Later failures are in the response.
    pub async fn process(&self, signed: SignedProposal) -> Result<ProposalResponse, EndorserError> {
        self.process_call(signed, Caller::default(), clock::now()).await
    }

    /// As [`process`](Self::process), but endorses only a simulation that the turn admits.
    pub(crate) fn process_in_turn(
        &self,
        signed: SignedProposal,
        turn: Option<&Turn>,
    ) -> impl Future<Output = Result<ProposalResponse, EndorserError>> {
        self.process_call(signed, Caller { turn, ..Caller::default() }, clock::now())
    }

    /// As [`process`](Self::process), at a given time.
    ///
    /// # Errors
    /// See [`process`](Self::process).
    pub async fn process_at(
        &self,
        signed: SignedProposal,
        now: Timestamp,
    ) -> Result<ProposalResponse, EndorserError> {
        self.process_call(signed, Caller::default(), now).await
    }

    /// Answers the proposal of a call, from a state with the caller's blocks if they come soon. Once
    /// the signature is verified, the call takes a slot of the signer's organization.
    async fn process_call(
        &self,
        signed: SignedProposal,
        caller: Caller<'_>,
        now: Timestamp,
    ) -> Result<ProposalResponse, EndorserError> {
        if let Some(metrics) = &self.metrics {
            metrics.received();
        }
        let refused = |error: EndorserError| {
            if let Some(metrics) = &self.metrics {
                metrics.refused(&error);
            }
            weft_rpc::sampled!(warn, "proposal", reason = %error, "refused a proposal");
            error
        };
        let is_large = signed.proposal_bytes.len() > LARGE;
        let admit = || admission::admit(&self.parts, signed, now);
        let admitted = if is_large { blocking(admit).await } else { reading(admit).await };
        match admitted {
            Ok(admitted) => {
                let _slot = self.slot(&admitted, caller.call.as_ref()).map_err(refused)?;
                if let Some(channel) = &admitted.channel {
                    seen::reach(channel, caller.height).await;
                }
                let foreign = self.foreign_turn(&admitted, &caller);
                let answer = self.answer(&admitted, caller.turn.or(foreign.as_ref())).await;
                let answer = answer.ok_or(EndorserError::Collision)?;
                if let Some(turn) = foreign.filter(|_| answer.endorsement.is_some()) {
                    turn.on_answered();
                }
                Ok(answer)
            }
            Err(EndorserError::UnknownChannel { channel }) => {
                Ok(failure(format!("channel '{channel}' not found")))
            }
            Err(error) => Err(refused(error)),
        }
    }

    fn foreign_turn(&self, admitted: &Admitted, caller: &Caller<'_>) -> Option<Turn> {
        let sender = caller.gateway?;
        let channel = admitted.channel.as_ref()?;
        Some(self.scheduler.as_ref()?.foreign_turn(channel, caller.call.clone(), sender))
    }

    fn slot(
        &self,
        admitted: &Admitted,
        call: Option<&budget::Call>,
    ) -> Result<Slot, EndorserError> {
        let creator = Holder::organization(admitted.creator.claimed_msp_id());
        let owned = call.map(|call| call.own(&creator)).transpose();
        let limit = self.parts.max_concurrent;
        owned.map_err(|_| EndorserError::Busy { limit })?;
        self.slots.enter(&creator).map_err(|_| EndorserError::Busy { limit })
    }

    /// Answers an admitted proposal; failures become responses. `None` if the turn discards it.
    async fn answer(&self, admitted: &Admitted, turn: Option<&Turn>) -> Option<ProposalResponse> {
        let started = Instant::now();
        let answer = match self.run_in_turn(admitted, turn).await.transpose()? {
            Ok(run) => self.endorse(admitted, run).await,
            Err(failed) => Err(failed),
        };
        let (channel, chaincode) = (admitted.channel_id(), &admitted.proposal.chaincode);
        if let Some(metrics) = &self.metrics {
            let is_success = |answer: &ProposalResponse| {
                let status = answer.response.as_ref().map_or(ERROR, |response| response.status);
                status < ERROR_THRESHOLD
            };
            let outcome = answer.as_ref().map(is_success);
            metrics.answered(channel, chaincode, outcome, started.elapsed());
        }
        Some(answer.unwrap_or_else(|failed| {
            let tx_id = &admitted.proposal.tx_id;
            tracing::warn!(channel, chaincode, %tx_id, reason = %failed, "failed to endorse");
            failure(failed.to_string())
        }))
    }

    async fn run_in_turn(
        &self,
        admitted: &Admitted,
        turn: Option<&Turn>,
    ) -> Result<Option<Run>, RunError> {
        let height = admitted.channel.as_ref().map_or(0, |channel| channel.height());
        let mut run = self.run(admitted).await?;
        let turn = turn.filter(|_| run.response.status < ERROR_THRESHOLD);
        let (Some(turn), Some(channel)) = (turn, &admitted.channel) else { return Ok(Some(run)) };
        let simulated = Simulated {
            rwset: std::mem::take(&mut run.rwset),
            height,
            writes_private: run.results.private.is_some(),
        };
        Ok(turn.admits(channel, &admitted.proposal.header, simulated).await.then_some(run))
    }

    async fn endorse(&self, admitted: &Admitted, run: Run) -> Result<ProposalResponse, RunError> {
        if admitted.channel.is_none() {
            return Ok(ProposalResponse { response: Some(run.response), ..Default::default() });
        }
        let status = run.response.status;
        if (ERROR_THRESHOLD..ERROR).contains(&status) {
            return Ok(ProposalResponse { response: Some(run.response), ..Default::default() });
        }
        let endorsed = status < ERROR_THRESHOLD;
        if let (true, Some(channel), Some(values)) =
            (endorsed, &admitted.channel, &run.results.private)
        {
            self.distribute(admitted, channel, values, run.pushes).await?;
        }
        // Errors have no event.
        let event = run.event.filter(|_| endorsed);
        let simulation = Simulation {
            results: run.results.public_bytes,
            events: event.map(|event| event.encode_to_vec().into()).unwrap_or_default(),
            response: run.response,
            chaincode_id: ChaincodeId {
                name: admitted.proposal.chaincode.clone(),
                version: run.version,
                ..ChaincodeId::default()
            },
        };
        let mut response = match endorsed {
            true => {
                let signer = self.parts.identity.current();
                let response = proposal::endorse(&admitted.proposal, simulation, &*signer)
                    .map_err(RunError::Sign)?;
                cache_own_signature(admitted, &response);
                response
            }
            false => ProposalResponse {
                response: Some(simulation.response.clone()),
                payload: proposal::response_payload(&admitted.proposal.proposal_hash, simulation),
                ..ProposalResponse::default()
            },
        };
        response.interest = run.interest;
        Ok(response)
    }

    /// Stores private values until their transaction is committed, and pushes them to other members.
    async fn distribute(
        &self,
        admitted: &Admitted,
        channel: &Channel,
        values: &TxPvtReadWriteSet,
        pushes: Vec<Push>,
    ) -> Result<(), RunError> {
        let tx_id = admitted.proposal.tx_id.to_string();
        let kept = blocking(|| transient::keep(channel.ledger(), &tx_id, values)).await;
        kept.map_err(RunError::Store)?;
        let Some(exchange) = &self.parts.exchange else { return Ok(()) };
        distribution::push(&**exchange, channel, pushes).await.map_err(RunError::Distribution)
    }

    async fn run(&self, admitted: &Admitted) -> Result<Run, RunError> {
        if syscc::is_system(&admitted.proposal.chaincode) {
            // Boxed, or its size would be allocated and copied for every proposal.
            return Box::pin(self.run_system(admitted)).await;
        }
        self.run_contract(admitted).await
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
        let response = self.parts.system.invoke(call, state.as_mut()).await;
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
            event: None,
            results,
            rwset: TxRwSet::default(),
            pushes,
            interest,
            version,
        })
    }

    async fn run_contract(&self, admitted: &Admitted) -> Result<Run, RunError> {
        let chaincode = admitted.proposal.chaincode.clone();
        let undefined = |source| RunError::Undefined {
            chaincode: chaincode.clone(),
            channel: admitted.channel_id().to_owned(),
            source,
        };
        let state = reading(|| self.state(admitted)).await;
        let state = state.ok_or_else(|| undefined(ResolveError::NoChannel))?;
        let mut state = Blocking::new(state);
        let mut host = ProposalHost::new(&self.parts, admitted);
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
            ..Call::default()
        };
        let outcome = self.parts.runtime.invoke(call, &mut state, &host).await;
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
        blocking(|| crate::indexer::prepare(&self.parts.runtime, channel, chaincode, package_id))
            .await;
        true
    }

    fn state(&self, admitted: &Admitted) -> Option<LedgerState> {
        let channel = admitted.channel.as_ref()?;
        let (ledger, tx_id) = (Arc::clone(channel.ledger()), &admitted.proposal.tx_id);
        Some(LedgerState::new(ledger, tx_id.to_string(), self.parts.keeps_history))
    }
}

impl std::fmt::Debug for Endorser {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let free = self.slots.free();
        f.debug_struct("Endorser").field("free_slots", &free).finish_non_exhaustive()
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
    let Outcome { response, event } = outcome;
    let proposal = &admitted.proposal;
    let snapshot = state.simulator().state().clone();
    let results = state.finish();
    let rwset = TxRwSet::from_proto(results.public.clone())
        .map_err(|source| Box::new(RunError::Interest(interest::InterestError::RwSet(source))))?;
    let interest = interest::of_parsed(&proposal.chaincode, &rwset, &results, &snapshot);
    let interest = Some(interest.map_err(|source| Box::new(RunError::Interest(source)))?);
    let pushes = match response.status < ERROR_THRESHOLD {
        true => pushes(admitted, &snapshot, &results)?,
        false => Vec::new(),
    };
    Ok(Run { response, event, results, rwset, pushes, interest, version })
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

/// Puts the peer's own endorsement into the channel's cache of valid signatures, so that it is not
/// verified again when the transaction is committed.
fn cache_own_signature(admitted: &Admitted, response: &ProposalResponse) {
    let (Some(channel), Some(endorsement)) = (&admitted.channel, &response.endorsement) else {
        return;
    };
    let bundle = channel.bundle();
    // An identity that the channel's MSPs refuse is no endorser there.
    if let Ok(own) = bundle.msps().deserialize_identity(&endorsement.endorser) {
        let signed = proposal::endorsed_bytes(&response.payload, &endorsement.endorser);
        own.remember_signature(&signed, &endorsement.signature);
    }
}

/// A response without an endorsement, with the cause.
fn failure(message: String) -> ProposalResponse {
    let response = Response { status: ERROR, message, payload: Bytes::new() };
    ProposalResponse { response: Some(response), ..ProposalResponse::default() }
}
