//! The runner of a channel's core, on a thread of its own: it passes inputs and the time to the
//! core, and executes the effects with the channel's store, links and tasks.

use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::Ordering;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use bytes::Bytes;
use rayon::prelude::*;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep_until};
use tracing::{debug, error, warn};
use weft_engine::{Lane, Millis, NodeId, Role};
use weft_ordering::chain::ChainError;
use weft_ordering::chain::carry;
use weft_ordering::chain::{Answer, Check, Core, Effect, Input, Now, Submit, Ticket, View};
use weft_ordering::consenters::ClusterView;
use weft_ordering::msgprocessor::{self, Processor, Rejection};
use weft_ordering::outcome::{Loss, Outcome};
use weft_protos::orderer::SubmitRequest;
use weft_rpc::clock;

use super::partition::Partition;
use super::published::{Cluster, Published};
use super::queue::{Inbox, Queued, Received};
use super::tasks::Tasks;
use super::writer::{Writer, is_small};
use crate::budgets::LogPart;
use crate::context::nonce;
use crate::links::{LinkOptions, Links};

/// Messages, envelopes and records to process before the core's effects.
const MESSAGE_BURST: usize = 512;
const SUBMIT_BURST: usize = 2048;
const RECORD_BURST: usize = 16;
/// Rounds of effects before the actor checks its other queues again.
const ROUNDS: usize = 32;

/// The clocks of the node.
#[derive(Clone, Copy)]
pub(super) struct Clock(Instant);

impl Clock {
    /// All channels have one origin, so that their engines can choose the same moments.
    pub fn start() -> Self {
        static ORIGIN: LazyLock<Instant> = LazyLock::new(Instant::now);
        Self(*ORIGIN)
    }

    pub fn now(self) -> Now {
        let at = u64::try_from(self.0.elapsed().as_millis()).unwrap_or(u64::MAX);
        Now { at: Millis(at), wall: clock::now() }
    }

    fn instant(self, at: Millis) -> Instant {
        self.0 + Duration::from_millis(at.0)
    }
}

/// Everybody who waits for the actor.
#[derive(Default)]
struct Waiters {
    outcomes: BTreeMap<Ticket, oneshot::Sender<Outcome>>,
    tickets: Ticket,
    stops: Vec<oneshot::Sender<()>>,
}

impl Waiters {
    fn add(&mut self, waiter: oneshot::Sender<Outcome>) -> Ticket {
        self.tickets += 1;
        self.outcomes.insert(self.tickets, waiter);
        self.tickets
    }

    fn reply(&mut self, ticket: Ticket, outcome: Outcome) {
        let waiter = self.outcomes.remove(&ticket);
        let _ = waiter.map(|waiter| waiter.send(outcome));
    }
}

/// The runner of a channel's core, which orders all writes to its store.
pub(super) struct Actor {
    channel: Arc<Published>,
    core: Core,
    clock: Clock,
    inbox: Inbox,
    /// Answers to effects, processed before other inputs.
    answers: VecDeque<Input>,
    tasks: Tasks,
    writer: Writer,
    partition: Partition,
    waiters: Waiters,
    links: LinkOptions,
    log_part: LogPart,
    /// The height and the state that were published last.
    shown: Option<(u64, View)>,
}

/// What woke the actor.
enum Woken {
    Stop(Option<oneshot::Sender<()>>),
    Input(Input),
    Submit(Queued),
    Written(Result<(), ChainError>),
}

impl Actor {
    /// `unreachable` receives nodes that the links cannot reach.
    pub(super) fn new(
        channel: Arc<Published>,
        core: Core,
        clock: Clock,
        inbox: Inbox,
        unreachable: mpsc::Sender<NodeId>,
    ) -> Self {
        Self {
            tasks: Tasks::new(channel.context.clone(), channel.id.clone()),
            writer: Writer::new(channel.clone()),
            partition: Partition::new(channel.clone()),
            links: LinkOptions::new(&channel.context, channel.silent.clone(), unreachable),
            log_part: channel.context.budgets.log_part(),
            channel,
            core: core.on(all_cores),
            clock,
            inbox,
            answers: VecDeque::new(),
            waiters: Waiters::default(),
            shown: None,
        }
    }

