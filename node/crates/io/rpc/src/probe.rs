//! Measures the [round trips](crate::RoundTrips) to other nodes, and keeps the [`Contacts`] with
//! orderers current.
//!
//! A call measures the whole way, which TCP's own estimate does not where a proxy ends the connection.
//! Pings of HTTP/2 would too, but Fabric's servers close a connection that sends them often.

use std::collections::BTreeMap;
use std::time::Duration;

use prometheus::core::Collector as _;
use prometheus::{GaugeVec, Opts, Registry};
use tokio::time::{Instant, sleep, timeout};
use tokio_util::task::AbortOnDropHandle;
use tonic::{Code, Request, Response, Status};
use weft_base::Backoff;
use weft_protos::link::Nothing;
use weft_protos::link::echo_client::EchoClient;
use weft_protos::link::echo_server::{Echo, EchoServer};

use crate::connect::{ChannelPool, Endpoint};
use crate::contacts::Contacts;

const INTERVAL: Duration = Duration::from_secs(5);
const RETRY: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(15));
const PING_TIMEOUT: Duration = Duration::from_secs(5);
/// Pings of one measurement. The first may have to connect.
const MAX_PINGS: usize = 3;
/// A ping that is at most this much and a quarter above the known round trip confirms it.
const JITTER: Duration = Duration::from_millis(1);
/// Each node takes a connection and a label value.
const MAX_NODES: usize = 128;

/// Answers pings.
#[derive(Clone, Copy, Debug)]
pub struct EchoService;

impl EchoService {
    /// The service for a listener's routes.
    #[must_use]
    pub fn server() -> EchoServer<Self> {
        EchoServer::new(Self)
    }
}

#[tonic::async_trait]
impl Echo for EchoService {
    async fn ping(&self, _: Request<Nothing>) -> Result<Response<Nothing>, Status> {
        Ok(Response::new(Nothing {}))
    }
}

/// Keeps the round trips of a pool's connector current. Dropping it ends the measurements.
#[derive(Debug)]
pub struct Prober {
    pool: ChannelPool,
    gauge: GaugeVec,
    contacts: Contacts,
    /// The task for each address, with the version of its endpoint.
    tasks: BTreeMap<String, (u64, AbortOnDropHandle<()>)>,
}

/// Another node.
pub struct Target<'a> {
    /// `host:port`.
    pub address: String,
    /// Whether it is asked for its part in the channels.
    pub is_orderer: bool,
    /// Changes whenever the endpoint may have changed.
    pub version: u64,
    /// Builds the endpoint, which takes time.
    pub endpoint: Box<dyn FnOnce() -> Option<Endpoint> + 'a>,
}

impl Prober {
    /// Registers the metric `node_round_trip_seconds`.
    ///
    /// # Errors
    /// When the registry has a metric of this name.
    pub fn register(
        pool: ChannelPool,
        contacts: Contacts,
        registry: &Registry,
    ) -> Result<Self, prometheus::Error> {
        let help = "Round trip of a call to another node; absent while that node does not answer.";
        let gauge = GaugeVec::new(Opts::new("node_round_trip_seconds", help), &["node"])?;
        registry.register(Box::new(gauge.clone()))?;
        Ok(Self { pool, gauge, contacts, tasks: BTreeMap::new() })
    }

    /// A function that returns the round trips to the nodes that answer, in microseconds by address.
    pub fn answering(&self) -> impl Fn() -> BTreeMap<String, u64> + Send + Sync + use<> {
        let gauge = self.gauge.clone();
        move || {
            let families = gauge.collect();
            let series = families.iter().flat_map(|family| family.get_metric());
            let round_trips = series.filter_map(|series| {
                let address = series.get_label().first()?.value().to_owned();
                Some((address, (series.get_gauge().get_value() * 1e6) as u64))
            });
            round_trips.collect()
        }
    }

    /// Waits for this time, or until a report needs the nodes that are new meanwhile.
    pub async fn pause(&self, time: Duration) {
        let _ = timeout(time, self.contacts.wanted()).await;
    }

    /// Measures these nodes from now on, and no others. Of equal addresses the first counts.
    pub fn follow<'a>(&mut self, targets: impl IntoIterator<Item = Target<'a>>) {
        let mut earlier = std::mem::take(&mut self.tasks);
        for Target { address, is_orderer, version, endpoint } in targets {
            if self.tasks.len() == MAX_NODES || self.tasks.contains_key(&address) {
                continue;
            }
            let running = earlier.remove(&address).filter(|(known, _)| *known == version);
            let task =
                running.map(|(_, task)| task).or_else(|| Some(self.start(endpoint()?, is_orderer)));
            match task {
                Some(task) => drop(self.tasks.insert(address, (version, task))),
                None => self.forget(&address),
            }
        }
        for (address, task) in earlier {
            drop(task);
            self.forget(&address);
        }
    }

    fn start(&self, endpoint: Endpoint, is_orderer: bool) -> AbortOnDropHandle<()> {
        let pool = self.pool.clone();
        let measuring = watch(pool.clone(), endpoint.clone(), self.gauge.clone());
        if !is_orderer {
            return AbortOnDropHandle::new(tokio::spawn(measuring));
        }
        let contacts = self.contacts.clone();
        contacts.add(&endpoint.address);
        AbortOnDropHandle::new(tokio::spawn(async move {
            tokio::join!(measuring, contacts.follow(&pool, &endpoint));
        }))
    }

    fn forget(&self, address: &str) {
        self.pool.connector().round_trips().forget(address);
        self.contacts.forget(address);
        let _ = self.gauge.remove_label_values(&[address]);
    }
}

async fn watch(pool: ChannelPool, endpoint: Endpoint, gauge: GaugeVec) {
    let round_trips = pool.connector().round_trips();
    let address = endpoint.address.as_str();
    let mut failures: u32 = 0;
    loop {
        if let Some(latest) = measure(&pool, &endpoint, round_trips.to(address)).await {
            failures = 0;
            let round_trip = round_trips.record(address, latest);
            gauge.with_label_values(&[address]).set(round_trip.as_secs_f64());
            sleep(INTERVAL).await;
        } else {
            // Timers keep the last value: a full link loses pings when its timers need that most.
            let _ = gauge.remove_label_values(&[address]);
            sleep(RETRY.delay(failures)).await;
            failures = failures.saturating_add(1);
        }
    }
}

/// The shortest of a few pings; `None` if the node does not answer.
async fn measure(
    pool: &ChannelPool,
    endpoint: &Endpoint,
    known: Option<Duration>,
) -> Option<Duration> {
    let mut client = EchoClient::new(pool.get(endpoint).ok()?);
    let mut shortest = Duration::MAX;
    for _ in 0..MAX_PINGS {
        let began = Instant::now();
        let answer = timeout(PING_TIMEOUT, client.ping(Nothing {})).await.ok()?;
        if answer.is_err_and(|status| status.code() != Code::Unimplemented) {
            return None;
        }
        shortest = shortest.min(began.elapsed());
        if known.is_some_and(|known| shortest <= known + known / 4 + JITTER) {
            break;
        }
    }
    Some(shortest)
}
