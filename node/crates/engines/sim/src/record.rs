//! The history of proposals and deliveries on all nodes, and its validation.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::invariants::{Violation, agreement, complete_leaders, one_config, order};
use weft_engine::block::ProposedBlock;
use weft_engine::entry::Entry;
use weft_engine::units::{Index, NodeId};

/// An entry that an engine accepted.
#[derive(Debug)]
struct Accepted {
    envelopes: Vec<Bytes>,
    at: u64,
    /// The config blocks in its proposer's ledger.
    configs: usize,
    /// When any node delivered it first.
    delivered: Option<u64>,
}

/// The history of a simulation, over all nodes.
#[derive(Debug, Default)]
pub struct Record {
    /// By their first envelopes.
    accepted: BTreeMap<Bytes, Accepted>,
    blocks: Vec<ProposedBlock>,
    /// The numbers of the config blocks behind the genesis block.
    configs: Vec<u64>,
    /// For each block a term at or before which it was decided.
    decided_by: Vec<u64>,
    /// Whether some nodes may propose what nobody gave them, or propose it twice.
    has_liars: bool,
}

impl Record {
    pub fn new(genesis: ProposedBlock, has_liars: bool) -> Self {
        Self { has_liars, blocks: vec![genesis], decided_by: vec![0], ..Self::default() }
    }

    /// Records that a node with a ledger of this height accepted an entry.
    pub fn proposed(&mut self, entry: &Entry, height: u64, at: u64) {
        let (envelopes, configs) = (entry.envelopes.clone(), self.configs_below(height));
        if let Some(first) = envelopes.first().cloned() {
            self.accepted.insert(first, Accepted { envelopes, at, configs, delivered: None });
        }
    }

    fn configs_below(&self, height: u64) -> usize {
        self.configs.partition_point(|number| *number < height)
    }

    /// Whether any node delivered this entry.
    pub fn is_ordered(&self, entry: &Entry) -> bool {
        let accepted = entry.envelopes.first().and_then(|first| self.accepted.get(first));
        accepted.is_some_and(|accepted| accepted.delivered.is_some())
    }

    /// Every block that any node delivered.
    pub fn blocks(&self) -> &[ProposedBlock] {
        &self.blocks
    }

    pub fn height(&self) -> u64 {
        self.blocks.len() as u64
    }

    /// The first delivery, on any node, of an entry that was proposed at or after `since`.
    pub fn first_delivery_of_proposals_since(&self, since: u64) -> Option<u64> {
        let late = self.accepted.values().filter(|accepted| accepted.at >= since);
        late.filter_map(|accepted| accepted.delivered).min()
    }

    /// Checks a block that `node` adds to its ledger behind `last`. `moment` is the time, and the
    /// latest term in which any node led by then.
    pub fn deliver(
        &mut self,
        node: NodeId,
        block: &ProposedBlock,
        last: Option<&ProposedBlock>,
        moment: (u64, u64),
    ) -> Result<(), Violation> {
        order::check(node, block, last)?;
        let number = block.number;
        if let Some(first) = self.blocks.get(number as usize) {
            return agreement::check(node, block, first);
        }
        self.account(node, block, moment.0).or_else(|v| self.has_liars.then_some(()).ok_or(v))?;
        self.configs.extend(block.entry.is_config().then_some(number));
        self.blocks.push(block.clone());
        self.decided_by.push(moment.1);
        Ok(())
    }

    /// Checks that a new block consists of whole entries that were accepted and not yet delivered.
    fn account(&mut self, node: NodeId, block: &ProposedBlock, now: u64) -> Result<(), Violation> {
        let (number, mut rest) = (block.number, &block.entry.envelopes[..]);
        while let Some(first) = rest.first() {
            let is_next =
                |a: &&mut Accepted| a.delivered.is_none() && rest.starts_with(&a.envelopes);
            let accepted = self.accepted.get_mut(first).filter(is_next);
            let accepted = accepted.ok_or(Violation::Foreign { node, number })?;
            one_config::check(node, number, accepted.configs, self.configs.len())?;
            accepted.delivered = Some(now);
            rest = &rest[accepted.envelopes.len()..];
        }
        Ok(())
    }

    /// Checks that a leader whose log, or ledger, ends at `last` has all blocks that were decided
    /// before its term.
    pub fn leads(&self, node: NodeId, term: u64, last: Index) -> Result<(), Violation> {
        let indices = self.blocks.iter().map(|block| block.index);
        complete_leaders::check(node, term, last, indices.zip(self.decided_by.iter().copied()))
    }
}
