//! **I11** An entry is delivered under the config that its proposer had. A leaderless engine returns
//! what it cannot deliver so, and forgets nothing while it runs.

use super::violation::Violation;
use weft_engine::units::NodeId;

/// Checks an entry that was accepted behind `admitted` config blocks and is delivered behind `present`.
pub fn check(node: NodeId, number: u64, admitted: usize, present: usize) -> Result<(), Violation> {
    if admitted == present { Ok(()) } else { Err(Violation::Stale { node, number }) }
}
