//! `Submit`: sends a transaction to the ordering service (Fabric: internal/pkg/gateway/submit.go).
//!
//! One orderer is enough: first the one that accepted the last transaction, or that has a clearly
//! shorter way to the leader. When it fails, or does not answer within the delay of [`super::health`],
//! the next one is called as well, and the first that
//! accepts counts. So two may order one transaction: the second copy is invalid (DUPLICATE_TXID), and
//! clients receive the status of the first. That is rare: an orderer that is merely slow costs a second
//! copy for at most one transaction in [`super::health::Budget::ONE_IN`].
//!
//! While a channel's ordering service has no leader, one call at a time retries
//! ([`Gate`](super::orderers::Gate)) and the others wait for it, as every refusal ends the stream that
//! their transactions use. A call waits as long as an orderer has time to answer, or until its client's
//! deadline.

use std::collections::BTreeMap;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tokio::sync::SemaphorePermit;
use tokio::time::{Instant, timeout, timeout_at};
use tonic::{Code, Status};
use weft_committer::Channel;
use weft_config::Bundle;
use weft_protos::cause::Cause;
use weft_protos::common::{self, Envelope};
use weft_protos::gateway::{ErrorDetail, SubmitRequest, SubmitResponse};
use weft_protos::orderer::BroadcastResponse;

use super::accepted::Transaction;
use super::age;
use super::deadline;
use super::error::with_details;
use super::hedge::{Race, Step};
use super::inner::Inner;
use super::orderers::{Orderer, Orderers};

/// Time for an answer to reach the client before its deadline.
const ANSWER: Duration = Duration::from_millis(100);

/// A transaction is not late while it could be travelling at this rate: its copy would share the link.
const BYTES_PER_MS: usize = 1000;

/// One pass over the orderers with one transaction.
struct Round<'a> {
    orderers: &'a Orderers,
    /// The preferred orderer when the call began.
    preferred: usize,
    race: Race,
    attempts: FuturesUnordered<Pending<'a>>,
    failed: BTreeMap<usize, ErrorDetail>,
    /// When the client has to have its answer.
    deadline: Instant,
}

/// An attempt with the orderer's index.
type Pending<'a> = Pin<Box<dyn Future<Output = (usize, Attempt)> + Send + 'a>>;

/// The end of a round.
enum Ended {
    Accepted,
    Refused(Status),
    /// No orderer accepted or refused the transaction.
    Failed,
}

/// The result of one attempt.
enum Attempt {
    Accepted,
    /// The transaction is at fault.
    Refused(Status),
    /// The orderer is at fault; `transient` if it may accept the transaction soon.
    Failed {
        detail: ErrorDetail,
        transient: bool,
    },
}

impl Round<'_> {
    /// Whether one of the pending attempts ends with acceptance.
    async fn is_accepted_late(&mut self) -> bool {
        while let Some((_, attempt)) = self.attempts.next().await {
            if matches!(attempt, Attempt::Accepted) {
                return true;
            }
        }
        false
    }
}

impl Inner {
    /// `deadline` is the client's. Without a leader it gets the orderers' answers just before.
    pub(super) async fn submit(
        &self,
        request: SubmitRequest,
        deadline: Option<Instant>,
    ) -> Result<SubmitResponse, Status> {
        let Some(envelope) = request.prepared_transaction else {
            return Err(Status::invalid_argument("a prepared transaction is required"));
        };
        if envelope.signature.is_empty() {
            return Err(Status::invalid_argument("prepared transaction must be signed"));
        }
        let channel = self.channel(&request.channel_id).map_err(Status::failed_precondition)?;
        // The transaction would be committed on the other branch, and its client would never learn that.
        if let Some(fork) = channel.fork() {
            return Err(Status::unavailable(fork.to_string()));
        }
        if let Some(refusal) = channel.settled_relation().await.refusal() {
            return Err(Status::unavailable(refusal.to_string()));
        }
        let bundle = channel.bundle();
        bundle.check_submitted(&envelope).map_err(|unusual| {
            Status::invalid_argument(format!("failed to admit the transaction: {unusual}"))
        })?;
        age::check(channel.ledger(), &envelope, weft_rpc::clock::now())?;
        let Some(orderer) = bundle.orderer() else {
            return Err(Status::not_found(format!(
                "failed to create block deliverer for channel `{}`, missing OrdererConfig",
                channel.id()
            )));
        };
        let orderers = self.orderers(&channel, &bundle);
        if orderers.list.is_empty() {
            return Err(Status::unavailable("no orderer nodes available"));
        }
        let submitted = match orderer.consensus.bft() {
            Some(_) => self.submit_to_all(&orderers, &envelope).await,
            None => {
                let own = Instant::now() + self.options.broadcast_timeout;
                let clients = deadline.and_then(|deadline| deadline.checked_sub(ANSWER));
                let deadline = clients.map_or(own, |deadline| deadline.min(own));
                self.submit_to_one(&orderers, &envelope, deadline).await
            }
        };
        submitted?;
        self.traffic.note(channel.id().as_str());
        self.accepted.add(request.transaction_id, Transaction { envelope, under: bundle });
        Ok(SubmitResponse {})
    }

