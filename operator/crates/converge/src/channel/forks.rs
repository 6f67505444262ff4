//! Compares the ledgers of a channel by hash: those here with each other, and with the other owners'.
//!
//! A node here is believed. Another owner's node counts only with [proof](weft_config::fork). While all
//! nodes have one height, each is asked once.

use std::cmp::Reverse;
use std::time::Duration;

use futures::future::{join, join_all};
use tokio::time::timeout;
use weft_config::Bundle;
use weft_config::fork::{Divergence, Link};
use weft_model::NodeKind;
use weft_plan::Waiting;
use weft_types::seek::Position;
use weft_types::{BlockNumber, ChannelId};

use super::others::{Others, header, own_config};
use super::outcome::ChannelOutcome;
use super::view::View;
use crate::access::{Access, ELSEWHERE};
use crate::node_ref::NodeRef;

/// The reason of a channel whose nodes have different blocks.
pub const FORKED: &str = "Forked";

/// Longest search for the first different block. Another owner's node may answer slowly on purpose.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(10);
/// The most pairs of nodes that a message names.
const MAX_NAMED: usize = 3;

/// The fork that these nodes, which run here, have among them or with other owners' nodes.
pub async fn find_fork(access: &Access, nodes: &[NodeRef], channel: &ChannelId) -> Option<Waiting> {
    let own: Vec<&NodeRef> = nodes.iter().collect();
    let (bundle, _) = own_config(access, &own, channel).await.ok()?;
    let others = Others::of(access, &bundle, nodes);
    let conflicts = Comparison { bundle, own: nodes.to_vec(), others }.run().await;
    describe(&conflicts.0)
}

/// The nodes whose ledgers are compared.
pub(super) struct Comparison {
    /// The newest config.
    bundle: Bundle,
    own: Vec<NodeRef>,
    others: Others,
}

/// The pairs of nodes that have different blocks.
pub(super) struct Conflicts(Vec<Conflict>);

#[derive(Clone)]
struct Conflict {
    /// The first block that is known to differ.
    block: BlockNumber,
    nodes: [Party; 2],
}

#[derive(Clone)]
struct Party {
    name: String,
    kind: NodeKind,
    is_own: bool,
}

/// A node that has answered, with its newest block.
struct Ledger<'a> {
    node: &'a NodeRef,
    is_own: bool,
    newest: Link,
}

impl Comparison {
    /// The nodes that have the channel now, and the other members' anchor peers.
    pub(super) fn of(view: &View<'_>) -> Comparison {
        let heights = view.seen.heights(view.id.as_str());
        let mut own: Vec<NodeRef> = view.orderers().chain(view.input.peers).cloned().collect();
        let mut others = Others::of(&view.access, view.bundle(), &own);
        others.orderers.retain(|node| heights.contains_key(&node.name));
        own.retain(|node| {
            // Genesis blocks were compared when the nodes were observed.
            let has_blocks = heights.get(&node.name).is_some_and(|height| *height > 1);
            has_blocks && node.organization != ELSEWHERE
        });
        Comparison { bundle: view.bundle().clone(), own, others }
    }

    pub(super) async fn run(&self) -> Conflicts {
        if self.own.is_empty() {
            return Conflicts(Vec::new());
        }
        let mut asked = Vec::new();
        for node in &self.own {
            asked.push(self.ledger(node, true));
        }
        for node in self.others.orderers.iter().chain(&self.others.peers) {
            asked.push(self.ledger(node, false));
        }
        let answers = join_all(asked).await;
        let mut ledgers: Vec<Ledger<'_>> = answers.into_iter().flatten().collect();
        // Orderers first: a conflict with one of them shows which node has left the channel's chain.
        ledgers.sort_by_key(|ledger| {
            (!ledger.is_own, ledger.node.kind == NodeKind::Peer, Reverse(ledger.newest.number()))
        });
        let own_count = ledgers.iter().filter(|ledger| ledger.is_own).count();
        let mut compared = Vec::new();
        for (position, ledger) in ledgers.iter().enumerate() {
            compared.push(self.conflict(ledger, &ledgers[..position.min(own_count)]));
        }
        let found = join_all(compared).await;
        Conflicts(found.into_iter().flatten().collect())
    }

