//! `Broadcast` streams to orderers, kept open between transactions.
//!
//! Each orderer has a few lanes. A lane is one stream, on which transactions follow each other without
//! waiting for the answers, which arrive in the same order. An orderer ends the stream after a
//! transaction that it refuses and does not process those behind it; they are sent on a new stream.
//! When a stream breaks, the fate of its transactions is unknown. If the stream had brought answers
//! before (the orderer may have restarted), they are sent once more on a new one; otherwise the send
//! fails, and callers may try another orderer. A transaction that is ordered twice takes effect once.
//!
//! Answers and failures count for the [`super::health`] of the orderer, also when the caller has given
//! up.

use std::collections::{HashMap, VecDeque};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot};
use tokio::time::{Instant, timeout};
use tonic::Streaming;
use weft_committer::receive::ServerEndpoint;
use weft_protos::common::{self, Envelope};
use weft_protos::orderer::BroadcastResponse;
use weft_protos::orderer::atomic_broadcast_client::AtomicBroadcastClient;
use weft_rpc::connect::{ChannelPool, Endpoint};
use weft_rpc::outbox::gathered;

use super::deadline;
use super::error::describe;
use super::health::{HealthTable, PendingCall};

/// Streams to one orderer.
const LANES: usize = 4;
/// Unanswered transactions on a stream, at most. The lanes hold more than a gateway has calls by default,
/// so that a long round trip does not limit the rate.
const WINDOW: usize = 1024;
/// Transactions that wait for a stream, at most.
const QUEUE: usize = 128;
/// Transactions in a row that take one lane, and so share its frames and wake-ups.
const RUN: usize = 32;
/// Bytes of large transactions in the lanes of one orderer, at most, and as many again of small ones. In
/// BFT they stay there after a quorum has answered their callers, and so after the callers' budgets have
/// stopped counting them.
const LANE_BYTES: u32 = 16 << 20;
/// Transactions up to this size pass larger ones that wait.
const SMALL_BYTES: u32 = 32 << 10;
/// Orderers with streams, at most.
const MAX_ORDERERS: usize = 256;

/// An orderer did not answer a transaction. Another one may accept it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct BroadcastError(pub String);

/// The streams. Clones share everything.
#[derive(Clone)]
pub struct Broadcasters {
    orderers: Arc<Mutex<HashMap<String, Arc<Orderer>>>>,
    settings: LaneSettings,
}

#[derive(Clone)]
struct LaneSettings {
    pool: ChannelPool,
    tls: bool,
    timeout: Duration,
    max_message_bytes: usize,
    health: HealthTable,
}

struct Orderer {
    endpoint: ServerEndpoint,
    lanes: Vec<mpsc::Sender<Job>>,
    next: AtomicUsize,
    small_bytes: Arc<Semaphore>,
    large_bytes: Arc<Semaphore>,
}

/// A transaction with the sender of its answer.
struct Job {
    envelope: Envelope,
    /// Counts for the orderer's health even when the caller has given up.
    call: PendingCall,
    answer: oneshot::Sender<Result<BroadcastResponse, BroadcastError>>,
    deadline: Instant,
    /// Whether it was sent on a stream that broke.
    sent_again: bool,
    _bytes: Option<OwnedSemaphorePermit>,
}

impl Broadcasters {
    /// Streams over the connections of `pool`, with TLS or without; an answer may take `timeout`.
    /// Answers and failures are recorded in `health`.
    #[must_use]
    pub fn new(
        pool: ChannelPool,
        tls: bool,
        timeout: Duration,
        max_message_bytes: usize,
        health: HealthTable,
    ) -> Self {
        let settings = LaneSettings { pool, tls, timeout, max_message_bytes, health };
        Self { orderers: Arc::default(), settings }
    }

