//! `Endorse`: collects the endorsements of a transaction (Fabric: internal/pkg/gateway/endorse.go).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tokio::time::{Instant, sleep};
use tonic::{Code, Status};
use weft_blocking::reading;
use weft_committer::Channel;
use weft_endorsing::discovery::analysis::{AnalysisError, Descriptor};
use weft_endorsing::gossip::table::Member;
use weft_endorsing::plan::{Plan, Step};
use weft_endorsing::request::{Call, RequestError};
use weft_endorsing::syscc;
use weft_protos::cause::Cause;
use weft_protos::common::Envelope;
use weft_protos::gateway::{EndorseRequest, EndorseResponse, ErrorDetail};
use weft_protos::peer::{ChaincodeCall, ChaincodeInterest, ProposalResponse};
use weft_rpc::budget;
use weft_types::transaction::assemble;

use super::deadline;
use super::disclosure;
use super::error::with_causes;
use super::inner::Inner;
use super::mismatch;
use super::propose::{Proposed, detail};
use super::selection::{is_endorser, suffices_alone};

/// Time for enough endorsers to become known, and how often gossip is polled for them.
const PATIENCE: Duration = Duration::from_secs(1);
const POLL: Duration = Duration::from_millis(50);

/// The texts for clients.
const MISMATCH: &str = "ProposalResponsePayloads do not match";
const NOT_ENOUGH: &str =
    "failed to collect enough transaction endorsements, see attached details for more info";

/// Most answers of a round that are kept although they differ from its first one.
const MAX_DISSENTS: usize = 4;

/// Peers, the plan that chooses among them, and their endorsements.
struct Round {
    plan: Plan,
    peers: Vec<Arc<Member>>,
    responses: BTreeMap<usize, ProposalResponse>,
    /// Endorsements of other results.
    dissents: BTreeMap<usize, ProposalResponse>,
}

impl Round {
    /// The error of a round that has too few endorsements. Applications compare the details with
    /// Fabric's texts, so the differences between answers go below the message.
    async fn failure(&self, channel: &Channel, details: &[(Cause, ErrorDetail)]) -> Status {
        if self.dissents.is_empty() {
            return with_causes(Code::Aborted, NOT_ENOUGH, details);
        }
        let answers = self.responses.iter().chain(&self.dissents);
        let answers: Vec<_> = answers
            .filter_map(|(index, response)| Some((self.peers.get(*index)?, response)))
            .collect();
        let report = mismatch::report(channel, &answers).await;
        with_causes(Code::Aborted, format!("{NOT_ENOUGH}\n{report}"), details)
    }
}

impl Inner {
    pub(super) async fn endorse(
        &self,
        request: EndorseRequest,
        budget: Option<budget::Call>,
        deadline: Option<Instant>,
    ) -> Result<EndorseResponse, Status> {
        let proposal = request.proposed_transaction.unwrap_or_default();
        let call = Call::read(&proposal).map_err(|error| {
            Status::invalid_argument(match error {
                RequestError::Missing => {
                    "the proposed transaction must contain a signed proposal".to_owned()
                }
                error => error.to_string(),
            })
        })?;
        let channel = self.channel(&call.channel).map_err(Status::unavailable)?;
        if let Some(fork) = channel.fork() {
            return Err(Status::unavailable(fork.to_string()));
        }
        let scheduler = self.deps.scheduler.as_ref().filter(|scheduler| {
            !syscc::is_system(&call.chaincode)
                && !scheduler.excludes(&call.channel, &call.chaincode)
        });
        let turn = scheduler.map(|scheduler| scheduler.own_turn(&channel, budget, deadline));
        // Transient data usually becomes private values, and other peers decline those.
        let may_delegate = !call.has_transient;
        let mut proposal = Proposed { signed: &proposal, turn: turn.as_ref(), may_delegate };
        let organizations = &request.endorsing_organizations;
        let responses = loop {
            match (self.attempt_endorsement(&channel, &call, organizations, proposal).await, &turn)
            {
                (Err(_), Some(turn)) if turn.is_discarded() => {
                    // Others wait for its keys from now on, and this peer is the quickest.
                    proposal.may_delegate = false;
                    let waited = self.deps.shutdown.run_until_cancelled(turn.wait()).await;
                    waited.ok_or_else(|| Status::unavailable("the peer is shutting down"))?;
                }
                (responses, _) => break responses?,
            }
        };
        disclosure::check(&channel, &call, &responses, &self.options.revealing_functions).await?;
        let payload = assemble(&call.proposal, &responses).map_err(|error| {
            Status::aborted(format!(
                "failed to assemble transaction: {}",
                weft_base::report(&error)
            ))
        })?;
        if let Some(turn) = turn {
            turn.on_answered();
        }
        let envelope = Envelope { payload, signature: Bytes::new() };
        Ok(EndorseResponse { prepared_transaction: Some(envelope) })
    }

