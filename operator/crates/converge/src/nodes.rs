//! The calls by which channels are kept, and the clock. [`Connections`](crate::Connections) makes them to
//! real nodes, and the simulator answers them in memory. One conformance suite runs on both.

use std::collections::BTreeMap;

use async_trait::async_trait;
use futures::stream::BoxStream;
use weft_client::{ChannelInfo, ClientError, Resumption};
use weft_crypto::Certificate;
use weft_protos::board;
use weft_protos::common::{Block, BlockchainInfo, Config, Envelope};
use weft_report::{Doubt, NodeReport};
use weft_types::seek::Position;
use weft_types::{ChannelId, Timestamp};

use crate::node_ref::{Actor, NodeRef};

/// The result of a call.
pub type Answer<T> = Result<T, ClientError>;

/// Blocks in their order, also those to come.
pub type Blocks = BoxStream<'static, Answer<Block>>;

/// All nodes, as one owner reaches them.
#[async_trait]
pub trait Nodes: Send + Sync {
    /// The present time.
    fn now(&self) -> Timestamp;

    /// A node whose certificate is of one of these `roots`, called by `actor`. Nothing is dialled yet.
    fn node(&self, node: &NodeRef, actor: &Actor, roots: &[Certificate]) -> Box<dyn Node>;

    /// Lets the next call to a node dial it again.
    fn hang_up(&self, node: &NodeRef);

    /// The failed channels of the healthy node with this operations port, each with the reason.
    async fn health(&self, operations: &str) -> Answer<BTreeMap<String, String>>;

    /// That node's report. With `is_live` it first asks the orderers again.
    async fn report(&self, operations: &str, is_live: bool) -> Answer<NodeReport>;
}

/// One node, called by one administrator. The caller limits the time of each call.
#[async_trait]
pub trait Node: Send + Sync {
    /// The TLS certificate that it serves with.
    async fn certificate(&self) -> Answer<Certificate>;

    /// The names of its channels.
    async fn channels(&self) -> Answer<Vec<String>>;

    /// Joins the channel of a config block.
    async fn join(&self, block: &Block) -> Answer<()>;

    /// Its newest config block; `None` at an orderer here that has no block of the channel.
    async fn config_block(&self, channel: &ChannelId) -> Answer<Option<Block>>;

    /// One block. An orderer gives it only while it has a leader.
    async fn block(&self, channel: &ChannelId, number: u64) -> Answer<Block>;

    /// The header and signatures of one block, with or without a leader.
    async fn header(&self, channel: &ChannelId, at: Position) -> Answer<Block>;

    /// The blocks from one on, with or without a leader.
    async fn blocks(&self, channel: &ChannelId, from: Position) -> Answer<Blocks>;

    /// Posts at its board and reads it; `None` if it has none. An answer above `max_bytes` is refused.
    async fn board(
        &self,
        channel: &ChannelId,
        request: &board::Request,
        max_bytes: Option<usize>,
    ) -> Answer<Option<board::Answer>>;

    /// An orderer's number of blocks. It answers only while it has a leader.
    async fn led_height(&self, channel: &ChannelId) -> Answer<u64>;

    /// Whether any member's orderer says that its ledger may be an old copy.
    async fn doubt(&self, channel: &ChannelId) -> Answer<Option<Doubt>>;

    /// Sends an envelope to an orderer.
    async fn broadcast(&self, envelope: &Envelope) -> Answer<()>;

    /// A channel of an orderer here; `None` if it has not joined.
    async fn channel(&self, channel: &ChannelId) -> Answer<Option<ChannelInfo>>;

    /// The role and the term of an orderer here.
    async fn role_and_term(&self, channel: &ChannelId) -> Answer<(u64, u64)>;

    /// Commands an orderer here.
    async fn command(&self, channel: &ChannelId, command: Command<'_>) -> Answer<()>;

    /// The height and the newest hashes of a peer's ledger.
    async fn chain_info(&self, channel: &ChannelId) -> Answer<BlockchainInfo>;

    /// A peer's config, also if it has joined by a snapshot and lacks that block.
    async fn config(&self, channel: &ChannelId) -> Answer<Config>;

    /// The block from which on a peer serves all.
    async fn first_block(&self, channel: &ChannelId) -> Answer<u64>;
}

/// What an administrator has an orderer do with a channel.
#[derive(Clone, Copy, Debug)]
pub enum Command<'a> {
    /// Compare the ledger with these [peers](weft_config::PeerAddress), at each start.
    Peers(&'a [String]),
    /// Take no part in consensus until it resumes.
    Suspend,
    /// Add the next block while it is suspended.
    Append(&'a Block),
    /// Discard the votes, and begin again.
    Resume(Resumption),
    /// Leave the channel, and delete its ledger.
    Leave,
}
