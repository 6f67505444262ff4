//! The start of an engine, from its log and the end of the ledger.

use std::collections::{BTreeMap, BTreeSet};

use super::clock::Clock;
use super::engine::BftEngine;
use super::message::{Metadata, Slot};
use super::options::{Options, OptionsError};
use super::promises::Promises;
use super::reports::Reports;
use super::round::Round;
use super::store::{Store, StoreError};
use weft_engine::engine::{Spec, Start};
use weft_engine::units::{Index, NodeId};

/// Why a [`BftEngine`] cannot be restored.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RestoreError {
    /// The options are not usable.
    #[error(transparent)]
    Options(#[from] OptionsError),
    /// The log is not usable.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The node is not among the consenters.
    #[error("failed to start BFT: node {node} is not a consenter")]
    NotAConsenter {
        /// This node.
        node: NodeId,
    },
    /// The node ran before, so there has to be a log.
    #[error("failed to start BFT: node {node} has {height} blocks but its log is missing")]
    LogMissing {
        /// This node.
        node: NodeId,
        /// The height of its ledger.
        height: u64,
    },
    /// The ledger lost blocks that this node had.
    #[error("failed to start BFT: the ledger ends at {applied}, the log is about {promised}")]
    LedgerBehind {
        /// The sequence of the last block.
        applied: Index,
        /// The sequence of the last promises.
        promised: Index,
    },
    /// The metadata of the last block is malformed.
    #[error("failed to start BFT: the last block's metadata is malformed: {0}")]
    Metadata(String),
}

impl BftEngine {
    /// An engine that continues from its log and the end of the ledger.
    ///
    /// # Errors
    /// [`RestoreError`]
    pub fn restore(options: Options, spec: Spec) -> Result<Self, RestoreError> {
        options.validate()?;
        let Spec { node, applied, records, start, now, .. } = spec;
        let voters = options.voters(&applied.consenters);
        if !voters.contains(node) {
            return Err(RestoreError::NotAConsenter { node });
        }
        Metadata::decode(&applied.engine_data)
            .map_err(|reason| RestoreError::Metadata(reason.to_string()))?;
        let (store, promises) = Store::restore(node, records, options.digest)?;
        let promises = match (promises, start) {
            (Some(promises), _) => promises,
            (None, Start::Bootstrap | Start::Join | Start::Restore) => Promises::default(),
            // Nobody relies on the promises of a sole consenter.
            (None, Start::Rejoin) => {
                Promises { mute: applied.consenters.len() > 1, ..Promises::default() }
            }
            (None, Start::Restart) => {
                return Err(RestoreError::LogMissing { node, height: applied.height });
            }
        };
        let (last, promised) = (applied.index, promises.sequence);
        if promised > last + 1 {
            return Err(RestoreError::LedgerBehind { applied: last, promised });
        }
        let heard = applied.consenters.ids().map(|id| (id, now)).collect();
        let mut engine = Self {
            node,
            options,
            limit: usize::MAX,
            applied,
            voters,
            wanted: promises.view,
            promises,
            store,
            round: Round::default(),
            finishing: None,
            next_seed: None,
            reports: Reports::default(),
            wishes: BTreeMap::new(),
            views: BTreeMap::new(),
            sequences: BTreeMap::new(),
            states: BTreeMap::new(),
            heard,
            former: BTreeSet::new(),
            served: BTreeMap::new(),
            later: BTreeMap::new(),
            asked: BTreeMap::new(),
            tickets: 0,
            catch_up: None,
            clock: Clock::new(now),
            failures: 0,
            silent: false,
            leaderless_since: None,
            announced: None,
            leading: None,
            goal: (Slot::default(), false),
            evicted: false,
            actions: Vec::new(),
        };
        engine.resume();
        Ok(engine)
    }

    fn resume(&mut self) {
        self.enter_by_ledger();
        self.save();
        self.report();
        let adopted = self.promises.adopted_in(self.slot()).cloned();
        if let Some(proposal) = adopted.filter(|_| self.promises.entrance.is_some()) {
            self.examine(proposal);
        }
        self.settle();
    }
}
