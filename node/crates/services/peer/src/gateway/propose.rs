//! Proposals to endorsers: to this peer's own in process, to others over gRPC.

use std::error::Error as _;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tokio::time::{Instant, timeout};
use tonic::{Code, Request};
use weft_committer::Channel;
use weft_endorsing::gossip::table::Member;
use weft_endorsing::syscc;
use weft_protos::cause::Cause;
use weft_protos::ext::decode;
use weft_protos::gateway::ErrorDetail;
use weft_protos::peer::endorser_client::EndorserClient;
use weft_protos::peer::{
    ChaincodeAction, ProposalResponse, ProposalResponsePayload, SignedProposal,
};

use super::deadline;
use super::error::describe;
use super::hedge::{Race, Step};
use super::inner::Inner;
use super::local::LocalRefusal;
use crate::endorser::seen;
use crate::turns::Turn;

/// Longest wait for the other endorsers of a discarded simulation.
const DRAIN_WAIT: Duration = Duration::from_secs(2);

/// A proposal, with its turn if it is to become a transaction.
#[derive(Clone, Copy)]
pub(super) struct Proposed<'a> {
    pub signed: &'a SignedProposal,
    pub turn: Option<&'a Turn>,
    /// Whether a busy peer may leave it to another one of its organization.
    pub may_delegate: bool,
}

impl Proposed<'_> {
    /// Whether the call has to begin again. If so, the peers that were `asked` may finish first: a
    /// contract cannot tell two runs of one transaction apart.
    pub async fn ends_attempt(self, asked: &mut FuturesUnordered<impl Future>) -> bool {
        let is_discarded = self.turn.is_some_and(Turn::is_discarded);
        if is_discarded {
            let _ = timeout(DRAIN_WAIT, asked.count()).await;
        }
        is_discarded
    }
}

/// A proposal without an endorsement.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failure {
    /// The code for the client.
    pub code: Code,
    /// Its kind.
    pub cause: Cause,
    /// The peer's message.
    pub message: String,
    /// Whether another peer may succeed.
    pub retry: bool,
    /// Whether it is due to what the peer lacks of the ledger. It is then final only when the other
    /// peers of that organization have failed too.
    pub is_lack: bool,
}

/// Separates an endorsement from the errors that a response can hold.
pub(super) fn endorsement(response: ProposalResponse) -> Result<ProposalResponse, Failure> {
    let (status, message) = match &response.response {
        Some(answer) => (answer.status, answer.message.as_str()),
        None => (0, "the response is empty"),
    };
    if (200..400).contains(&status) {
        return Ok(response);
    }
    if response.payload.is_empty() && (status == 500 || response.response.is_none()) {
        // The peer's own error, not the chaincode's.
        return Err(Failure {
            code: Code::Aborted,
            cause: Cause::read(response.cause, message, Cause::Unavailable),
            message: message.to_owned(),
            retry: true,
            is_lack: false,
        });
    }
    // A contract chooses its text, so that never counts.
    let cause = match is_of_system(&response) {
        true => Cause::read(response.cause, message, Cause::Contract),
        false => Cause::Contract,
    };
    let is_lack = response.ledger_is_incomplete || cause == Cause::Lacking;
    let message = format!("chaincode response {status}, {message}");
    Err(Failure { code: Code::Unknown, cause, message, retry: false, is_lack })
}

/// The peer, not the contract, writes the chaincode's name into the payload.
fn is_of_system(response: &ProposalResponse) -> bool {
    let name = || {
        let payload: ProposalResponsePayload =
            decode("proposal response payload", response.payload.clone()).ok()?;
        let action: ChaincodeAction = decode("chaincode action", payload.extension).ok()?;
        Some(action.chaincode_id?.name)
    };
    name().is_some_and(|name| syscc::is_system(&name))
}

