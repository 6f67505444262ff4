//! A channel's verdict. The console may lack the nodes' operations ports, so it reads each peer's report
//! on the channel with the rights of a reader.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use weft_model::NodeKind;
use weft_plan::verdict::{self, Testimony, Verdict, Witness};
use weft_protos::names::GET_REPORT;
use weft_report::NodeReport;
use weft_types::ChannelId;

use crate::channel::NodeStatus;
use crate::network::{Network, within};
use crate::profile::Node;

const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);

/// `None` if no peer that answers gives a report. Contracts are probed apart.
pub(super) async fn ask(
    network: &Network,
    channel: &ChannelId,
    nodes: &[NodeStatus],
) -> Option<Verdict> {
    let mut peers = network.peers_of(channel.as_str());
    peers.retain(|peer| nodes.iter().any(|node| node.name == peer.name && node.answers()));
    let asked = join_all(peers.into_iter().map(|peer| witness(network, channel, peer))).await;
    let witnesses: Vec<Witness> = asked.into_iter().flatten().collect();
    (!witnesses.is_empty()).then(|| verdict::of(channel.as_str(), &witnesses, &[]))
}

async fn witness(network: &Network, channel: &ChannelId, node: &Node) -> Option<Witness> {
    let peer = network.reader.peer(node)?;
    let call = peer.call(Some(channel), "qscc", GET_REPORT, Bytes::from(channel.to_string()));
    let json = within(ANSWER_TIMEOUT, &node.name, call).await.ok()?;
    let channels = [(channel.to_string(), serde_json::from_slice(&json).ok()?)].into();
    Some(Witness {
        name: node.name.clone(),
        kind: NodeKind::Peer,
        address: node.address.clone(),
        testimony: Testimony::Report(Arc::new(NodeReport { channels, ..NodeReport::default() })),
        stopped_contracts: BTreeSet::new(),
    })
}