    pub(super) fn orderers(&self, channel: &Channel, bundle: &Bundle) -> Arc<Orderers> {
        // Peers spread over the orderers by their ids, until a transaction was accepted.
        let first = || {
            let own = self.deps.endorsers.gossip().own().id.0;
            own.iter().fold(0_usize, |sum, byte| sum.wrapping_add(usize::from(*byte)))
        };
        self.orderers.get(channel.id(), bundle, first)
    }

    /// Sends a transaction until one orderer accepts it.
    async fn submit_to_one(
        &self,
        orderers: &Orderers,
        envelope: &Envelope,
        deadline: Instant,
    ) -> Result<(), Status> {
        self.orderer_health.earn();
        let mut round = Round {
            orderers,
            preferred: orderers.preferred(),
            race: Race::new(self.order(orderers)),
            attempts: FuturesUnordered::new(),
            failed: BTreeMap::new(),
            deadline,
        };
        loop {
            // The permit to retry is held until the round is over.
            let (ended, permit) = match self.enter(&mut round).await {
                Ok(turn) => (self.round(&mut round, envelope).await, turn),
                Err(ended) => (ended, None),
            };
            match ended {
                Ended::Accepted => {
                    orderers.gate.open();
                    return Ok(());
                }
                Ended::Refused(status) => {
                    drop(permit);
                    // A client that is told of a refusal sends a new transaction. A slower orderer may
                    // have a newer config, and order this one as well.
                    let accepted = timeout_at(deadline, round.is_accepted_late()).await;
                    return if accepted.unwrap_or(false) { Ok(()) } else { Err(status) };
                }
                Ended::Failed if Instant::now() < deadline && round.race.again() => {
                    orderers.gate.shut();
                }
                Ended::Failed => {
                    let message = "no orderers could successfully process transaction";
                    let details: Vec<_> = round.failed.into_values().collect();
                    return Err(with_details(Code::Unavailable, message, &details));
                }
            }
        }
    }

