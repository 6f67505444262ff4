//! The first blocks after an orderer's start, where the chain of an old copy would leave the channel's.
//!
//! An old copy cannot ask a member that was admitted after it was made, and refuses that member's peers.
//! So a peer that is refused asks for these blocks' hashes, and offers the block that follows the last one
//! it knows. The caller is unknown, and only the block's link and signatures count.

use std::sync::Arc;

use bytes::Bytes;
use weft_config::Bundle;
use weft_config::block::verify_signatures;
use weft_crypto::Suite;
use weft_ledger::block_store::Tip;
use weft_msp::ValidAt;
use weft_protos::common::{Block, BlockHeader};
use weft_types::BlockNumber;
use weft_types::block::{header_hash, metadata};

/// The number of blocks for which offers count. A copy's log may still yield some of the channel's.
const LENGTH: usize = 16;

/// The beginning of the chain that an orderer has written since its start. The default takes no offer.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Outset {
    /// The height at the start.
    height: BlockNumber,
    /// The hashes of the newest block at the start, and of the blocks after it.
    hashes: Arc<[Bytes]>,
    /// The number of the first block that a person has given up. Its holder must not stop the channel.
    given_up: Option<BlockNumber>,
}

impl Outset {
    pub(super) fn at(tip: &Tip, given_up: Option<BlockNumber>) -> Self {
        Self { height: tip.height, hashes: [tip.last_hash.clone()].into(), given_up }
    }

    /// Starts again at the end of a chain that the administrator has continued.
    pub(super) fn move_to(&mut self, tip: &Tip, is_loss_accepted: bool) {
        *self = Self::at(tip, is_loss_accepted.then_some(tip.height).or(self.given_up));
    }

    /// Notes the next block.
    pub(super) fn grow(&mut self, tip: &Tip) {
        if (1..=LENGTH).contains(&self.hashes.len()) {
            self.hashes = self.hashes.iter().chain([&tip.last_hash]).cloned().collect();
        }
    }

    /// The hashes of the blocks that an offered block may follow, the oldest first.
    #[must_use]
    pub fn hashes(&self) -> &[Bytes] {
        &self.hashes[..self.hashes.len().min(LENGTH)]
    }

    /// Whether this block follows one of these, and the chain has another in its place, or none.
    pub(super) fn lacks(&self, suite: Suite, header: &BlockHeader) -> bool {
        let Some(index) = self.hashes().iter().position(|hash| *hash == header.previous_hash)
        else {
            return false;
        };
        let own = self.hashes.get(index + 1);
        header.number == self.height + index as u64
            && self.given_up != Some(header.number)
            && own.is_none_or(|own| *own != Bytes::from(header_hash(suite, header)))
    }

    /// The header of an offered block, if the chain lacks it and the orderers have signed it. Signatures
    /// count under the newest config, as in [`weft_config::fork`].
    #[must_use]
    pub fn verify(&self, newest: &Bundle, block: Block) -> Option<BlockHeader> {
        let is_lacking = self.lacks(newest.suite(), block.header.as_ref()?);
        // Each signature costs a verification. One consenter may have left since.
        let most = newest.orderer()?.consenters.len() + 1;
        let is_proof = is_lacking
            && metadata::signatures(&block).is_ok_and(|all| all.signatures.len() <= most)
            && verify_signatures(newest, &block, ValidAt::Issuance).is_ok();
        block.header.filter(|_| is_proof)
    }
}
