//! The inputs of gossip: parts of the peer, and settings.

use std::sync::Arc;
use std::time::Duration;

use weft_committer::{Channel, Channels};
use weft_endorsing::acl::Acl;
use weft_endorsing::gossip::table::PeerAddress;
use weft_msp::CurrentIdentity;
use weft_protos::ext::DecodeError;
use weft_rpc::connect::Connector;
use weft_rpc::tls::ReloadingTls;
use weft_types::SignError;

/// The chaincodes that this peer can run.
pub trait LocalChaincodes: Send + Sync + 'static {
    /// The chaincodes that are defined on `channel` and can be run here, with their definitions'
    /// sequences.
    fn chaincodes(&self, channel: &Channel) -> Vec<(String, i64)>;
}

/// The parts of the peer that gossip uses.
#[derive(Clone)]
pub struct Deps {
    /// The channels.
    pub channels: Arc<Channels>,
    /// The peer's own organization.
    pub acl: Acl,
    /// The peer's identity.
    pub identity: CurrentIdentity,
    /// The peer's chaincodes.
    pub chaincodes: Arc<dyn LocalChaincodes>,
    /// The peer's TLS, for the hash of its certificate; `None` without TLS.
    pub tls: Option<ReloadingTls>,
    /// Connects to other peers.
    pub connector: Connector,
}

/// Settings of gossip.
#[derive(Debug, Clone)]
pub struct Options {
    /// `host:port` of this peer, for other peers.
    pub endpoint: String,
    /// Peers to begin with, beside the channels' anchor peers.
    pub known: Vec<PeerAddress>,
    /// Interval between requests to each peer.
    pub interval: Duration,
    /// Time without a sign of life after which a peer is dropped.
    pub expiry: Duration,
    /// Most members, in fair shares of their organizations; the same limit applies to peers that have
    /// not proved their presence.
    pub max_members: usize,
    /// Most peers that streams are opened to; as many are accepted, with a few streams each. Both in
    /// fair shares of the peers' organizations.
    pub max_streams: usize,
    /// Largest message without private data, bytes.
    pub max_message_bytes: usize,
    /// Largest message with a block, bytes, where that is more.
    pub max_block_bytes: usize,
    /// Settings of the exchange of private data.
    pub private_data: weft_settings::PrivateData,
}

impl Options {
    /// Fabric's expiry and bounds that fit networks of some hundred peers.
    #[must_use]
    pub fn new(endpoint: impl Into<String>) -> Self {
        Self {
            endpoint: endpoint.into(),
            known: Vec::new(),
            interval: Duration::from_secs(5),
            expiry: Duration::from_secs(25),
            max_members: 1024,
            max_streams: 256,
            max_message_bytes: 4 * 1024 * 1024,
            max_block_bytes: 0,
            private_data: weft_settings::PrivateData::default(),
        }
    }
}

/// Gossip cannot be set up.
#[derive(Debug, thiserror::Error)]
pub enum GossipError {
    /// The peer's MSP does not accept its identity.
    #[error("failed to set up gossip: the peer's identity cannot be read")]
    Identity(#[source] weft_msp::DeserializeError),
    /// The peer's identity is malformed.
    #[error("failed to set up gossip")]
    Decode(#[source] DecodeError),
    /// The peer's messages cannot be signed.
    #[error("failed to set up gossip")]
    Sign(#[source] SignError),
}
