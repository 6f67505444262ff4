//! The reports of a network's nodes on this machine, and the verdicts on its channels.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::future::join_all;
use tokio::time::{Instant, sleep};
use weft_converge::{Access, reports};
use weft_model::{Chaincode, Channel, Network, NodeKind, Program};
use weft_plan::verdict::{self, Commits, Testimony, Verdict, Witness};

use super::hangs::Reports;
use super::{Node, node_ref};
use crate::directory::state::{State, package_name};

const POLL_INTERVAL: Duration = Duration::from_millis(150);

/// What each node has answered. It takes one request to a node, however many channels it has.
#[derive(Debug)]
pub struct Evidence<'a>(Vec<(&'a Node, Testimony)>);

impl<'a> Evidence<'a> {
    /// Asks the nodes that run, all at once.
    pub async fn gather(nodes: &'a [Node], state: &State) -> Evidence<'a> {
        let asked = nodes.iter().map(|node| async move {
            if !state.is_running(&node.name) {
                return (node, Testimony::Stopped);
            }
            (node, reports::testimony(&Access::default(), &node_ref(node)).await)
        });
        Evidence(join_all(asked).await)
    }

    /// Each node with its answer.
    pub fn iter(&self) -> impl Iterator<Item = &(&'a Node, Testimony)> {
        self.0.iter()
    }

    /// What the peers say of their contracts.
    pub fn contracts(&self) -> Reports {
        let peers = self.0.iter().filter(|(node, _)| node.kind == NodeKind::Peer);
        peers.filter_map(|(node, said)| Some((node.name.clone(), said.report()?.clone()))).collect()
    }

    /// The verdict on each channel of the manifest.
    pub fn verdicts(&self, network: &Network, state: &State) -> Vec<Verdict> {
        let mut verdicts = Vec::new();
        for channel in &network.channels {
            let serving = self.0.iter().filter(|(node, _)| {
                node.kind == NodeKind::Orderer || channel.organizations.contains(&node.organization)
            });
            let witnesses = serving.map(|(node, testimony)| Witness {
                stopped_contracts: stopped_contracts(channel, node, testimony, state),
                ..reports::witness(&node_ref(node), testimony.clone())
            });
            let contracts = channel.chaincodes.iter().map(|chaincode| chaincode.name.as_str());
            let contracts: Vec<&str> = contracts.collect();
            verdicts.push(verdict::of(channel.id.as_str(), &Vec::from_iter(witnesses), &contracts));
        }
        verdicts
    }
}

/// The chaincodes whose process for this peer has ended, fails to start, or does not answer.
fn stopped_contracts(
    channel: &Channel,
    peer: &Node,
    testimony: &Testimony,
    state: &State,
) -> BTreeSet<String> {
    let is_stopped = |chaincode: &&Chaincode| {
        let shared = package_name(channel, chaincode, None);
        let names = [format!("{shared}/{}", peer.organization), shared];
        let deployed = names.iter().find_map(|name| state.packages.get_key_value(name));
        let Some((package, id)) = deployed else { return false };
        let seen = testimony.report().and_then(|report| report.contracts.get(id));
        let seen = seen.copied().unwrap_or_default();
        let connections = seen.connections.unwrap_or(0);
        let has_ended = match chaincode.program {
            Program::Source(_) => connections == 0 && seen.launch_failures > 0,
            _ => state.contract_runs(package).is_some() && state.running_replicas(package) == 0,
        };
        has_ended || seen.is_unresponsive && connections <= 1
    };
    let chaincodes = channel.chaincodes.iter().filter(|_| peer.kind == NodeKind::Peer);
    chaincodes.filter(is_stopped).map(|chaincode| chaincode.name.clone()).collect()
}

/// The worst verdict, once every channel can commit or `patience` has passed. Nodes that have just
/// started need a moment to find each other.
pub(crate) async fn settled(
    network: &Network,
    nodes: &[Node],
    state: &State,
    patience: Duration,
) -> Option<Verdict> {
    let deadline = Instant::now() + patience;
    loop {
        let verdicts = Evidence::gather(nodes, state).await.verdicts(network, state);
        let worst = verdict::worst(&verdicts)?;
        if worst.commits == Commits::Yes || Instant::now() >= deadline {
            return Some(worst.clone());
        }
        sleep(POLL_INTERVAL).await;
    }
}
