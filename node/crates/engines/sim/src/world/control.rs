//! The controls and the state of a world, for tests.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::{Trap, Violation, World, WorldOptions};
use crate::brokers::BROKERS;
use crate::invariants::durability;
use weft_engine::block::ProposedBlock;
use weft_engine::consenter_set::ConsenterSet;
use weft_engine::engine::{Event, Role, Start, Status};
use weft_engine::entry::Entry;
use weft_engine::units::NodeId;

impl World {
    /// Kills a node's process; its disk loses part of what was not synced.
    pub fn crash(&mut self, id: NodeId) {
        self.counts.crashes += 1;
        self.stop(id);
        if let Some(node) = self.nodes.get_mut(&id) {
            node.disk.crash(&mut self.rng);
            // A node with persisted records has run before.
            if !node.disk.records().is_empty() {
                node.start = Start::Restart;
            }
        }
    }

    /// Kills the next node that sends such a promise, right after it, and restarts it later.
    pub fn trap(&mut self, trap: Trap) {
        self.trap = Some(trap);
    }

    /// Kills a node and deletes its log. It starts again with [`Start::Rejoin`].
    pub fn wipe(&mut self, id: NodeId) {
        self.counts.wipes += 1;
        self.crash(id);
        if let Some(node) = self.nodes.get_mut(&id) {
            node.disk.wipe_log();
            node.start = Start::Rejoin;
        }
    }

    /// Stalls a node's process. Its messages wait.
    pub fn pause(&mut self, id: NodeId) {
        if let Some(node) = self.nodes.get_mut(&id) {
            node.paused = true;
        }
    }

    /// Resumes a stalled process.
    pub fn resume(&mut self, id: NodeId) {
        if let Some(node) = self.nodes.get_mut(&id).filter(|node| node.paused) {
            node.paused = false;
            self.work(id);
        }
    }

    /// Cuts the link from one node to another, in that direction.
    pub fn cut(&mut self, from: NodeId, to: NodeId) {
        self.cuts.cut(from, to);
    }

    /// Clogs a node's links for a time. Nothing is lost: all messages arrive together afterwards.
    pub fn clog(&mut self, id: NodeId, ms: u64) {
        self.clogs.insert(id, self.now() + ms);
    }

    /// Advances a node's clock at once, as after the suspension of its host.
    pub fn jump(&mut self, id: NodeId, ms: u64) {
        if let Some(node) = self.nodes.get_mut(&id) {
            node.clock.jump(ms);
            node.timer = None;
            self.set_timer(id);
        }
    }

    /// Cuts all links between a group and the others with the brokers, in both directions.
    pub fn partition(&mut self, group: &BTreeSet<NodeId>) {
        let all: Vec<NodeId> = self.nodes.keys().copied().chain([BROKERS]).collect();
        self.cuts.partition(&all, group);
    }

    /// Restores all links.
    pub fn heal(&mut self) {
        self.cuts.heal();
        self.clogs.clear();
    }

    /// Ends all faults: links, lost messages, stalled and crashed processes.
    pub fn heal_all(&mut self) {
        self.heal();
        self.trap = None;
        self.brokers.fault = None;
        let WorldOptions { network, sync_ms, late, .. } = WorldOptions::default();
        self.options = WorldOptions { network, sync_ms, late, ..self.options };
        for id in self.ids() {
            self.resume(id);
            self.start(id);
        }
    }

    /// All nodes, including removed ones.
    #[must_use]
    pub fn ids(&self) -> Vec<NodeId> {
        self.nodes.keys().copied().collect()
    }

    /// The consenters after the last block that any node delivered.
    #[must_use]
    pub fn consenters(&self) -> Option<Arc<ConsenterSet>> {
        self.record.blocks().last().map(|block| Arc::clone(&block.consenters))
    }

    /// A running node's status.
    #[must_use]
    pub fn status(&self, id: NodeId) -> Option<Status> {
        self.nodes.get(&id)?.engine.as_ref().map(|engine| engine.status())
    }