    async fn attempt_endorsement(
        &self,
        channel: &Channel,
        call: &Call,
        organizations: &[String],
        proposal: Proposed<'_>,
    ) -> Result<Vec<ProposalResponse>, Status> {
        if organizations.is_empty() {
            return self.endorse_by_policy(channel, call, proposal).await;
        }
        self.collect(channel, self.round_for(channel, call, organizations)?, proposal).await
    }

    /// One peer of each of the organizations that the client names.
    fn round_for(
        &self,
        channel: &Channel,
        call: &Call,
        organizations: &[String],
    ) -> Result<Round, Status> {
        let mut orgs = self.candidates(channel, &call.chaincode).by_org(self.turn());
        let mut wanted: Vec<&String> = organizations.iter().collect();
        wanted.sort();
        wanted.dedup();
        let missing: Vec<_> =
            wanted.iter().filter(|org| !orgs.contains_key(**org)).map(|org| org.as_str()).collect();
        if !missing.is_empty() {
            return Err(Status::unavailable(format!(
                "failed to find any endorsing peers for org(s): {}",
                missing.join(", ")
            )));
        }
        let mut peers = Vec::new();
        let mut groups = Vec::new();
        for org in wanted {
            let members = orgs.remove(org).unwrap_or_default();
            let members = self.healthy_first(members);
            groups.push((peers.len()..peers.len() + members.len()).collect());
            peers.extend(members);
        }
        let layout = (0..groups.len()).map(|group| (group, 1)).collect();
        let plan = Plan::new(peers.len(), groups, vec![layout]);
        Ok(Round { plan, peers, responses: BTreeMap::new(), dissents: BTreeMap::new() })
    }

    /// Gets one endorsement first. It lists the chaincodes and collections that the transaction uses,
    /// which determine the other endorsers.
    async fn endorse_by_policy(
        &self,
        channel: &Channel,
        call: &Call,
        proposal: Proposed<'_>,
    ) -> Result<Vec<ProposalResponse>, Status> {
        let interest = ChaincodeInterest {
            chaincodes: vec![ChaincodeCall { name: call.chaincode.clone(), ..Default::default() }],
        };
        let turn = self.turn();
        let candidates = self.candidates(channel, &call.chaincode);
        let own = candidates.of_org(self.deps.acl.msp_id(), turn);
        let first = match (own.is_empty(), call.has_transient) {
            (false, _) => own,
            (true, true) => {
                return Err(Status::failed_precondition(
                    "no endorsers found in the gateway's organization; retry specifying endorsing organization(s) to protect transient data",
                ));
            }
            (true, false) => {
                // Fails for a chaincode that is not defined.
                let descriptor = self.describe(channel, &interest).await?;
                let peers = candidates.by_org(turn).into_values().flatten();
                peers.filter(|peer| is_endorser(&descriptor, peer)).collect()
            }
        };
        let first = self.healthy_first(first);
        let (peer, mut response) = self.first(channel, call, &first, proposal).await?;
        let interest = match response.interest.take() {
            Some(found) if !found.chaincodes.is_empty() => found,
            _ => interest,
        };
        let descriptor = self.describe_patiently(channel, call, &interest).await?;
        // It tells whether private data was read.
        response.interest = Some(interest);
        if suffices_alone(&descriptor, &peer) {
            return Ok(vec![response]);
        }
        let (plan, peers) = self.plan(channel, &descriptor, &peer, turn);
        let responses = BTreeMap::from([(0, response)]);
        let round = Round { plan, peers, responses, dissents: BTreeMap::new() };
        self.collect(channel, round, proposal).await
    }

