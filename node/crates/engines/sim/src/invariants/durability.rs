//! **I1** A delivered entry is never lost: in the end every consenter has all that any node delivered.

use super::violation::Violation;
use weft_engine::units::NodeId;

/// Checks the honest consenters, each with its height, against the longest ledger there ever was.
pub fn check(
    mut heights: impl Iterator<Item = (NodeId, u64)>,
    expected: u64,
) -> Result<(), Violation> {
    match heights.find(|(_, height)| *height != expected) {
        Some((node, height)) => Err(Violation::Lost { node, height, expected }),
        None => Ok(()),
    }
}
