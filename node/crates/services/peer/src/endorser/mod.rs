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
//! | the channel or the chaincode does not exist, the channel has forked, or the chaincode cannot be executed | a response of status 500, not endorsed |
//! | the chaincode answers with status 400 to 499 | its response alone |
//! | the chaincode answers with status 500 and more | its response and the simulation's results, not endorsed |
//! | too many concurrent proposals | an error, RESOURCE_EXHAUSTED |
//!
//! Every failure states its [`Cause`].
//!
//! A proposal without a channel is for the peer as a whole; its response is never endorsed.
//!
//! # Where this differs from Fabric
//!
//! - Endorsement plugins other than the default cannot be loaded: a definition that names one is
//!   endorsed by the default.
//! - Private values are neither stored nor pushed when the response is an error.

mod admission;
pub(crate) mod delegated;
mod distribution;
mod dry_run;
mod error;
mod host;
mod metrics;
mod parts;
mod results;
pub(crate) mod seen;
mod service;
mod simulation;

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use self::results::ResultMemory;
use bytes::Bytes;
use prost::Message;
use weft_base::memory::{PROCESS, Size};
use weft_base::shares::Shares;
use weft_blocking::{blocking, reading};
use weft_committer::Channel;
use weft_committer::private::{Push, transient};
use weft_endorsing::syscc;
use weft_protos::cause::Cause;
use weft_protos::peer::{ChaincodeId, ProposalResponse, Response, SignedProposal};
use weft_protos::rwset::TxPvtReadWriteSet;
use weft_rpc::budget::counted;
use weft_rpc::budget::{self, Holder, Refusals, Slot, Slots};
use weft_rpc::clock;
use weft_types::proposal::{self, Simulation};
use weft_types::{SignError, Signer, Timestamp};

use self::admission::Admitted;
use self::delegated::Delegation;
pub use self::distribution::DistributionError;
pub use self::error::{EndorserError, ResolveError, RunError};
pub use self::metrics::EndorserMetrics;
pub use self::parts::EndorserParts;
pub use self::simulation::ERROR_THRESHOLD;
use self::simulation::Run;
use crate::turns::wire::Sender;
use crate::turns::{Scheduler, Simulated, Turn};

/// From this status on a chaincode's response is a failure. Fabric: shim.ERROR.
pub const ERROR: i32 = 500;
/// Default of [`EndorserParts::time_window`], as in Fabric.
pub const TIME_WINDOW: Duration = Duration::from_secs(15 * 60);
/// Bytes of a proposal from which on hashing it would hold a worker up.
const LARGE: usize = 64 * 1024;
/// The part of the peer's memory for such proposals while contracts execute them. Further ones wait,
/// so that a contract's stream stays short for the others.
static EXECUTING: Size = PROCESS.part(1);

/// The endorser. Clones share everything.
#[derive(Clone)]
pub struct Endorser {
    parts: Arc<EndorserParts>,
    slots: Slots,
    executing: Shares<Holder>,
    results: Shares<Holder>,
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
    /// Set if a busy gateway has delegated the proposal.
    delegation: Option<&'a Delegation>,
}

