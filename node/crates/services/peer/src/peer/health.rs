//! The health checks of a peer.

use std::sync::Arc;

use weft_committer::Channels;
use weft_ops::health::Health;

/// The components' names, as in Fabric lower-case words.
const CHANNELS: &str = "channels";
const CHAINCODE: &str = "chaincode";

/// Reports failed channels as parts that do not serve. They must not make the peer unhealthy: a restart
/// would interrupt the other channels, and a failed channel is reopened without it. Unreachable orderers
/// are no failure of the peer either.
pub(super) fn register(health: &Health, channels: &Arc<Channels>) {
    let channels = Arc::downgrade(channels);
    health.register_parts(CHANNELS, move || {
        channels.upgrade().map(|channels| channels.failures()).unwrap_or_default()
    });
}

/// Reports development mode, in which the peer endorses whatever any program answers.
pub(super) fn register_development(health: &Health) {
    let part =
        || ("development".to_owned(), "unsafe: any program can register as a contract".into());
    health.register_parts(CHAINCODE, move || vec![part()]);
}
