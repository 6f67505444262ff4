//! The task that keeps a channel supplied with blocks.

use std::future::pending;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use futures::StreamExt;
use prost::Message as _;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore, mpsc, watch};
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;
use weft_base::memory::PROCESS;
use weft_base::shares::{Share, Shares};
use weft_base::{Backoff, report};
use weft_protos::common::Block;
use weft_protos::orderer::seek_info::SeekErrorResponse;
use weft_rpc::connect::Inflow;
use weft_types::seek::{Position, Seek};
use weft_types::{BlockNumber, ChannelId};
use weft_validation::{BlockRefused, ConfigVerdict, Progress, VerifiedBlock};

use super::endpoints::{Endpoints, Next, Severity};
use super::forks::ForkWatch;
use super::relation::RelationWatch;
use super::source::{BlockSource, BlockStream, Followed, ServerEndpoint, SourceError};
use super::steering::Steering;
use super::successor::{Candidates, Successor};
use super::witness::Witness;
use crate::channel::Channel;
use crate::commit::Received;
use crate::metrics::{CommitMetrics, field};

/// Failures in a row that are logged as warnings; later ones are for debugging only.
const LOUD_FAILURES: u32 = 3;
/// An endpoint is compared with others once it has been silent for this time.
const IDLE: Duration = Duration::from_millis(100);
/// The longest that an endpoint may be behind others, unless the setting is longer.
const MAX_PATIENCE: Duration = Duration::from_secs(30);

/// The blocks of all channels that are received and not yet written, as a part of the peer's memory.
static BUFFERED: LazyLock<Shares<ChannelId>> = LazyLock::new(|| Shares::sized(PROCESS.part(3)));

/// Receives one channel's blocks, verifies them and queues them for commit.
pub(crate) struct BlockReceiver {
    channel: Arc<Channel>,
    settings: weft_settings::DeliverClient,
    source: Arc<dyn BlockSource>,
    metrics: Option<CommitMetrics>,
    queue: mpsc::Sender<Received>,
    budget: Arc<Semaphore>,
    budget_kib: u32,
    endpoints: Endpoints,
    followed: Followed,
    /// Whether the one endpoint is a peer.
    follows_peer: bool,
    witness: Witness,
    steering: Steering,
    /// The endpoint to use next, because it is better than the last one.
    successor: Option<Successor>,
    /// The address of the last stream that was opened, for the [`ForkWatch`].
    opened: watch::Sender<String>,
    /// Endpoints left in a row because they were silent.
    stalls: u32,
    progress: Progress,
}

/// The parts of a receiver.
pub(crate) struct ReceiverParts {
    pub(crate) channel: Arc<Channel>,
    pub(crate) settings: weft_settings::DeliverClient,
    pub(crate) source: Arc<dyn BlockSource>,
    pub(crate) metrics: Option<CommitMetrics>,
    pub(crate) queue: mpsc::Sender<Received>,
    pub(crate) progress: Progress,
}

/// The reason for which an endpoint is left.
#[derive(Debug, thiserror::Error)]
enum Leave {
    #[error(transparent)]
    Source(SourceError),
    #[error(transparent)]
    Refused(BlockRefused),
    #[error("failed to verify a block: the task broke off")]
    Broken(#[source] tokio::task::JoinError),
    #[error("the orderer has sent nothing for {} ms and {ahead} is ahead", stalled.as_millis())]
    Stalled { stalled: Duration, ahead: String },
    #[error("the orderer has other CAs in the channel's configuration")]
    OtherCas,
    /// No failure: the channel follows another peer now, or none, or has further or better orderers.
    #[error("the source of blocks has changed")]
    Rerouted,
    /// The pipeline has stopped.
    #[error("the channel takes no more blocks")]
    Closed,
}

impl Leave {
    fn severity(&self) -> Severity {
        match self {
            Self::Refused(_) => Severity::Distrust,
            _ => Severity::Transient,
        }
    }

    /// The label of the metric.
    fn reason(&self) -> &'static str {
        match self {
            Self::Source(SourceError::Connect(_)) => "connect",
            Self::Source(_) => "stream",
            Self::Refused(_) => "refused_block",
            Self::Broken(_) => "internal",
            Self::Stalled { .. } => "stalled",
            Self::OtherCas | Self::Rerouted => "removed",
            Self::Closed => "closed",
        }
    }
}

