//! One run: clients send, an orderer delivers the blocks, until the time or the envelopes are over.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::time::sleep_until;
use weft_api::ConsensusType;
use weft_client::{Connection, Orderer};
use weft_local::process::Usage;
use weft_types::seek::Position;

use super::clients::{self, Clients, Load};
use super::flights::{Counts, Flights};
use super::stock::Stock;
use crate::answer::CommandError;
use crate::bench::figures::usages;
use crate::local::Ordering;

/// Time without a block after which envelopes in flight count as lost. A BFT leader that fails is
/// replaced in less.
const PATIENCE: Duration = Duration::from_secs(30);

/// When a run ends.
#[derive(Clone, Copy)]
pub enum Until {
    /// After a time, and one block at least.
    Time(Duration),
    /// When so many envelopes were sent.
    Sent(u64),
}

/// What a run measured, until its end. Envelopes that were in flight then are in blocks by now, and
/// count for nothing but `lost`.
pub struct Measured {
    pub latencies: Vec<Duration>,
    pub blocks: u64,
    pub took: Duration,
    pub counts: Counts,
    pub lost: u64,
    /// Envelopes that were not signed ahead.
    pub late: u64,
    pub before: Vec<(String, Usage)>,
    pub after: Vec<(String, Usage)>,
}

impl Measured {
    /// Envelopes a second.
    pub fn rate(&self) -> f64 {
        self.latencies.len() as f64 / self.took.as_secs_f64()
    }
}

/// Sends envelopes from a number of clients with a number of envelopes in flight each.
pub async fn run(
    ordering: &Ordering,
    (clients, in_flight): (u32, u32),
    stock: Stock,
    until: Until,
) -> Result<Measured, CommandError> {
    let (time, limit) = match until {
        Until::Time(time) => (Some(time), u64::MAX),
        Until::Sent(count) => (None, count),
    };
    let load = Arc::new(Load { flights: Flights::new(stock.run(), limit), stock });
    let mut delivered = orderer(ordering, 0)?.blocks(&ordering.channel, Position::Newest).await?;
    // The newest block exists; with it the stream is open, and misses no later one.
    delivered.next().await?;
    let before = usages(&ordering.state);
    let begin = Instant::now();
    let mut tasks = start(ordering, &load, clients, in_flight)?;

    let end = begin + time.unwrap_or_default();
    let (mut latencies, mut blocks, mut last) = (Vec::new(), 0, begin);
    let (patience, mut ended) = (PATIENCE + ordering.delay, None);
    while !load.flights.are_over() {
        tokio::select! {
            block = delivered.next() => {
                let landed = load.flights.land(&block?);
                if landed.is_empty() {
                    continue;
                }
                last = Instant::now();
                if ended.is_none() {
                    latencies.extend(landed);
                    blocks += 1;
                }
            }
            // Not before the first block: with proof of work that takes longer than a short run.
            () = sleep_until(end.into()), if time.is_some() && ended.is_none() && blocks > 0 => {
                ended = Some((begin.elapsed(), usages(&ordering.state)));
                load.flights.close();
            }
            () = sleep_until((last + patience).into()) => break,
            Some(failed) = tasks.join_next() => failed??,
        }
    }
    let (took, after) = ended.unwrap_or_else(|| (last - begin, usages(&ordering.state)));
    let (counts, lost) = (load.flights.counts(), load.flights.in_flight());
    let sent = load.flights.sent();
    if lost == sent {
        let silence = || format!("no block in {} s", patience.as_secs());
        return Err(counts.first_failure.unwrap_or_else(silence).into());
    }
    let late = load.stock.late(sent);
    Ok(Measured { latencies, blocks, took, counts, lost, late, before, after })
}

fn start(
    ordering: &Ordering,
    load: &Arc<Load>,
    clients: u32,
    in_flight: u32,
) -> Result<Clients, CommandError> {
    let count = ordering.orderers.len();
    let mut tasks = Clients::new();
    for index in 0..clients as usize {
        let orderers: Result<Vec<_>, _> = match ordering.consensus {
            ConsensusType::Bft | ConsensusType::ProofOfStake => {
                (0..count).map(|index| orderer(ordering, index)).collect()
            }
            _ => orderer(ordering, index % count.max(1)).map(|one| vec![one]),
        };
        clients::start(&mut tasks, load, orderers?, in_flight);
    }
    Ok(tasks)
}

/// A new connection to an orderer.
fn orderer(ordering: &Ordering, index: usize) -> Result<Orderer, CommandError> {
    let (_, spec) = ordering.orderers.get(index).ok_or("the network has no orderer")?;
    Ok(Orderer::new(Connection::new(spec)?, ordering.signer.clone()))
}