impl Inner {
    /// The first endorsement of some peers, with its endorser. A peer of another organization is called
    /// only when all before it have failed, as in Fabric: it sees the arguments, and may answer
    /// differently. A failure for which `is_final` holds ends the search, and is the last in the error.
    pub(super) async fn propose_to_any(
        &self,
        channel: &Channel,
        peers: &[Arc<Member>],
        proposal: Proposed<'_>,
        is_final: impl Fn(&Failure) -> bool,
    ) -> Result<(Arc<Member>, ProposalResponse), Vec<(Arc<Member>, Failure)>> {
        self.endorser_health.earn();
        let orgs: Vec<_> = peers.chunk_by(|peer, next| is_same_org(peer, next)).collect();
        let mut failures: Vec<(Arc<Member>, Failure)> = Vec::new();
        for org in orgs {
            match self.propose_in_org(channel, org, proposal, &is_final).await {
                Ok(first) => return Ok(first),
                Err(failed) => failures.extend(failed),
            }
            if failures.iter().any(|(_, failure)| is_final(failure)) {
                break;
            }
        }
        failures.sort_by_key(|(_, failure)| is_final(failure));
        Err(failures)
    }

    /// The same among peers of one organization, where the next is also called when one takes longer
    /// than usual.
    async fn propose_in_org(
        &self,
        channel: &Channel,
        peers: &[Arc<Member>],
        proposal: Proposed<'_>,
        is_final: &impl Fn(&Failure) -> bool,
    ) -> Result<(Arc<Member>, ProposalResponse), Vec<(Arc<Member>, Failure)>> {
        if let [peer] = peers {
            return match self.propose(channel, peer, proposal).await {
                Ok(response) => Ok((Arc::clone(peer), response)),
                Err(failure) => Err(vec![(Arc::clone(peer), failure)]),
            };
        }
        let mut race = Race::new((0..peers.len()).collect());
        let mut asked = FuturesUnordered::new();
        let mut failures = Vec::new();
        loop {
            let now = Instant::now();
            let (next, wait) = match race.step(now) {
                Step::Over => return Err(failures),
                Step::Ask(next) => (Some(next), None),
                Step::Hedge { late, next } => {
                    let late = peers.get(late).map_or("", |peer| &peer.endpoint);
                    let allowed = self.endorser_health.may_hedge(late, now);
                    if !allowed {
                        race.postponed(now);
                    }
                    (allowed.then_some(next), Some(now))
                }
                Step::Wait(until) => (None, until),
            };
            if let Some((index, peer)) = next.and_then(|next| Some((next, peers.get(next)?))) {
                race.asked(index, now, self.endorser_health.delay(&peer.endpoint, now));
                asked.push(
                    async move { (index, peer, self.propose(channel, peer, proposal).await) },
                );
                continue;
            }
            let answer = tokio::select! {
                Some(answer) = asked.next() => answer,
                () = deadline::reached(wait) => continue,
            };
            match answer {
                (index, peer, Ok(response)) => {
                    self.note_overtaken(&race, index, peers);
                    return Ok((Arc::clone(peer), response));
                }
                (index, peer, Err(failure)) => {
                    let may_end = !failure.is_lack;
                    tracing::debug!(
                        endpoint = %peer.endpoint, reason = %failure.message,
                        "a peer did not answer a proposal"
                    );
                    // A slower peer may have what this one lacks, such as a private value.
                    let ends = is_final(&failure) && race.overtaken_by(index).next().is_none();
                    race.failed(index, false);
                    failures.push((Arc::clone(peer), failure));
                    if (ends && may_end) || proposal.ends_attempt(&mut asked).await {
                        return Err(failures);
                    }
                }
            }
        }
    }

    fn note_overtaken(&self, race: &Race, winner: usize, peers: &[Arc<Member>]) {
        for slower in race.overtaken_by(winner).filter_map(|index| peers.get(index)) {
            self.endorser_health.overtaken(&slower.endpoint);
        }
    }

