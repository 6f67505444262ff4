//! **I2** All nodes deliver the same entry as the same block.

use super::violation::Violation;
use weft_engine::block::ProposedBlock;
use weft_engine::units::NodeId;

/// Checks a node's block against the `first` one of that number. Signed copies of a block may differ in
/// the engine's data.
pub fn check(node: NodeId, block: &ProposedBlock, first: &ProposedBlock) -> Result<(), Violation> {
    let same = first.entry == block.entry && first.index == block.index;
    if same { Ok(()) } else { Err(Violation::Fork { node, number: block.number }) }
}
