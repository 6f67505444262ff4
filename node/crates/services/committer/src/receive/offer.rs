//! Shows an orderer that refuses this peer a block that it lacks. Its ledger may be a copy from before
//! this peer's organization was admitted, and would fork the channel.

use std::ops::Range;
use std::time::Duration;

use futures::future::join_all;
use tokio::time::{sleep, timeout};
use weft_blocking::blocking;
use weft_protos::common::Block;
use weft_types::BlockNumber;
use weft_types::block::metadata::as_ordered;

use super::source::{BlockSource, ServerEndpoint};
use crate::channel::Channel;

/// The time for one answer of an orderer, and for all of them.
const PATIENCE: Duration = Duration::from_secs(3);
const ROUND: Duration = Duration::from_secs(30);
/// The least time between two rounds. A peer whose organization was removed is refused for good.
const PAUSE: Duration = Duration::from_secs(1);

/// One round of offers, to all orderers at once.
pub(super) async fn to_all(channel: &Channel, source: &dyn BlockSource) {
    let orderers = source.endpoints(&channel.bundle());
    let offers = orderers.iter().map(|orderer| timeout(ROUND, to_one(channel, source, orderer)));
    tokio::join!(join_all(offers), sleep(PAUSE));
}

/// Archived blocks are not offered: an orderer must not be able to cause downloads.
async fn to_one(channel: &Channel, source: &dyn BlockSource, orderer: &ServerEndpoint) {
    let blocks = channel.ledger().blocks();
    let mut search = Search::new(blocks.first_kept().max(1)..blocks.height());
    while let Some(number) = search.next() {
        let Ok(Some(block)) = blocking(|| blocks.block(number)).await else { return };
        let block = Block { data: None, ..as_ordered(block) };
        let answer = timeout(PATIENCE, source.compare(channel.id(), orderer, block)).await;
        let Ok(Some(has_previous)) = answer else { return };
        search.narrow(number, has_previous);
    }
}

/// The search for the last block that follows one of the orderer's. It goes back from the newest in
/// growing steps, because a fork is usually recent.
struct Search {
    /// The blocks that may still be that one.
    open: Range<BlockNumber>,
    step: u64,
}

impl Search {
    fn new(open: Range<BlockNumber>) -> Self {
        Self { open, step: 1 }
    }

    fn next(&self) -> Option<BlockNumber> {
        let Range { start, end } = self.open;
        (start < end).then(|| end.saturating_sub(self.step).max(start.midpoint(end)))
    }

    fn narrow(&mut self, number: BlockNumber, has_previous: bool) {
        self.step = self.step.saturating_mul(2);
        match has_previous {
            true => self.open.start = number + 1,
            false => self.open.end = number,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_block_that_an_orderer_lacks_is_offered_in_few_calls() {
        let offers = |height: u64, common: u64| {
            let mut search = Search::new(1..height);
            Vec::from_iter(std::iter::from_fn(|| {
                let number = search.next()?;
                search.narrow(number, number <= common);
                Some(number)
            }))
        };
        for common in 1..1000 {
            let offered = offers(1000, common);
            assert!(offered.contains(&common) && offered.len() <= 20, "{common}: {offered:?}");
        }
        assert_eq!(offers(1000, 1000), [999], "one call for an orderer that has all");
        assert!(offers(1 << 40, 0).len() <= 80);
    }
}
