//! Processes: starts, stops, crashes, and blocks fetched from other nodes.

use super::{Node, What, World};
use crate::clock::Clock;
use crate::disk::Disk;
use crate::invariants::Violation;
use weft_engine::block::{Delivered, ProposedBlock};
use weft_engine::engine::{Event, Spec, Start};
use weft_engine::units::NodeId;

impl World {
    /// Notifies a node of the longest chain in its reach, if that has other consenters.
    pub(super) fn look_ahead(&mut self, id: NodeId) {
        let sources = self.nodes.iter().filter(|(source, _)| self.has_more_for(**source, id));
        let longest =
            sources.filter_map(|(_, node)| node.disk.applied()).max_by_key(|end| end.height);
        if let (Some(longest), Some(node)) = (longest, self.nodes.get_mut(&id))
            && node.disk.applied().is_some_and(|own| own.consenters != longest.consenters)
        {
            node.inbox.push_back(Event::Outdated { height: longest.height });
        }
    }

    fn has_more_for(&self, source: NodeId, id: NodeId) -> bool {
        (self.nodes.get(&source).is_some_and(|node| node.engine.is_some())
            || self.serves_after_removal(source, id))
            && !self.is_liar(source)
            && self.cuts.are_linked(source, id)
            && self.height_of(source) > self.height_of(id)
            && self.continues(source, id)
    }

    pub(super) fn begin_fetch(&mut self, id: NodeId, from: Vec<NodeId>, height: u64) {
        if let Some(node) = self.nodes.get_mut(&id) {
            node.fetch = Some((from, height));
            let life = node.life;
            self.at(10, What::Fetch { node: id, life });
        }
    }

    /// Fetches a few blocks at a time, so that a crash can fall between.
    pub(super) fn fetch(&mut self, id: NodeId) {
        const AT_ONCE: usize = 4;
        let Some(node) = self.nodes.get(&id) else { return };
        let (life, height) = (node.life, node.disk.height());
        let Some((from, target)) = node.fetch.clone() else { return };
        let from = if from.is_empty() { self.ids() } else { from };
        let source = from.iter().find(|source| self.has_more_for(**source, id));
        let blocks: Vec<Delivered> = match source.and_then(|source| self.nodes.get(source)) {
            Some(source) => source.disk.ledger().iter().skip(height as usize).cloned().collect(),
            None => Vec::new(),
        };
        for block in blocks.into_iter().take(AT_ONCE).take_while(|b| b.block.number < target) {
            self.add_block(id, block);
        }
        let Some(node) = self.nodes.get_mut(&id) else { return };
        node.disk.sync();
        if node.disk.height() < target {
            return self.at(20, What::Fetch { node: id, life });
        }
        node.fetch = None;
        if let Some(applied) = node.disk.applied() {
            self.give(id, Event::CaughtUp { applied });
        }
    }

    /// Starts the nodes that a config block adds, with the blocks up to there.
    pub(super) fn start_newcomer(&mut self, block: &ProposedBlock) {
        for id in block.consenters.ids() {
            if !self.nodes.contains_key(&id) {
                let delay = self.rng.range(1, 500);
                self.at(delay, What::Found { node: id, height: block.number + 1 });
            }
        }
    }

    pub(super) fn found(&mut self, id: NodeId, height: u64) {
        if self.nodes.contains_key(&id) {
            return;
        }
        let mut sources = self.nodes.iter().filter(|(id, _)| !self.is_liar(**id));
        let source = sources.find(|(_, node)| node.disk.height() >= height);
        let Some((_, source)) = source else {
            return self.at(50, What::Found { node: id, height });
        };
        let blocks = source.disk.ledger().iter().take(height as usize).cloned().collect();
        self.counts.joins += 1;
        let clock = Clock::new(id, self.options.drift);
        self.nodes.insert(id, Node::new(clock, Disk::with_ledger(blocks), Start::Join));
        self.start(id);
    }

    /// Starts a node's process if it is down.
    pub fn start(&mut self, id: NodeId) {
        let (seed, is_liar, may_halt) = (self.rng.draw(), self.is_liar(id), self.allows_forks());
        let Some(node) = self.nodes.get_mut(&id) else { return };
        let Some(applied) = node.disk.applied() else { return };
        if node.engine.is_some() || node.removed {
            return;
        }
        let (records, is_consenter) = (node.disk.records(), applied.consenters.contains(id));
        let spec = Spec {
            node: id,
            applied,
            records,
            start: node.start,
            seed,
            now: node.clock.read(self.calendar.now()),
        };
        match (self.make)(spec) {
            Ok(engine) => {
                let kept = if is_liar { Ok(()) } else { self.witness.restarted(&engine.status()) };
                node.engine = Some(engine);
                node.paused = false;
                match kept {
                    Ok(()) => self.work(id),
                    Err(violation) => self.fail(violation),
                }
            }
            // It stopped between its removal and the end of its engine.
            Err(_) if !is_consenter => node.removed = true,
            Err(error) if may_halt => self.halt(id, error),
            Err(error) => self.fail(Violation::Restart { node: id, error }),
        }
    }

    pub(super) fn stop(&mut self, id: NodeId) {
        if let Some(node) = self.nodes.get_mut(&id) {
            node.engine = None;
            node.life += 1;
            node.inbox.clear();
            node.queue.clear();
            node.accepted.clear();
            node.returned.clear();
            (node.syncing, node.paused) = (false, false);
            (node.timer, node.fetch, node.writing) = (None, None, None);
        }
    }

    /// Kills a node that just sent a promise, before it does anything else, and has it restarted:
    /// mostly at once, so that what arrives then is of the same term.
    pub(super) fn spring(&mut self, id: NodeId) {
        self.counts.trapped += 1;
        self.crash(id);
        let longest = [5, 50, 500][self.rng.range(0, 3) as usize];
        let delay = self.rng.range(1, longest);
        self.at(delay, What::Restart { node: id });
    }
}
