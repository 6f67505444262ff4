//! The copies that other nodes have of a channel's blocks, for the repair of an archive.

use std::ops::Range;
use std::sync::Arc;

use weft_committer::Channels;
use weft_committer::receive::{Blocks, Routed};
use weft_types::seek::Seek;
use weft_types::{BlockNumber, ChannelId};

use crate::gossip::Gossip;

/// The orderers and the other peers of a peer's channels.
pub struct OtherCopies {
    pub(super) channels: Arc<Channels>,
    pub(super) gossip: Gossip,
    pub(super) source: Arc<Routed>,
}

impl OtherCopies {
    /// The address of each of a channel's other nodes, with its unverified copy of these blocks.
    #[must_use]
    pub fn of(&self, id: &ChannelId, numbers: &Range<BlockNumber>) -> Vec<(String, Blocks)> {
        let Some(channel) = self.channels.get(id) else { return Vec::new() };
        let peers = self.gossip.endpoints_of(&channel);
        self.source.copies(&channel.bundle(), peers, Seek::stored(numbers))
    }
}