    /// Runs until the channel is stopped or fails.
    pub(super) async fn run(mut self) {
        let served = self.serve().await;
        let written = self.writer.finish().await;
        let failure = served.and(written).err();
        self.abandon();
        let may_write = !failure.as_ref().is_some_and(ChainError::is_newer_format);
        if may_write && let Err(error) = self.channel.store.flush() {
            error!(channel = %self.channel.id, %error, "failed to flush the channel's store");
        }
        self.channel.stopped(failure.as_ref());
        self.channel.close();
        match failure {
            Some(error) => error!(channel = %self.channel.id, %error, "stopped the channel"),
            None => debug!(channel = %self.channel.id, "stopped the channel"),
        }
        for done in self.waiters.stops {
            let _ = done.send(());
        }
    }

    /// Counts accepted envelopes that are not ordered.
    fn abandon(&mut self) {
        self.inbox.commands.close();
        let mut gone = self.core.abandon();
        for queue in [&mut self.inbox.submits, &mut self.inbox.urgent] {
            queue.close();
            while let Ok(queued) = queue.try_recv() {
                gone += usize::from(queued.reply.is_none());
            }
        }
        if gone > 0 {
            self.count_dropped(Loss::Stopped, gone);
        }
    }

    async fn serve(&mut self) -> Result<(), ChainError> {
        loop {
            let more = self.work().await?;
            if self.core.is_done(!self.inbox.submits.is_empty() || !self.inbox.urgent.is_empty()) {
                return Ok(());
            }
            match self.wait(more).await {
                Woken::Stop(Some(done)) => {
                    self.waiters.stops.push(done);
                    self.give(Input::Stop)?;
                }
                Woken::Stop(None) => return Ok(()),
                Woken::Input(input) => self.give(input)?,
                Woken::Submit(queued) => self.give_submit(queued)?,
                Woken::Written(written) => written?,
            }
        }
    }

    /// Waits for the next event; with `more` work to do, only for one that is already there.
    async fn wait(&mut self, more: bool) -> Woken {
        let deadline = match more {
            true => Some(Instant::now()),
            false => self.core.wakeup().map(|at| self.clock.instant(at)),
        };
        let takes = self.core.takes_submits();
        let takes_urgent = self.core.takes_urgent();
        let Self { inbox, tasks, writer, partition, waiters, .. } = self;
        tokio::select! {
            biased;
            stop = inbox.stops.recv() => Woken::Stop(stop),
            written = writer.finish(), if writer.is_lagging() => Woken::Written(written),
            Some(Received { from, message, .. }) = inbox.messages.recv() => {
                Woken::Input(Input::Message { from, message })
            }
            Some(node) = inbox.unreachable.recv() => Woken::Input(Input::Unreachable(node)),
            Some(pause_ms) = inbox.reports.recv() => Woken::Input(Input::Report { pause_ms }),
            Some((command, reply)) = inbox.commands.recv() => {
                Woken::Input(Input::Command(waiters.add(reply), command))
            }
            input = tasks.next() => Woken::Input(input),
            input = partition.next() => Woken::Input(input),
            Some(submit) = inbox.urgent.recv(), if takes_urgent => Woken::Submit(submit),
            Some(submit) = inbox.submits.recv(), if takes => Woken::Submit(submit),
            () = until(deadline) => Woken::Input(Input::Time),
        }
    }

    fn give(&mut self, input: Input) -> Result<(), ChainError> {
        self.core.take(self.clock.now(), input)
    }

    fn give_submit(&mut self, queued: Queued) -> Result<(), ChainError> {
        let Queued { envelope, config, sequence, reply, .. } = queued;
        let reply = reply.map(|waiter| self.waiters.add(waiter));
        let submit = Submit { envelope, config, sequence, reply };
        self.give(Input::Submit(submit))
    }

    /// Processes inputs and executes effects. Whether there is more to do at once.
    async fn work(&mut self) -> Result<bool, ChainError> {
        self.core.limit_log(self.log_part.bytes());
        self.core.set_round_trip(self.channel.round_trip_ms.load(Ordering::Relaxed));
        while let Some(block) = self.tasks.next_block() {
            self.give(block)?;
        }
        let mut more = true;
        for _ in 0..ROUNDS {
            // The effects of a round may wait for the disk. The others are not silent meanwhile.
            self.take_messages()?;
            self.take_records()?;
            while let Some(answer) = self.answers.pop_front() {
                self.give(answer)?;
            }
            self.take_submits()?;
            let effects = self.core.drain(self.clock.now())?;
            if effects.is_empty() {
                more = false;
                break;
            }
            self.execute(effects).await?;
        }
        self.publish();
        Ok(more)
    }

