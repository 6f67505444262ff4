//! The learner: which values are chosen, and which of them become blocks.

use prost::Message as _;
use weft_engine::{Applied, EntryError, LoggedBlock, ProposedBlock, ReadKind};

use crate::ballot::Ballot;
use crate::log::Log;
use crate::message::{Body, Chosen, LARGEST};
use crate::options::Options;
use crate::value::{Link, Slot, Snapshot, Value, Vote, page};

/// A block's [`ProposedBlock::engine_data`]. With it, a ledger is all that a learner needs to go on.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
struct Stamp {
    /// [`Value::origin`].
    #[prost(uint64, tag = "1")]
    origin: Ballot,
    /// In a config block, the first slot of its consenters; otherwise 0.
    #[prost(uint64, tag = "2")]
    effective: Slot,
}

/// Applies the chosen values of the [`Log`] in order.
#[derive(Debug)]
pub(crate) struct Learner {
    read_kind: ReadKind,
    /// The end of the ledger once all blocks so far are written.
    ledger: Applied,
    stamp: Stamp,
    /// The slots up to this one are blocks of the ledger, or no-ops.
    applied: Slot,
    /// The block of the next slot, which waits until it may be delivered.
    waiting: Option<(ProposedBlock, Stamp)>,
}

impl Learner {
    /// A learner behind this ledger; `None` if its newest block has no stamp.
    pub fn new(read_kind: ReadKind, ledger: Applied) -> Option<Self> {
        let stamp = Stamp::decode(ledger.engine_data.clone()).ok()?;
        let applied = ledger.index.max(stamp.effective.saturating_sub(1));
        (applied < LARGEST).then_some(Self { read_kind, ledger, stamp, applied, waiting: None })
    }

    /// The same behind a longer ledger.
    pub fn behind(&self, ledger: Applied) -> Option<Self> {
        Self::new(self.read_kind, ledger)
    }

    /// Aligns the learner and the log, unless the ledger lacks blocks for that.
    pub fn align(&mut self, log: &mut Log) {
        if self.catching_up_to(log).is_some() {
            return self.waiting = None;
        }
        if self.applied > log.chosen() {
            log.truncate(Snapshot { slot: self.applied, height: self.ledger.height });
        }
        self.applied = self.applied.max(log.base().slot);
    }

    pub fn ledger(&self) -> &Applied {
        &self.ledger
    }

    pub fn applied(&self) -> Slot {
        self.applied
    }

    /// The newest block, as its successor has to name it.
    pub fn tip(&self) -> Link {
        Link { slot: self.ledger.index, origin: self.stamp.origin }
    }

    /// The first slot of the consenters of the newest block, if that is a config block; otherwise 0.
    pub fn effective(&self) -> Slot {
        self.stamp.effective
    }

    /// The same for a config entry that is chosen and waits for the slots before that one.
    pub fn announced(&self) -> Slot {
        self.waiting.as_ref().map_or(0, |(_, stamp)| stamp.effective)
    }

    /// The height that the ledger needs before the log continues it.
    pub fn catching_up_to(&self, log: &Log) -> Option<u64> {
        Some(log.base().height).filter(|height| *height > self.ledger.height)
    }

    /// The leader of `ballot` says that the slots up to `chosen` are. Votes in that ballot have the
    /// chosen values, as a leader learns from others only where it has not proposed.
    pub fn confirm(&self, log: &mut Log, ballot: Ballot, chosen: Slot) {
        let voted = |log: &Log| log.get(log.chosen() + 1).is_some_and(|vote| vote.ballot == ballot);
        while self.catching_up_to(log).is_none() && log.chosen() < chosen && voted(log) {
            log.choose_next();
        }
    }

    /// Takes chosen values from another learner.
    pub fn learn(log: &mut Log, chosen: Chosen) {
        for (slot, value) in (chosen.first..).zip(chosen.values) {
            if slot == log.chosen() + 1 {
                log.put(Vote { slot, ballot: 0, value });
                log.choose_next();
            }
        }
    }

    /// The answer to a learner that needs the slots from `first` on.
    pub fn teach(log: &Log, first: Slot, bytes: usize) -> Body {
        if first <= log.base().slot {
            return Body::Snapshot(log.base());
        }
        let values = page(log.chosen_since(first), |value| value.size(), bytes);
        Body::Chosen(Chosen { first, values: values.cloned().collect() })
    }

    /// Applies chosen values up to the next block. A config block waits until the `window` behind it
    /// is chosen, in which no batch can name it.
    pub fn next(&mut self, log: &Log, window: u64) -> Result<Option<ProposedBlock>, EntryError> {
        if self.catching_up_to(log).is_some() {
            return Ok(None);
        }
        let mut values = log.chosen_since(self.applied + 1);
        while self.waiting.is_none() {
            let Some(value) = values.next() else { return Ok(None) };
            // The predecessor rule.
            if value.is_noop() || value.predecessor != self.tip() {
                self.applied += 1;
            } else {
                self.waiting = Some(self.block(self.applied + 1, value, window)?);
            }
        }
        let due = self.waiting.take_if(|(_, stamp)| stamp.effective <= log.chosen() + 1);
        Ok(due.map(|(block, stamp)| {
            self.applied = block.index.max(stamp.effective.saturating_sub(1));
            (self.ledger, self.stamp) = (block.applied(), stamp);
            block
        }))
    }

    fn block(
        &self,
        slot: Slot,
        value: &Value,
        window: u64,
    ) -> Result<(ProposedBlock, Stamp), EntryError> {
        let block = LoggedBlock::decode(value.block.clone())?;
        let entry = block.into_entry(self.read_kind, &self.ledger.consenters)?;
        let effective = if entry.is_config() { slot + window } else { 0 };
        let stamp = Stamp { origin: value.origin, effective };
        let engine_data = stamp.encode_to_vec().into();
        Ok((ProposedBlock { engine_data, ..self.ledger.next_block(slot, entry) }, stamp))
    }

    /// Drops the older half of a log that has grown too large.
    pub fn compact(&self, log: &mut Log, options: &Options) {
        let limit = options.snapshot_interval_bytes;
        if log.bytes() <= limit {
            return;
        }
        let older = page(log.since(0), |vote| vote.value.size(), log.bytes() - limit / 2).last();
        let slot = older.map_or(0, |vote| vote.slot);
        let slot = slot.min(self.applied.saturating_sub(options.reach()));
        if slot > log.base().slot {
            // Each block names the one before it.
            let before = |block: &Slot| log.get(*block).map(|vote| vote.value.predecessor.slot);
            let blocks = std::iter::successors(Some(self.ledger.index), before);
            let later = blocks.take_while(|block| *block > slot).count() as u64;
            log.truncate(Snapshot { slot, height: self.ledger.height - later });
        }
    }
}
