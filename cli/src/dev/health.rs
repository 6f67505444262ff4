//! The image's health check: a client outside the container could commit a transaction now.

use std::time::Duration;

use tokio::time::timeout;
use weft_client::{Connection, ConnectionSpec, Operations, Peer};
use weft_local::certificates::access::{ADMIN, load_actor};
use weft_local::certificates::material::load_tls_roots;
use weft_local::manifest::owners::own_members;
use weft_model::text::report;
use weft_model::{Channel, Network, Organization};

use super::console::first_organization;
use super::place::{Place, dialled};
use crate::answer::{CommandError, put};
use crate::local;
use crate::status::{self, NetworkStatus};

/// Time for one answer of the console or of a peer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);

/// Fails with everything that does not serve.
pub(super) async fn check(place: &Place) -> Result<(), CommandError> {
    let (_, _, network) = local::network(place.network.root())?;
    // It starts after the first run of `weft up`. Until then this check costs almost nothing.
    if first_organization(&network).is_some() {
        let console = Operations::new(dialled(place.console).to_string(), ANSWER_TIMEOUT);
        console
            .healthy()
            .await
            .map_err(|_| "the console does not answer; see the container's log")?;
    }
    let mut problems = problems(&status::gather(place.network.root()).await?);
    if problems.is_empty() {
        problems = unendorsed(place, &network).await;
    }
    if problems.is_empty() { put("healthy\n") } else { Err(problems.join("\n").into()) }
}

fn problems(status: &NetworkStatus) -> Vec<String> {
    let mut problems = Vec::new();
    for node in &status.nodes {
        let stopped = (node.state != "running").then(|| format!("it is {}", node.state));
        let reasons = stopped.iter().chain(&node.problem).chain(node.failed_channels.values());
        problems.extend(reasons.map(|reason| format!("{}: {reason}", node.name)));
    }
    for chaincode in &status.chaincodes {
        if !["running", "external"].contains(&chaincode.state) {
            problems.push(format!("chaincode {}: it is {}", chaincode.name, chaincode.state));
        }
    }
    problems
}

/// What keeps each member's gateway from finding the endorsers of the manifest's contracts.
async fn unendorsed(place: &Place, network: &Network) -> Vec<String> {
    let mut problems = Vec::new();
    for channel in &network.channels {
        for member in own_members(network, channel).into_iter().filter(|org| org.peers > 0) {
            if let Err(error) = check_endorsers(place, channel, member).await {
                let reason = report(error.as_ref());
                problems.push(format!("{} on channel {}: {reason}", member.name, channel.id));
            }
        }
    }
    problems
}

/// Asks an organization's first peer through the published port.
async fn check_endorsers(
    place: &Place,
    channel: &Channel,
    member: &Organization,
) -> Result<(), CommandError> {
    let admin = load_actor(&place.network, &member.name, ADMIN, &member.msp_id)?;
    let connection = Connection::new(&ConnectionSpec {
        address: dialled(place.nodes).to_string(),
        server_name: Some(format!("peer0.{}", member.name)),
        roots: load_tls_roots(&place.network, &member.name)?,
        client: Some(admin.tls),
    })?;
    let peer = Peer::new(connection, admin.signer);
    timeout(ANSWER_TIMEOUT, peer.chain_info(&channel.id)).await??;
    for chaincode in &channel.chaincodes {
        if !timeout(ANSWER_TIMEOUT, peer.has_endorsers(&channel.id, &chaincode.name)).await?? {
            let name = &chaincode.name;
            return Err(format!("chaincode {name} is not committed, or lacks endorsers").into());
        }
    }
    Ok(())
}
