//! Numbers that engines and their callers exchange.

use std::fmt;

/// A consenter's id in the protocol: Fabric's raft id. Ids start at 1, are assigned in the
/// channel's config metadata and are never reused after a removal
/// ([`ConsenterSet`](crate::ConsenterSet)).
pub type NodeId = u64;

/// The position of an entry in the engine's log; 0 is "nothing yet". Positions without a block
/// exist (a Raft leader's first entry), so an index is not a block number.
pub type Index = u64;

/// A point of the caller's monotonic clock, in milliseconds since any fixed origin.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Millis(pub u64);

impl Millis {
    /// Milliseconds from `earlier` to `self`; 0 if `earlier` is later.
    #[must_use]
    pub fn since(self, earlier: Millis) -> u64 {
        self.0.saturating_sub(earlier.0)
    }
    /// The point `millis` after this one.
    #[must_use]
    pub fn plus(self, millis: u64) -> Millis {
        Millis(self.0.saturating_add(millis))
    }
}

impl fmt::Display for Millis {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ms", self.0)
    }
}
