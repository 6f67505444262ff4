//! **I3** A node delivers blocks once and without a gap, each with the consenters after its entry.

use super::violation::Violation;
use weft_engine::block::ProposedBlock;
use weft_engine::consenter_set::Change;
use weft_engine::units::NodeId;

/// Checks a block that `node` adds to its ledger behind `last`.
pub fn check(
    node: NodeId,
    block: &ProposedBlock,
    last: Option<&ProposedBlock>,
) -> Result<(), Violation> {
    let ProposedBlock { number, index, .. } = *block;
    let height = last.map_or(0, |last| last.number + 1);
    if number != height {
        return Err(Violation::Number { node, number, height });
    }
    let after = last.map_or(0, |last| last.index);
    if index <= after {
        return Err(Violation::Index { node, number, index, after });
    }
    let next = match (block.entry.change(), last) {
        (Change::To(next), _) => Some(next),
        (Change::None, last) => last.map(|last| last.consenters.as_ref()),
    };
    if next.is_some_and(|next| *next != *block.consenters) {
        return Err(Violation::Consenters { node, number });
    }
    Ok(())
}
