//! **I10** A block with signatures has valid ones of a Byzantine quorum, each by another consenter.

use super::violation::Violation;
use crate::blocks;
use weft_engine::block::Delivered;
use weft_engine::consenter_set::ConsenterSet;
use weft_engine::units::NodeId;

/// Checks a block that these consenters decide.
pub fn check(
    node: NodeId,
    delivered: &Delivered,
    consenters: &ConsenterSet,
) -> Result<(), Violation> {
    let Delivered { block, signatures } = delivered;
    let total: u64 = consenters.iter().map(|consenter| consenter.weight).sum();
    let signers = signatures.iter().filter_map(|signature| consenters.get(signature.node));
    let signed: u64 = signers.map(|consenter| consenter.weight).sum();
    let is_quorum = signed >= (total + (total - 1) / 3 + 1).div_ceil(2);
    match signatures.is_empty() || is_quorum && blocks::is_signed_well(delivered) {
        true => Ok(()),
        false => Err(Violation::Signature { node, number: block.number }),
    }
}
