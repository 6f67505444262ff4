//! What is proposed, accepted and chosen.

use bytes::Bytes;
use weft_engine::Index;

use crate::ballot::Ballot;

/// A position in the log, from 1: one instance of Paxos.
pub type Slot = Index;

/// Bytes that a value takes besides its block, at most.
const FRAMING: usize = 80;
/// The most values in one message.
pub(crate) const MOST_VALUES: usize = 4096;

/// The value of a slot: a batch, or a no-op (the default).
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct Value {
    /// The ballot that proposed the batch first. Later ballots that propose it again keep this.
    #[prost(uint64, tag = "1")]
    pub origin: Ballot,
    /// The block that the batch was proposed behind.
    #[prost(message, required, tag = "2")]
    pub predecessor: Link,
    /// The batch as a [`LoggedBlock`](weft_engine::LoggedBlock); empty in a no-op.
    #[prost(bytes = "bytes", tag = "3")]
    pub block: Bytes,
}

impl Value {
    /// Whether it has no batch.
    #[must_use]
    pub fn is_noop(&self) -> bool {
        self.block.is_empty()
    }

    /// The bytes that it counts for in limits.
    #[must_use]
    pub fn size(&self) -> usize {
        self.block.len() + FRAMING
    }
}

/// Identifies a batch: a ballot proposes one value for a slot. The default is the genesis block.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct Link {
    /// Its slot.
    #[prost(uint64, tag = "1")]
    pub slot: Slot,
    /// Its [`Value::origin`].
    #[prost(uint64, tag = "2")]
    pub origin: Ballot,
}

/// A proposal that an acceptor has accepted.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct Vote {
    /// The slot.
    #[prost(uint64, tag = "1")]
    pub slot: Slot,
    /// The proposal's ballot; 0 for a value that was learned without a vote.
    #[prost(uint64, tag = "2")]
    pub ballot: Ballot,
    /// Its value.
    #[prost(message, required, tag = "3")]
    pub value: Value,
}

/// A chosen prefix of the log, for which a ledger stands in.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct Snapshot {
    /// Its last slot.
    #[prost(uint64, tag = "1")]
    pub slot: Slot,
    /// The number of blocks after that slot.
    #[prost(uint64, tag = "2")]
    pub height: u64,
}

/// The first of `items` that fit into one message of `bytes`; at least one.
pub(crate) fn page<T>(
    items: impl Iterator<Item = T>,
    size: impl Fn(&T) -> usize,
    bytes: usize,
) -> impl Iterator<Item = T> {
    let mut taken = 0;
    items.take(MOST_VALUES).take_while(move |item| {
        let first = taken == 0;
        taken += size(item);
        first || taken <= bytes
    })
}