    /// Waits for the gate, and meanwhile for attempts of the round before.
    async fn enter<'a>(&self, round: &mut Round<'a>) -> Result<Option<SemaphorePermit<'a>>, Ended> {
        let gate = &round.orderers.gate;
        let mut pass = pin!(timeout_at(round.deadline, gate.pass()));
        loop {
            tokio::select! {
                biased;
                Some((index, attempt)) = round.attempts.next() => {
                    if let Some(ended) = self.note(round, index, attempt) {
                        return Err(ended);
                    }
                }
                pass = &mut pass => return pass.map_err(|_| Ended::Failed),
            }
        }
    }

    /// The orderers by health, then from the preferred one on.
    fn order(&self, orderers: &Orderers) -> Vec<usize> {
        let now = Instant::now();
        let mut order = orderers.by_preference();
        order.sort_by_key(|index| self.orderer_health.standing(orderers.address(*index), now));
        order
    }

    /// Calls orderers until one accepts the transaction or none is left.
    async fn round<'a>(&'a self, round: &mut Round<'a>, envelope: &'a Envelope) -> Ended {
        loop {
            let now = Instant::now();
            let wait = match round.race.step(now) {
                Step::Over => return Ended::Failed,
                Step::Ask(next) => {
                    self.ask(round, next, envelope);
                    continue;
                }
                Step::Hedge { late, next } => {
                    match self.orderer_health.may_hedge(round.orderers.address(late), now) {
                        true => self.ask(round, next, envelope),
                        false => round.race.postponed(now),
                    }
                    continue;
                }
                Step::Wait(until) => until,
            };
            tokio::select! {
                Some((index, attempt)) = round.attempts.next() => {
                    if let Some(ended) = self.note(round, index, attempt) {
                        return ended;
                    }
                }
                () = deadline::reached(wait) => {}
            }
        }
    }

    fn ask<'a>(&'a self, round: &mut Round<'a>, index: usize, envelope: &'a Envelope) {
        let Some(orderer) = round.orderers.list.get(index) else {
            return round.race.failed(index, false);
        };
        let now = Instant::now();
        let delay = self.orderer_health.delay(&orderer.endpoint.address, now);
        let transfer = Duration::from_millis((envelope.payload.len() / BYTES_PER_MS) as u64);
        // Another orderer needs as long again.
        let transfer = transfer.min(round.deadline.saturating_duration_since(now) / 2);
        round.race.asked(index, now, delay + transfer);
        let attempt = async move { (index, self.attempt(orderer, envelope).await) };
        round.attempts.push(Box::pin(attempt));
    }

    /// Records the result of an attempt, and ends the round if it decides.
    fn note(&self, round: &mut Round<'_>, index: usize, attempt: Attempt) -> Option<Ended> {
        match attempt {
            Attempt::Accepted => {
                for slower in round.race.overtaken_by(index) {
                    self.orderer_health.overtaken(round.orderers.address(slower));
                }
                // An answer that was on its way must not undo a new choice.
                if index != round.preferred {
                    round.orderers.prefer(index);
                }
                Some(Ended::Accepted)
            }
            Attempt::Refused(status) => Some(Ended::Refused(status)),
            Attempt::Failed { detail, transient } => {
                round.race.failed(index, transient);
                round.failed.insert(index, detail);
                None
            }
        }
    }

    /// Sends a transaction to all consenters: as any of them may be faulty, a quorum has to accept it.
    async fn submit_to_all(&self, orderers: &Orderers, envelope: &Envelope) -> Result<(), Status> {
        let quorum = orderers.quorum;
        let mut attempts: FuturesUnordered<_> = (orderers.list.iter())
            .filter(|orderer| orderer.votes > 0)
            .map(|one| async move { (one.votes, self.attempt_bft(one, envelope).await) })
            .collect();
        let mut open: u64 = orderers.list.iter().map(|one| one.votes).sum();
        let mut accepted = 0;
        let mut details = Vec::new();
        let answers = async {
            while let Some((votes, answer)) = attempts.next().await {
                open -= votes;
                match answer {
                    Ok(()) => accepted += votes,
                    Err(detail) => details.push(detail),
                }
                if accepted >= quorum || accepted + open < quorum {
                    break;
                }
            }
        };
        let _ = timeout(self.options.broadcast_timeout, answers).await;
        if accepted >= quorum {
            // Copies that are queued for the others are sent all the same.
            return Ok(());
        }
        let message = "insufficient number of orderers could successfully process transaction to satisfy quorum requirement";
        Err(with_details(Code::Unavailable, message, &details))
    }

    async fn attempt_bft(&self, orderer: &Orderer, envelope: &Envelope) -> Result<(), ErrorDetail> {
        match self.broadcasters.send(&orderer.endpoint, envelope.clone()).await {
            Ok(answer) if is_success(&answer) || cause(&answer) == Cause::AlreadySubmitted => {
                Ok(())
            }
            Ok(answer) => Err(orderer.detail(unsuccessful(&answer))),
            Err(error) => Err(orderer.detail(error.to_string())),
        }
    }

    async fn attempt(&self, orderer: &Orderer, envelope: &Envelope) -> Attempt {
        let answer = match self.broadcasters.send(&orderer.endpoint, envelope.clone()).await {
            Ok(answer) => answer,
            Err(error) => {
                tracing::warn!(orderer = %orderer.endpoint.address, %error, "an orderer did not answer");
                return Attempt::Failed {
                    detail: orderer.detail(error.to_string()),
                    transient: false,
                };
            }
        };
        if is_success(&answer) {
            return Attempt::Accepted;
        }
        let text = unsuccessful(&answer);
        tracing::debug!(orderer = %orderer.endpoint.address, reason = %text, "an orderer refused");
        // An orderer that lacks the channel at present is at fault, not the transaction.
        let missing = answer.status == i32::from(common::Status::NotFound)
            || cause(&answer) == Cause::UnknownChannel;
        if (400..500).contains(&answer.status) && !missing {
            return Attempt::Refused(Status::aborted(text));
        }
        let transient = answer.status == i32::from(common::Status::ServiceUnavailable);
        Attempt::Failed { detail: orderer.detail(text), transient }
    }
}

fn cause(answer: &BroadcastResponse) -> Cause {
    Cause::read(answer.cause, &answer.info, Cause::Unavailable)
}

fn is_success(answer: &BroadcastResponse) -> bool {
    answer.status == i32::from(common::Status::Success)
}

fn unsuccessful(answer: &BroadcastResponse) -> String {
    let status = common::Status::try_from(answer.status);
    let status = status.map_or_else(|_| answer.status.to_string(), |s| s.as_str_name().to_owned());
    format!("received unsuccessful response from orderer: status={status}, info={}", answer.info)
}
