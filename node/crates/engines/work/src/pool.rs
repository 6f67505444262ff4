//! The batches that may be mined.
//!
//! A batch stays until it is delivered or void, also while a block has it.

use std::collections::BTreeMap;

use weft_engine::NodeId;
use weft_engine::leaderless::{Batch, Marks, Verdict};

use crate::block;
use crate::hash::Hash;
use crate::options::Options;

/// The most batches that a consenter has in flight.
pub(crate) const WINDOW: usize = 256;
/// Bytes of envelopes of one origin above which no further batch is taken.
const BYTES: usize = 32 << 20;

/// The batches of the ledger's epoch with their leaves, by origin and sequence number.
#[derive(Default)]
pub(crate) struct Pool(BTreeMap<NodeId, Queue>);

#[derive(Default)]
struct Queue {
    batches: BTreeMap<u64, (Batch, Hash)>,
    bytes: usize,
}

impl Pool {
    /// Whether a consenter's batch is new, may count behind the ledger's `marks`, and has room. Its
    /// origin offers it again otherwise.
    pub fn wants(&self, batch: &Batch, marks: &Marks) -> bool {
        let ahead = batch.sequence.checked_sub(marks.next_of(batch.origin));
        let has_room =
            |queue: &Queue| queue.bytes < BYTES && !queue.batches.contains_key(&batch.sequence);
        batch.epoch == marks.epoch()
            && ahead.is_some_and(|ahead| ahead < WINDOW as u64)
            && self.0.get(&batch.origin).is_none_or(has_room)
    }

    pub fn add(&mut self, batch: Batch) {
        let (queue, leaf) = (self.0.entry(batch.origin).or_default(), block::leaf(&batch));
        queue.bytes += batch.size();
        let replaced = queue.batches.insert(batch.sequence, (batch, leaf));
        queue.bytes -= replaced.map_or(0, |(batch, _)| batch.size());
    }

    /// Forgets what is past behind the ledger's `marks`.
    pub fn settle(&mut self, marks: &Marks) {
        self.0.retain(|_, queue| {
            queue.batches.retain(|_, (batch, _)| marks.verdict(batch) != Verdict::Past);
            queue.bytes = queue.batches.values().map(|(batch, _)| batch.size()).sum();
            !queue.batches.is_empty()
        });
    }

    /// The first sequence number of an origin that is neither before `marks` nor here.
    pub fn first_missing(&self, origin: NodeId, marks: &Marks) -> u64 {
        marks.next_of(origin) + self.run(origin, marks).count() as u64
    }

    /// The batches of an origin that count one after the other behind `marks`.
    fn run(&self, origin: NodeId, marks: &Marks) -> impl Iterator<Item = &(Batch, Hash)> {
        let (queue, epoch) = (self.0.get(&origin), marks.epoch());
        let batches = (marks.next_of(origin)..).map_while(move |next| queue?.batches.get(&next));
        batches.take_while(move |(batch, _)| batch.epoch == epoch)
    }

    /// The content of a block behind `marks`: a config entry whose turn it is, or as many batches as
    /// fit. The origins take turns, beginning with one that `draw` picks.
    pub fn select(&self, marks: &Marks, options: &Options, draw: u64) -> Vec<&(Batch, Hash)> {
        let mut firsts = self.0.keys().filter_map(|origin| self.run(*origin, marks).next());
        if let Some(config) = firsts.find(|(batch, _)| batch.config) {
            return vec![config];
        }
        let mut runs: Vec<_> = self.0.keys().map(|origin| self.run(*origin, marks)).collect();
        let first = draw.checked_rem(runs.len() as u64).unwrap_or(0);
        runs.rotate_left(first as usize);
        let (mut chosen, mut envelopes, mut bytes) = (Vec::new(), 0, 0);
        while !runs.is_empty() {
            runs.retain_mut(|run| {
                let Some(next) = run.next().filter(|(batch, _)| !batch.config) else {
                    return false;
                };
                let with = (envelopes + next.0.envelopes.len(), bytes + next.0.size());
                let fits =
                    with.0 <= options.max_block_envelopes && with.1 <= options.max_block_bytes;
                let taken = fits || chosen.is_empty();
                if taken {
                    chosen.push(next);
                    (envelopes, bytes) = with;
                }
                taken
            });
        }
        chosen
    }
}
