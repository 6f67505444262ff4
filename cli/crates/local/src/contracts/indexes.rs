//! The peers' indexes in a run and in its plan. No finding fails a run: an application may never
//! depend on the index.

use weft_converge::NodeRef;
use weft_converge::indexes::{IndexesInput, SETTLE, converge, list};
use weft_model::{Chaincode, Channel};
use weft_package::Package;
use weft_plan::indexes::{compare, drops, left_out};
use weft_plan::preview::Plan;

use super::service::{Move, Service, is_deployed, packages_of};
use super::wanted::wanted_services;
use crate::directory::state::package_name;
use crate::network::LocalNetwork;
use crate::nodes::node_ref;
use crate::progress::Progress;

/// Drops a committed chaincode's leftover indexes if it asks for that, and notes what differs.
pub(crate) async fn converge_indexes(
    local: &LocalNetwork,
    channel: &Channel,
    chaincode: &Chaincode,
    services: &[Service],
) {
    let packages = packages_of(services);
    let peers = running_peers_of(local, channel);
    let input =
        IndexesInput { channel: &channel.id, chaincode, packages: &packages, peers: &peers };
    let outcome = converge(&local.ledger_access(), &input, SETTLE).await;
    let warnings = outcome.warnings.into_iter().map(|warning| warning.message);
    for text in outcome.did.into_iter().chain(warnings) {
        local.note(&format!("chaincode {}: {text}", chaincode.name));
    }
}

/// Adds to a plan the indexes that it drops or leaves out. Those that are wrong already and stay
/// so are no change, and get notes.
pub(crate) async fn plan_indexes(
    local: &mut LocalNetwork,
    plan: &mut Plan,
    progress: &dyn Progress,
) {
    for channel in &local.network.channels.clone() {
        for chaincode in &channel.chaincodes {
            let contract = package_name(channel, chaincode, None);
            if !is_deployed(local, &contract) {
                continue;
            }
            // The plan has refused a contract that cannot be packed.
            let Ok(services) = wanted_services(local, channel, chaincode) else { continue };
            let peers = running_peers_of(local, channel);
            let found = list(&local.ledger_access(), &peers, &channel.id, &chaincode.name).await;
            let subject = format!("chaincode {contract}");
            let lines = match services.iter().find(|service| service.next == Move::Replace) {
                Some(Service { package, .. }) => {
                    Package::parse(chaincode.package_suite, &package.bytes)
                        .and_then(|package| package.index_files())
                        .map(|files| left_out(chaincode, &files, &found))
                        .unwrap_or_default()
                }
                None if chaincode.drops_leftover_indexes => drops(&found),
                None => {
                    for warning in compare(&found) {
                        progress.note(&format!("{subject}: {}", warning.message));
                    }
                    continue;
                }
            };
            for line in lines {
                plan.change(&subject, line);
            }
        }
    }
}

fn running_peers_of(local: &LocalNetwork, channel: &Channel) -> Vec<NodeRef> {
    let peers = local.channel_peers(channel).into_iter();
    peers.filter(|node| local.is_running(&node.name)).map(node_ref).collect()
}
