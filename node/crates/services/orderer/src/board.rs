//! The orderer as the host of a board.

use std::sync::Arc;

use weft_board::{Host, Suggestion};
use weft_config::Bundle;
use weft_types::ChannelId;

use crate::registrar::Registrar;

impl Host for Registrar {
    fn config(&self, channel: &str) -> Option<Arc<Bundle>> {
        self.find(channel).map(|channel| channel.bundle())
    }

    fn suggest(&self, channel: &ChannelId, suggestion: Suggestion) {
        self.context().later.suggest(channel, suggestion);
    }
}
