//! Who is ahead, and what follows if blocks do not close the gap: a catch-up from another ledger, or
//! the stop at a fork below this one.

use std::collections::BTreeMap;

use tracing::error;
use weft_engine::{Action, Applied, EngineError, NodeId, Persist, Progress};

use super::state::{End, Peer, TERM, WorkEngine};
use crate::evidence::Evidence;
use crate::header::Header;
use crate::message::{Body, Summary};
use crate::options::Bug;
use crate::{seal, store};

impl WorkEngine {
    fn is_present(&self, peer: &Peer) -> bool {
        self.now.since(peer.heard) <= self.options.silence_ms()
    }

    pub(super) fn present(&self) -> impl Iterator<Item = (&NodeId, &Peer)> {
        self.peers.iter().filter(|(_, peer)| self.is_present(peer))
    }

    pub(super) fn progress(&self) -> BTreeMap<NodeId, Progress> {
        let progress = |peer: &Peer| {
            let (matched, active) = (peer.summary.height, self.is_present(peer));
            Progress { matched, active, needs_snapshot: false }
        };
        self.peers.iter().map(|(id, peer)| (*id, progress(peer))).collect()
    }

    /// Whether a consenter has delivered blocks that are not on this node's heaviest chain.
    fn has_more_blocks(&self, summary: &Summary) -> bool {
        summary.ledger > self.applied.height && !self.tree.is_best(&summary.root)
    }

    fn is_ahead(&self, peer: &Peer) -> bool {
        let heavier = peer.summary.work > self.tree.tip().work;
        (heavier || self.has_more_blocks(&peer.summary)) && peer.dismissed != Some(peer.summary.tip)
    }

    /// Asks for missing blocks: once a tick, or `at_once` after an answer that helped.
    pub(super) fn ask_if_ahead(&mut self, id: NodeId, at_once: bool) {
        let is_due = |peer: &Peer| (at_once || peer.next_ask <= self.now) && self.is_ahead(peer);
        if self.peers.get(&id).is_some_and(is_due) {
            self.peers.entry(id).or_default().next_ask = self.now.plus(self.options.tick_ms());
            self.send(id, &Body::Locator(self.tree.locator()));
        }
    }

    pub(super) fn begin_sync(&mut self) {
        self.syncing.get_or_insert(self.now);
        self.replan = true;
    }

    /// Begins to mine once a majority of the consenters has answered, and none is ahead.
    pub(super) fn end_sync(&mut self) {
        if self.syncing.is_none() || self.catch_up.is_some() || self.end.is_some() {
            return;
        }
        let answered = self.present().filter(|(_, peer)| peer.heartbeat.echo == self.challenge);
        let informed = answered.count() + 1 >= self.applied.consenters.quorum();
        let level = informed && !self.present().any(|(_, peer)| self.is_ahead(peer));
        if !level && !self.options.has(Bug::MinesBeforeSync) {
            return;
        }
        (self.syncing, self.replan) = (None, true);
        if !std::mem::replace(&mut self.leading, true) {
            self.actions.push(Action::LeaderChanged { leader: Some(self.node), term: TERM });
            self.actions.push(Action::Leading { term: TERM });
        }
        self.deliver();
    }

    /// Looks for the root in the chain of a consenter that has no blocks for this node.
    pub(super) fn compare(&mut self, from: NodeId, summary: &Summary, headers: Vec<Header>) {
        let root = self.tree.root();
        let reaches_root = summary.height - headers.len() as u64 <= root.height;
        let has_root = summary.tip == root.hash || headers.iter().any(|h| h.previous == root.hash);
        // Headers that begin above the root follow a block that was delivered later. On this chain,
        // that would make the ledger longer.
        let is_conclusive = reaches_root || summary.ledger <= self.applied.height;
        if is_conclusive && !has_root {
            self.weigh_fork(from, summary, &headers);
        } else if self.has_more_blocks(summary) {
            self.begin_catch_up(summary.ledger, headers);
        }
    }

    /// Stops if a chain without the root is heavier, by its headers as well as by its claim.
    fn weigh_fork(&mut self, from: NodeId, summary: &Summary, headers: &[Header]) {
        let (root, tip) = (self.tree.root(), self.tree.tip());
        let number = self.applied.height - 1;
        let evidence = Evidence::new(from, number, root.hash, &self.tree.headers(), headers);
        // After a catch-up or a lost log the root's confirmations are missing here, but they exist.
        let confirmed = root.height + u64::from(self.options.confirmations);
        let comparable = tip.height >= confirmed || summary.height > confirmed;
        let heavier = comparable && summary.work > tip.work && evidence.is_heavier();
        if !heavier || self.options.has(Bug::DeepForkIgnored) {
            self.peers.entry(from).or_default().dismissed = Some(summary.tip);
            return;
        }
        let [own, other] = evidence.to_hex();
        error!(own, other, "a heavier chain forks below the ledger; the headers of both branches");
        let writes = vec![store::put_evidence(&evidence)];
        self.actions.extend([Action::Persist(Persist { writes, sync: true }), Action::Mine(None)]);
        self.end = Some(End::Forked(evidence));
    }

    pub(super) fn begin_catch_up(&mut self, height: u64, headers: Vec<Header>) {
        let is_new = self.catch_up.is_none() && height > self.applied.height;
        if is_new && !self.options.has(Bug::NoCatchUp) {
            self.begin_sync();
            self.catch_up = Some((height, headers));
            self.actions.push(Action::CatchUp { from: Vec::new(), height });
        }
    }

    pub(super) fn caught_up(&mut self, applied: Applied) -> Result<(), EngineError> {
        let (height, expected) = (applied.height, self.catch_up.as_ref().map(|(to, _)| *to));
        let Some((_, headers)) = self.catch_up.take_if(|(to, _)| *to == height) else {
            return Err(EngineError::CatchUpMismatch { height, expected });
        };
        let what = format!("block {} has no valid seal", height - 1);
        let root = seal::decode(&applied, &self.options).ok_or(EngineError::Broken { what })?;
        self.tree.replant(root, &headers);
        self.settle(applied, &[]);
        // At once, before the others deliver the next block and forget its batches.
        let peers: Vec<NodeId> =
            self.peers.keys().copied().filter(|_| self.end.is_none()).collect();
        peers.into_iter().for_each(|id| self.ask_if_ahead(id, true));
        self.deliver();
        Ok(())
    }
}
