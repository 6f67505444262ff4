//! Asks nodes what they hold. [`weft_plan::holdings`] draws the conclusions.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::join_all;
use tokio::time::{Instant, sleep};
use weft_model::NodeKind;
use weft_plan::facts::Observation;
use weft_plan::holdings::{Account, Holdings, Needs, Shortfall};
use weft_types::ChannelId;

use crate::access::Access;
use crate::node_ref::NodeRef;
use crate::observe::observe;
use crate::reports;
use crate::testimonies::RECENT;

/// How long a node may take to get what another one has.
const CATCH_UP: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The node to copy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Source {
    /// Its name.
    pub node: String,
    /// What its copy lacks.
    pub shortfalls: Vec<Shortfall>,
}

/// What these nodes hold. The heights are those `seen`; the other numbers are newer, and so cover
/// at least those blocks.
pub async fn account(access: &Access, nodes: &[NodeRef], seen: &Observation) -> Account {
    let answering: Vec<&NodeRef> = nodes.iter().filter(|node| seen.answered(&node.name)).collect();
    let ledgers = join_all(answering.iter().map(|node| ask(access, node, seen))).await;
    Account(answering.iter().map(|node| node.name.clone()).zip(ledgers).collect())
}

/// What each node is known to lack of a channel, for a status. It can be some seconds old: a node's
/// report grows with its channels, so all of them share one request.
pub async fn summaries(
    access: &Access,
    nodes: &[NodeRef],
    seen: &Observation,
    channel: &str,
    is_adopted: bool,
) -> BTreeMap<String, String> {
    let summary = if is_adopted { Holdings::cautious_summary } else { Holdings::summary };
    let mut asked = Vec::new();
    for node in nodes {
        if let Some(height) = served(seen, &node.name).remove(channel).flatten() {
            asked.push(async move {
                let testimony = reports::recent(access, node, RECENT).await;
                let holdings = Holdings::read(node.kind, channel, height, testimony.report());
                Some((node.name.clone(), summary(&holdings)?))
            });
        }
    }
    join_all(asked).await.into_iter().flatten().collect()
}

/// The best peer to copy, of those that serve all these channels and have no failed one. It should
/// have every block that any of them has now. `earlier` is the source of the last copy.
pub async fn source(
    access: &Access,
    peers: &[NodeRef],
    channels: &[String],
    discards_blocks: bool,
    earlier: Option<&str>,
) -> Option<Source> {
    let deadline = Instant::now() + CATCH_UP;
    let mut found = intact_peers(access, peers).await;
    let heights = channels.iter().map(|channel| (channel.clone(), found.height(channel))).collect();
    let needs = Needs { heights, discards_blocks };
    while found.may_improve(&needs, earlier) && Instant::now() < deadline {
        sleep(POLL_INTERVAL).await;
        found = intact_peers(access, peers).await;
    }
    let node = found.best(&needs, earlier)?;
    Some(Source { node: node.to_owned(), shortfalls: found.shortfalls(node, &needs) })
}

/// Checks that the nodes that are `staying` hold all that `leaving` may hold of these channels.
///
/// # Errors
/// What would be lost with its ledgers.
pub async fn check_deletion(
    access: &Access,
    leaving: &NodeRef,
    staying: &[NodeRef],
    channels: &[String],
    discards_blocks: bool,
) -> Result<(), Shortfall> {
    let nodes = [std::slice::from_ref(leaving), staying].concat();
    let mut seen = observe(access, &nodes).await;
    if !seen.answered(&leaving.name) {
        return Err(Shortfall::Silent { node: leaving.name.clone() });
    }
    check_unforked(&seen, &leaving.name)?;
    let mut found = account(access, &nodes, &seen).await;
    let mut heights = BTreeMap::new();
    for (channel, height) in served(&seen, &leaving.name) {
        if channels.contains(&channel) {
            let height = height.unwrap_or_else(|| found.height(&channel));
            heights.insert(channel, height);
        }
    }
    let needs = Needs { heights, discards_blocks };
    let names: Vec<&str> = staying.iter().map(|node| node.name.as_str()).collect();
    let deadline = Instant::now() + CATCH_UP;
    loop {
        match found.check_deletion(&leaving.name, &names, &needs) {
            Err(shortfall) if shortfall.is_brief() && Instant::now() < deadline => {}
            checked => return checked,
        }
        sleep(POLL_INTERVAL).await;
        seen = observe(access, &nodes).await;
        found = account(access, &nodes, &seen).await;
    }
}

/// Checks that a peer reports no fork. If it does, heights say nothing about who has its blocks.
///
/// # Errors
/// [`Shortfall::Forked`].
pub fn check_unforked(seen: &Observation, node: &str) -> Result<(), Shortfall> {
    let Some(facts) = seen.peers.get(node) else { return Ok(()) };
    match facts.failures.keys().find(|channel| facts.fork(channel).is_some()) {
        Some(channel) => Err(Shortfall::Forked { node: node.to_owned(), channel: channel.clone() }),
        None => Ok(()),
    }
}

/// A peer exports all its stores or none.
async fn intact_peers(access: &Access, peers: &[NodeRef]) -> Account {
    let mut seen = observe(access, peers).await;
    seen.peers.retain(|_, facts| facts.failures.is_empty());
    account(access, peers, &seen).await
}

async fn ask(access: &Access, node: &NodeRef, seen: &Observation) -> BTreeMap<String, Holdings> {
    let report = reports::read(access, node).await.ok();
    let mut ledgers = BTreeMap::new();
    for (channel, height) in served(seen, &node.name) {
        let Some(height) = height else { continue };
        let mut holdings = Holdings::read(node.kind, &channel, height, report.as_ref());
        if node.kind == NodeKind::Peer && holdings.first_block.is_none() {
            holdings.first_block = first_delivered(access, node, &channel).await;
        }
        ledgers.insert(channel, holdings);
    }
    ledgers
}

/// The first block of a peer whose release has no gauge for it.
async fn first_delivered(access: &Access, node: &NodeRef, channel: &str) -> Option<u64> {
    let channel = ChannelId::new(channel).ok()?;
    let call = async { access.node(node)?.first_block(&channel).await };
    access.within(node, "its first block", call).await.ok()
}

/// The channels of which a node has a ledger, each with its height if the node serves it.
fn served(seen: &Observation, node: &str) -> BTreeMap<String, Option<u64>> {
    let mut channels = BTreeMap::new();
    if let Some(facts) = seen.orderers.get(node) {
        for (channel, own) in facts.channels.iter().flatten() {
            channels.insert(
                channel.clone(),
                (own.height > 0 && !own.has_failed()).then_some(own.height),
            );
        }
    }
    if let Some(facts) = seen.peers.get(node) {
        for (channel, height) in facts.heights.iter().flatten() {
            channels.insert(channel.clone(), (*height > 0).then_some(*height));
        }
        channels.extend(facts.failures.keys().map(|channel| (channel.clone(), None)));
    }
    channels
}
