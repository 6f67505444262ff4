//! The keys and ranges on which a transaction can collide with others.

use std::ops::Range;
use std::sync::Arc;

use weft_ledger::rwset::{NsRwSet, TxRwSet};
use weft_protos::kvrwset::RangeQueryInfo;

use crate::syscc;

/// Most reads and writes of a scheduled transaction. They bound the time under the schedule's lock.
const MAX_KEYS: usize = 1000;
/// Most ranges of one.
const MAX_RANGES: usize = 32;
/// The memory of a transaction without its keys.
const ENTRY_BYTES: usize = 768;
/// The memory of a key without its text.
const KEY_BYTES: usize = 128;

/// Chaincode, collection and key, separated by zero bytes, which the names never contain. A public key
/// has no collection, and a private one is its hash.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Key(Arc<[u8]>);

impl Key {
    pub fn new(chaincode: &[u8], collection: &[u8], key: &[u8]) -> Self {
        Self([chaincode, collection, key].join(&0).into())
    }

    pub fn parts(&self) -> [&[u8]; 3] {
        let mut parts = self.0.splitn(3, |byte| *byte == 0);
        std::array::from_fn(|_| parts.next().unwrap_or_default())
    }
}

/// What a transaction reads and writes.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Footprint {
    pub(super) reads: Vec<Key>,
    /// None is empty.
    pub(super) ranges: Vec<Range<Key>>,
    /// Sorted.
    pub(super) writes: Vec<Key>,
}

impl Footprint {
    /// `None` for a transaction without keys, or with too many. Definitions of chaincodes are left
    /// out: every transaction reads one.
    #[must_use]
    pub fn of(rwset: &TxRwSet) -> Option<Self> {
        let mut footprint = Self::default();
        for part in &rwset.namespaces {
            if !syscc::is_system(&part.namespace) {
                footprint.add(part)?;
            }
        }
        footprint.writes.sort_unstable();
        (footprint.has_reads() || !footprint.writes.is_empty()).then_some(footprint)
    }

    /// Whether a later block can invalidate the transaction.
    #[must_use]
    pub fn has_reads(&self) -> bool {
        !self.reads.is_empty() || !self.ranges.is_empty()
    }

    /// The memory that the transaction takes in a schedule.
    #[must_use]
    pub fn bytes(&self) -> usize {
        let bounds = self.ranges.iter().flat_map(|range| [&range.start, &range.end]);
        let keys = self.reads.iter().chain(&self.writes).chain(bounds);
        keys.fold(ENTRY_BYTES, |sum, key| sum + KEY_BYTES + key.0.len())
    }

    pub(super) fn first_write_in(&self, range: &Range<Key>) -> Option<&Key> {
        let first = self.writes.partition_point(|key| *key < range.start);
        self.writes.get(first).filter(|key| **key < range.end)
    }

    fn add(&mut self, part: &NsRwSet) -> Option<()> {
        let chaincode = part.namespace.as_bytes();
        let public = |key: &str| Key::new(chaincode, b"", key.as_bytes());
        for read in &part.public.reads {
            self.with_room()?.reads.push(public(&read.key));
        }
        for write in &part.public.writes {
            self.with_room()?.writes.push(public(&write.key));
        }
        for write in &part.public.metadata_writes {
            self.with_room()?.writes.push(public(&write.key));
        }
        for collection in &part.collections {
            let private = |hash: &[u8]| Key::new(chaincode, collection.collection.as_bytes(), hash);
            for read in &collection.hashed.hashed_reads {
                self.with_room()?.reads.push(private(&read.key_hash));
            }
            for write in &collection.hashed.hashed_writes {
                self.with_room()?.writes.push(private(&write.key_hash));
            }
            for write in &collection.hashed.metadata_writes {
                self.with_room()?.writes.push(private(&write.key_hash));
            }
        }
        let queries = &part.public.range_queries_info;
        if self.ranges.len() + queries.len() > MAX_RANGES {
            return None;
        }
        self.ranges.extend(queries.iter().filter_map(|query| validated_range(chaincode, query)));
        Some(())
    }

    fn with_room(&mut self) -> Option<&mut Self> {
        (self.reads.len() + self.writes.len() < MAX_KEYS).then_some(self)
    }
}

/// The keys that validation reads again. A query that stopped early includes its end.
fn validated_range(chaincode: &[u8], query: &RangeQueryInfo) -> Option<Range<Key>> {
    let end = match query.end_key.as_bytes() {
        // No text in UTF-8 has this byte.
        [] => vec![u8::MAX],
        end if query.itr_exhausted => end.to_vec(),
        end => [end, &[0]].concat(),
    };
    let start = Key::new(chaincode, b"", query.start_key.as_bytes());
    Some(start..Key::new(chaincode, b"", &end)).filter(|range| !range.is_empty())
}