    /// See [`Engine::trouble`](weft_engine::Engine::trouble).
    #[must_use]
    pub fn trouble(&self, id: NodeId) -> Option<String> {
        self.nodes.get(&id)?.engine.as_ref()?.trouble()
    }

    /// A line about every node, for failures.
    #[must_use]
    pub fn describe(&self) -> String {
        let line = |id: &NodeId| {
            let removed = if self.is_removed(*id) { "removed" } else { "down" };
            let Some(s) = self.status(*id) else { return format!("  node {id}: {removed}\n") };
            format!(
                "  node {id}: {:?} of term {} (leader {:?}), log {}..={}, committed {}, applied {}, \
                 height {}, catching up to {:?}, consenters {:?}, followers {:?}\n",
                s.role,
                s.term,
                s.leader,
                s.first_index,
                s.last_index,
                s.committed,
                s.applied,
                s.height,
                s.catching_up_to,
                s.consenters.ids().collect::<Vec<_>>(),
                s.followers,
            )
        };
        self.nodes.keys().map(line).collect()
    }

    /// The height of a node's ledger.
    #[must_use]
    pub fn height_of(&self, id: NodeId) -> u64 {
        self.nodes.get(&id).map_or(0, |node| node.disk.height())
    }

    /// The blocks in a node's ledger, without the genesis block.
    #[must_use]
    pub fn blocks_of(&self, id: NodeId) -> Vec<ProposedBlock> {
        let ledger = self.nodes.get(&id).map_or(&[][..], |node| node.disk.ledger());
        ledger.iter().skip(1).map(|delivered| delivered.block.clone()).collect()
    }

    /// The entries in a node's ledger, without the genesis block's.
    #[must_use]
    pub fn entries_of(&self, id: NodeId) -> Vec<Entry> {
        let ledger = self.nodes.get(&id).map_or(&[][..], |node| node.disk.ledger());
        ledger.iter().skip(1).map(|delivered| delivered.block.entry.clone()).collect()
    }

    /// The nodes that wait for their disks.
    #[must_use]
    pub fn syncing(&self) -> Vec<NodeId> {
        self.nodes.iter().filter(|(_, node)| node.syncing).map(|(id, _)| *id).collect()
    }

    /// Whether a node delivered its removal.
    #[must_use]
    pub fn is_removed(&self, id: NodeId) -> bool {
        self.nodes.get(&id).is_some_and(|node| node.removed)
    }

    /// Whether any node was removed but has not delivered its removal.
    #[must_use]
    pub fn has_leaving(&self) -> bool {
        let consenters = self.consenters();
        let stays = |id: &NodeId| consenters.as_ref().is_some_and(|set| set.contains(*id));
        self.nodes.iter().any(|(id, node)| !node.removed && !stays(id))
    }

    /// Whether any running node is in quarantine.
    #[must_use]
    pub fn has_quarantine(&self) -> bool {
        let mut roles = self.ids().into_iter().filter_map(|id| self.status(id)).map(|s| s.role);
        roles.any(|role| role == Role::Quarantined)
    }

    /// The node that accepts proposals; among several, an honest one, and that with the highest
    /// term.
    #[must_use]
    pub fn leader(&self) -> Option<NodeId> {
        let leaders = self.nodes.iter().filter(|(_, node)| !node.paused);
        let leaders = leaders.filter_map(|(id, _)| self.status(*id));
        let leaders = leaders.filter(|status| status.accepts_proposals);
        let best = leaders.max_by_key(|status| (!self.is_liar(status.node), status.term));
        best.map(|status| status.node)
    }

    /// Passes an event to a node, as the orderer would.
    pub fn notify(&mut self, id: NodeId, event: Event) {
        self.give(id, event);
    }

    /// Checks that all consenters have every delivered block.
    ///
    /// # Errors
    /// [`Violation::Lost`].
    pub fn check_complete(&self) -> Result<(), Violation> {
        let consenters = self.consenters();
        let honest = consenters.iter().flat_map(|set| set.ids()).filter(|id| !self.is_liar(*id));
        durability::check(honest.map(|id| (id, self.height_of(id))), self.record.height())?;
        self.check()
    }
}