    /// Sends a transaction to an orderer and returns its answer.
    ///
    /// # Errors
    /// [`BroadcastError`] when there is none (in time).
    pub async fn send(
        &self,
        orderer: &ServerEndpoint,
        envelope: Envelope,
    ) -> Result<BroadcastResponse, BroadcastError> {
        let (answer, answered) = oneshot::channel();
        let deadline = Instant::now() + self.settings.timeout;
        let call = self.settings.health.ask(&orderer.address);
        let late =
            |_| BroadcastError(format!("no answer in {} s", self.settings.timeout.as_secs()));
        let gone = || BroadcastError("the stream was closed".to_owned());
        let orderer = self.orderer(orderer);
        let answered = async move {
            let _bytes = orderer.room(envelope.payload.len()).await;
            let job = Job { envelope, call, answer, deadline, sent_again: false, _bytes };
            orderer.lane().send(job).await.map_err(|_| gone())?;
            answered.await.map_err(|_| gone())?
        };
        timeout(self.settings.timeout, answered).await.map_err(late)?
    }

    fn orderer(&self, endpoint: &ServerEndpoint) -> Arc<Orderer> {
        let mut orderers = self.orderers.lock();
        let known = orderers.get(&endpoint.address).filter(|known| known.endpoint == *endpoint);
        match known {
            Some(known) => Arc::clone(known),
            None => {
                if orderers.len() >= MAX_ORDERERS {
                    orderers.clear();
                }
                let orderer = Arc::new(Orderer::new(endpoint.clone(), &self.settings));
                orderers.insert(endpoint.address.clone(), Arc::clone(&orderer));
                orderer
            }
        }
    }
}

impl Orderer {
    async fn room(&self, bytes: usize) -> Option<OwnedSemaphorePermit> {
        let bytes = u32::try_from(bytes).unwrap_or(u32::MAX).min(LANE_BYTES);
        let budget = if bytes <= SMALL_BYTES { &self.small_bytes } else { &self.large_bytes };
        // The semaphore is never closed.
        Arc::clone(budget).acquire_many_owned(bytes).await.ok()
    }

    fn lane(&self) -> mpsc::Sender<Job> {
        // The shortest queue keeps one slow stream from holding others up.
        let turn = self.next.fetch_add(1, Ordering::Relaxed);
        let lanes = self.lanes.iter().cycle().skip(turn / RUN % LANES).take(LANES);
        let lane = lanes.max_by_key(|lane| lane.capacity().div_ceil(RUN));
        // There is always a lane; sending to a closed one fails.
        lane.cloned().unwrap_or_else(|| mpsc::channel(1).0)
    }

    fn new(endpoint: ServerEndpoint, settings: &LaneSettings) -> Self {
        let lane = || {
            let (jobs, queue) = mpsc::channel(QUEUE);
            let lane = Lane {
                endpoint: endpoint.clone(),
                settings: settings.clone(),
                queue,
                pending: VecDeque::new(),
                answered: false,
            };
            tokio::spawn(lane.run());
            jobs
        };
        let lanes = std::iter::repeat_with(lane).take(LANES).collect();
        let small_bytes = Arc::new(Semaphore::new(LANE_BYTES as usize));
        let large_bytes = Arc::new(Semaphore::new(LANE_BYTES as usize));
        Self { endpoint, lanes, next: AtomicUsize::new(0), small_bytes, large_bytes }
    }
}

struct Lane {
    endpoint: ServerEndpoint,
    settings: LaneSettings,
    queue: mpsc::Receiver<Job>,
    pending: VecDeque<Job>,
    /// Whether the current stream has brought an answer.
    answered: bool,
}

/// The end of a stream.
enum End {
    /// The orderer refused a transaction; those behind it are sent again.
    Refused,
    /// There are no more senders.
    Closed,
    /// It broke.
    Broken(BroadcastError),
}

impl Lane {
    async fn run(mut self) {
        loop {
            if self.pending.is_empty() {
                let Some(job) = self.queue.recv().await else { return };
                self.pending.push_back(job);
            }
            match self.stream().await {
                End::Refused => {}
                End::Closed => return,
                End::Broken(error) => {
                    tracing::debug!(orderer = %self.endpoint.address, %error, "a stream broke");
                    self.fail_pending(&error);
                }
            }
        }
    }

