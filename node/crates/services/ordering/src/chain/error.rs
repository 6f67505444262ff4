//! Why a channel stops, or does not start.

use weft_channels::Cure;
use weft_engine::EngineError;
use weft_types::BlockNumber;
use weft_types::block::metadata::MetadataError;

use crate::proposal::ProposalError;
use crate::protocol::ProtocolError;
use crate::pull::Fork;
use crate::store::StoreError;

/// Why a channel stops, or does not start.
#[derive(Debug, thiserror::Error)]
pub enum ChainError {
    /// The store failed.
    #[error("failed to use the channel's store: {0}")]
    Store(#[source] StoreError),
    /// The stored configuration cannot be used.
    #[error("failed to read the channel's configuration: {0}")]
    Config(#[source] weft_config::block::BlockError),
    /// There is neither a block nor a join block.
    #[error("failed to open the channel: it was never joined")]
    NotJoined,
    /// The metadata of the newest block cannot be read.
    #[error("failed to read the metadata of the newest block: {0}")]
    Metadata(#[source] MetadataError),
    /// The consensus type is not supported, or its engine cannot be restored.
    #[error("failed to start consensus: {0}")]
    Protocol(#[source] ProtocolError),
    /// The thread cannot be started.
    #[error("failed to start the channel's thread: {0}")]
    Thread(#[source] std::io::Error),
    /// The engine stopped itself.
    #[error("{0}")]
    Engine(#[source] EngineError),
    /// This orderer cannot sign as a consenter.
    #[error("failed to take part in consensus: {0}")]
    Sign(#[source] ProposalError),
    /// An ordered block is invalid.
    #[error("failed to write block {number}: {what}")]
    Block {
        /// The block.
        number: BlockNumber,
        /// The reason.
        what: String,
    },
    /// Other orderers continue another chain.
    #[error("{0}")]
    Fork(#[source] Fork),
    /// The chain of other orderers does not lead to the join block.
    #[error("failed to onboard: block {number} is not the one that the channel was joined with")]
    JoinBlock {
        /// Its number.
        number: BlockNumber,
    },
}

impl ChainError {
    /// What can help a channel that stopped. Only a new opening of the store shows the content of the
    /// disk. But it also serves the blocks for a moment, which those of a lost branch must not be.
    #[must_use]
    pub fn cure(&self) -> Cure {
        match self {
            Self::Engine(EngineError::Forked { .. }) | Self::Protocol(ProtocolError::Forked(_)) => {
                Cure::RepairChannel
            }
            _ if self.is_newer_format() => Cure::Repair,
            Self::Protocol(_)
            | Self::Engine(_)
            | Self::Block { .. }
            | Self::Fork(_)
            | Self::JoinBlock { .. } => Cure::RetryChannel,
            _ => Cure::Retry,
        }
    }

    /// Whether a newer Weft wrote the data. Nothing may be written to the store then.
    #[must_use]
    pub fn is_newer_format(&self) -> bool {
        weft_base::causes(self).any(|cause| cause.is::<weft_base::FormatError>())
    }
}
