//! The history of proposals and deliveries on all nodes, and its validation.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::invariants::{Violation, agreement, complete_leaders, order};
use crate::block::ProposedBlock;
use crate::entry::Entry;
use crate::units::{Index, NodeId};

/// The history of a simulation, over all nodes.
#[derive(Debug, Default)]
pub struct Record {
    proposed: Vec<(Entry, u64)>,
    positions: BTreeMap<Vec<Bytes>, Option<u64>>,
    blocks: Vec<ProposedBlock>,
    delivered_at: Vec<u64>,
    /// For each block a term at or before which it was decided.
    decided_by: Vec<u64>,
    /// Whether some nodes may propose what nobody gave them, or propose it twice.
    has_liars: bool,
}

impl Record {
    pub fn new(genesis: ProposedBlock, has_liars: bool) -> Self {
        Self {
            has_liars,
            blocks: vec![genesis],
            delivered_at: vec![0],
            decided_by: vec![0],
            ..Self::default()
        }
    }

    pub fn proposed(&mut self, entry: &Entry, now: u64) {
        self.positions.insert(entry.envelopes.clone(), None);
        self.proposed.push((entry.clone(), now));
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
        let late: Vec<&Entry> =
            self.proposed.iter().filter(|(_, at)| *at >= since).map(|(entry, _)| entry).collect();
        let blocks = self.blocks.iter().zip(&self.delivered_at);
        blocks.filter(|(block, _)| late.contains(&&block.entry)).map(|(_, at)| *at).min()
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
        match self.positions.get_mut(&block.entry.envelopes) {
            Some(position) if position.is_none() => *position = Some(number),
            _ if self.has_liars => {}
            _ => return Err(Violation::Foreign { node, number }),
        }
        self.blocks.push(block.clone());
        self.delivered_at.push(moment.0);
        self.decided_by.push(moment.1);
        Ok(())
    }

    /// Checks that a leader whose log, or ledger, ends at `last` has all blocks that were decided
    /// before its term.
    pub fn leads(&self, node: NodeId, term: u64, last: Index) -> Result<(), Violation> {
        let indices = self.blocks.iter().map(|block| block.index);
        complete_leaders::check(node, term, last, indices.zip(self.decided_by.iter().copied()))
    }
}
