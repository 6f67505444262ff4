//! The peers' indexes in a run and in its plan. No finding fails a run: an application may never
//! depend on the index.

use weft_converge::NodeRef;
use weft_converge::indexes::{IndexesInput, SETTLE, converge, list};
use weft_model::{Chaincode, Channel};
use weft_package::Package;
use weft_plan::indexes::{compare, drops, left_out};
use weft_plan::preview::Plan;

use super::chaincodes::{Move, Service, packages_of};
use super::nodes::node_ref;
use super::progress::Progress;
use super::runner::Runner;
use super::state::package_name;

impl Runner {
    /// Drops a committed chaincode's leftover indexes if it asks for that, and notes what differs.
    pub(super) async fn converge_indexes(
        &self,
        channel: &Channel,
        chaincode: &Chaincode,
        services: &[Service],
    ) {
        let packages = packages_of(services);
        let peers = self.running_peers_of(channel);
        let input =
            IndexesInput { channel: &channel.id, chaincode, packages: &packages, peers: &peers };
        let outcome = converge(&self.ledger_access(), &input, SETTLE).await;
        let warnings = outcome.warnings.into_iter().map(|warning| warning.message);
        for text in outcome.did.into_iter().chain(warnings) {
            self.note(&format!("chaincode {}: {text}", chaincode.name));
        }
    }

    /// Adds to a plan the indexes that it drops or leaves out. Those that are wrong already and stay
    /// so are no change, and get notes.
    pub(super) async fn plan_indexes(&mut self, plan: &mut Plan, progress: &dyn Progress) {
        for channel in &self.network.channels.clone() {
            for chaincode in &channel.chaincodes {
                let contract = package_name(channel, chaincode, None);
                if !self.is_deployed(&contract) {
                    continue;
                }
                // The plan has refused a contract that cannot be packed.
                let Ok(services) = self.services(channel, chaincode) else { continue };
                let peers = self.running_peers_of(channel);
                let found = list(&self.ledger_access(), &peers, &channel.id, &chaincode.name).await;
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

    fn running_peers_of(&self, channel: &Channel) -> Vec<NodeRef> {
        let peers = self.channel_peers(channel).into_iter();
        peers.filter(|node| self.is_running(&node.name)).map(node_ref).collect()
    }
}
