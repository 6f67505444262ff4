//! Distance and load: this orderer measures its round trips to the other consenters, tells gateways how
//! far it is from a channel's leader, and takes their wishes for the pace of blocks.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::Arc;
use std::time::Duration;

use tokio::time::sleep;
use tonic::{Request, Response, Status};
use weft_ordering::consenters::Node;
use weft_protos::link::routing_server::Routing;
use weft_protos::link::{Load, Route};
use weft_rpc::listen::PeerInfo;
use weft_rpc::probe::{Prober, Target};

use crate::links;
use crate::registrar::Registrar;

/// The time after which a new consenter is measured.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Serves `weft.link.Routing`.
pub(crate) struct RoutingService(pub Arc<Registrar>);

#[tonic::async_trait]
impl Routing for RoutingService {
    async fn report(&self, request: Request<Load>) -> Result<Response<Route>, Status> {
        let load = request.get_ref();
        let client = PeerInfo::of(&request);
        // One answer for both, so that nobody learns the names of others' channels.
        let channel = (self.0.find(&load.channel))
            .filter(|channel| client.is_some_and(|client| channel.is_member(client)))
            .ok_or_else(|| Status::permission_denied("no such channel has the caller's TLS CA"))?;
        if load.has_pause {
            channel.report(load.pause_ms.into());
        }
        let route = channel.round_trip_to_leader().map(|round_trip| Route {
            is_known: true,
            leader_micros: u64::try_from(round_trip.as_micros()).unwrap_or(u64::MAX),
        });
        Ok(Response::new(route.unwrap_or_default()))
    }
}

/// Measures the round trips to the consenters of all channels, until it is dropped.
pub(crate) async fn probe_consenters(registrar: Arc<Registrar>, mut prober: Prober) {
    loop {
        let channels = registrar.names().into_iter().filter_map(|id| registrar.find(id.as_str()));
        let updated = channels.inspect(|channel| channel.update_round_trip());
        prober.follow(updated.flat_map(|channel| channel.others()).map(target));
        sleep(POLL_INTERVAL).await;
    }
}

fn target(node: Node) -> Target<'static> {
    let mut pinned = DefaultHasher::new();
    node.server_tls_cert.hash(&mut pinned);
    Target {
        address: node.endpoint.to_string(),
        version: pinned.finish(),
        endpoint: Box::new(move || Some(links::endpoint(&node))),
    }
}
