//! A consenter's own batches, from their acceptance to a block.

use std::collections::VecDeque;

use super::batch::Batch;
use super::marks::{Marks, Verdict};
use crate::engine::Action;
use crate::entry::Entry;
use crate::error::EngineError;
use crate::units::NodeId;

/// Bytes of envelopes in flight above which no further proposal is accepted.
const BYTES: usize = 32 << 20;

/// The batches that this consenter accepted and that may still count, oldest first.
#[derive(Clone, Debug)]
pub struct Outbox {
    node: NodeId,
    capacity: usize,
    pending: VecDeque<(Batch, Entry)>,
    bytes: usize,
}

impl Outbox {
    /// An empty outbox for at most `capacity` batches.
    #[must_use]
    pub fn new(node: NodeId, capacity: usize) -> Self {
        Self { node, capacity, pending: VecDeque::new(), bytes: 0 }
    }

    /// The batches, oldest first.
    pub fn batches(&self) -> impl ExactSizeIterator<Item = &Batch> {
        self.pending.iter().map(|(batch, _)| batch)
    }

    /// Checks that there is room for a proposal.
    ///
    /// # Errors
    /// [`EngineError::ConfigInFlight`], [`EngineError::Busy`].
    pub fn check_room(&self) -> Result<(), EngineError> {
        if let Some((config, _)) = self.pending.back().filter(|(batch, _)| batch.config) {
            return Err(EngineError::ConfigInFlight { index: config.sequence });
        }
        let (in_flight, bytes) = (self.pending.len(), self.bytes);
        if in_flight >= self.capacity || bytes >= BYTES {
            return Err(EngineError::Busy { in_flight, bytes });
        }
        Ok(())
    }

    /// Numbers a proposal and keeps it. `marks` are those of the ledger's last block.
    ///
    /// # Errors
    /// [`EngineError::Entry`], and those of [`Self::check_room`].
    pub fn accept(&mut self, entry: Entry, marks: &Marks) -> Result<Batch, EngineError> {
        entry.check().map_err(EngineError::Entry)?;
        self.check_room()?;
        let last = self.pending.back().map(|(batch, _)| batch.sequence);
        let batch = Batch {
            origin: self.node,
            epoch: marks.epoch(),
            sequence: last.map_or(marks.next_of(self.node), |last| last + 1),
            config: entry.is_config(),
            envelopes: entry.envelopes.clone(),
        };
        self.bytes += batch.size();
        self.pending.push_back((batch.clone(), entry));
        Ok(batch)
    }

    /// Forgets the batches that are past, after each block and after a catch-up. `written` are the
    /// batches of that block, `marks` those behind it. Returns the others to the orderer.
    #[must_use]
    pub fn settle(&mut self, written: &[Batch], marks: &Marks) -> Vec<Action> {
        let past = self.batches().take_while(|batch| marks.verdict(batch) == Verdict::Past).count();
        self.remove(past, written)
    }

    /// Returns all batches to the orderer, because the engine ends.
    #[must_use]
    pub fn give_up(&mut self) -> Vec<Action> {
        self.remove(self.pending.len(), &[])
    }

    fn remove(&mut self, count: usize, written: &[Batch]) -> Vec<Action> {
        let removed: Vec<_> = self.pending.drain(..count).collect();
        self.bytes -= removed.iter().map(|(batch, _)| batch.size()).sum::<usize>();
        let unwritten = removed.into_iter().filter(|(batch, _)| !written.contains(batch));
        unwritten.map(|(_, entry)| Action::Returned(entry)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::consenter_set::Change;

    fn entry(envelope: &'static str) -> Entry {
        Entry::normal(vec![envelope.into()])
    }

    #[test]
    fn a_batch_counts_once_and_in_order() {
        let (mut outbox, mut marks) = (Outbox::new(1, 2), Marks::default());
        let [a, b] = ["a", "b"].map(|envelope| outbox.accept(entry(envelope), &marks).unwrap());
        assert!(matches!(outbox.accept(entry("c"), &marks), Err(EngineError::Busy { .. })));
        assert_eq!([&a, &b].map(|batch| marks.verdict(batch)), [Verdict::Next, Verdict::Early]);
        marks.advance(&a);
        assert_eq!([&a, &b].map(|batch| marks.verdict(batch)), [Verdict::Past, Verdict::Next]);
        assert_eq!(outbox.settle(&[a], &marks), []);
        assert_eq!(outbox.batches().collect::<Vec<_>>(), [&b]);
        assert_eq!(Batch::from_bytes(b.to_bytes()), Ok(b));
        assert_eq!(Marks::from_bytes(marks.to_bytes()), Some(marks));
    }

    #[test]
    fn the_config_of_another_consenter_returns_all() {
        let (mut own, mut other, mut marks) =
            (Outbox::new(1, 8), Outbox::new(2, 8), Marks::default());
        own.accept(entry("a"), &marks).unwrap();
        let config = other.accept(Entry::config("c".into(), Change::None), &marks).unwrap();
        assert!(matches!(other.check_room(), Err(EngineError::ConfigInFlight { .. })));
        marks.advance(&config);
        assert_eq!(own.settle(&[config], &marks), [Action::Returned(entry("a"))]);
        let again = own.accept(entry("a"), &marks).unwrap();
        assert_eq!(marks.verdict(&again), Verdict::Next);
    }

    #[test]
    fn a_batch_from_before_a_restart_may_take_the_number() {
        let mut marks = Marks::default();
        let old = Outbox::new(1, 8).accept(entry("old"), &marks).unwrap();
        let mut outbox = Outbox::new(1, 8);
        outbox.accept(entry("new"), &marks).unwrap();
        marks.advance(&old);
        assert_eq!(outbox.settle(&[old], &marks), [Action::Returned(entry("new"))]);
    }
}
