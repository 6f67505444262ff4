//! The peer as the host of a board.

use std::sync::Arc;

use weft_board::{Host, Suggestion};
use weft_committer::Channels;
use weft_committer::receive::{Routed, ServerEndpoint};
use weft_config::Bundle;
use weft_types::ChannelId;

/// The peer's channels, and the source of their blocks.
pub(super) struct PeerHost {
    pub(super) channels: Arc<Channels>,
    pub(super) source: Arc<Routed>,
}

impl Host for PeerHost {
    fn config(&self, channel: &str) -> Option<Arc<Bundle>> {
        self.channels.get_str(channel).map(|channel| channel.bundle())
    }

    fn suggest(&self, channel: &ChannelId, suggestion: Suggestion) {
        let orderers = (suggestion.orderers.into_iter())
            .map(|orderer| ServerEndpoint { address: orderer.address, roots: orderer.roots });
        self.source.suggest(channel, suggestion.sequence, orderers.collect());
    }
}
