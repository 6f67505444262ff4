//! The tasks of a channel's actor on the orderer's runtime: blocks from other orderers, probes, hashes
//! and forwarded envelopes. Their results are inputs for the core.

use std::sync::Arc;

use bytes::Bytes;
use futures::StreamExt as _;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use tokio::task::JoinHandle;
use tokio::time::timeout;
use weft_config::Bundle;
use weft_crypto::Suite;
use weft_engine::Puzzle;
use weft_ordering::chain::{Answer, ChainError, Input, PeerAnswers, Ticket, carry};
use weft_ordering::pull::{Ahead, ChainEnd, Fork, Pulled};
use weft_protos::common::Status;
use weft_types::{BlockNumber, ChannelId};

use super::miner::Miner;
use crate::context::Context;
use crate::links::Submitted;
use crate::peers;
use crate::replication::{self, Puller};

/// The running tasks.
pub(super) struct Tasks {
    context: Arc<Context>,
    channel: ChannelId,
    puller: Option<(Ticket, Puller)>,
    eviction_check: Option<JoinHandle<Option<Ahead>>>,
    probe: Option<JoinHandle<bool>>,
    questions: FuturesUnordered<JoinHandle<PeerAnswers>>,
    miner: Option<Miner>,
    hashes: FuturesUnordered<JoinHandle<Input>>,
    forwards: FuturesUnordered<BoxFuture<'static, (Ticket, Answer)>>,
}

impl Tasks {
    pub fn new(context: Arc<Context>, channel: ChannelId) -> Self {
        let forwards = FuturesUnordered::new();
        Self {
            context,
            channel,
            puller: None,
            eviction_check: None,
            probe: None,
            questions: FuturesUnordered::new(),
            miner: None,
            hashes: FuturesUnordered::new(),
            forwards,
        }
    }

    /// The next result.
    pub async fn next(&mut self) -> Input {
        let Self { puller, eviction_check, probe, questions, miner, hashes, forwards, .. } = self;
        tokio::select! {
            biased;
            Some(input) = Miner::next(miner) => input,
            // A hash fails only when the runtime ends.
            Some(Ok(input)) = hashes.next() => input,
            input = pulled(puller) => input,
            newest = finished(eviction_check) => Input::EvictionChecked(newest.flatten()),
            ahead = finished(probe) => Input::Probed { ahead: ahead.unwrap_or_default() },
            Some(Ok(answers)) = questions.next() => Input::PeersAnswered(answers),
            Some((ticket, answer)) = forwards.next() => Input::Answered(ticket, answer),
        }
    }

    /// The next fetched block, if there is one already.
    pub fn next_block(&mut self) -> Option<Input> {
        let (ticket, puller) = self.puller.as_mut()?;
        puller.try_next().map(|next| input_of(*ticket, next))
    }

    /// Fetches blocks, instead of any earlier request.
    pub fn pull(
        &mut self,
        ticket: Ticket,
        from: ChainEnd,
        until: Option<BlockNumber>,
        trusted: &Bundle,
    ) {
        let (context, channel) = (self.context.clone(), self.channel.clone());
        self.puller = Some((ticket, Puller::start(context, channel, from, until, trusted.clone())));
    }

    /// Sets the miner's puzzle; the first one starts it.
    pub fn mine(&mut self, puzzle: Option<Puzzle>) -> Result<(), ChainError> {
        let started =
            self.miner.take().map_or_else(|| Miner::start(&self.context, &self.channel), Ok);
        self.miner.insert(started?).set(puzzle);
        Ok(())
    }

    pub fn hash(&mut self, ticket: Ticket, suite: Suite, envelopes: Vec<Bytes>) {
        let hash = move || carry::hash(ticket, suite, &envelopes);
        self.hashes.push(self.context.runtime.spawn_blocking(hash));
    }

    pub fn stop_pulling(&mut self) {
        self.puller = None;
    }

    pub fn check_eviction(&mut self, from: ChainEnd, trusted: &Bundle) {
        let (context, channel) = (self.context.clone(), self.channel.clone());
        let check = replication::look_ahead(context, channel, from, trusted.clone());
        self.eviction_check = Some(self.context.runtime.spawn(check));
    }

    pub fn probe(&mut self, from: ChainEnd, trusted: &Bundle) {
        let (context, channel) = (self.context.clone(), self.channel.clone());
        let probe = replication::is_behind(context, channel, from, trusted.clone());
        self.probe = Some(self.context.runtime.spawn(probe));
    }

    pub fn ask_peers(
        &mut self,
        bundle: Arc<Bundle>,
        addresses: Vec<weft_config::PeerAddress>,
        number: BlockNumber,
    ) {
        let asking = peers::ask(self.context.clone(), bundle, addresses, number);
        self.questions.push(self.context.runtime.spawn(asking));
    }

    /// Awaits the answer to a forwarded envelope.
    pub fn await_answer(&mut self, ticket: Ticket, answer: Submitted) {
        let limit = self.context.settings.cluster.rpc_timeout;
        self.forwards.push(Box::pin(async move {
            let answer = timeout(limit, answer).await.ok().and_then(Result::ok);
            (ticket, answer.map_or(Answer::Unknown, |answer| answer_of(answer.status)))
        }));
    }
}

/// A leader's status as the answer to an envelope that was already accepted.
fn answer_of(status: i32) -> Answer {
    match Status::try_from(status) {
        Ok(Status::Success) => Answer::Taken,
        Ok(Status::ServiceUnavailable) => Answer::NotNow,
        Ok(_) => Answer::Refused,
        Err(_) => Answer::Unknown,
    }
}

async fn pulled(puller: &mut Option<(Ticket, Puller)>) -> Input {
    let Some((ticket, puller)) = puller else { return std::future::pending().await };
    puller.next().await.map_or(Input::PullEnded(*ticket), |next| input_of(*ticket, next))
}

fn input_of(ticket: Ticket, next: Result<Pulled, Fork>) -> Input {
    next.map_or_else(|fork| Input::PullForked(ticket, fork), |block| Input::Pulled(ticket, block))
}

/// The result of a task, which is removed then.
async fn finished<T>(task: &mut Option<JoinHandle<T>>) -> Option<T> {
    let Some(running) = task else { return std::future::pending().await };
    let value = running.await.ok();
    *task = None;
    value
}