impl Endorser {
    /// An endorser over these parts of the peer.
    #[must_use]
    pub fn new(parts: EndorserParts) -> Self {
        let slots = Slots::new("endorsements", parts.max_concurrent);
        let executing = Shares::sized(EXECUTING);
        let results = Shares::sized(results::SIZE);
        Self { parts: Arc::new(parts), slots, executing, results, metrics: None, scheduler: None }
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
                    if caller.delegation.is_none() {
                        seen::reach(channel, caller.height).await;
                    } else if !Box::pin(Delegation::catches_up(channel, caller.height)).await {
                        return Err(EndorserError::Declined);
                    }
                }
                let foreign = self.foreign_turn(&admitted, &caller);
                let creator = Holder::organization(admitted.creator.claimed_msp_id());
                let memory = ResultMemory::new(&self.results, creator);
                let turn = caller.turn.or(foreign.as_ref());
                let answer = self.answer(&admitted, turn, caller.delegation, &memory).await;
                let share =
                    memory.finish().map_err(|full| refused(EndorserError::NoMemory(full)))?;
                let mut answer = answer.ok_or(match caller.delegation {
                    Some(_) => EndorserError::Declined,
                    None => EndorserError::Collision,
                })?;
                if let Some(share) = share {
                    // A gateway keeps the answer while it waits for the other endorsers.
                    answer.payload = counted(answer.payload, share);
                }
                if let Some(turn) = foreign.filter(|_| answer.endorsement.is_some()) {
                    turn.on_answered();
                }
                Ok(answer)
            }
            Err(EndorserError::UnknownChannel { channel }) => {
                Ok(failure(Cause::Unavailable, format!("channel '{channel}' not found")))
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

    /// Answers an admitted proposal; failures become responses. `None` if the turn discards it, or
    /// this peer declines it.
    async fn answer(
        &self,
        admitted: &Admitted,
        turn: Option<&Turn>,
        delegation: Option<&Delegation>,
        memory: &ResultMemory<'_>,
    ) -> Option<ProposalResponse> {
        let started = Instant::now();
        let answer = match self.run_in_turn(admitted, turn, delegation, memory).await.transpose()? {
            Ok(run) => self.endorse(admitted, run).await.map(|answer| marked(admitted, answer)),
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
            failure(failed.cause(), failed.to_string())
        }))
    }

    async fn wait_if_large(&self, admitted: &Admitted) -> Option<Slot> {
        let bytes = admitted.signed.proposal_bytes.len();
        // An installation takes as long as its build.
        if bytes <= LARGE || syscc::is_system(&admitted.proposal.chaincode) {
            return None;
        }
        let creator = Holder::organization(admitted.creator.claimed_msp_id());
        Some(self.executing.take(&creator, bytes).await)
    }

    async fn run_in_turn(
        &self,
        admitted: &Admitted,
        turn: Option<&Turn>,
        delegation: Option<&Delegation>,
        memory: &ResultMemory<'_>,
    ) -> Result<Option<Run>, RunError> {
        let executing = self.wait_if_large(admitted).await;
        let height = admitted.channel.as_ref().map_or(0, |channel| channel.height());
        let mut run = self.parts.simulate(admitted, memory).await?;
        drop(executing);
        // This also fails after a refused write, before anything is claimed, stored or signed.
        memory.add(run.response.payload.len()).map_err(RunError::NoMemory)?;
        if let Some(delegation) = delegation {
            let is_accepted = Box::pin(delegation.accepts(admitted, &run)).await;
            return Ok(is_accepted.then_some(run));
        }
        let turn = turn.filter(|_| run.response.status < ERROR_THRESHOLD);
        let (Some(turn), Some(channel)) = (turn, &admitted.channel) else { return Ok(Some(run)) };
        let simulated = Simulated {
            rwset: std::mem::take(&mut run.rwset),
            height,
            writes_private: run.results.private.is_some(),
            streams: std::mem::take(&mut run.streams),
        };
        Ok(turn.admits(channel, &admitted.proposal.header, simulated).await.then_some(run))
    }

    async fn endorse(&self, admitted: &Admitted, run: Run) -> Result<ProposalResponse, RunError> {
        let status = run.response.status;
        let endorsed = status < ERROR_THRESHOLD;
        let cause = if endorsed { Cause::Unstated } else { run.cause }.into();
        if admitted.channel.is_none() || (ERROR_THRESHOLD..ERROR).contains(&status) {
            let response = Some(run.response);
            return Ok(ProposalResponse { response, cause, ..Default::default() });
        }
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
                let identity = self.parts.identity.current();
                let channel = admitted.channel.as_deref();
                let signer = CachingSigner { identity: &*identity, channel };
                proposal::endorse(&admitted.proposal, simulation, &signer)
                    .map_err(RunError::Sign)?
            }
            false => ProposalResponse {
                response: Some(simulation.response.clone()),
                payload: proposal::response_payload(&admitted.proposal.proposal_hash, simulation),
                cause,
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
}

impl std::fmt::Debug for Endorser {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let free = self.slots.free();
        f.debug_struct("Endorser").field("free_slots", &free).finish_non_exhaustive()
    }
}

/// Puts the peer's own endorsements into the channel's cache of valid signatures, so that they are not
/// verified again when their transactions are committed. Only a signer sees the signed bytes without
/// another copy of the result.
struct CachingSigner<'a> {
    identity: &'a dyn Signer,
    channel: Option<&'a Channel>,
}

impl Signer for CachingSigner<'_> {
    fn serialized_identity(&self) -> Bytes {
        self.identity.serialized_identity()
    }

    fn sign(&self, message: &[u8]) -> Result<Bytes, SignError> {
        let signature = self.identity.sign(message)?;
        // An identity that the channel's MSPs refuse is no endorser there.
        if let Some(channel) = self.channel
            && let Ok(own) =
                channel.bundle().msps().deserialize_identity(&self.serialized_identity())
        {
            own.remember_signature(message, &signature);
        }
        Ok(signature)
    }
}

/// Marks the error of a contract that has met what this peer lacks, so that a gateway asks another.
fn marked(admitted: &Admitted, response: ProposalResponse) -> ProposalResponse {
    let has_lacked = admitted.has_lacked.load(Ordering::Relaxed);
    ProposalResponse {
        ledger_is_incomplete: has_lacked && response.endorsement.is_none(),
        ..response
    }
}

/// A response without an endorsement, with the cause.
fn failure(cause: Cause, message: String) -> ProposalResponse {
    let response = Response { status: ERROR, message, payload: Bytes::new() };
    ProposalResponse { response: Some(response), cause: cause.into(), ..Default::default() }
}
