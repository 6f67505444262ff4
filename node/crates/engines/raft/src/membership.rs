//! The engine's part in changes of its voters.
//!
//! A config block names the consenters after it. Its leader then proposes the matching change of the
//! voters as an entry of its own, and nothing else until that is applied. So the voters of any two
//! nodes that can win an election or commit an entry differ by one node at most, and every two of
//! their majorities share a node.

use raft::StateRole;
use raft::eraftpb::Entry as RaftEntry;

use super::engine::RaftEngine;
use super::voters::{VoterChange, Voters};
use weft_engine::engine::Action;
use weft_engine::units::{Index, NodeId};

impl RaftEngine {
    /// Those whose votes this node counts.
    pub(super) fn counted(&self) -> Voters {
        self.raw.raft.prs().conf().to_conf_state().voters.into_iter().collect()
    }

    /// Former consenters whose votes still count.
    pub(super) fn leaving(&self) -> Vec<NodeId> {
        let followed = self.raw.raft.prs().iter().map(|(id, _)| *id);
        followed.filter(|id| !self.delivered.consenters.contains(*id)).collect()
    }

    /// Whether the log has all changes of the voters that the blocks ask for.
    pub(super) fn is_settled(&self) -> bool {
        self.voters.towards(&self.delivered.consenters).is_none()
    }

    /// Proposes the change that the newest config block asks for, if this node leads. A new leader
    /// finishes what the last one began.
    pub(super) fn propose_change(&mut self) {
        let raft = &self.raw.raft;
        let leads = raft.state == StateRole::Leader && raft.apply_to_current_term();
        let busy = raft.lead_transferee.is_some() || self.in_flight.has_config();
        if !leads || busy || self.catch_up.is_some() {
            return;
        }
        let wanted = self.voters.towards(&self.delivered.consenters);
        let Some(change) = wanted.or_else(|| self.padding()) else { return };
        match self.best_successor() {
            // The others need not wait for an election timeout.
            Some(to) if change == VoterChange::Remove(self.node) => self.raw.transfer_leader(to),
            // If it is dropped, the next event repeats it.
            _ => {
                if let Ok(index) = self.add_to_log(change.to_entry()) {
                    self.in_flight.set_config(index);
                }
            }
        }
    }

    /// A change without effect, while a log of format 1 is too short to be cut.
    fn padding(&self) -> Option<VoterChange> {
        let raft = &self.raw.raft;
        let end = raft.store().missing_start()?;
        (raft.raft_log.last_index() <= end).then_some(VoterChange::Add(self.node))
    }

    /// Applies a change of the voters in the log.
    pub(super) fn change_voters(
        &mut self,
        index: Index,
        change: VoterChange,
    ) -> Result<(), String> {
        self.voters.apply(change);
        // A node that starts counts the votes of the consenters in its newest block.
        if index <= self.configured {
            return Ok(());
        }
        self.configured = index;
        self.count(change)?;
        if change == VoterChange::Remove(self.node) {
            self.leave();
        }
        Ok(())
    }

    fn count(&mut self, change: VoterChange) -> Result<(), String> {
        let broken = |e: raft::Error| format!("{change:?} cannot be applied: {e}");
        self.raw.apply_conf_change(&change.to_conf_change()).map(|_| ()).map_err(broken)
    }

    /// Without a leader, this node counts the votes of the consenters in its newest block: of two
    /// nodes, the remaining one could not be elected otherwise.
    pub(super) fn count_consenters(&mut self) -> Result<(), String> {
        while self.leader().is_none() && self.catch_up.is_none() {
            let Some(change) = self.counted().towards(&self.delivered.consenters) else { break };
            self.count(change)?;
        }
        Ok(())
    }

    /// Whether applying this entry now is safe if it removes this node. After its removal the node
    /// stops voting, but nodes that do not know the commit yet still need its vote. So it first
    /// waits until other voters know: a majority of them if it leads, one if it follows. (They sync
    /// the commit before they report it.)
    pub(super) fn may_leave(&self, entry: &RaftEntry) -> bool {
        // Applying the entry reports a change that does not decode.
        let removed = VoterChange::of(entry).ok().flatten() == Some(VoterChange::Remove(self.node));
        if !removed || entry.index <= self.configured {
            return true;
        }
        let others: Vec<NodeId> = self.counted().ids().filter(|id| *id != self.node).collect();
        let knows = |id: &&NodeId| self.commits.get(*id).is_some_and(|c| *c >= entry.index);
        let leads = self.raw.raft.state == StateRole::Leader;
        others.iter().filter(knows).count() >= if leads { others.len() / 2 + 1 } else { 1 }
    }

    /// Ends this engine after the node's removal.
    fn leave(&mut self) {
        self.evicted = true;
        self.pending.clear();
        self.in_flight.clear();
        self.actions.push(Action::Evicted);
    }
}
