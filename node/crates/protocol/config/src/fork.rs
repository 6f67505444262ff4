//! Two ledgers of one channel that differ: the search for the first block, and when that is proof.
//!
//! A block's signatures cover its header, and a header does not name its channel. So a node could pass
//! off a block that the same orderers have signed for another channel. Only a block with the same
//! predecessor as the own one belongs to this chain.
//!
//! Signatures count under the newest config, not under the one at the block. A channel that was founded
//! with one consenter could otherwise be declared forked by that consenter alone, at any later time.

use bytes::Bytes;
use weft_crypto::Suite;
use weft_msp::ValidAt;
use weft_protos::common::{Block, BlockchainInfo};
use weft_types::BlockNumber;
use weft_types::block::header_hash;

use crate::block::verify_signatures;
use crate::bundle::Bundle;

/// A block's position in its chain.
#[derive(Clone, Debug)]
pub struct Link {
    number: BlockNumber,
    hash: Bytes,
    previous_hash: Bytes,
    /// Its header and signatures, where they are known.
    signed: Option<Block>,
}

impl Link {
    /// `None` for a block without a header.
    #[must_use]
    pub fn of(suite: Suite, block: Block) -> Option<Self> {
        let header = block.header.as_ref()?;
        let number = header.number;
        let hash = header_hash(suite, header).into();
        let previous_hash = header.previous_hash.clone();
        Some(Self { number, hash, previous_hash, signed: Some(Block { data: None, ..block }) })
    }

    /// The newest block of a peer's ledger; `None` for an empty one.
    #[must_use]
    pub fn newest(ledger: BlockchainInfo) -> Option<Self> {
        Some(Self {
            number: ledger.height.checked_sub(1)?,
            hash: ledger.current_block_hash,
            previous_hash: ledger.previous_block_hash,
            signed: None,
        })
    }

    /// The block's number.
    #[must_use]
    pub fn number(&self) -> BlockNumber {
        self.number
    }
}

/// The earliest block that is known to differ between two ledgers. A bisection moves it back.
#[derive(Clone, Debug)]
pub struct Divergence {
    /// The blocks before this one are equal, or cannot be compared.
    start: BlockNumber,
    own: Link,
    other: Link,
}

impl Divergence {
    /// `None` unless these are different blocks of one number.
    #[must_use]
    pub fn between(own: Link, other: Link) -> Option<Self> {
        let differs = own.number == other.number && own.hash != other.hash;
        differs.then_some(Self { start: 0, own, other })
    }

    /// The block to compare next; `None` when the search is over.
    #[must_use]
    pub fn wanted(&self) -> Option<BlockNumber> {
        let is_open = self.start < self.number() && !self.has_common_predecessor();
        is_open.then(|| self.start.midpoint(self.number()))
    }

    /// Takes the [wanted](Self::wanted) block of both ledgers. A ledger that lacks it begins later.
    pub fn narrow(&mut self, own: Option<Link>, other: Option<Link>) {
        let Some(wanted) = self.wanted() else { return };
        let earlier = own.zip(other).and_then(|(own, other)| Self::between(own, other));
        match earlier.filter(|earlier| earlier.number() == wanted) {
            Some(earlier) => *self = Self { start: self.start, ..earlier },
            None => self.start = wanted + 1,
        }
    }

    /// The block's number.
    #[must_use]
    pub fn number(&self) -> BlockNumber {
        self.own.number
    }

    /// Whether the orderers of the newest config have signed the other ledger's block.
    #[must_use]
    pub fn is_signed(&self, newest: &Bundle) -> bool {
        let is_valid = |block: &Block| verify_signatures(newest, block, ValidAt::Issuance).is_ok();
        self.other.signed.as_ref().is_some_and(is_valid)
    }

    /// Whether the other ledger's block proves a fork, whoever has sent it.
    #[must_use]
    pub fn is_proof(&self, newest: &Bundle) -> bool {
        self.has_common_predecessor() && self.is_signed(newest)
    }

    fn has_common_predecessor(&self) -> bool {
        !self.own.previous_hash.is_empty() && self.own.previous_hash == self.other.previous_hash
    }
}