    /// The first endorsement of any of these peers.
    async fn first(
        &self,
        channel: &Channel,
        call: &Call,
        peers: &[Arc<Member>],
        proposal: Proposed<'_>,
    ) -> Result<(Arc<Member>, ProposalResponse), Status> {
        let failures = match self.propose_first(channel, call, peers, proposal, |_| false).await {
            Ok(first) => return Ok(first),
            Err(failures) => failures,
        };
        let details: Vec<_> = failures
            .iter()
            .map(|(peer, failure)| detail(peer, failure.cause, &failure.message))
            .collect();
        let message = "failed to endorse transaction, see attached details for more info";
        Err(with_causes(Code::Aborted, message, &details))
    }

    async fn describe(
        &self,
        channel: &Channel,
        interest: &ChaincodeInterest,
    ) -> Result<Arc<Descriptor>, Status> {
        // Definitions are read from the state.
        let described = reading(|| self.deps.endorsers.describe(channel, interest)).await;
        described.map_err(|error| {
            let cause = match error {
                AnalysisError::NoChaincode { .. }
                | AnalysisError::NoCollection { .. }
                | AnalysisError::Unsatisfiable => Cause::Invalid,
                _ => Cause::Unavailable,
            };
            cause.stated_in(Status::failed_precondition(format!(
                "no combination of peers can be derived which satisfy the endorsement policy: {error}"
            )))
        })
    }

    /// As [`describe`](Self::describe), with some patience: after a definition was committed, it takes
    /// a moment until gossip lists the peers that have the chaincode.
    async fn describe_patiently(
        &self,
        channel: &Channel,
        call: &Call,
        interest: &ChaincodeInterest,
    ) -> Result<Arc<Descriptor>, Status> {
        let begun = Instant::now();
        loop {
            let described = match call.has_transient {
                false => self.describe(channel, interest).await,
                true => self.describe_protected(channel, interest).await,
            };
            match described {
                Err(_) if begun.elapsed() < PATIENCE => {
                    let gossip = self.deps.endorsers.gossip();
                    let _ = gossip.fresh_channel_peers(channel);
                    sleep(POLL).await;
                }
                described => return described,
            }
        }
    }

    /// As [`describe`](Self::describe), limited to endorsers that may hold the collections concerned,
    /// as endorsers see the transient data.
    async fn describe_protected(
        &self,
        channel: &Channel,
        interest: &ChaincodeInterest,
    ) -> Result<Arc<Descriptor>, Status> {
        let mut careful = interest.clone();
        let mut protected = Vec::new();
        for call in careful.chaincodes.iter_mut().filter(|call| call.no_private_reads) {
            call.no_private_reads = false;
            protected.extend(call.collection_names.iter().cloned());
        }
        match self.describe(channel, &careful).await {
            Err(_) if !protected.is_empty() && self.describe(channel, interest).await.is_ok() => {
                Err(Cause::Invalid.stated_in(Status::failed_precondition(format!(
                    "requires endorsement from organisation(s) that are not in the distribution policy of the private data collection(s): [{}]; retry specifying trusted endorsing organizations to protect transient data",
                    protected.join(" ")
                ))))
            }
            result => result,
        }
    }