    fn take_messages(&mut self) -> Result<(), ChainError> {
        for _ in 0..MESSAGE_BURST {
            let Ok(Received { from, message, .. }) = self.inbox.messages.try_recv() else { break };
            self.give(Input::Message { from, message })?;
        }
        Ok(())
    }

    fn take_records(&mut self) -> Result<(), ChainError> {
        for _ in 0..RECORD_BURST {
            let Some(input) = self.partition.try_next() else { break };
            self.give(input)?;
        }
        Ok(())
    }

    fn take_submits(&mut self) -> Result<(), ChainError> {
        if self.core.takes_urgent()
            && let Ok(queued) = self.inbox.urgent.try_recv()
        {
            self.give_submit(queued)?;
        }
        for _ in 0..SUBMIT_BURST {
            if !self.core.takes_submits() {
                break;
            }
            let Ok(queued) = self.inbox.submits.try_recv() else { break };
            self.give_submit(queued)?;
        }
        Ok(())
    }

    /// Executes effects in order. Readers learn of a config block once its configuration is in force.
    async fn execute(&mut self, effects: Vec<Effect>) -> Result<(), ChainError> {
        for effect in effects {
            if !matches!(effect, Effect::Adopt(_)) {
                self.channel.set_height();
            }
            if let Some(effect) = self.writer.execute(effect).await? {
                self.execute_elsewhere(effect)?;
            }
        }
        self.channel.set_height();
        Ok(())
    }

    fn execute_elsewhere(&mut self, effect: Effect) -> Result<(), ChainError> {
        match effect {
            Effect::Send { to, lane, message } => self.send(to, lane, message),
            Effect::Forward { ticket, to, envelope, sequence } => {
                self.forward(ticket, to, envelope, sequence);
            }
            Effect::Reply(ticket, outcome) => self.waiters.reply(ticket, outcome),
            Effect::Dropped(loss, count) => self.count_dropped(loss, count),
            Effect::Reprocess(submit) => {
                let result = self.reprocess(&submit.envelope);
                self.answers.push_back(Input::Reprocessed(submit, result));
            }
            Effect::Hash { ticket, suite, envelopes } if is_small(&envelopes) => {
                self.answers.push_back(carry::hash(ticket, suite, &envelopes));
            }
            Effect::Hash { ticket, suite, envelopes } => self.tasks.hash(ticket, suite, envelopes),
            Effect::Sign { ticket, node, statement } => {
                let signer = self.channel.context.identity.current();
                let signature = carry::sign(&statement, node, &*signer, nonce())?;
                self.answers.push_back(Input::Signed(ticket, signature));
            }
            Effect::Partition(request) => self.partition.execute(request),
            Effect::Adopt(bundle) => {
                self.answers.extend(self.partition.adopt(&bundle));
                self.channel.adopt(bundle);
            }
            Effect::Link(view) => self.update_links(view),
            Effect::LeaderChanged => {
                let labels = [self.channel.id.as_str()];
                self.channel.context.metrics.leader_changes.with_label_values(&labels).inc();
            }
            Effect::Mine(puzzle) => self.tasks.mine(puzzle)?,
            Effect::Load => self.load()?,
            Effect::AskPeers { peers, number } => {
                self.tasks.ask_peers(self.channel.bundle(), peers, number);
            }
            Effect::Probe { from, trusted } => self.tasks.probe(from, &trusted),
            Effect::Pull { ticket, from, until, trusted } => {
                self.tasks.pull(ticket, from, until, &trusted);
            }
            Effect::StopPulling => self.tasks.stop_pulling(),
            Effect::CheckEviction { from, trusted } => self.tasks.check_eviction(from, &trusted),
            // Already executed on the store.
            Effect::Persist { .. }
            | Effect::Append { .. }
            | Effect::Copy(_)
            | Effect::Convict(_)
            | Effect::DeleteLog
            | Effect::Peers(_)
            | Effect::OffersFrom(_)
            | Effect::Suspend(_)
            | Effect::Resume(_)
            | Effect::JoinBlock(_) => {}
        }
        Ok(())
    }

    fn count_dropped(&self, loss: Loss, count: usize) {
        let labels = [self.channel.id.as_str(), loss.as_str()];
        self.channel.context.metrics.dropped.with_label_values(&labels).inc_by(count as u64);
    }

