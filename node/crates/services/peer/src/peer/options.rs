//! The inputs of a peer's start.

use std::sync::Arc;

use prometheus::Registry;
use weft_channels::Stores;
use weft_msp::{CurrentIdentity, CurrentMsps};
use weft_ops::health::Health;
use weft_rpc::tls::ReloadingTls;
use weft_settings::PeerSettings;
use weft_types::ChannelId;

/// The inputs of [`Peer::start`](super::Peer::start).
pub struct PeerOptions {
    /// The settings, validated.
    pub settings: PeerSettings,
    /// The peer's signing identity; signatures use the certificate that is current.
    pub identity: CurrentIdentity,
    /// The MSP of the peer's organization, as the peer's own folder defines it.
    pub local_msp: CurrentMsps,
    /// The peer's TLS certificate and roots.
    pub tls: ReloadingTls,
    /// The same certificate, with the CAs of contracts that register; see [`contract_tls`](super::contract_tls).
    pub contract_tls: ReloadingTls,
    /// The stores of channels.
    pub stores: Arc<dyn Stores>,
    /// The channels that have a store.
    pub existing: Vec<ChannelId>,
    /// The registry for metrics.
    pub registry: Registry,
    /// The registry for health checks.
    pub health: Health,
}
