//! Messages: batches go from their origin to all, blocks from their miner; whoever misses one asks.

use bytes::Bytes;
use weft_engine::leaderless::Batch;
use weft_engine::{Action, EntryError, MessageError, NodeId};

use super::state::WorkEngine;
use crate::block::{Block, BlockError};
use crate::hash::Hash;
use crate::message::{self, Body, Heartbeat, Summary};

impl WorkEngine {
    fn encode(&self, body: &Body) -> Bytes {
        let (ledger, root, tip) = (self.applied.height, self.tree.root().hash, self.tree.tip());
        let summary = Summary { ledger, root, tip: tip.hash, height: tip.height, work: tip.work };
        message::encode(&summary, body)
    }

    pub(super) fn send(&mut self, to: NodeId, body: &Body) {
        self.actions.push(Action::Send { to, message: self.encode(body) });
    }

    fn others(&self) -> Vec<NodeId> {
        self.applied.consenters.ids().filter(|id| *id != self.node).collect()
    }

    pub(super) fn broadcast(&mut self, body: &Body) {
        let message = self.encode(body);
        let send = |to| Action::Send { to, message: message.clone() };
        self.actions.extend(self.others().into_iter().map(send));
    }

    pub(super) fn send_heartbeats(&mut self) {
        for to in self.others() {
            let marks = &self.tree.tip().marks;
            let (epoch, sequence) = (marks.epoch(), self.pool.first_missing(to, marks));
            let (challenge, echo) =
                (self.challenge, self.peers.get(&to).map_or(0, |p| p.heartbeat.challenge));
            self.send(to, &Body::Heartbeat(Heartbeat { epoch, sequence, challenge, echo }));
        }
    }

    pub(super) fn hear(&mut self, from: NodeId, message: Bytes) -> Result<(), MessageError> {
        if from == self.node || !self.applied.consenters.contains(from) {
            return Err(MessageError::UnknownSender);
        }
        let (summary, body) = message::decode(message, &self.options)?;
        let mut gained = false;
        match body {
            Body::Heartbeat(heartbeat) => self.take_heartbeat(from, heartbeat),
            Body::Batches(batches) => self.take_batches(from, batches)?,
            Body::Blocks(blocks) => gained = self.take_blocks(blocks, summary.height)?,
            Body::Locator(locator) => self.answer(from, &locator),
            Body::Headers(headers) => self.compare(from, &summary, headers),
        }
        if self.end.is_none() && self.applied.consenters.contains(from) {
            let peer = self.peers.entry(from).or_default();
            (peer.summary, peer.heard) = (summary, self.now);
            self.ask_if_ahead(from, gained);
        }
        Ok(())
    }

    /// Sends this node's batches from the first that a consenter lacks, once in a block's time.
    fn take_heartbeat(&mut self, from: NodeId, heartbeat: Heartbeat) {
        let Heartbeat { epoch, sequence, .. } = heartbeat;
        let peer = self.peers.entry(from).or_default();
        peer.heartbeat = heartbeat;
        if self.now < peer.next_offer {
            return;
        }
        let lacks = |batch: &&Batch| batch.epoch == epoch && batch.sequence >= sequence;
        let batches = message::fill(self.outbox.batches().filter(lacks), Batch::size);
        if !batches.is_empty() {
            peer.next_offer = self.now.plus(self.options.block_interval_ms);
            self.send(from, &Body::Batches(batches));
        }
    }

    fn take_batches(&mut self, from: NodeId, batches: Vec<Batch>) -> Result<(), MessageError> {
        for batch in &batches {
            if batch.origin != from {
                return Err(MessageError::WrongSender { named: batch.origin });
            }
            if self.pool.wants(batch, &self.tree.root().marks) {
                let malformed = |reason| MessageError::Entry { index: batch.sequence, reason };
                batch.entry(self.read, &self.applied.consenters).map_err(malformed)?;
            }
        }
        batches.into_iter().for_each(|batch| self.add_if_wanted(batch));
        Ok(())
    }

    pub(super) fn add_if_wanted(&mut self, batch: Batch) {
        if self.pool.wants(&batch, &self.tree.root().marks) {
            self.add_to_pool(batch);
        }
    }

    /// A job that has batches takes further ones at the next tick.
    pub(super) fn add_to_pool(&mut self, batch: Batch) {
        self.pool.add(batch);
        self.replan |= self.job.as_ref().is_none_or(|job| job.block.batches.is_empty());
    }

    /// Whether any block was new.
    fn take_blocks(&mut self, blocks: Vec<Block>, index: u64) -> Result<bool, MessageError> {
        if self.catch_up.is_some() {
            return Ok(false);
        }
        let invalid = |error: BlockError| MessageError::Entry {
            index,
            reason: EntryError::Undecodable(error.to_string()),
        };
        let links = self.tree.check(blocks).map_err(invalid)?;
        let gained = !links.is_empty();
        self.extend(links);
        Ok(gained)
    }

    fn answer(&mut self, to: NodeId, locator: &[Hash]) {
        let size = |block: &Block| block.batches.iter().map(Batch::size).sum();
        let blocks = message::fill(self.tree.after(locator), size);
        if !blocks.is_empty() {
            self.send(to, &Body::Blocks(blocks));
        } else if self.tree.tip().header().is_some() {
            self.send(to, &Body::Headers(self.tree.headers()));
        }
    }
}
