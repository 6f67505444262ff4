//! Which batches count.

use std::collections::BTreeMap;

use bytes::Bytes;
use prost::Message as Protobuf;

use super::batch::Batch;
use crate::units::NodeId;

/// How far a sequence of batches has come. The default is that of a genesis block.
#[derive(Clone, PartialEq, Eq, Protobuf)]
pub struct Marks {
    #[prost(uint64, tag = "1")]
    epoch: u64,
    #[prost(btree_map = "uint64, uint64", tag = "2")]
    next: BTreeMap<NodeId, u64>,
}

/// What a batch is worth behind some [`Marks`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// It counts.
    Next,
    /// It may count once other batches have.
    Early,
    /// It never will: its number is taken, or its epoch is over.
    Past,
}

impl Marks {
    /// The number of config entries so far.
    #[must_use]
    pub fn epoch(&self) -> u64 {
        self.epoch
    }

    /// The sequence number of the next batch of this origin.
    #[must_use]
    pub fn next_of(&self, origin: NodeId) -> u64 {
        self.next.get(&origin).copied().unwrap_or(0)
    }

    /// The verdict on a batch. The caller checks that its origin is a consenter, which bounds the marks.
    #[must_use]
    pub fn verdict(&self, batch: &Batch) -> Verdict {
        match (batch.epoch, batch.sequence).cmp(&(self.epoch, self.next_of(batch.origin))) {
            std::cmp::Ordering::Less => Verdict::Past,
            std::cmp::Ordering::Equal => Verdict::Next,
            std::cmp::Ordering::Greater => Verdict::Early,
        }
    }

    /// Moves behind a batch that counts.
    pub fn advance(&mut self, batch: &Batch) {
        if batch.config {
            *self = Self { epoch: self.epoch.saturating_add(1), next: BTreeMap::new() };
        } else {
            self.next.insert(batch.origin, batch.sequence.saturating_add(1));
        }
    }

    /// The encoding, in Protobuf; equal for equal marks.
    #[must_use]
    pub fn to_bytes(&self) -> Bytes {
        self.encode_to_vec().into()
    }

    /// Decodes marks; `None` if the bytes are none.
    #[must_use]
    pub fn from_bytes(bytes: Bytes) -> Option<Self> {
        Self::decode(bytes).ok()
    }
}
