//! The archived segments that a store has failed to read.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use weft_types::BlockNumber;

use crate::archive::SegmentError;
use crate::kv::column::{DAMAGED_SEGMENTS, SPANS};
use crate::kv::{KvError, KvRead};

/// Damaged segments that are listed. The others are found after these are repaired.
const MAX_DAMAGED: usize = 1024;

/// An archive that is down fails for every segment. Each listed one is read again when it returns.
const MAX_UNAVAILABLE: usize = 8;

/// The state of a ledger's archived blocks, as far as reads have shown it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ArchiveStatus {
    /// The blocks of each segment that is missing or altered, oldest first.
    pub damaged: Vec<Range<BlockNumber>>,
    /// The blocks of each segment that could not be read for another reason, oldest first.
    pub unavailable: Vec<Range<BlockNumber>>,
    /// All archived blocks, if the node's settings name no archive.
    pub without_archive: Option<Range<BlockNumber>>,
}

impl ArchiveStatus {
    /// Whether a further fault would displace a listed one.
    pub fn is_full(&self) -> bool {
        self.damaged.len() >= MAX_DAMAGED || self.unavailable.len() >= MAX_UNAVAILABLE
    }
}

/// The ends of segments, by their first blocks.
#[derive(Default)]
pub(crate) struct Faults {
    damaged: BTreeMap<BlockNumber, BlockNumber>,
    unavailable: BTreeMap<BlockNumber, BlockNumber>,
    /// The value of [`DAMAGED_SEGMENTS`].
    stored: BTreeSet<BlockNumber>,
}

impl Faults {
    /// The damage that was known before a restart, from the first readable block on.
    pub(super) fn load(kv: &dyn KvRead, first_readable: BlockNumber) -> Result<Self, KvError> {
        let stored = DAMAGED_SEGMENTS.get(kv)?.unwrap_or_default();
        let mut damaged = BTreeMap::new();
        for first in stored.range(first_readable..) {
            damaged.extend(SPANS.get(kv, *first)?.map(|span| (span.first, span.end)));
        }
        Ok(Self { damaged, unavailable: BTreeMap::new(), stored })
    }

    /// A damaged segment stays so while its archive is down. The oldest fault is displaced first,
    /// because the repair of a segment can depend on the next one.
    pub(crate) fn note(&mut self, blocks: &Range<BlockNumber>, error: &SegmentError) {
        if error.is_busy() || self.damaged.contains_key(&blocks.start) {
            return;
        }
        self.unavailable.remove(&blocks.start);
        let (listed, limit) = match error.is_damage() {
            true => (&mut self.damaged, MAX_DAMAGED),
            false => (&mut self.unavailable, MAX_UNAVAILABLE),
        };
        listed.insert(blocks.start, blocks.end);
        if listed.len() > limit {
            listed.pop_first();
        }
    }

    pub(crate) fn clear(&mut self, blocks: &Range<BlockNumber>) {
        self.damaged.remove(&blocks.start);
        self.unavailable.remove(&blocks.start);
    }

    /// The next value of [`DAMAGED_SEGMENTS`], if it differs from the last.
    pub(crate) fn take_change(&mut self) -> Option<BTreeSet<BlockNumber>> {
        if self.damaged.keys().eq(&self.stored) {
            return None;
        }
        self.stored = self.damaged.keys().copied().collect();
        Some(self.stored.clone())
    }

    pub(super) fn status(&self) -> ArchiveStatus {
        ArchiveStatus {
            damaged: ranges(&self.damaged),
            unavailable: ranges(&self.unavailable),
            without_archive: None,
        }
    }
}

fn ranges(ends: &BTreeMap<BlockNumber, BlockNumber>) -> Vec<Range<BlockNumber>> {
    ends.iter().map(|(first, end)| *first..*end).collect()
}
