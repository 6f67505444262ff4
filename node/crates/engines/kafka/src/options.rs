//! What an engine is given.

use bytes::Bytes;
use weft_engine::ReadKind;

/// The options of an engine. They may differ between consenters, except for the functions.
#[derive(Clone, Copy, Debug)]
pub struct Options {
    /// Milliseconds after which an append counts as lost, and for which proposals are accepted while
    /// the brokers are silent.
    pub timeout_ms: u64,
    /// The number of own batches that may be on their way to a block.
    pub window: usize,
    /// Reads the kind of an entry.
    pub read_kind: ReadKind,
    /// Reads the limits in a config envelope; `None` leaves them as they are.
    pub read_limits: fn(&Bytes) -> Option<Limits>,
}

impl Options {
    /// Milliseconds between reports, before another attempt to reach the brokers, and until a
    /// consenter has the batches of others cut.
    pub(crate) fn beat_ms(&self) -> u64 {
        (self.timeout_ms / 4).max(1)
    }
}

/// The size at which a block is full. A larger batch is a block of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The number of envelopes: MaxMessageCount.
    pub envelopes: u64,
    /// Their bytes: PreferredMaxBytes.
    pub bytes: u64,
}
