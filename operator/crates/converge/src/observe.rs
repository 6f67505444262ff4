//! The reported state of nodes: health, channels, heights, leader, certificate in use.
//!
//! Observing never fails. What a node does not answer in time is unknown, and the node's `problem`
//! says why.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::{join, join_all, join3};
use weft_client::ClientError;
use weft_crypto::Digest;
use weft_model::NodeKind;
use weft_model::text::report;
use weft_plan::facts::{Doubt, Observation, OrdererChannel, OrdererFacts, PeerFacts, Role};
use weft_protos::common::Status;
use weft_report::Fault;
use weft_types::ChannelId;

use super::reports;
use crate::access::Access;
use crate::node_ref::NodeRef;

/// Asks nodes, all at once.
pub async fn observe(access: &Access, nodes: &[NodeRef]) -> Observation {
    let mut observation = Observation::default();
    refresh(&mut observation, access, nodes, None, |_| true).await;
    observation
}

/// The same for one channel alone: a node may have many, and each costs a question.
pub(crate) async fn observe_channel(
    access: &Access,
    nodes: &[NodeRef],
    channel: &ChannelId,
) -> Observation {
    let mut observation = Observation::default();
    refresh(&mut observation, access, nodes, Some(channel), |_| true).await;
    observation
}

/// Asks the nodes that answered before once more: a silent one would only cost time.
pub(crate) async fn again(
    observation: &mut Observation,
    access: &Access,
    nodes: &[NodeRef],
    channel: &ChannelId,
) {
    let silent: BTreeSet<String> = nodes
        .iter()
        .map(|node| node.name.clone())
        .filter(|name| !observation.answered(name))
        .collect();
    refresh(observation, access, nodes, Some(channel), |node| !silent.contains(&node.name)).await;
}

pub(crate) async fn refresh(
    observation: &mut Observation,
    access: &Access,
    nodes: &[NodeRef],
    only: Option<&ChannelId>,
    which: impl Fn(&NodeRef) -> bool,
) {
    let (orderers, peers): (Vec<&NodeRef>, Vec<&NodeRef>) =
        nodes.iter().filter(|node| which(node)).partition(|node| node.kind == NodeKind::Orderer);
    let asked = join(
        join_all(orderers.iter().map(|node| ask_orderer(access, node, only))),
        join_all(peers.iter().map(|node| ask_peer(access, node, only))),
    );
    let (orderer_facts, peer_facts) = asked.await;
    let name = |node: &&NodeRef| node.name.clone();
    observation.orderers.extend(orderers.iter().map(name).zip(orderer_facts));
    observation.peers.extend(peers.iter().map(name).zip(peer_facts));
}

/// The first problem of several, or none.
#[derive(Default)]
struct Problem(Option<String>);

impl Problem {
    fn ok<T>(&mut self, answer: Result<T, ClientError>) -> Option<T> {
        match answer {
            Ok(value) => Some(value),
            Err(error) => {
                self.0.get_or_insert_with(|| report(&error));
                None
            }
        }
    }
}

async fn ask_orderer(access: &Access, node: &NodeRef, only: Option<&ChannelId>) -> OrdererFacts {
    let channels = access.within(node, "its channels", orderer_channels(access, node, only));
    let healthy = access.within(node, "its health", health(access, node));
    let (channels, healthy, served) =
        join3(channels, healthy, served_tls(access, node, only)).await;
    let forbids = channels.as_ref().is_err_and(is_forbidden);
    let mut problem = Problem::default();
    let mut channels = problem.ok(channels);
    let healthy = problem.ok(healthy).is_some();
    if let Some(channels) = channels.as_mut().filter(|channels| !channels.is_empty()) {
        problem
            .ok(access.within(node, "its report", add_roles(access, node, only, channels)).await);
    }
    let served_tls = problem.ok(served).flatten();
    let problem = problem.0;
    OrdererFacts { healthy, channels, forbids, served_tls, problem, ..OrdererFacts::default() }
}

/// Whether an orderer refuses to deliver to the one who asks.
pub(crate) fn is_forbidden(error: &ClientError) -> bool {
    matches!(error, ClientError::Deliver { status: Status::Forbidden, .. })
}

/// It costs a handshake, and no decision about a single channel needs it.
async fn served_tls(
    access: &Access,
    node: &NodeRef,
    only: Option<&ChannelId>,
) -> Result<Option<Digest>, ClientError> {
    match only {
        Some(_) => Ok(None),
        None => access.within(node, "its certificate", access.served_tls(node)).await.map(Some),
    }
}