    async fn ledger<'a>(&self, node: &'a NodeRef, is_own: bool) -> Option<Ledger<'a>> {
        let access = &self.others.access;
        let channel = self.bundle.channel_id();
        let newest = if is_own && node.kind == NodeKind::Peer {
            // It has this answer also right after a join by a snapshot.
            let call = async { access.node(node)?.chain_info(channel).await };
            Link::newest(access.within(node, "its newest block", call).await.ok()?)
        } else {
            let block = header(access, node, channel, Position::Newest).await.ok()?;
            Link::of(self.bundle.suite(), block)
        };
        Some(Ledger { node, is_own, newest: newest? })
    }

    /// Compares a ledger with each of the `references` that has more of its blocks than those before.
    async fn conflict(&self, ledger: &Ledger<'_>, references: &[Ledger<'_>]) -> Option<Conflict> {
        let mut confirmed = None;
        for reference in references {
            let number = reference.newest.number().min(ledger.newest.number());
            if Some(number) <= confirmed {
                continue;
            }
            let (own, other) = join(self.link(reference, number), self.link(ledger, number)).await;
            // A node that has failed to answer once would only cost more time.
            let other = other?;
            let Some(own) = own else { continue };
            let Some(mut divergence) = Divergence::between(own, other) else {
                confirmed = Some(number);
                continue;
            };
            // An unfinished search still has a block that differs.
            let _ = timeout(SEARCH_TIMEOUT, self.narrow(&mut divergence, reference, ledger)).await;
            let counts = ledger.is_own || divergence.is_proof(&self.bundle);
            let nodes = [reference.party(), ledger.party()];
            return counts.then(|| Conflict { block: divergence.number(), nodes });
        }
        None
    }

    async fn narrow(&self, divergence: &mut Divergence, own: &Ledger<'_>, other: &Ledger<'_>) {
        while let Some(number) = divergence.wanted() {
            let links = join(self.link(own, number), self.link(other, number)).await;
            divergence.narrow(links.0, links.1);
        }
    }

    async fn link(&self, ledger: &Ledger<'_>, number: BlockNumber) -> Option<Link> {
        if ledger.newest.number() == number {
            return Some(ledger.newest.clone());
        }
        let access = &self.others.access;
        let channel = self.bundle.channel_id();
        let node = ledger.node;
        let block = if ledger.is_own && node.kind == NodeKind::Peer {
            let call = async { access.node(node)?.block(channel, number).await };
            access.within(node, "a block", call).await
        } else {
            header(access, node, channel, Position::Block(number)).await
        };
        Link::of(self.bundle.suite(), block.ok()?).filter(|link| link.number() == number)
    }
}

impl Ledger<'_> {
    fn party(&self) -> Party {
        Party { name: self.node.name.clone(), kind: self.node.kind, is_own: self.is_own }
    }
}

impl Conflicts {
    /// Reports the fork, and makes it the first trouble of the nodes here that differ from an orderer.
    /// A peer may know of one that this comparison has not found.
    pub(super) fn add_to(&self, outcome: &mut ChannelOutcome, channel: &ChannelId) {
        let reported = outcome.observation.peers.iter().find_map(|(name, facts)| {
            Some(Waiting::new(FORKED, format!("at {name}, {}", facts.fork(channel.as_str())?)))
        });
        outcome.fork = describe(&self.0).or(reported);
        outcome.orderers = self.of_strays(NodeKind::Orderer).or(outcome.orderers.take());
        outcome.peers = self.of_strays(NodeKind::Peer).or(outcome.peers.take());
    }

    /// The conflicts between an orderer and a node of this kind that runs here.
    fn of_strays(&self, kind: NodeKind) -> Option<Waiting> {
        let strays = |node: &Party, opposite: &Party| {
            node.is_own && node.kind == kind && opposite.kind == NodeKind::Orderer
        };
        let mut conflicts = self.0.clone();
        conflicts.retain(|conflict| {
            let [first, second] = &conflict.nodes;
            strays(first, second) || strays(second, first)
        });
        describe(&conflicts)
    }
}

fn describe(conflicts: &[Conflict]) -> Option<Waiting> {
    let named = conflicts.iter().take(MAX_NAMED).map(|conflict| {
        let [first, second] = &conflict.nodes;
        format!("{} and {} differ from block {} on", first.name, second.name, conflict.block)
    });
    let named: Vec<String> = named.collect();
    let message = format!(
        "the channel has forked: {}; keep every ledger, and see docs/runbooks/ChannelForked.md",
        named.join(", ")
    );
    (!named.is_empty()).then(|| Waiting::new(FORKED, message))
}
