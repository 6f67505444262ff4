//! Entries: making them, proposing them, and proposing again those that an engine returns.

use bytes::Bytes;

use super::World;
use crate::config_envelope;
use crate::invariants::Violation;
use weft_engine::consenter_set::ConsenterSetError;
use weft_engine::engine::Event;
use weft_engine::entry::Entry;
use weft_engine::error::EngineError;
use weft_engine::units::NodeId;

impl World {
    /// A new batch that differs from all others.
    pub fn batch(&mut self) -> Entry {
        self.proposals += 1;
        let envelopes = (0..self.rng.range(1, 4)).map(|part| {
            let padding = "x".repeat(self.rng.range(0, 200) as usize);
            Bytes::from(format!("{}-{part}-{padding}", self.proposals))
        });
        Entry::normal(envelopes.collect())
    }

    /// A new config entry that leads to consenters with these identities.
    ///
    /// # Errors
    /// If the rules do not allow that change.
    pub fn config(&mut self, identities: &[Bytes]) -> Result<Entry, Violation> {
        self.proposals += 1;
        let envelope = config_envelope(self.proposals, identities);
        let expected = |e: ConsenterSetError| Violation::Expected(e.to_string());
        let now = self.consenters().ok_or(ConsenterSetError::Empty).map_err(expected)?;
        let next = now.updated(identities).map_err(expected)?;
        Ok(Entry::config(envelope, now.change_to(&next)))
    }

    /// Whether the engines are [leaderless](weft_engine::Properties::leaderless).
    #[must_use]
    pub fn is_leaderless(&self) -> bool {
        let mut engines = self.nodes.values().filter_map(|node| node.engine.as_ref());
        engines.any(|engine| engine.properties().leaderless)
    }

    /// The node for the next proposal: the leader, or any that accepts proposals if there is none by
    /// design.
    pub fn proposer(&mut self) -> Option<NodeId> {
        if !self.is_leaderless() {
            return self.leader();
        }
        let accepts = |id: &NodeId| self.status(*id).is_some_and(|s| s.accepts_proposals);
        let ready: Vec<NodeId> = self.ids().into_iter().filter(accepts).collect();
        ready.get(self.rng.range(0, ready.len() as u64) as usize).copied()
    }

    /// Whether any node delivered this entry.
    #[must_use]
    pub fn is_ordered(&self, entry: &Entry) -> bool {
        self.record.is_ordered(entry)
    }

    /// Proposes an entry at a node.
    ///
    /// # Errors
    /// The engine's refusal; `None` if the node does not run, or waits for its disk.
    pub fn propose(&mut self, id: NodeId, entry: Entry) -> Result<(), Option<EngineError>> {
        let taken = self.offer(id, entry).ok_or(None)?;
        self.work(id);
        taken.map_err(Some)
    }

    fn offer(&mut self, id: NodeId, entry: Entry) -> Option<Result<(), EngineError>> {
        let now = self.now();
        let node = self.nodes.get_mut(&id).filter(|node| !node.paused && !node.syncing);
        // Duty 3 of the caller: apply deliveries before proposals.
        let node = node.filter(|node| node.queue.is_empty())?;
        let engine = node.engine.as_mut()?;
        let taken = engine.receive(node.clock.read(now), Event::Propose(entry.clone()));
        if taken.is_ok() {
            self.record.proposed(&entry, node.disk.height(), now);
            node.accepted.extend(engine.properties().leaderless.then_some(entry));
        }
        Some(taken)
    }

    /// Takes an entry back. A config entry is void then, and one in a fetched block is done.
    pub(super) fn take_back(&mut self, id: NodeId, entry: Entry) {
        let again = !entry.is_config() && !self.is_ordered(&entry) && !self.is_on_fork(id, &entry);
        if let Some(node) = self.nodes.get_mut(&id) {
            node.accepted.retain(|accepted| *accepted != entry);
            node.returned.extend(again.then_some(entry));
        }
    }

    /// Proposes the oldest returned entry again. Whether the engine accepted it.
    pub(super) fn propose_returned(&mut self, id: NodeId) -> bool {
        let Some(entry) = self.nodes.get(&id).and_then(|node| node.returned.front()).cloned()
        else {
            return false;
        };
        let taken = matches!(self.offer(id, entry), Some(Ok(())));
        if let Some(node) = self.nodes.get_mut(&id).filter(|_| taken) {
            node.returned.pop_front();
        }
        taken
    }

    /// Checks that every entry that a running leaderless engine accepted is delivered.
    ///
    /// # Errors
    /// [`Violation::Forgotten`].
    pub fn check_accepted(&self) -> Result<(), Violation> {
        for (id, node) in &self.nodes {
            if !node.accepted.iter().chain(&node.returned).all(|entry| self.is_ordered(entry)) {
                return Err(Violation::Forgotten { node: *id });
            }
        }
        Ok(())
    }
}
