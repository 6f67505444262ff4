//! The gateway's work beside its calls: it measures the round trips to the other nodes, reports its load
//! to the orderers, and finds those with the shortest way to the leader.
//!
//! A transaction takes two round trips through the leader, and three through a far follower. A follower
//! beside this peer is as quick as the leader. With near orderers and little load, no report is sent.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use futures::future::join_all;
use futures::stream::FuturesUnordered;
use tokio::time::{Instant, timeout};
use tonic::Code;
use weft_committer::Channel;
use weft_committer::receive::{Routed, ServerEndpoint};
use weft_protos::link::Load;
use weft_protos::link::routing_client::RoutingClient;
use weft_rpc::RoundTrips;
use weft_rpc::connect::Endpoint;
use weft_rpc::probe::{Prober, Target};

use super::distance::{self, Way};
use super::inner::Inner;
use super::orderers::{Orderer, Orderers};

/// The time after which a new node is measured, and a channel with traffic asks for its routes again.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
const REPORT_TIMEOUT: Duration = Duration::from_secs(2);
/// An orderer without the service may have been upgraded after this time.
const UPGRADE_INTERVAL: Duration = Duration::from_secs(60);
/// An answer is late after this many of its round trips: a lost packet costs about two more.
const LATE_FACTOR: u32 = 3;
/// The longest way from an orderer to its leader that a delay allows for.
const MAX_FORWARD: Duration = Duration::from_millis(300);

/// A channel's last reports.
#[derive(Default)]
struct Reported {
    at: Option<Instant>,
    hot_key_waits: u64,
}

impl Inner {
    fn round_trips(&self) -> &RoundTrips {
        self.deps.pool.connector().round_trips()
    }

    /// Keeps the round trips current, and all that follows from them.
    pub(super) async fn measure(&self, mut prober: Prober, source: &Routed) {
        loop {
            let channels = self.deps.channels.list();
            let orderers = self.orderer_targets(&channels).into_iter();
            let peers = channels.iter().flat_map(|channel| self.peer_targets(channel));
            prober.follow(orderers.chain(peers));
            // Takes the channels along, because a store must close when its channel stops.
            channels.into_iter().for_each(|channel| self.adapt(&channel, source));
            prober.pause(POLL_INTERVAL).await;
        }
    }

