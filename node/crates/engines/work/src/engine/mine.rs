//! The next block, the heaviest chain, and what is delivered of it.

use std::ops::RangeInclusive;

use bytes::Bytes;
use weft_engine::leaderless::Batch;
use weft_engine::{Action, Applied, Delivered, EngineError, ProposedBlock, Puzzle};

use super::state::{End, Job, WorkEngine};
use crate::block::{self, Block};
use crate::header::Header;
use crate::link::{Link, VERSION};
use crate::message::Body;
use crate::options::Bug;
use crate::seal;

fn search(header: &[u8], nonces: RangeInclusive<u32>) -> Option<u32> {
    Header::from_bytes(header)?.search(nonces)
}

impl WorkEngine {
    /// Tells the miner what to work on.
    pub(super) fn plan(&mut self) {
        let next = self.next_job();
        let puzzle = next.as_ref().map(|job| {
            let header = Bytes::copy_from_slice(&job.block.header.to_bytes());
            Puzzle { ticket: job.ticket, header, search, nonce: 0 }
        });
        if std::mem::replace(&mut self.job, next).is_some() || puzzle.is_some() {
            self.actions.push(Action::Mine(puzzle));
        }
    }

    /// None while this node may be behind, or there is nothing to order or to confirm.
    fn next_job(&mut self) -> Option<Job> {
        let (ticket, tip) = (self.rng.draw(), self.tree.tip());
        let chosen = self.pool.select(&tip.marks, &self.options, ticket);
        if self.syncing.is_some() || (chosen.is_empty() && tip.lacking == 0) {
            return None;
        }
        let same_parent = self.job.as_ref().filter(|job| job.block.header.previous == tip.hash);
        let since = same_parent.map_or(self.now, |job| job.since);
        // The job is replaced at the next tick, so on average it is solved halfway there.
        let step = self.now.since(since).saturating_add(self.next_tick.since(self.now) / 2);
        let step = u32::try_from(step).unwrap_or(u32::MAX).min(self.options.longest_step_ms());
        let coinbase = (self.node, ticket);
        let header = Header {
            version: VERSION,
            previous: tip.hash,
            merkle_root: block::merkle_root(coinbase, chosen.iter().map(|(_, leaf)| *leaf)),
            time: tip.block.header.time.wrapping_add(step),
            bits: tip.target.bits(),
            nonce: 0,
        };
        let batches = chosen.into_iter().map(|(batch, _)| batch.clone()).collect();
        Some(Job { ticket, block: Block { header, coinbase, batches }, since })
    }

    /// A solution may cross a newer job, and is lost then.
    pub(super) fn mined(&mut self, ticket: u64, nonce: u32) -> Result<(), EngineError> {
        let job = self.job.as_ref().filter(|job| job.ticket == ticket && self.syncing.is_none());
        let Some(mut block) = job.map(|job| job.block.clone()) else { return Ok(()) };
        block.header.nonce = nonce;
        let links = self.tree.check(vec![block.clone()]).map_err(|error| EngineError::Broken {
            what: format!("a block that this node mined is invalid: {error}"),
        })?;
        self.mining.mined += links.len() as u64;
        // Before a delivery removes a consenter, which needs this block to learn of it.
        self.broadcast(&Body::Blocks(vec![block]));
        self.replan = true;
        self.extend(links);
        Ok(())
    }

    /// Adds blocks that follow each other. The batches of those that they displace are mined again.
    pub(super) fn extend(&mut self, links: Vec<Link>) {
        let tip = self.tree.tip().hash;
        for link in links {
            self.mining.blocks += 1;
            let displaced = self.tree.add(link);
            let deepest = &mut self.mining.deepest_reorganization;
            *deepest = (*deepest).max(displaced.len() as u64);
            if !self.options.has(Bug::OrphansForgotten) {
                displaced.into_iter().flatten().for_each(|batch| self.add_if_wanted(batch));
            }
        }
        if self.tree.tip().hash != tip {
            self.replan = true;
            self.deliver();
        }
    }

    /// Delivers the blocks that lie deep enough.
    pub(super) fn deliver(&mut self) {
        while let Some(link) = self.tree.confirmed().filter(|_| self.end.is_none()).cloned() {
            let engine_data = seal::encode(&link);
            let Some(entry) = link.entry else { return };
            let block =
                ProposedBlock { engine_data, ..self.applied.next_block(link.height, entry) };
            let applied = block.applied();
            // The confirmations reach the disk first, and the batches leave the log afterwards.
            self.save();
            self.actions.push(Action::Deliver(Delivered { block, signatures: Vec::new() }));
            self.mining.orphaned += self.tree.advance(link.hash);
            self.settle(applied, &link.block.batches);
        }
    }

    /// Goes on behind a new end of the ledger, whose last block has the batches `written`.
    pub(super) fn settle(&mut self, applied: Applied, written: &[Batch]) {
        let marks = &self.tree.root().marks;
        self.pool.settle(marks);
        let returned = self.outbox.settle(written, marks);
        if !self.options.has(Bug::NothingReturned) {
            self.actions.extend(returned);
        }
        self.peers.retain(|id, _| applied.consenters.contains(*id));
        if !applied.consenters.contains(self.node) {
            self.actions.extend([Action::Mine(None), Action::Evicted]);
            self.end = Some(End::Evicted);
        }
        self.applied = applied;
    }
}