impl BlockReceiver {
    pub(crate) fn new(parts: ReceiverParts) -> Self {
        let ReceiverParts { channel, settings, source, metrics, queue, progress } = parts;
        // Without randomness every peer begins with the same endpoint, which works as well.
        let seed = weft_crypto::random_bytes().map_or(0, u64::from_le_bytes);
        let endpoints = Endpoints::new(settings.min_backoff, settings.max_backoff, seed);
        let followed = source.followed(channel.id());
        let budget_kib = kib(settings.buffer_bytes);
        let budget = Arc::new(Semaphore::new(budget_kib as usize));
        Self {
            channel,
            settings,
            source,
            metrics,
            queue,
            budget,
            budget_kib,
            endpoints,
            followed,
            follows_peer: false,
            witness: Witness::default(),
            steering: Steering::new(Instant::now()),
            successor: None,
            opened: watch::Sender::new(String::new()),
            stalls: 0,
            progress,
        }
    }

    /// Receives blocks until the token is cancelled or the pipeline stops.
    pub(crate) async fn run(mut self, shutdown: CancellationToken) {
        let forks = ForkWatch {
            channel: Arc::clone(&self.channel),
            source: Arc::clone(&self.source),
            metrics: self.metrics.clone(),
            recheck: self.settings.max_backoff,
        };
        let relation = RelationWatch {
            channel: Arc::clone(&self.channel),
            source: Arc::clone(&self.source),
            recheck: self.settings.max_backoff,
        };
        let opened = self.opened.subscribe();
        // A task of its own, so that it is not polled for every block.
        let watching = tokio::spawn(async move {
            let doubts = Notify::new();
            tokio::join!(forks.run(opened, &doubts), relation.run(&doubts));
        });
        tokio::select! {
            () = self.work() => {}
            () = shutdown.cancelled() => {}
        }
        watching.abort();
        // It has released the ledger only when it has ended.
        let _ = watching.await;
        self.channel.source().send_modify(|status| status.endpoint = None);
    }

    async fn work(&mut self) {
        loop {
            self.update_endpoints();
            self.successor.take_if(|successor| !self.endpoints.contains(&successor.endpoint));
            let better = self.successor.as_ref().map(|successor| successor.endpoint.clone());
            match better.map_or_else(|| self.endpoints.next(Instant::now()), Next::Ask) {
                Next::Ask(endpoint) => match self.follow(&endpoint).await {
                    Leave::Closed => return,
                    Leave::Rerouted => {
                        self.channel.source().send_modify(|status| status.endpoint = None)
                    }
                    leave => self.note_left(&endpoint, &leave),
                },
                Next::Wait(time) => drop(timeout(time, rerouted(self.followed.clone())).await),
                Next::None => {
                    tracing::warn!(
                        { field::CHANNEL } = %self.channel.id(),
                        "the channel's configuration names no orderer endpoint"
                    );
                    sleep(self.settings.max_backoff).await;
                }
            }
        }
    }

    fn update_endpoints(&mut self) {
        let followed = self.followed.borrow_and_update().clone();
        self.follows_peer = followed.is_some();
        match followed {
            Some(peer) => {
                self.witness = Witness::default();
                self.endpoints.update(vec![peer]);
            }
            None => self.endpoints.update(self.source.endpoints(self.progress.bundle())),
        }
    }

