//! The clients: each has a Broadcast stream to one orderer, or in a BFT channel to each of them.
//!
//! An orderer ends a stream after an envelope that it refuses, and does not process those behind it.
//! They are sent again on a new stream, unless a block has them by then.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::stream;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use weft_client::{ClientError, Orderer};
use weft_protos::common::Envelope;

use super::flights::Flights;
use super::stock::Stock;

/// Wait before a stream is replaced.
const RETRY: Duration = Duration::from_millis(50);

/// What all clients share.
pub struct Load {
    pub flights: Flights,
    pub stock: Stock,
}

/// The tasks of the clients. One ends with an error that no retry can help.
pub type Clients = JoinSet<Result<(), ClientError>>;

/// An envelope on its way to an orderer.
struct Job {
    number: u64,
    envelope: Envelope,
}

/// Starts a client that sends each of its envelopes to all of `orderers`, and keeps up to `in_flight`
/// of them in flight.
pub fn start(clients: &mut Clients, load: &Arc<Load>, orderers: Vec<Orderer>, in_flight: u32) {
    let lanes = orderers.into_iter().map(|orderer| {
        // Not longer than the client has slots.
        let (jobs, queue) = mpsc::unbounded_channel();
        let lane = Lane { orderer, load: load.clone(), queue, unanswered: VecDeque::new() };
        clients.spawn(lane.run());
        jobs
    });
    let lanes = lanes.collect();
    clients.spawn(feed(load.clone(), lanes, in_flight));
}

/// Sends an envelope whenever a slot is free.
async fn feed(
    load: Arc<Load>,
    lanes: Vec<mpsc::UnboundedSender<Job>>,
    in_flight: u32,
) -> Result<(), ClientError> {
    let (slots, mut free) = mpsc::unbounded_channel();
    let begin = Instant::now();
    for _ in 0..in_flight {
        let _ = slots.send(begin);
    }
    while let Some(freed) = free.recv().await {
        let Some(number) = load.flights.open(&slots, freed) else { break };
        let envelope = load.stock.envelope(number)?;
        for lane in &lanes {
            let _ = lane.send(Job { number, envelope: envelope.clone() });
        }
    }
    Ok(())
}

/// The streams of a client to one orderer, one after the other.
struct Lane {
    orderer: Orderer,
    load: Arc<Load>,
    queue: mpsc::UnboundedReceiver<Job>,
    /// Sent on the present stream.
    unanswered: VecDeque<Job>,
}

impl Lane {
    async fn run(mut self) -> Result<(), ClientError> {
        loop {
            let Err(error) = self.stream().await;
            if !error.can_retry() {
                return Err(error);
            }
            self.load.flights.failed(&error);
            tokio::time::sleep(RETRY).await;
            self.unanswered.retain(|job| self.load.flights.has(job.number));
            self.load.flights.retried(self.unanswered.len());
        }
    }

    /// The next envelope that no block has yet.
    async fn next_job(&mut self) -> Job {
        loop {
            match self.queue.recv().await {
                Some(job) if self.load.flights.has(job.number) => return job,
                Some(_) => {}
                None => std::future::pending().await,
            }
        }
    }

    /// Sends envelopes and takes their answers until the stream ends.
    async fn stream(&mut self) -> Result<Infallible, ClientError> {
        // Fabric's orderer opens its side of a stream with the first answer.
        if self.unanswered.is_empty() {
            let first = self.next_job().await;
            self.unanswered.push_back(first);
        }
        let (outbound, mut messages) = mpsc::unbounded_channel();
        for job in &self.unanswered {
            let _ = outbound.send(job.envelope.clone());
        }
        let messages = stream::poll_fn(move |context| messages.poll_recv(context));
        let mut answers = self.orderer.broadcast_all(messages).await?;
        loop {
            tokio::select! {
                answer = answers.next() => {
                    answer?;
                    self.unanswered.pop_front();
                }
                job = self.next_job() => {
                    // A closed stream is noticed by its answers.
                    let _ = outbound.send(job.envelope.clone());
                    self.unanswered.push_back(job);
                }
            }
        }
    }
}
