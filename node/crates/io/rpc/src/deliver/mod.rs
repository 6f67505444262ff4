//! The Deliver service: blocks of a chain, as a client seeks them. Orderers and peers share this
//! logic and differ in the source of blocks ([`DeliverSource`], [`DeliverChannel`]), the right to
//! read them, and their wrapping ([`Reply`]).
//!
//! A client sends signed envelopes with a `SeekInfo`, one after the other; the response to each is
//! a sequence of blocks and then one status. Any status but SUCCESS ends the stream. The checks are
//! made in this order (Fabric: `common/deliver/deliver.go`):
//!
//! | Check | Status on failure |
//! | --- | --- |
//! | headers can be read; timestamp within the window; TLS certificate hash fits | BAD_REQUEST |
//! | the channel exists | NOT_FOUND |
//! | the payload is a `SeekInfo` | BAD_REQUEST |
//! | consensus is in touch (unless BEST_EFFORT) | SERVICE_UNAVAILABLE |
//! | the creator may read: checked first, again after a change of configuration, and refused once its certificate expired | FORBIDDEN |
//! | start and stop are given, and the stop's number is not before the start | BAD_REQUEST |
//! | the start is not past the next block; with FAIL_IF_NOT_READY, each block is there | NOT_FOUND |
//!
//! Deviations from Fabric: `oldest` on a chain whose first blocks were never stored (a ledger made
//! from a snapshot) starts at the first stored block; a stop of `next_commit` is the block after
//! the newest at the time of the request; a waiting reader is cut off as soon as it loses its right
//! to read, not at the next block; a certificate hash in the request is compared even if client
//! certificates are optional.

mod options;
mod reply;
mod request;
mod service;
mod session;

use std::error::Error;

use tokio::sync::watch;
use weft_protos::common::Block;
use weft_protos::peer::FilteredBlock;
use weft_types::{BlockNumber, ChannelId, Timestamp};

pub use options::{Clock, DeliverMetrics, DeliverOptions, system_clock};
pub use reply::{BlockReply, FilteredReply, OrdererReply, Reply, filtered_block};
pub use request::{RequestError, SeekRequest, TlsBinding};
pub use service::DeliverService;

/// The responses of a Deliver call.
pub type DeliverStream<M> = crate::budget::Responses<M>;

/// Any error, boxed.
pub type BoxError = Box<dyn Error + Send + Sync>;

/// The contents of a stream, which also determine the right that its reader needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DataType {
    /// Whole blocks (Fabric's resource `event/Block` on peers).
    Block,
    /// Filtered blocks (Fabric's resource `event/FilteredBlock`).
    FilteredBlock,
    /// Whole blocks with private data (Fabric's resource `event/Block`).
    BlockAndPrivateData,
}

impl DataType {
    /// Its label in metrics.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Block => "block",
            Self::FilteredBlock => "filtered_block",
            Self::BlockAndPrivateData => "block_and_pvtdata",
        }
    }
}

/// The channels of a node.
pub trait DeliverSource: Send + Sync + 'static {
    /// A channel.
    type Channel: DeliverChannel;

    /// The channel of this id; `None` if the node has not joined it.
    fn channel(&self, id: &ChannelId) -> Option<Self::Channel>;
}

/// A chain of blocks and the right to read it. Usually a handle that is cheap to clone.
///
/// Every request takes the receivers once. When a sender is dropped, because the node leaves the
/// channel, open requests end with SERVICE_UNAVAILABLE.
pub trait DeliverChannel: Send + Sync + 'static {
    /// Number of the first block that is stored.
    fn first_block(&self) -> BlockNumber {
        0
    }

    /// Number of blocks: the number of the next one. It grows after the block can be read.
    fn height(&self) -> watch::Receiver<BlockNumber>;

    /// Sequence of the channel's configuration.
    fn config_sequence(&self) -> watch::Receiver<u64>;

    /// Whether consensus is in touch with its cluster; always true on peers.
    fn available(&self) -> watch::Receiver<bool>;

    /// A block below the height; `None` when it is not stored.
    fn block(
        &self,
        number: BlockNumber,
    ) -> impl Future<Output = Result<Option<Block>, BoxError>> + Send;

    /// A block without its contents, if the channel has that at hand for all its readers.
    fn filtered(&self, _number: BlockNumber) -> Option<FilteredBlock> {
        None
    }

    /// Checks the signature of a request and its creator's right to read. Returns the expiry of the
    /// creator's certificate.
    ///
    /// # Errors
    /// The reason of a refusal. The client learns only that of a [`weft_types::SuiteError`]: as a
    /// Deliver status has no text, it ends the call with gRPC's PERMISSION_DENIED.
    fn authorize(
        &self,
        request: &SeekRequest,
        data: DataType,
        now: Timestamp,
    ) -> Result<Option<Timestamp>, BoxError>;
}
