//! **I9** A leader that accepts proposals has every block that was decided before its term.

use super::violation::Violation;
use weft_engine::units::{Index, NodeId};

/// Checks a leader whose log, or ledger, ends at `last`. `blocks` has the index of each block, and a
/// term at or before which it was decided.
pub fn check(
    node: NodeId,
    term: u64,
    last: Index,
    blocks: impl Iterator<Item = (Index, u64)>,
) -> Result<(), Violation> {
    let decided = blocks.take_while(|(_, by)| *by < term).last().map_or(0, |(index, _)| index);
    if last >= decided { Ok(()) } else { Err(Violation::Incomplete { node, term, last, decided }) }
}
