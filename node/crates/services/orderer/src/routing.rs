//! Distance and load: this orderer measures its round trips to the other consenters, tells gateways how
//! far it is from a channel's leader, and takes their wishes for the pace of blocks. It also
//! tells members its part in their channels, and takes anybody's offer of a block that it lacks.

use std::collections::HashSet;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;
use tonic::metadata::MetadataValue;
use tonic::{Request, Response, Status};
use weft_blocking::blocking;
use weft_crypto::Digest;
use weft_ops::report::to_message;
use weft_ordering::chain::{Command, Offered};
use weft_ordering::consenters::Node;
use weft_protos::link::routing_server::{Routing, RoutingServer};
use weft_protos::link::{Load, Nothing, Offer, Overlap, Route, Standings};
use weft_rpc::listen::PeerInfo;
use weft_rpc::probe::{Prober, Target};

use crate::chain::Channel;
use crate::registrar::Registrar;
use crate::{links, report};

/// The time after which a new consenter is measured.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Every node asks about all its channels, and each check of its certificate verifies signatures. A new
/// config ends a membership at once.
const MEMBERSHIP_LIFETIME: Duration = Duration::from_secs(60);

/// The header that says whether this orderer leads. A route does not: with BFT every orderer takes
/// envelopes. Consoles read it here, as whoever reaches the operations port can change the log level.
const LEADS: &str = "weft-leads";

/// The largest request: a header with the signatures of many consenters.
const MAX_REQUEST_BYTES: usize = 256 << 10;

/// A channel's name, the sequence of its config, and the hash of a client's TLS certificate.
type Member = (String, u64, Digest);

/// The clients that were found to be members of a channel.
struct RecentMembers {
    since: Instant,
    found: HashSet<Member>,
}

impl RecentMembers {
    fn new() -> Self {
        Self { since: Instant::now(), found: HashSet::new() }
    }

    fn contains(&mut self, member: &Member) -> bool {
        if self.since.elapsed() >= MEMBERSHIP_LIFETIME {
            *self = Self::new();
        }
        self.found.contains(member)
    }
}

/// Serves `weft.link.Routing`.
pub(crate) struct RoutingService {
    registrar: Arc<Registrar>,
    members: Mutex<RecentMembers>,
    /// Anybody can make an offer, so only one is verified at a time.
    verifying: tokio::sync::Mutex<()>,
}

impl RoutingService {
    pub(crate) fn server(registrar: Arc<Registrar>) -> RoutingServer<Self> {
        let members = Mutex::new(RecentMembers::new());
        let service = Self { registrar, members, verifying: tokio::sync::Mutex::default() };
        RoutingServer::new(service).max_decoding_message_size(MAX_REQUEST_BYTES)
    }

    /// The channel of this name, if the client is one of its members.
    fn channel_of(&self, name: &str, client: &PeerInfo) -> Option<Arc<Channel>> {
        let channel = self.registrar.find(name)?;
        // A certificate that the server did not accept has a hash too.
        client.certificates.leaf()?;
        let member =
            (name.to_owned(), channel.bundle().sequence(), client.certificates.leaf_sha256()?);
        if !self.members.lock().contains(&member) {
            channel.is_member(client).then_some(())?;
            self.members.lock().found.insert(member);
        }
        Some(channel)
    }
}

#[tonic::async_trait]
impl Routing for RoutingService {
    async fn report(&self, request: Request<Load>) -> Result<Response<Route>, Status> {
        let load = request.get_ref();
        // One answer for both, so that nobody learns the names of others' channels.
        let channel = PeerInfo::of(&request)
            .and_then(|client| self.channel_of(&load.channel, client))
            .ok_or_else(|| Status::permission_denied("no such channel has the caller's TLS CA"))?;
        if load.has_pause {
            channel.report(load.pause_ms.into());
        }
        let route = channel.round_trip_to_leader().map(|round_trip| Route {
            is_known: true,
            leader_micros: u64::try_from(round_trip.as_micros()).unwrap_or(u64::MAX),
        });
        let mut response = Response::new(route.unwrap_or_default());
        let leads = if channel.status().leading { "true" } else { "false" };
        response.metadata_mut().insert(LEADS, MetadataValue::from_static(leads));
        Ok(response)
    }

    async fn survey(&self, request: Request<Nothing>) -> Result<Response<Standings>, Status> {
        let client = PeerInfo::of(&request).filter(|client| client.certificates.leaf().is_some());
        let client =
            client.ok_or_else(|| Status::permission_denied("a TLS certificate is needed"))?;
        let contacts = &self.registrar.context().contacts;
        let channels = self.registrar.names().into_iter().filter_map(|name| {
            let channel = self.channel_of(name.as_str(), client)?;
            Some((name.to_string(), to_message(report::standing(&channel, contacts))))
        });
        Ok(Response::new(Standings { channels: channels.collect() }))
    }

    async fn compare(&self, request: Request<Offer>) -> Result<Response<Overlap>, Status> {
        let Offer { channel, block } = request.into_inner();
        let (Some(channel), Some(block)) = (self.registrar.find(&channel), block) else {
            return Ok(Response::new(Overlap::default()));
        };
        let turn = self.verifying.lock().await;
        let found = blocking(|| Offered::judge(channel.store(), &channel.bundle(), block)).await;
        drop(turn);
        let found = found.map_err(|_| Status::unavailable("failed to read the ledger"))?;
        let has_previous = found != Offered::Unlinked;
        if let Offered::Proof(proof) = found {
            channel.command(Command::Offer(proof)).await;
        }
        Ok(Response::new(Overlap { has_previous }))
    }
}

/// Measures the round trips to the consenters of all channels, until it is dropped.
pub(crate) async fn probe_consenters(registrar: Arc<Registrar>, mut prober: Prober) {
    loop {
        let channels = registrar.names().into_iter().filter_map(|id| registrar.find(id.as_str()));
        let updated = channels.inspect(|channel| channel.update_round_trip());
        prober.follow(updated.flat_map(|channel| channel.others()).map(target));
        prober.pause(POLL_INTERVAL).await;
    }
}

fn target(node: Node) -> Target<'static> {
    let mut pinned = DefaultHasher::new();
    node.server_tls_cert.hash(&mut pinned);
    Target {
        address: node.endpoint.to_string(),
        is_orderer: true,
        version: pinned.finish(),
        endpoint: Box::new(move || Some(links::endpoint(&node))),
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_membership_holds_for_one_channel_and_is_checked_again() {
        let member = |channel: &str| (channel.to_owned(), 0, Digest::from([1; Digest::LEN]));
        let mut members = RecentMembers::new();
        members.found.insert(member("supply"));
        assert!(members.contains(&member("supply")));
        assert!(!members.contains(&member("another")));
        sleep(MEMBERSHIP_LIFETIME).await;
        assert!(!members.contains(&member("supply")));
    }
}
