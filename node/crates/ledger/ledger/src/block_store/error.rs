//! Why a block cannot be appended or read.

use weft_base::format::FormatError;
use weft_protos::ext::DecodeError;
use weft_types::BlockNumber;
use weft_types::block::BlockError;

use crate::archive::SegmentError;
use crate::kv::KvError;

/// A failure of the block store.
#[derive(Debug, thiserror::Error)]
pub enum BlockStoreError {
    /// The store below failed.
    #[error("failed to {step}")]
    Store {
        /// The failed step.
        step: &'static str,
        /// The cause.
        source: KvError,
    },
    /// The block does not continue the chain.
    #[error("failed to append a block")]
    Refused {
        /// The broken rule.
        source: BlockError,
    },
    /// The list of transactions does not match the block.
    #[error("failed to append block {number}: {given} transactions named, the block has {actual}")]
    Transactions {
        /// The block's number.
        number: BlockNumber,
        /// The number of given transactions.
        given: usize,
        /// The number of transactions in the block.
        actual: usize,
    },
    /// A stored block cannot be decoded.
    #[error("failed to decode stored block {number}")]
    Decode {
        /// The block's number.
        number: BlockNumber,
        /// The cause.
        source: DecodeError,
    },
    /// A block or a transaction is before the ledger's base.
    #[error("{what} is not on this peer, which joined by a snapshot: its first block is {first}")]
    Gone {
        /// What was asked for.
        what: String,
        /// The first block that the ledger has.
        first: BlockNumber,
    },
    /// A block was pruned without an archive.
    #[error(
        "{what} is not on this peer, which pruned without an archive: its first block is {first}"
    )]
    Discarded {
        /// What was asked for.
        what: String,
        /// The first block that the ledger has.
        first: BlockNumber,
    },
    /// A block is archived, and the node's settings name no archive.
    #[error(
        "block {number} is archived, and storage.archive is not set: the first block kept is {first}"
    )]
    NoArchive {
        /// The block.
        number: BlockNumber,
        /// The first block in the store.
        first: BlockNumber,
    },
    /// The archive does not return a block.
    #[error("failed to read archived block {number} (the first block kept is {first})")]
    Archive {
        /// The block.
        number: BlockNumber,
        /// The first block in the store.
        first: BlockNumber,
        /// The cause.
        source: SegmentError,
    },
    /// A newer Weft wrote the store.
    #[error("failed to open the store")]
    Version(#[source] FormatError),
    /// The stored data contradicts itself.
    #[error("failed to read the chain: it is corrupt: {what}")]
    Corrupt {
        /// The contradiction.
        what: String,
    },
}

impl BlockStoreError {
    /// Whether this store is sound and lacks the block, which another may have.
    pub fn is_lack(&self) -> bool {
        matches!(
            self,
            Self::Gone { .. }
                | Self::Discarded { .. }
                | Self::NoArchive { .. }
                | Self::Archive { .. }
        )
    }

    /// Whether the same call can succeed later without a repair of the data.
    pub fn can_retry(&self) -> bool {
        matches!(self, Self::Store { source, .. } if source.can_retry())
    }
}

pub(crate) fn store(step: &'static str) -> impl FnOnce(KvError) -> BlockStoreError {
    move |source| BlockStoreError::Store { step, source }
}

pub(super) fn corrupt(what: String) -> BlockStoreError {
    BlockStoreError::Corrupt { what }
}
