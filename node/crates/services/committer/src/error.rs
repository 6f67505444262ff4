//! Errors of joining and opening a channel.

use weft_channels::Cure;
use weft_ledger::kv::KvError;
use weft_ledger::private::PrivateError;
use weft_ledger::{BlockStoreError, LedgerError};
use weft_types::ChannelId;
use weft_types::block::BlockError;

/// A channel cannot be opened.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// The store cannot be opened.
    #[error("failed to open the store of channel {channel}")]
    Store {
        /// The channel.
        channel: ChannelId,
        /// The cause.
        source: KvError,
    },
    /// The ledger cannot be opened.
    #[error("failed to open the ledger of channel {channel}")]
    Ledger {
        /// The channel.
        channel: ChannelId,
        /// The cause.
        #[source]
        source: LedgerError,
    },
    /// The newest config block cannot be read.
    #[error("failed to read the newest config block of channel {channel}")]
    ConfigBlock {
        /// The channel.
        channel: ChannelId,
        /// The cause.
        #[source]
        source: BlockStoreError,
    },
    /// The ledger has blocks but no configuration.
    #[error("failed to find the configuration of channel {channel}")]
    NoConfig {
        /// The channel.
        channel: ChannelId,
    },
    /// The configuration cannot be used.
    #[error("failed to read the configuration of channel {channel}")]
    Config {
        /// The channel.
        channel: ChannelId,
        /// The cause.
        #[source]
        source: Box<weft_config::block::BlockError>,
    },
    /// The snapshot that the ledger begins with cannot be used.
    #[error("failed to begin the ledger of channel {channel} with a snapshot")]
    Snapshot {
        /// The channel.
        channel: ChannelId,
        /// The cause.
        source: weft_snapshot::SnapshotError,
    },
    /// The ledger has no block, not even the first.
    #[error("failed to open the ledger of channel {channel}: it has no block")]
    Empty {
        /// The channel.
        channel: ChannelId,
    },
    /// The existing ledger begins with another block than the one to join with.
    #[error(
        "failed to open the ledger of channel {channel}: it is of another channel of this name"
    )]
    OtherGenesis {
        /// The channel.
        channel: ChannelId,
    },
    /// The genesis block could not be stored.
    #[error("failed to store the genesis block of channel {channel}")]
    Genesis {
        /// The channel.
        channel: ChannelId,
        /// The cause.
        #[source]
        source: LedgerError,
    },
    /// The private data from before an unjoin cannot be taken into the ledger.
    #[error("failed to restore the kept private data of channel {channel}")]
    Kept {
        /// The channel.
        channel: ChannelId,
        /// The cause.
        source: PrivateError,
    },
    /// The task that opened it was cancelled.
    #[error("failed to open channel {channel}: the task was cancelled")]
    Broken {
        /// The channel.
        channel: ChannelId,
    },
}

/// A channel cannot be joined.
#[derive(Debug, thiserror::Error)]
pub enum JoinError {
    /// The block is no genesis block.
    #[error("failed to join a channel: block {number} is not a genesis block")]
    NotGenesis {
        /// The block's number.
        number: u64,
    },
    /// The block is inconsistent.
    #[error("failed to join a channel")]
    Block(#[source] BlockError),
    /// The configuration cannot be read or used.
    #[error("failed to join a channel")]
    Config(#[source] Box<weft_config::block::BlockError>),
    /// The configuration has no application group, and so no peers.
    #[error("failed to join channel {channel}: its configuration has no application group")]
    NoApplication {
        /// The channel.
        channel: ChannelId,
    },
    /// The channel has an Idemix MSP.
    #[error("failed to join channel {channel}")]
    Idemix {
        /// The channel.
        channel: ChannelId,
        /// The MSP.
        source: weft_config::IdemixMember,
    },
    /// The channel does not take this peer's kind of key.
    #[error("failed to join a channel")]
    Suite(#[source] weft_config::NodeSuiteError),
    /// The peer has joined the channel, or is joining it.
    #[error("failed to join channel {channel}: the peer has joined it already")]
    AlreadyJoined {
        /// The channel.
        channel: ChannelId,
    },
    /// The peer has a ledger of the channel, and does not open it.
    #[error(
        "failed to join channel {channel}: it is paused on this peer; stop the peer and run \
         `weft-node channel resume`"
    )]
    Paused {
        /// The channel.
        channel: ChannelId,
    },
    /// The peer is stopping.
    #[error("failed to join channel {channel}: the peer is shutting down")]
    ShuttingDown {
        /// The channel.
        channel: ChannelId,
    },
    /// The channel could not be opened.
    #[error("failed to join a channel")]
    Open(#[source] OpenError),
}

impl OpenError {
    /// The cure by which the channel can be opened again.
    pub(crate) fn cure(&self) -> Cure {
        match self {
            Self::Empty { .. }
            | Self::OtherGenesis { .. }
            | Self::NoConfig { .. }
            | Self::Config { .. } => Cure::Repair,
            other => Cure::of(other),
        }
    }
}
