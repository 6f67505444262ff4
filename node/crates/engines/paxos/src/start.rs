//! Starting: an engine from the ledger's end and the persisted log.

use std::collections::BTreeMap;

use weft_engine::rng::Rng;
use weft_engine::{Applied, ConsenterSet, ConsenterSetError, NodeId, ReadKind, Spec, Start};

use crate::acceptor::Acceptor;
use crate::ballot::PROPOSERS;
use crate::learner::Learner;
use crate::log::Log;
use crate::options::Options;
use crate::rejoin::Quarantine;
use crate::state::{Office, PaxosEngine};
use crate::store::{self, Head, RestoreError, Writer};
use crate::value::Snapshot;

impl PaxosEngine {
    /// Restores an engine from `spec`. `read_kind` reads the chosen batches.
    ///
    /// # Errors
    /// [`RestoreError`]. A retry cannot help.
    pub fn restore(
        options: Options,
        read_kind: ReadKind,
        spec: Spec,
    ) -> Result<Self, RestoreError> {
        let Spec { node, applied, records, start, seed, now } = spec;
        options.validate().map_err(RestoreError::Options)?;
        check_consenters(&applied.consenters).map_err(RestoreError::Consenters)?;
        let mut learner = Learner::new(read_kind, applied.clone()).ok_or(RestoreError::Metadata)?;
        // The others may still need a node that the newest block removes.
        let is_needed = learner.effective() > 0 && !records.is_empty();
        if !applied.consenters.contains(node) && !is_needed {
            return Err(RestoreError::NotAConsenter(node));
        }
        let (head, mut log) = match records.is_empty() {
            true => first_start(node, &applied, start)?,
            false => store::read(node, &records)?,
        };
        if applied.index > log.chosen() {
            let what = format!("it ends at slot {}, the ledger at {}", log.chosen(), applied.index);
            return Err(RestoreError::Damaged(what));
        }
        learner.align(&mut log);
        let mut rng = Rng::new(seed);
        let mut engine = Self {
            node,
            options,
            log,
            acceptor: Acceptor::new(head.promised, head.seen),
            learner,
            office: Office::Following(None),
            quarantine: head.quarantined.then(|| Quarantine::new(rng.draw())),
            heard: BTreeMap::new(),
            leaving: None,
            ahead: None,
            writer: Writer::default(),
            outbox: Vec::new(),
            sync: true,
            announced: (None, head.promised),
            requested: None,
            leaderless_since: Some(now),
            end: None,
            rng,
            now,
            deadline: now,
            beat: now,
            next_fetch: now,
            open_fetches: 0,
        };
        // A probe disturbs no leader, so one consenter need not wait to see whether there is one.
        if applied.consenters.ids().next() != Some(node) {
            engine.enter(Office::Following(None));
        }
        Ok(engine)
    }
}

/// The state of a node without a log, if `start` allows that.
fn first_start(node: NodeId, applied: &Applied, start: Start) -> Result<(Head, Log), RestoreError> {
    let Applied { index, height, .. } = *applied;
    match start {
        Start::Restart => Err(RestoreError::LogMissing(node)),
        Start::Bootstrap if index != 0 => Err(RestoreError::NotFresh(height)),
        Start::Rejoin if applied.consenters.len() == 1 => Err(RestoreError::SoleConsenter(node)),
        Start::Bootstrap | Start::Join | Start::Rejoin | Start::Restore => {
            let head = Head { quarantined: start == Start::Rejoin, ..Head::default() };
            Ok((head, Log::new(Snapshot { slot: index, height }, index, BTreeMap::new())))
        }
    }
}

/// Checks that every consenter has one vote, and ballots of its own.
pub(crate) fn check_consenters(consenters: &ConsenterSet) -> Result<(), ConsenterSetError> {
    consenters.iter().try_for_each(|consenter| match (consenter.id, consenter.weight) {
        (id @ PROPOSERS.., _) => Err(ConsenterSetError::Id { id, next_id: PROPOSERS }),
        (_, 1) => Ok(()),
        (id, weight) => Err(ConsenterSetError::Unweighted { id, weight }),
    })
}
