//! What engines assume about the links between consenters.

/// The rate of the slowest link that timers allow for: 2 Mbit/s.
const SLOWEST_BYTES_PER_MS: u64 = 250;

/// A message up to this size delays no other by much.
pub const SMALL_BYTES: usize = 16 << 10;

/// The way of a message. Each lane has a connection of its own.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Lane {
    /// Blocks, and the messages that have to stay in order with them.
    #[default]
    Data,
    /// Votes and heartbeats, which must not wait for blocks.
    Control,
}

/// The milliseconds that a timer adds for bytes that may still be travelling.
#[must_use]
pub fn transfer_ms(bytes: usize) -> u64 {
    bytes.saturating_sub(SMALL_BYTES) as u64 / SLOWEST_BYTES_PER_MS
}