    /// The kind of the endpoints, for logs.
    fn kind(&self) -> &'static str {
        if self.follows_peer { "a peer" } else { "an orderer" }
    }

    fn note_left(&mut self, endpoint: &ServerEndpoint, leave: &Leave) {
        let error = report(leave);
        if matches!(leave, Leave::Stalled { .. }) {
            self.stalls = self.stalls.saturating_add(1);
        }
        let failures = self.channel.source().borrow().failures.saturating_add(1);
        let severity = leave.severity();
        if severity == Severity::Distrust {
            tracing::error!(
                { field::CHANNEL } = %self.channel.id(), { field::ORDERER } = endpoint.address,
                { field::BLOCK } = self.progress.next(), error, "left {}", self.kind()
            );
        } else if failures <= LOUD_FAILURES {
            tracing::warn!(
                { field::CHANNEL } = %self.channel.id(), { field::ORDERER } = endpoint.address,
                { field::BLOCK } = self.progress.next(), error, "left {}", self.kind()
            );
        } else {
            tracing::debug!(
                { field::CHANNEL } = %self.channel.id(), { field::ORDERER } = endpoint.address,
                { field::BLOCK } = self.progress.next(), error, "left {}", self.kind()
            );
        }
        if let Some(metrics) = &self.metrics {
            metrics.left(self.channel.id(), leave.reason());
        }
        self.channel.source().send_modify(|status| {
            status.endpoint = None;
            status.failures = failures;
            // One orderer can send a bad block, but it cannot give it a quorum's signatures.
            if matches!(leave, Leave::Refused(BlockRefused::Config { .. })) {
                status.refused_config = Some(error.clone());
            }
            status.last_error = Some(error);
        });
        self.endpoints.failed(&endpoint.address, severity, Instant::now());
    }

    /// A BFT orderer that has left a view alone knows no leader until the others leave it too, and
    /// still gets every block. A peer that replays an old config may know no other orderer.
    fn seek(&self, next: BlockNumber) -> Seek {
        let seek = Seek::from(Position::Block(next));
        let is_bft =
            self.progress.bundle().orderer().is_some_and(|it| it.consensus.bft().is_some());
        let all = self.source.endpoints(self.progress.bundle()).len();
        match is_bft && self.channel.source().borrow().failures as usize >= all {
            true => Seek { error_response: SeekErrorResponse::BestEffort, ..seek },
            false => seek,
        }
    }

    /// Receives blocks from one endpoint until it fails.
    async fn follow(&mut self, endpoint: &ServerEndpoint) -> Leave {
        let next = self.progress.next();
        let opened = match self.successor.take() {
            Some(successor) => Ok(successor.stream_from(next)),
            None => self.source.open(self.channel.id(), endpoint, self.seek(next)).await,
        };
        let mut stream = match opened {
            Ok(stream) => stream,
            Err(error) => return Leave::Source(error),
        };
        let address = endpoint.address.clone();
        self.opened.send_replace(address.clone());
        self.channel.source().send_modify(|status| status.endpoint = Some(address));
        tracing::info!(
            { field::CHANNEL } = %self.channel.id(), { field::ORDERER } = endpoint.address,
            { field::BLOCK } = self.progress.next(), "taking blocks from {}", self.kind()
        );
        let mut candidates = Candidates::default();
        loop {
            let received = tokio::select! {
                biased;
                successor = candidates.serving() => {
                    self.successor = Some(successor);
                    return Leave::Rerouted;
                }
                received = self.receive(&mut stream, endpoint) => received,
            };
            let block = match received {
                Ok(block) => block,
                Err(leave) => return leave,
            };
            let number = self.progress.next();
            let bytes = block.encoded_len();
            if let Err(leave) = self.take(block, endpoint).await {
                return leave;
            }
            // A removed orderer is kept until another one serves. In an old part of the chain, the
            // others may be gone by now, and a later config may name this one again.
            let others = match self.endpoints.contains(endpoint) {
                true => Vec::from_iter(self.better_than(endpoint, bytes)),
                false if candidates.is_empty() => self.endpoints.others(&endpoint.address),
                false => Vec::new(),
            };
            for other in others {
                let source = Arc::clone(&self.source);
                candidates.open(source, self.channel.id().clone(), other, number);
            }
        }
    }

    /// The endpoint to move to after a block of this size, if any.
    fn better_than(&mut self, present: &ServerEndpoint, bytes: usize) -> Option<ServerEndpoint> {
        if self.follows_peer {
            return None;
        }
        let now = Instant::now();
        let best = || self.source.best(self.channel.id());
        let wanted = self.steering.on_block(bytes, &present.address, now, best)?;
        self.endpoints.among(&wanted, now).filter(|better| better != present)
    }

    /// The next block; an error when the endpoint is silent although another one is ahead.
    async fn receive(
        &mut self,
        stream: &mut BlockStream,
        endpoint: &ServerEndpoint,
    ) -> Result<Block, Leave> {
        let followed = self.followed.clone();
        tokio::select! {
            biased;
            () = rerouted(followed) => Err(Leave::Rerouted),
            block = stream.blocks.next() => {
                block.unwrap_or(Err(SourceError::Ended)).map_err(Leave::Source)
            }
            leave = self.watch_for_stall(endpoint, &mut stream.inflow) => Err(leave),
        }
    }

    async fn watch_for_stall(&mut self, endpoint: &ServerEndpoint, inflow: &mut Inflow) -> Leave {
        if self.settings.stall_timeout.is_zero() {
            return pending().await;
        }
        let since = Instant::now();
        let limit = self.patience();
        sleep(IDLE.min(limit)).await;
        let ahead = self.witness.ahead(
            (&*self.source, self.channel.id()),
            &endpoint.address,
            &self.endpoints,
            &self.progress,
            self.settings.min_backoff,
        );
        let ahead = ahead.await;
        inflow.stalled(limit.saturating_sub(IDLE)).await;
        Leave::Stalled { stalled: since.elapsed(), ahead }
    }

    /// The time for which an endpoint may be behind others. All of them may be slow, so
    /// every stall gives the next endpoint more time.
    fn patience(&self) -> Duration {
        let limit = self.settings.stall_timeout;
        let longest = MAX_PATIENCE.max(limit);
        Backoff::new(limit, longest).delay(self.stalls)
    }

    /// Verifies a block and queues it.
    async fn take(&mut self, block: Block, endpoint: &ServerEndpoint) -> Result<(), Leave> {
        let share = self.share(&block).await?;
        let block = self.verify(block).await?;
        let changed = matches!(block.config, Some(ConfigVerdict::Next(_)));
        self.queue.send(Received { block, share }).await.map_err(|_| Leave::Closed)?;
        self.note_progress(&endpoint.address);
        if changed && !self.follows_peer {
            self.endpoints.update(self.source.endpoints(self.progress.bundle()));
            if !self.endpoints.contains(endpoint) && self.endpoints.lists(&endpoint.address) {
                return Err(Leave::OtherCas);
            }
        }
        Ok(())
    }

    /// A block's shares of its channel's receive buffer and, unless the operator has chosen the size of
    /// that, of the peer's.
    fn share(
        &self,
        block: &Block,
    ) -> impl Future<Output = Result<(OwnedSemaphorePermit, Option<Share<ChannelId>>), Leave>> + use<>
    {
        let bytes = block.encoded_len();
        let buffer = Arc::clone(&self.budget);
        let own_kib = kib(bytes).min(self.budget_kib);
        let rest_kib = self.budget_kib - own_kib;
        let default_bytes = weft_settings::DeliverClient::default().buffer_bytes;
        let is_chosen = self.settings.buffer_bytes != default_bytes;
        let channel = self.channel.id().clone();
        async move {
            let of_channel = Arc::clone(&buffer).acquire_many_owned(own_kib).await;
            let of_channel = of_channel.map_err(|_| Leave::Closed)?;
            let of_peer = match is_chosen {
                true => None,
                false => share_of_peer(&BUFFERED, &channel, bytes, &buffer, rest_kib).await,
            };
            Ok((of_channel, of_peer))
        }
    }

    async fn verify(&mut self, block: Block) -> Result<VerifiedBlock, Leave> {
        let mut progress = self.progress.clone();
        // Hashing and decoding a large block takes milliseconds.
        let verifying = tokio::task::spawn_blocking(move || {
            let verified = progress.advance(block);
            (progress, verified)
        });
        let (progress, verified) = verifying.await.map_err(Leave::Broken)?;
        let verified = verified.map_err(Leave::Refused)?;
        self.progress = progress;
        Ok(verified)
    }

    fn note_progress(&mut self, address: &str) {
        self.endpoints.succeeded(address);
        self.stalls = 0;
        if let Some(metrics) = &self.metrics {
            metrics.received(self.channel.id());
        }
        self.channel.source().send_if_modified(|status| {
            let failed = status.failures != 0;
            status.failures = 0;
            status.last_error = None;
            status.refused_config = None;
            failed
        });
    }
}

