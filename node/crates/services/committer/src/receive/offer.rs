//! Shows an orderer that refuses this peer a block that it lacks. Its ledger may be a copy from before
//! this peer's organization was admitted, and would fork the channel.

use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use tokio::time::{sleep, timeout};
use weft_blocking::blocking;
use weft_ledger::block_store::BlockStore;
use weft_protos::common::Block;
use weft_types::block::metadata::as_ordered;

use super::source::{BlockSource, ServerEndpoint};
use crate::channel::Channel;

/// The most hashes of an orderer that are looked up.
const MAX_HASHES: usize = 64;
/// The time for one orderer's two answers.
const PATIENCE: Duration = Duration::from_secs(3);
/// The least time between two rounds. A peer whose organization was removed is refused for good.
const PAUSE: Duration = Duration::from_secs(1);

/// One round of offers, to all orderers at once.
pub(super) async fn to_all(channel: &Channel, source: &dyn BlockSource) {
    let orderers = source.endpoints(&channel.bundle());
    let offers = orderers.iter().map(|orderer| timeout(PATIENCE, offer(channel, source, orderer)));
    tokio::join!(join_all(offers), sleep(PAUSE));
}

/// Does nothing unless this peer has a block that follows one of those with which the orderer has started.
async fn offer(channel: &Channel, source: &dyn BlockSource, orderer: &ServerEndpoint) {
    let hashes = source.compare(channel.id(), orderer, None).await;
    if hashes.is_empty() {
        return;
    }
    if let Some(block) = blocking(|| successor(channel.ledger().blocks(), &hashes)).await {
        source.compare(channel.id(), orderer, Some(block)).await;
    }
}

/// The header and signatures of the block after the newest known one. Archived blocks are not read: an
/// orderer must not be able to cause downloads.
fn successor(blocks: &BlockStore, hashes: &[Bytes]) -> Option<Block> {
    let mut newest_first = hashes.iter().take(MAX_HASHES).rev();
    let common = newest_first.find_map(|hash| blocks.number_by_hash(hash).ok()?)?;
    let number = Some(common + 1).filter(|number| *number >= blocks.first_kept())?;
    Some(Block { data: None, ..as_ordered(blocks.block(number).ok()??) })
}