    /// Fails the transactions of a broken stream, except those that are worth a second one.
    fn fail_pending(&mut self, error: &BroadcastError) {
        for mut job in std::mem::take(&mut self.pending) {
            if self.answered && !job.sent_again && job.deadline > Instant::now() {
                job.sent_again = true;
                self.pending.push_back(job);
            } else {
                job.call.failed();
                let _ = job.answer.send(Err(error.clone()));
            }
        }
    }

    /// Sends pending and new transactions, and distributes the answers, until the stream ends.
    async fn stream(&mut self) -> End {
        self.answered = false;
        let endpoint = endpoint(&self.endpoint, self.settings.tls);
        let transport = match self.settings.pool.get(&endpoint) {
            Ok(transport) => transport,
            Err(error) => return End::Broken(BroadcastError(error.to_string())),
        };
        let limit = self.settings.max_message_bytes;
        let mut client = AtomicBroadcastClient::new(transport)
            .max_decoding_message_size(limit)
            .max_encoding_message_size(limit);
        // As large as the window, so that all pending transactions fit.
        let (outbound, messages) = mpsc::channel(WINDOW);
        // The caller may have given up in the meantime.
        self.pending.retain(|job| !job.answer.is_closed());
        for job in &self.pending {
            if outbound.try_send(job.envelope.clone()).is_err() {
                return End::Broken(BroadcastError("the stream was closed".to_owned()));
            }
        }
        let mut opening = pin!(client.broadcast(gathered(messages)));
        let mut inbound: Option<Streaming<BroadcastResponse>> = None;
        loop {
            let overdue = self.pending.front().map(|job| job.deadline);
            tokio::select! {
                biased;
                // Orderers may hold the headers back until the first answer.
                opened = &mut opening, if inbound.is_none() => match opened {
                    Ok(opened) => inbound = Some(opened.into_inner()),
                    Err(status) => return End::Broken(BroadcastError(describe(&status))),
                },
                answer = next(inbound.as_mut()) => match answer {
                    Ok(Some(answer)) => {
                        let refused = answer.status != i32::from(common::Status::Success);
                        let Some(job) = self.pending.pop_front() else {
                            let text = "the orderer sent an answer without a transaction";
                            return End::Broken(BroadcastError(text.to_owned()));
                        };
                        self.answered = true;
                        job.call.answered();
                        let _ = job.answer.send(Ok(answer));
                        if refused {
                            return End::Refused;
                        }
                    }
                    Ok(None) => {
                        return End::Broken(BroadcastError("EOF".to_owned()));
                    }
                    Err(status) => return End::Broken(BroadcastError(describe(&status))),
                },
                // Before the queue, so that no new transaction joins a stream that is overdue.
                () = deadline::reached(overdue) => {
                    let text = format!("no answer in {} s", self.settings.timeout.as_secs());
                    return End::Broken(BroadcastError(text));
                }
                job = self.queue.recv(), if self.pending.len() < WINDOW => {
                    let Some(job) = job else { return End::Closed };
                    let sent = outbound.try_send(job.envelope.clone()).is_ok();
                    self.pending.push_back(job);
                    if !sent {
                        let text = "the stream was closed";
                        return End::Broken(BroadcastError(text.to_owned()));
                    }
                }
            }
        }
    }
}

/// The endpoint of an orderer, with TLS or without.
pub(super) fn endpoint(orderer: &ServerEndpoint, tls: bool) -> Endpoint {
    match tls {
        true => Endpoint::with_roots(&orderer.address, orderer.roots.clone()),
        false => Endpoint::plain(&orderer.address),
    }
}

async fn next(
    inbound: Option<&mut Streaming<BroadcastResponse>>,
) -> Result<Option<BroadcastResponse>, tonic::Status> {
    match inbound {
        Some(inbound) => inbound.message().await,
        None => std::future::pending().await,
    }
}
