//! Starting: an engine from the ledger's end and the persisted log.

use std::collections::{BTreeMap, VecDeque};

use raft::RawNode;
use raft::eraftpb::{Entry, HardState};

use super::elections::{EarlyCampaign, Lateness, Timeout};
use super::engine::{InFlight, RaftEngine, check_weights};
use super::log::{Base, Log};
use super::options::Options;
use super::store::{Persisted, Quarantine, RestoreError, Writer};
use super::trace;
use super::transit::Transit;
use super::voters::{VoterChange, Voters};
use weft_engine::block::Applied;
use weft_engine::consenter_set::ConsenterSet;
use weft_engine::engine::{Action, Spec, Start};
use weft_engine::entry::ReadKind;
use weft_engine::units::{Index, NodeId};

impl RaftEngine {
    /// Restores an engine from `spec`. `read_kind` reads blocks of other orderers.
    ///
    /// # Errors
    /// [`RestoreError`]. A retry cannot help.
    pub fn restore(
        options: Options,
        read_kind: ReadKind,
        spec: Spec,
    ) -> Result<Self, RestoreError> {
        options.validate().map_err(RestoreError::Options)?;
        let Spec { node, applied, records, start, .. } = &spec;
        let persisted = match Persisted::decode(*node, records.iter().cloned())? {
            Some(persisted) => persisted,
            None => first_start(*node, applied, *start)?,
        };
        let behind = applied.height < persisted.base.height;
        let last_index = persisted.last_index();
        if !behind && applied.index > last_index.max(persisted.joined_at) {
            return Err(RestoreError::LedgerAhead { applied: applied.index, last_index });
        }
        Self::assemble(options, read_kind, spec, persisted)
    }

    fn assemble(
        options: Options,
        read_kind: ReadKind,
        spec: Spec,
        persisted: Persisted,
    ) -> Result<Self, RestoreError> {
        let Spec { node, mut applied, start, seed, now, .. } = spec;
        let Persisted { is_stored, quarantine, joined_at, mut hard_state, base, entries } =
            persisted;
        let last_index = base.index + entries.len() as u64;
        let catch_up = (applied.height < base.height).then(|| base.clone());
        check_weights(&applied.consenters).map_err(RestoreError::Consenters)?;
        if catch_up.is_none() {
            applied.index = applied.index.max(base.index);
        }
        // Where the `raft` crate starts to apply: a joined node's blocks may be ahead of its log.
        let apply_from =
            if catch_up.is_some() { base.index } else { applied.index.min(last_index) };
        hard_state.commit = hard_state.commit.max(apply_from);
        let commit_seen = hard_state.commit;
        let promised = (hard_state.term, hard_state.vote);
        let voters = voters_at(&base, &entries, apply_from);
        // The others may still need the vote of a node that the newest block removes.
        let (counted, configured) = match applied.consenters.contains(node) && catch_up.is_none() {
            true => (Voters::of(&applied.consenters), applied.index),
            false => (voters.clone(), apply_from),
        };
        if !counted.contains(node) {
            return Err(RestoreError::NotAConsenter { node });
        }
        let mut writer = Writer::default();
        // One atomic write, so a crash leaves a converted log wholly in one format or the other.
        if !is_stored {
            writer.meta(node, quarantine, joined_at);
            writer.hard_state(&hard_state);
            writer.base(&base);
            writer.entries(&entries);
            writer.sync();
        }
        let early = EarlyCampaign::new(&options, node, &applied.consenters, start, now);
        let log = Log::new(base, entries, hard_state, &counted);
        let raw = start_raft(node, &options, apply_from, log)?;
        let mut engine = Self {
            node,
            log_bytes: usize::MAX,
            read_kind,
            raw,
            actions: Vec::new(),
            pending: VecDeque::new(),
            delivered: applied,
            voters,
            configured,
            promised,
            catch_up,
            commits: BTreeMap::new(),
            commit_seen,
            quarantine,
            joined_at,
            in_flight: InFlight::default(),
            announced: (None, 0),
            leading: None,
            evicted: false,
            broken: None,
            now,
            ticked: now,
            timeout: Timeout::new(seed),
            early,
            worked: now,
            beat: now,
            lateness: Lateness::default(),
            transit: Transit::default(),
            leaderless_since: Some(now),
            heard: BTreeMap::new(),
            snapshots_since: BTreeMap::new(),
            options,
        };
        engine.redraw_timeout();
        if !writer.is_empty() {
            engine.actions.push(Action::Persist(writer.finish()));
        }
        engine.ask_for_blocks(None);
        // A node with unapplied changes of the voters may not campaign.
        engine.process();
        Ok(engine)
    }
}

/// The voters by the log's entries up to this index.
fn voters_at(base: &Base, entries: &[Entry], index: Index) -> Voters {
    let mut voters = base.voters.clone();
    let applied = entries.iter().take_while(|entry| entry.index <= index);
    applied
        .filter_map(|entry| VoterChange::of(entry).ok().flatten())
        .for_each(|change| voters.apply(change));
    voters
}

/// The state of a node without a log, if `start` allows that.
fn first_start(node: NodeId, applied: &Applied, start: Start) -> Result<Persisted, RestoreError> {
    let Applied { index, height, .. } = *applied;
    let quarantine = match start {
        Start::Restart => return Err(RestoreError::LogMissing { node, applied: index }),
        Start::Bootstrap if index != 0 || height != 1 => {
            return Err(RestoreError::NotFresh { height });
        }
        Start::Rejoin if applied.consenters.len() == 1 => {
            return Err(RestoreError::SoleConsenter { node });
        }
        Start::Rejoin => Quarantine::Waiting,
        Start::Bootstrap | Start::Join | Start::Restore => Quarantine::None,
    };
    if start == Start::Restore {
        // No node has the entries up to here: all logs begin as if they had been cut behind them.
        let base = Base::behind(applied);
        let hard_state = HardState { term: base.term, commit: index, ..HardState::default() };
        return Ok(Persisted {
            is_stored: false,
            quarantine,
            joined_at: 0,
            hard_state,
            base,
            entries: Vec::new(),
        });
    }
    let entries = match start {
        Start::Bootstrap => first_entries(&applied.consenters),
        _ => Vec::new(),
    };
    let (term, commit) = (u64::from(!entries.is_empty()), entries.len() as u64);
    let hard_state = HardState { term, commit, ..HardState::default() };
    // The log starts at index 0. Entries whose blocks are already in the ledger are skipped as they
    // arrive.
    let base = Base::default();
    Ok(Persisted { is_stored: false, quarantine, joined_at: index, hard_state, base, entries })
}

/// The entries with which every log of a channel begins: its first voters, in term 1 (etcd:
/// `raft.StartNode`).
fn first_entries(consenters: &ConsenterSet) -> Vec<Entry> {
    let entry = |(index, node)| Entry { index, term: 1, ..VoterChange::Add(node).to_entry() };
    (1..).zip(consenters.ids()).map(entry).collect()
}

fn start_raft(
    node: NodeId,
    options: &Options,
    applied: Index,
    log: Log,
) -> Result<RawNode<Log>, RestoreError> {
    RawNode::new(&options.raft_config(node, applied), log, &trace::logger(node))
        .map_err(|e| RestoreError::Raft(e.to_string()))
}