/// A block's share of the peer's `budget`; `None` if the rest of its channel's `buffer` is free first.
/// A channel with nothing to commit does not wait: one that catches up can keep the budget too full for
/// a large block for hours.
async fn share_of_peer(
    budget: &Shares<ChannelId>,
    channel: &ChannelId,
    bytes: usize,
    buffer: &Semaphore,
    rest_kib: u32,
) -> Option<Share<ChannelId>> {
    tokio::select! {
        biased;
        share = budget.take(channel, bytes) => Some(share),
        _ = buffer.acquire_many(rest_kib) => None,
    }
}

/// Resolves when the source has changed the endpoints since they were last read.
async fn rerouted(mut followed: Followed) {
    if followed.changed().await.is_err() {
        pending().await
    }
}

/// Size in KiB, at least one: the unit of the buffer's budget.
fn kib(bytes: usize) -> u32 {
    u32::try_from(bytes / 1024 + 1).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    #[test]
    fn a_block_waits_for_its_own_channel_but_not_for_another() {
        let [busy, quiet] = ["busy", "quiet"].map(|name| ChannelId::new(name).unwrap());
        let budget = Shares::new(100);
        let backlog = budget.try_take(&busy, 80).unwrap();
        let buffer = Semaphore::new(5);
        let earlier_block = buffer.try_acquire().unwrap();
        let mut waiting = Box::pin(share_of_peer(&budget, &quiet, 30, &buffer, 5));
        assert!(waiting.as_mut().now_or_never().is_none());
        drop(earlier_block);
        assert!(matches!(waiting.now_or_never(), Some(None)));

        drop(backlog);
        let counted = share_of_peer(&budget, &quiet, 30, &buffer, 5).now_or_never();
        assert_eq!(counted.flatten().map(|share| share.units()), Some(30));
    }
}