    fn load(&mut self) -> Result<(), ChainError> {
        let identity = self.channel.context.node_identity();
        let seed = weft_crypto::random_bytes().map_or(self.clock.now().at.0, u64::from_le_bytes);
        self.answers.push_back(Input::Loaded(carry::load(&self.channel.store, identity, seed)?));
        Ok(())
    }

    /// Applies the config update in this envelope again, under the present configuration. Returns
    /// the new CONFIG envelope with the sequence of that configuration.
    fn reprocess(&self, envelope: &Bytes) -> Result<(Bytes, u64), Outcome> {
        let bundle = self.channel.bundle();
        let signer = self.channel.context.identity.current();
        let configured = msgprocessor::parse(envelope).and_then(|parsed| {
            let nonce = nonce().map_err(Rejection::Sign)?;
            Processor::new(&bundle, clock::now())
                .recovering(&self.channel.context.settings.recovery)
                .reprocess_config(&parsed, &*signer, nonce)
        });
        let refused = |rejection: Rejection| (rejection.status(), rejection.to_string());
        let configured = configured.map_err(refused)?;
        Ok((msgprocessor::encode(&configured.envelope), bundle.sequence()))
    }

    fn send(&mut self, to: NodeId, lane: Lane, message: Bytes) {
        if !self.channel.cluster.load().links.send(to, lane, message) {
            self.channel.context.metrics.messages_dropped.inc();
            self.answers.push_back(Input::Unreachable(to));
        }
    }

    fn forward(&mut self, ticket: Ticket, to: NodeId, envelope: Bytes, sequence: u64) {
        let request = SubmitRequest {
            channel: self.channel.id.as_str().to_owned(),
            last_validation_seq: sequence,
            payload: weft_protos::ext::decode("envelope", envelope).ok(),
        };
        match self.channel.cluster.load().links.submit(to, request) {
            Some(answer) => self.tasks.await_answer(ticket, answer),
            None => self.answers.push_back(Input::Answered(ticket, Answer::NotNow)),
        }
    }

    fn update_links(&self, view: Option<(NodeId, Box<ClusterView>)>) {
        let cluster = view.map_or_else(Cluster::default, |(node, view)| {
            let before = self.channel.cluster.load();
            let links = Links::new(&self.channel.id, node, &view, &before.links, &self.links);
            Cluster { view: *view, links }
        });
        self.channel.cluster.store(Arc::new(cluster));
    }

    /// Publishes the core's state.
    fn publish(&mut self) {
        let present = (self.channel.store.height(), self.core.view());
        if self.shown.as_ref() == Some(&present) {
            return;
        }
        let (_, view) = self.shown.insert(present);
        let Published { id, context, store, status, .. } = &*self.channel;
        context.metrics.show_engine(id.as_str(), store.height(), view.engine.as_ref());
        if let Some(mining) = &view.mining {
            context.metrics.mining.show(id.as_str(), mining);
        }
        let liars = i64::try_from(view.status.equivocations.len()).unwrap_or(i64::MAX);
        context.metrics.equivocations.with_label_values(&[id.as_str()]).set(liars);
        self.links.set_active(view.engine.as_ref().map_or(Vec::new(), active_nodes));
        if view.status.trouble.is_some() && view.status.trouble != status.borrow().trouble {
            warn!(channel = %id, reason = view.status.trouble, "orders nothing");
        }
        if *status.borrow() != view.status {
            status.send_replace(view.status.clone());
        }
        self.channel.set_available(view.available);
    }
}

/// Checks envelopes on all cores, if they are enough to be worth waking a thread.
fn all_cores(envelopes: &[Bytes], check: Check<'_>) -> Option<(usize, Rejection)> {
    const SHARE: usize = 16;
    let numbered = envelopes.par_iter().enumerate().with_min_len(SHARE);
    numbered.find_map_first(|(index, envelope)| Some((index, check(envelope).err()?)))
}

/// The nodes that a leader hears; none for other nodes.
fn active_nodes(engine: &weft_engine::Status) -> Vec<NodeId> {
    let others = engine.followers.iter().filter(|(_, follower)| follower.active);
    let own = (engine.role == Role::Leader).then_some(engine.node);
    others.map(|(id, _)| *id).chain(own).collect()
}

async fn until(deadline: Option<Instant>) {
    match deadline {
        Some(deadline) => sleep_until(deadline).await,
        None => std::future::pending().await,
    }
}