    /// Sends a proposal to a peer.
    pub(super) async fn propose(
        &self,
        channel: &Channel,
        peer: &Member,
        proposal: Proposed<'_>,
    ) -> Result<ProposalResponse, Failure> {
        let limit = self.options.endorsement_timeout;
        let asked = self.endorser_health.ask(&peer.endpoint);
        let answer = async {
            match peer.is_self {
                true => Ok(self.propose_here(proposal).await),
                false => Box::pin(self.propose_to(channel, peer, proposal)).await,
            }
        };
        match timeout(limit, answer).await.unwrap_or_else(|_| Err(late(limit))) {
            Ok(answer) => {
                asked.answered();
                answer
            }
            Err(lost) => {
                asked.failed();
                Err(unavailable(lost))
            }
        }
    }

    async fn propose_here(&self, proposal: Proposed<'_>) -> Result<ProposalResponse, Failure> {
        match self.deps.endorser.process(proposal.signed.clone(), proposal.turn).await {
            Ok(response) => endorsement(response),
            Err(LocalRefusal { message, retry: true, .. }) => Err(unavailable(message)),
            Err(LocalRefusal { cause, message, retry: false }) => Err(Failure {
                code: Code::FailedPrecondition,
                cause,
                message,
                retry: false,
                is_lack: false,
            }),
        }
    }

    /// The answer of another peer. The outer error stands for a lost connection, which counts against
    /// the peer's health.
    async fn propose_to(
        &self,
        channel: &Channel,
        peer: &Member,
        proposal: Proposed<'_>,
    ) -> Result<Result<ProposalResponse, Failure>, String> {
        let mut client = self.endorser_client(channel, peer)?;
        let mut request = Request::new(proposal.signed.clone());
        // Simulations see a block just before it is published.
        seen::set(&mut request, channel.ledger().height());
        let sender = proposal.turn.and_then(Turn::sender);
        if let Some(sender) = sender {
            sender.add_to(&mut request);
        }
        let waiter = proposal.turn.filter(|_| sender.is_some_and(|sender| sender.can_wait));
        match client.process_proposal(request).await {
            Ok(response) => Ok(endorsement(response.into_inner())),
            // Only a status that this side made has a source.
            Err(status) if status.source().is_none() => {
                let cause = Cause::of_status(&status);
                if let Some(turn) = waiter.filter(|_| cause == Cause::Collision) {
                    turn.on_refused().await;
                }
                Ok(Err(Failure { cause, ..unavailable(describe(&status)) }))
            }
            Err(status) => Err(describe(&status)),
        }
    }

    pub(super) fn endorser_client(
        &self,
        channel: &Channel,
        peer: &Member,
    ) -> Result<EndorserClient<tonic::transport::Channel>, String> {
        let endpoint = self.peer_endpoint(channel, peer);
        let transport = self.deps.pool.get(&endpoint).map_err(|error| error.to_string())?;
        let limit = self.options.max_message_bytes;
        let client = EndorserClient::new(transport);
        Ok(client.max_decoding_message_size(limit).max_encoding_message_size(limit))
    }
}

pub(super) fn is_same_org(peer: &Member, other: &Member) -> bool {
    peer.identity.claimed_msp_id() == other.identity.claimed_msp_id()
}

fn late(limit: Duration) -> String {
    format!("rpc error: code = DeadlineExceeded desc = no answer in {} s", limit.as_secs())
}

fn unavailable(message: String) -> Failure {
    let cause = Cause::Unavailable;
    Failure { code: Code::Unavailable, cause, message, retry: true, is_lack: false }
}

/// The failure of a peer, for the client.
pub(super) fn detail(peer: &Member, cause: Cause, message: &str) -> (Cause, ErrorDetail) {
    let address = peer.endpoint.clone();
    let msp_id = peer.identity.claimed_msp_id().to_string();
    (cause, ErrorDetail { address, msp_id, message: message.to_owned() })
}