    /// One target for each address. It trusts the CAs of all channels that list it, because the config
    /// of one may be outdated.
    fn orderer_targets(&self, channels: &[Arc<Channel>]) -> Vec<Target<'_>> {
        let mut listings: BTreeMap<String, Vec<(u64, Arc<Orderers>)>> = BTreeMap::new();
        for channel in channels {
            let bundle = channel.bundle();
            let orderers = self.orderers(channel, &bundle);
            for orderer in &orderers.list {
                let listed = listings.entry(orderer.endpoint.address.clone()).or_default();
                listed.push((bundle.sequence(), Arc::clone(&orderers)));
            }
        }
        let target = |(address, listed): (String, Vec<(u64, Arc<Orderers>)>)| Target {
            address: address.clone(),
            is_orderer: true,
            version: listed.iter().map(|(sequence, _)| sequence + 1).sum(),
            endpoint: Box::new(move || {
                let all = listed.iter().flat_map(|(_, orderers)| &orderers.list);
                let own = all.map(|orderer| &orderer.endpoint).filter(|at| at.address == address);
                ServerEndpoint::merged(own.cloned()).first().map(|merged| self.endpoint(merged))
            }),
        };
        listings.into_iter().map(target).collect()
    }

    fn peer_targets<'a>(&'a self, channel: &'a Channel) -> Vec<Target<'a>> {
        let version = channel.bundle().sequence();
        let peers = self.deps.endorsers.gossip().others_of(channel).into_iter();
        let targets = peers.map(|peer| Target {
            address: peer.member.endpoint.clone(),
            is_orderer: false,
            version,
            endpoint: Box::new(move || Some(self.peer_endpoint(channel, &peer.member))),
        });
        targets.collect()
    }

    /// Sets a channel's delays, leases and nearest source of blocks by the round trips.
    fn adapt(&self, channel: &Channel, source: &Routed) {
        let round_trips = self.round_trips();
        let orderers = self.orderers(channel, &channel.bundle());
        let distances = self.distances(&orderers);
        let farthest = distances.iter().flatten().max().copied().unwrap_or_default();
        for (orderer, distance) in orderers.list.iter().zip(&distances) {
            // A follower answers when the leader has.
            let way = distance.unwrap_or_default() + farthest.min(MAX_FORWARD);
            self.orderer_health.set_least_delay(&orderer.endpoint.address, way * LATE_FACTOR);
        }
        let mut longest = farthest;
        for peer in self.deps.endorsers.gossip().others_of(channel) {
            let address = &peer.member.endpoint;
            let distance = round_trips.to(address).unwrap_or_default();
            longest = longest.max(distance);
            self.endorser_health.set_least_delay(address, distance * LATE_FACTOR);
        }
        if let Some(scheduler) = &self.deps.scheduler {
            scheduler.set_round_trip(channel, longest);
        }
        source.set_nearest(channel.id(), orderers.addresses(&distance::shortest(&distances)));
    }

    fn distances(&self, orderers: &Orderers) -> Vec<Option<Duration>> {
        let distance = |orderer: &Orderer| self.round_trips().to(&orderer.endpoint.address);
        orderers.list.iter().map(distance).collect()
    }

    /// Reports the load of every channel with traffic, and routes by the answers.
    pub(super) async fn report(&self, source: &Routed) {
        let mut reported: BTreeMap<String, Reported> = BTreeMap::new();
        let mut reports = FuturesUnordered::new();
        loop {
            let mut next = std::pin::pin!(self.traffic.next());
            let traffic = loop {
                tokio::select! {
                    traffic = &mut next => break traffic,
                    Some(()) = reports.next() => {}
                }
            };
            for (name, calls) in traffic {
                let Ok(channel) = self.channel(&name) else { continue };
                let last = reported.entry(name.clone()).or_default();
                let waits = self.deps.scheduler.as_ref().map_or(0, |turns| turns.waits(&name));
                let has_hot_keys = std::mem::replace(&mut last.hot_key_waits, waits) != waits;
                let load = calls.load(name, has_hot_keys);
                let orderers = self.orderers(&channel, &channel.bundle());
                let needs_route = last.at.is_none_or(|at| at.elapsed() >= POLL_INTERVAL)
                    && distance::is_any_far(&self.distances(&orderers));
                if load.has_pause || needs_route {
                    last.at = Some(Instant::now());
                    reports.push(self.send_report(channel, orderers, load, source));
                }
            }
        }
    }

    /// Sends a report to all orderers, and prefers those with the shortest way to the leader.
    async fn send_report(
        &self,
        channel: Arc<Channel>,
        orderers: Arc<Orderers>,
        load: Load,
        source: &Routed,
    ) {
        let id = channel.id().clone();
        // With BFT every orderer gets a transaction, and all have its block at once.
        let is_bft = channel.bundle().orderer().is_some_and(|one| one.consensus.bft().is_some());
        // A channel's store must close when the channel stops.
        drop(channel);
        let ways = join_all(orderers.list.iter().map(|one| self.way_through(one, &load))).await;
        let ways = if is_bft { Vec::new() } else { ways };
        orderers.prefer_among(&distance::best_for_transactions(&ways));
        source.set_quickest(&id, orderers.addresses(&distance::shortest_ways(&ways)));
    }

    /// The way to the leader through an orderer, if that is known.
    async fn way_through(&self, orderer: &Orderer, load: &Load) -> Option<Way> {
        let distance = self.round_trips().to(&orderer.endpoint.address);
        let lacked_service = *orderer.lacked_routing.lock();
        if lacked_service.is_some_and(|at| at.elapsed() < UPGRADE_INTERVAL) {
            let round_trip = distance? + self.round_trips().longest();
            return Some(Way { round_trip, is_direct: false });
        }
        let transport = self.deps.pool.get(&self.endpoint(&orderer.endpoint)).ok()?;
        let mut client = RoutingClient::new(transport);
        match timeout(REPORT_TIMEOUT, client.report(load.clone())).await.ok()? {
            Ok(answer) => {
                let route = Some(answer.into_inner()).filter(|route| route.is_known)?;
                let onward = Duration::from_micros(route.leader_micros);
                Some(Way {
                    round_trip: distance?.saturating_add(onward),
                    is_direct: onward.is_zero(),
                })
            }
            Err(status) => {
                if status.code() == Code::Unimplemented {
                    *orderer.lacked_routing.lock() = Some(Instant::now());
                }
                None
            }
        }
    }

    /// The endpoint of the streams of transactions, so that both share a connection.
    fn endpoint(&self, orderer: &ServerEndpoint) -> Endpoint {
        super::broadcast::endpoint(orderer, self.deps.tls)
    }
}
