//! Where a peer takes its blocks from.

use std::sync::Arc;

use weft_committer::receive::{Orderers, Routed};
use weft_endorsing::gossip::election::Candidacy;
use weft_msp::CurrentIdentity;
use weft_rpc::connect::{ConnectOptions, Connector};
use weft_rpc::tls::ReloadingTls;
use weft_settings::{DeliverMode, PeerSettings};

/// The source of all channels. It stays with the orderers unless gossip steers it.
pub(super) fn source(
    settings: &PeerSettings,
    tls: &ReloadingTls,
    identity: &CurrentIdentity,
) -> Arc<Routed> {
    let connecting = ConnectOptions::new(settings.deliver_client.dial_timeout, &settings.limits);
    Arc::new(Routed::new(Orderers {
        connector: Connector::new(tls.clone(), connecting).overriding(&settings.address_overrides),
        tls: tls.clone(),
        identity: identity.clone(),
        max_message_bytes: settings.limits.max_message_bytes,
        shared: Default::default(),
    }))
}

/// The peer's part in its organization's elections; `None` if it takes none.
pub(super) fn candidacy(settings: &PeerSettings) -> Option<Candidacy> {
    match settings.deliver_client.mode {
        DeliverMode::Direct => None,
        DeliverMode::Elected => Some(Candidacy::Elected),
        DeliverMode::Leader => Some(Candidacy::Always),
        DeliverMode::Follower => Some(Candidacy::Never),
    }
}