async fn ask_peer(access: &Access, node: &NodeRef, only: Option<&ChannelId>) -> PeerFacts {
    let heights = access.within(node, "its channels", peer_heights(access, node, only));
    let served = served_tls(access, node, only);
    let healthy = access.within(node, "its health", health(access, node));
    let (heights, healthy, served) = join3(heights, healthy, served).await;
    let mut problem = Problem::default();
    let heights = problem.ok(heights);
    let failures = problem.ok(healthy);
    let mut forks = BTreeSet::new();
    if failures.as_ref().is_some_and(|failures| !failures.is_empty()) {
        let report =
            problem.ok(access.within(node, "its report", reports::read(access, node)).await);
        let channels = report.unwrap_or_default().channels.into_iter();
        let forked = channels.filter(|(_, own)| matches!(own.fault, Some(Fault::Forked { .. })));
        forks.extend(forked.map(|(name, _)| name));
    }
    PeerFacts {
        forks,
        healthy: failures.is_some(),
        heights,
        failures: failures.unwrap_or_default(),
        served_tls: problem.ok(served).flatten(),
        problem: problem.0,
        ..PeerFacts::default()
    }
}

type Failures = BTreeMap<String, String>;

async fn add_roles(
    access: &Access,
    node: &NodeRef,
    only: Option<&ChannelId>,
    channels: &mut BTreeMap<String, OrdererChannel>,
) -> Result<(), ClientError> {
    // Every channel is observed by itself, and the report grows with their number.
    if let (Some(id), Some(_)) = (only, &node.participation)
        && let Ok((role, term)) = access.node(node)?.role_and_term(id).await
    {
        channels.values_mut().for_each(|channel| channel.set_role(Role::numbered(role), term));
        return Ok(());
    }
    if node.operations.is_none() {
        return Ok(());
    }
    let report = reports::read(access, node).await?;
    for (name, channel) in channels {
        if let Some(standing) = report.channels.get(name).and_then(|own| own.standing.as_ref()) {
            channel.set_role(Some(standing.role), standing.term);
        }
    }
    Ok(())
}

/// A node without reachable operations counts as healthy when it answers at all.
async fn health(access: &Access, node: &NodeRef) -> Result<Failures, ClientError> {
    match &node.operations {
        Some(operations) => access.nodes().health(operations).await,
        None => Ok(Failures::new()),
    }
}

async fn orderer_channels(
    access: &Access,
    node: &NodeRef,
    only: Option<&ChannelId>,
) -> Result<BTreeMap<String, OrdererChannel>, ClientError> {
    let orderer = access.node(node)?;
    // Another owner's orderer is known by the blocks that it delivers.
    if let (None, Some(channel)) = (&node.participation, only) {
        let facts = OrdererChannel {
            height: orderer.led_height(channel).await?,
            relation: "consenter".to_owned(),
            status: "active".to_owned(),
            ..OrdererChannel::default()
        };
        return Ok(BTreeMap::from([(channel.to_string(), facts)]));
    }
    let ids: Vec<ChannelId> = match only {
        Some(channel) => vec![channel.clone()],
        None => ids(orderer.channels().await?),
    };
    let asked = ids.iter().map(|id| orderer.channel(id));
    let mut channels = BTreeMap::new();
    for info in join_all(asked).await {
        // `None`: not joined, or left between the two questions.
        let Some(info) = info? else { continue };
        let channel = OrdererChannel {
            height: info.height,
            relation: info.consensus_relation,
            status: info.status,
            genesis: info.genesis_hash,
            failure: info.failure,
            unavailable: info.unavailable,
            doubt: info.doubt.as_deref().and_then(Doubt::named),
            offered: info.offered_block,
            peers: info.peers,
            ..OrdererChannel::default()
        };
        channels.insert(info.name, channel);
    }
    Ok(channels)
}

fn ids(names: Vec<String>) -> Vec<ChannelId> {
    names.into_iter().filter_map(|name| ChannelId::new(&name).ok()).collect()
}

async fn peer_heights(
    access: &Access,
    node: &NodeRef,
    only: Option<&ChannelId>,
) -> Result<BTreeMap<String, u64>, ClientError> {
    let peer = access.node(node)?;
    let ids = ids(peer.channels().await?).into_iter();
    let asked = ids.filter(|id| only.is_none_or(|only| id == only)).map(|id| {
        let peer = &peer;
        async move {
            // A peer that has not yet seen the block which makes its organization a member does
            // not answer its own administrator.
            let height = peer.chain_info(&id).await.map_or(0, |info| info.height);
            (id.to_string(), height)
        }
    });
    Ok(join_all(asked).await.into_iter().collect())
}
