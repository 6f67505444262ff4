//! The log in memory.
//!
//! It starts after its *base*: the point up to which entries were dropped because the blocks
//! contain them. Every entry here is persisted or about to be ([`super::store`]).

use std::collections::VecDeque;
use std::ops::Range;

use bytes::Bytes;
use raft::eraftpb::{ConfState, Entry, EntryType, HardState, Snapshot, SnapshotMetadata};
use raft::{GetEntriesContext, RaftState, Storage, StorageError};

use super::voters::{VoterChange, Voters};
use weft_engine::block::Applied;
use weft_engine::entry::{EntryError, Hashes, LoggedBlock};
use weft_engine::units::Index;

/// A point in the log, with the newest block there. It is what a snapshot contains (Fabric:
/// `orderer/consensus/etcdraft/storage.go`).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Base {
    /// The index.
    pub index: Index,
    /// The term of the entry at that index; 0 at index 0.
    pub term: u64,
    /// The voters after that entry.
    pub voters: Voters,
    /// The number of blocks after that entry.
    pub height: u64,
    /// The newest of them, as the log held it; empty if there is none. It stays whole, because a
    /// Fabric orderer that lacks only this block commits it from the snapshot.
    block: Bytes,
}

impl Base {
    /// The base behind a ledger whose log is gone, in term 1.
    pub(super) fn behind(applied: &Applied) -> Self {
        Self::at_height(applied.index, 1, Voters::of(&applied.consenters), applied.height)
    }

    /// A base whose block is not at hand. Weft reads only the number of a snapshot's block. A Fabric
    /// orderer that lacks only this block would try to commit the placeholder.
    pub(super) fn at_height(index: Index, term: u64, voters: Voters, height: u64) -> Self {
        let (hashes, envelopes) = (Hashes::default(), vec![Bytes::from_static(b"restored")]);
        let block = LoggedBlock { number: height.saturating_sub(1), hashes, envelopes }.encode();
        Self { index, term, voters, height, block: block.into() }
    }

    /// Reads a snapshot.
    ///
    /// # Errors
    /// [`EntryError`] if its block does not decode.
    pub(super) fn of(snapshot: Snapshot) -> Result<Self, EntryError> {
        let Snapshot { data, metadata } = snapshot;
        let SnapshotMetadata { conf_state, index, term } = metadata.unwrap_or_default();
        let voters = conf_state.unwrap_or_default().voters.into_iter().collect();
        let block = Bytes::from(data);
        let height = height_of(&block)?;
        Ok(Self { index, term, voters, height, block })
    }

    pub(super) fn to_snapshot(&self) -> Snapshot {
        let (conf_state, index, term) = (Some(self.voters.to_conf_state()), self.index, self.term);
        let metadata = Some(SnapshotMetadata { conf_state, index, term });
        Snapshot { data: self.block.to_vec(), metadata }
    }
}

/// The number of blocks after this one; 0 without one.
fn height_of(block: &Bytes) -> Result<u64, EntryError> {
    if block.is_empty() {
        return Ok(0);
    }
    LoggedBlock::decode(block.clone()).map(|block| block.number.saturating_add(1))
}

/// Approximate memory of an entry beyond its bytes.
const ENTRY_OVERHEAD: usize = 96;

pub(super) fn entry_bytes(entry: &Entry) -> usize {
    entry.data.len() + entry.context.len() + ENTRY_OVERHEAD
}

/// The entry's block; empty in a new leader's first entry. A change of the voters has a block only
/// if it was converted from format 1.
pub(super) fn block_in(entry: &mut Entry) -> &mut Vec<u8> {
    match entry.entry_type == EntryType::EntryNormal as i32 {
        true => &mut entry.data,
        false => &mut entry.context,
    }
}

/// The log in memory.
#[derive(Debug)]
pub struct Log {
    base: Base,
    entries: VecDeque<Entry>,
    bytes: usize,
    hard_state: HardState,
    /// The voters with which the `raft` crate starts.
    voters: ConfState,
}

impl Log {
    /// A log from its persisted parts.
    pub(super) fn new(
        base: Base,
        entries: Vec<Entry>,
        hard_state: HardState,
        voters: &Voters,
    ) -> Self {
        let bytes = entries.iter().map(entry_bytes).sum();
        Self { base, entries: entries.into(), bytes, hard_state, voters: voters.to_conf_state() }
    }

    /// Where the log starts.
    #[must_use]
    pub fn base(&self) -> &Base {
        &self.base
    }

    /// If the log starts at index 0 without the entries that add the first voters, as one of format
    /// 1 does: the index that it has to pass before it is cut (see "Logs of format 1" in the
    /// crate's text).
    pub(super) fn missing_start(&self) -> Option<Index> {
        let first_voters = self.base.voters.ids().count() as u64;
        (self.base.index == 0 && first_voters > 0).then_some(first_voters)
    }

