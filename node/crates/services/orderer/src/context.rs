//! What all channels of an orderer share.

use std::sync::Arc;

use weft_msp::CurrentIdentity;
use weft_ordering::protocol::NodeIdentity;
use weft_rpc::connect::ChannelPool;
use weft_rpc::tls::ReloadingTls;
use weft_settings::OrdererSettings;
use weft_types::{Nonce, SignError, Signer as _};

use crate::budgets::Budgets;
use crate::later::LaterOrderers;
use crate::metrics::Metrics;

/// What all channels of an orderer share.
pub struct Context {
    /// The orderer's settings.
    pub settings: OrdererSettings,
    /// The signing identity.
    pub identity: CurrentIdentity,
    /// The TLS certificate for calls to other orderers, and the trusted roots.
    pub tls: ReloadingTls,
    /// Connections to other orderers.
    pub pool: ChannelPool,
    /// Further ones for votes and heartbeats: TCP sends the streams of a connection in one queue.
    pub control_pool: ChannelPool,
    /// The other orderers' last answers.
    pub contacts: weft_rpc::contacts::Contacts,
    /// The orderers of later configs than the ledgers have.
    pub later: LaterOrderers,
    /// The memory that the channels share.
    pub budgets: Arc<Budgets>,
    /// The metrics.
    pub metrics: Metrics,
    /// The runtime for tasks that use the network. Channels have threads of their own.
    pub runtime: tokio::runtime::Handle,
}

impl Context {
    /// The present certificates of this node, by which consenters are recognised.
    pub(crate) fn node_identity(&self) -> NodeIdentity {
        let identity = self.tls.identity();
        let leaf = identity.as_ref().and_then(|identity| identity.chain().first());
        let certificate = leaf.and_then(|leaf| weft_crypto::Certificate::from_der(leaf).ok());
        let tls_key = certificate.map(|c| c.public_key().spki_der().to_vec()).unwrap_or_default();
        NodeIdentity { tls_key, msp_identity: self.identity.current().serialized_identity() }
    }
}

/// A new nonce for a signature.
///
/// # Errors
/// [`SignError`] without random bytes.
pub(crate) fn nonce() -> Result<Nonce, SignError> {
    weft_crypto::random_bytes()
        .map_err(|source| SignError::new("a message: no random bytes", source))
}