    /// Follows the plan until there are enough endorsements of one result. For a late peer the plan
    /// may name another one.
    async fn collect(
        &self,
        channel: &Channel,
        mut round: Round,
        proposal: Proposed<'_>,
    ) -> Result<Vec<ProposalResponse>, Status> {
        let mut expected = round.responses.values().next().map(|first| first.payload.clone());
        let mut details = Vec::new();
        let mut asked = FuturesUnordered::new();
        let mut due: BTreeMap<usize, Instant> = BTreeMap::new();
        let own = proposal.turn.and(round.peers.iter().position(|peer| peer.is_self));
        let mut unasked: Vec<usize> = Vec::new();
        let mut stand_ins: Vec<usize> = Vec::new();
        loop {
            match round.plan.step() {
                Step::Done(chosen) => {
                    let responses = chosen.iter().filter_map(|peer| round.responses.remove(peer));
                    return Ok(responses.collect());
                }
                // Pending answers may add to the details, but a late stand-in is not worth the wait.
                Step::Exhausted => {
                    let next = round.plan.stand_ins();
                    unasked.extend(&next);
                    stand_ins.extend(next);
                    let late = stand_ins.iter().filter(|peer| !due.contains_key(*peer));
                    if unasked.is_empty() && asked.len() == late.count() {
                        return Err(Box::pin(round.failure(channel, &details)).await);
                    }
                }
                Step::Ask(indices) => unasked.extend(indices),
            }
            // This peer's simulation says whether it is the call's turn, so it goes first.
            let first = own.filter(|own| unasked.contains(own) || due.contains_key(own));
            for index in unasked.extract_if(.., |index| first.is_none_or(|first| first == *index)) {
                let Some(peer) = round.peers.get(index).cloned() else { continue };
                let now = Instant::now();
                due.insert(index, now + self.endorser_health.delay(&peer.endpoint, now));
                let expected = expected.clone();
                asked.push(async move {
                    let answer = self.propose_until_equal(channel, &peer, proposal, expected).await;
                    (index, peer, answer)
                });
            }
            let answer = tokio::select! {
                answer = asked.next() => answer,
                () = deadline::reached(due.values().min().copied()) => {
                    self.note_late(&mut round, &mut due);
                    continue;
                }
            };
            let Some((index, peer, answer)) = answer else {
                return Err(Box::pin(round.failure(channel, &details)).await);
            };
            if proposal.ends_attempt(&mut asked).await {
                return Err(with_causes(Code::Aborted, NOT_ENOUGH, &details));
            }
            due.remove(&index);
            stand_ins.retain(|peer| *peer != index);
            let (cause, failed) = match answer {
                Ok(response) => {
                    let expected = expected.get_or_insert_with(|| response.payload.clone());
                    if *expected == response.payload {
                        round.plan.endorsed(index);
                        round.responses.insert(index, response);
                        continue;
                    }
                    if round.dissents.len() < MAX_DISSENTS {
                        round.dissents.insert(index, response);
                    }
                    (Cause::Mismatch, MISMATCH.to_owned())
                }
                Err(failure) => (failure.cause, failure.message),
            };
            tracing::debug!(endpoint = %peer.endpoint, reason = %failed, "a peer did not endorse");
            details.push(detail(&peer, cause, &failed));
            round.plan.failed(index);
        }
    }

    /// Reports late peers to the plan, where another one may be called.
    fn note_late(&self, round: &mut Round, due: &mut BTreeMap<usize, Instant>) {
        let now = Instant::now();
        let late: Vec<_> =
            due.iter().filter(|(_, at)| **at <= now).map(|(peer, _)| *peer).collect();
        for index in late {
            let address = round.peers.get(index).map_or("", |peer| &peer.endpoint);
            if !round.plan.has_other(index) || self.endorser_health.may_hedge(address, now) {
                round.plan.late(index);
                due.remove(&index);
            } else {
                due.insert(index, now + self.endorser_health.delay(address, now));
            }
        }
    }
}