    /// Bytes of the entries in memory, with a little for each.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// The lowest index in the log.
    #[must_use]
    pub fn first(&self) -> Index {
        self.base.index + 1
    }

    /// The highest index in the log; the base's if it is empty.
    #[must_use]
    pub fn last(&self) -> Index {
        self.base.index + self.entries.len() as u64
    }

    /// The term at an index, if that is in the log or its base.
    #[must_use]
    pub fn term_at(&self, index: Index) -> Option<u64> {
        if index == self.base.index {
            return Some(self.base.term);
        }
        self.entry(index).map(|entry| entry.term)
    }

    /// The entry at an index, if it is in the log.
    pub(super) fn entry(&self, index: Index) -> Option<&Entry> {
        let at = index.checked_sub(self.first())?;
        self.entries.get(usize::try_from(at).ok()?)
    }

    /// Appends entries, whose first may overwrite what is there. Returns the indices that existed
    /// before and are now beyond the end.
    pub(super) fn append(&mut self, new: Vec<Entry>) -> Range<Index> {
        let old_end = self.last() + 1;
        let Some(first) = new.first() else { return 0..0 };
        debug_assert!(first.index > self.base.index, "entries up to the base are dropped");
        debug_assert!(first.index <= old_end, "the log has no hole");
        let keep = first.index.saturating_sub(self.first());
        for dropped in self.entries.drain((keep as usize).min(self.entries.len())..) {
            self.bytes -= entry_bytes(&dropped);
        }
        self.bytes += new.iter().map(entry_bytes).sum::<usize>();
        self.entries.extend(new);
        self.last() + 1..old_end
    }

    /// Drops all entries and continues after `base`. Returns the dropped indices.
    pub(super) fn install(&mut self, base: Base) -> Range<Index> {
        let dropped = self.first()..self.last() + 1;
        self.entries.clear();
        self.bytes = 0;
        self.base = base;
        dropped
    }

    /// If the log exceeds `limit` bytes, drops the oldest entries up to `applied` until half of that
    /// is left. Returns the dropped indices.
    pub(super) fn compact(&mut self, limit: usize, applied: Index) -> Option<Range<Index>> {
        if self.bytes <= limit {
            return None;
        }
        let first = self.first();
        while self.bytes > limit / 2 && self.first() <= applied {
            let entry = self.entries.pop_front()?;
            self.bytes -= entry_bytes(&entry);
            self.advance(entry);
        }
        self.base.height = height_of(&self.base.block).unwrap_or(self.base.height);
        (self.first() > first).then(|| first..self.first())
    }

    /// Makes the log's first entry part of its base.
    fn advance(&mut self, mut entry: Entry) {
        let base = &mut self.base;
        (base.index, base.term) = (entry.index, entry.term);
        if let Ok(Some(change)) = VoterChange::of(&entry) {
            base.voters.apply(change);
        }
        let block = std::mem::take(block_in(&mut entry));
        if !block.is_empty() {
            base.block = block.into();
        }
    }
}

impl Storage for Log {
    fn initial_state(&self) -> raft::Result<RaftState> {
        Ok(RaftState::new(self.hard_state.clone(), self.voters.clone()))
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        _context: GetEntriesContext,
    ) -> raft::Result<Vec<Entry>> {
        if low < self.first() {
            return Err(StorageError::Compacted.into());
        }
        if high > self.last() + 1 {
            return Err(StorageError::Unavailable.into());
        }
        let range = (low - self.first()) as usize..(high - self.first()) as usize;
        Ok(take_up_to(self.entries.range(range), max_size.into()))
    }

    fn term(&self, index: u64) -> raft::Result<u64> {
        match self.term_at(index) {
            Some(term) => Ok(term),
            None if index < self.base.index => Err(StorageError::Compacted.into()),
            None => Err(StorageError::Unavailable.into()),
        }
    }

    fn first_index(&self) -> raft::Result<u64> {
        Ok(self.first())
    }

    fn last_index(&self) -> raft::Result<u64> {
        Ok(self.last())
    }

    fn snapshot(&self, request_index: u64, _to: u64) -> raft::Result<Snapshot> {
        // Without a block there is nothing to fetch, and Fabric's orderers expect one.
        if self.base.height == 0 || self.base.index < request_index {
            return Err(StorageError::SnapshotTemporarilyUnavailable.into());
        }
        Ok(self.base.to_snapshot())
    }
}

/// Clones entries until they exceed `max` bytes, one at least.
fn take_up_to<'a>(entries: impl Iterator<Item = &'a Entry>, max: Option<u64>) -> Vec<Entry> {
    let mut left = max.unwrap_or(u64::MAX);
    let mut taken = Vec::new();
    for entry in entries {
        let size = entry_bytes(entry) as u64;
        if size > left && !taken.is_empty() {
            break;
        }
        left = left.saturating_sub(size);
        taken.push(entry.clone());
    }
    taken
}
