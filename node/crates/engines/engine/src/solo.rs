//! An engine of one node, for development: a proposal is delivered at once.
//!
//! It has no log. Its state is the last block's metadata, which the orderer writes with the block,
//! so a crash loses at most proposals that were not yet delivered. It exchanges no messages and
//! refuses every change of the consenters.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::block::{Applied, Delivered};
use crate::consenter_set::{Change, ConsenterSet, ConsenterSetError, Difference};
use crate::engine::{Action, Engine, Event, Properties, Role, Spec, Status};
use crate::entry::Entry;
use crate::error::{EngineError, MessageError};
use crate::units::{Millis, NodeId};

/// The term in which the node leads.
const TERM: u64 = 1;

/// An engine of one node.
#[derive(Debug)]
pub struct SoloEngine {
    node: NodeId,
    applied: Applied,
    actions: Vec<Action>,
}

/// Why a [`SoloEngine`] cannot be restored.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SoloError {
    /// There are other consenters, or this node is not a consenter.
    #[error("failed to start solo: node {node} is not the only one of {consenters} consenters")]
    NotAlone {
        /// This node.
        node: NodeId,
        /// Number of consenters of the channel.
        consenters: usize,
    },
}

impl SoloEngine {
    /// An engine that continues from the end of the ledger.
    ///
    /// # Errors
    /// [`SoloError::NotAlone`] unless the node is the channel's only consenter.
    pub fn restore(spec: Spec) -> Result<Self, SoloError> {
        let Spec { node, applied, .. } = spec;
        let consenters = applied.consenters.len();
        if consenters != 1 || !applied.consenters.contains(node) {
            return Err(SoloError::NotAlone { node, consenters });
        }
        let actions = vec![
            Action::LeaderChanged { leader: Some(node), term: TERM },
            Action::Leading { term: TERM },
        ];
        Ok(Self { node, applied, actions })
    }

    fn propose(&mut self, entry: Entry) -> Result<(), EngineError> {
        entry.check().map_err(EngineError::Entry)?;
        if let Change::To(next) = entry.change() {
            self.check_change(next).map_err(EngineError::Consenters)?;
        }
        let block = self.applied.next_block(self.applied.index + 1, entry);
        self.applied = block.applied();
        self.actions.push(Action::Deliver(Delivered { block, signatures: Vec::new() }));
        Ok(())
    }
}

impl Engine for SoloEngine {
    fn receive(&mut self, _now: Millis, event: Event) -> Result<(), EngineError> {
        match event {
            Event::Tick
            | Event::Unreachable { .. }
            | Event::TransferLeadership { .. }
            | Event::Outdated { .. }
            | Event::Suspected { .. } => Ok(()),
            Event::Propose(entry) => self.propose(entry),
            Event::Message { from, .. } => {
                Err(EngineError::BadMessage { from, reason: MessageError::UnknownSender })
            }
            Event::CaughtUp { applied: Applied { height, .. } } => {
                Err(EngineError::CatchUpMismatch { height, expected: None })
            }
            answer => Err(answer.unsolicited()),
        }
    }

    fn drain(&mut self) -> Vec<Action> {
        std::mem::take(&mut self.actions)
    }

    fn wakeup(&self) -> Option<Millis> {
        None
    }

    fn properties(&self) -> Properties {
        Properties { durable_log: false, election_timeout_ms: 0, leaderless: false }
    }

    fn status(&self) -> Status {
        Status {
            node: self.node,
            role: Role::Leader,
            term: TERM,
            leader: Some(self.node),
            accepts_proposals: true,
            committed: self.applied.index,
            applied: self.applied.index,
            height: self.applied.height,
            last_index: self.applied.index,
            first_index: self.applied.index + 1,
            in_flight: 0,
            catching_up_to: None,
            leaderless_since: None,
            followers: BTreeMap::new(),
            consenters: Arc::clone(&self.applied.consenters),
            leaving: Vec::new(),
        }
    }

    fn check_change(&self, next: &ConsenterSet) -> Result<(), ConsenterSetError> {
        let active = BTreeSet::from([self.node]);
        match self.applied.consenters.check_change(next, &active)? {
            Difference::None | Difference::Replaced(_) => Ok(()),
            Difference::Added(_) | Difference::Removed(_) => Err(ConsenterSetError::Fixed),
        }
    }
}
