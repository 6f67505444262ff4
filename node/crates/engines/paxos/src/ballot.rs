//! Ballots: totally ordered, and each of one proposer.

use weft_engine::NodeId;

/// A round times [`PROPOSERS`], plus the proposer's id: 30002 is round 3 of node 2. 0 is below all
/// ballots. The orderer shows it as the term.
pub type Ballot = u64;

/// The ids of consenters are below this number.
pub const PROPOSERS: u64 = 10_000;

/// The ballot of `node` in the round after that of `seen`.
#[must_use]
pub fn after(seen: Ballot, node: NodeId) -> Ballot {
    (seen / PROPOSERS + 1).saturating_mul(PROPOSERS).saturating_add(node)
}

/// The only node that may use this ballot.
#[must_use]
pub fn proposer(ballot: Ballot) -> NodeId {
    ballot % PROPOSERS
}
