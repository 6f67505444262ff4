//! What a consenter promised to the others, and must know after a restart.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;

use super::message::{InFlight, Slot, identity};
use weft_engine::block::ConsenterSignature;
use weft_engine::proposal::Proposal;
use weft_engine::units::Index;

/// The most headers that are remembered for one sequence. A node adopts another one only after a
/// failed view. Forgetting the oldest is safe; it could keep a later view change from concluding.
const MOST_ADOPTED: usize = 64;

/// The promises of a node.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Promises {
    /// The node lost earlier promises, so it must not make new ones.
    pub mute: bool,
    /// The node takes part in no view before this one.
    pub view: u64,
    /// How the node came into this view; `None` while it waits for the view to begin.
    pub entrance: Option<Entrance>,
    /// The sequence that the fields below are about.
    pub sequence: Index,
    /// The blocks that the node adopted, by [`identity`], each with the last view of that.
    pub adopted: BTreeMap<Bytes, u64>,
    /// The newest adopted proposal.
    pub latest: Option<Adopted>,
    /// The newest prepared proposal, with this node's signature over the block.
    pub prepared: Option<(Adopted, ConsenterSignature)>,
}

/// The beginning of a view as one node knows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entrance {
    /// The first sequence of the view.
    pub first: Index,
    /// The [`identity`] of the block of that sequence, if one may have been decided before.
    pub bound: Option<Bytes>,
}

/// A proposal, and the view in which a node adopted it.
#[derive(Clone, Debug, PartialEq)]
pub struct Adopted {
    pub view: u64,
    pub proposal: Arc<Proposal>,
}

impl Promises {
    /// Adopts a proposal. A node adopts at most one in a slot.
    pub fn adopt(&mut self, slot: Slot, proposal: &Arc<Proposal>) {
        if self.sequence != slot.sequence {
            self.sequence = slot.sequence;
            self.adopted.clear();
            self.prepared = None;
        }
        let (view, proposal) = (slot.view, Arc::clone(proposal));
        self.adopted.insert(identity(&proposal), view);
        if self.adopted.len() > MOST_ADOPTED {
            let oldest = self.adopted.iter().min_by_key(|(_, view)| **view);
            let oldest = oldest.map(|(header, _)| header.clone());
            oldest.map(|header| self.adopted.remove(&header));
        }
        self.latest = Some(Adopted { view, proposal });
    }

    /// Remembers the signature over the proposal that was adopted last.
    pub fn prepare(&mut self, signature: ConsenterSignature) {
        self.prepared = self.latest.clone().map(|adopted| (adopted, signature));
    }

    /// The proposal that the node adopted in a slot.
    pub fn adopted_in(&self, slot: Slot) -> Option<&Arc<Proposal>> {
        let adopted = self.latest.as_ref().filter(|_| self.sequence == slot.sequence)?;
        (adopted.view == slot.view).then_some(&adopted.proposal)
    }

    /// The signature that the node gave in a slot.
    pub fn signed_in(&self, slot: Slot) -> Option<&ConsenterSignature> {
        let (adopted, signature) = self.prepared.as_ref()?;
        let here = self.sequence == slot.sequence && adopted.view == slot.view;
        here.then_some(signature)
    }

    /// What the node reports by SmartBFT's rules: the proposal that it adopted last.
    pub fn newest(&self, sequence: Index) -> Option<InFlight> {
        let Adopted { view, proposal } = self.latest.as_ref()?;
        let prepared = self.prepared.as_ref().is_some_and(|(prepared, _)| prepared.view == *view);
        let in_flight = InFlight { proposal: Arc::clone(proposal), view: *view, prepared };
        (self.sequence == sequence).then_some(in_flight)
    }

    /// What the node reports about a sequence when it leaves a view.
    pub fn about(&self, sequence: Index) -> (Option<InFlight>, BTreeMap<Bytes, u64>) {
        if self.sequence != sequence {
            return (None, BTreeMap::new());
        }
        let prepared = self.prepared.as_ref().map(|(adopted, _)| adopted);
        let in_flight = prepared.or(self.latest.as_ref()).map(|Adopted { view, proposal }| {
            let (view, proposal) = (*view, Arc::clone(proposal));
            InFlight { proposal, view, prepared: prepared.is_some() }
        });
        (in_flight, self.adopted.clone())
    }
}
