//! A channel's blocks or events in their order, from the index, also those to come. Event streams and
//! webhooks read it. It never passes a gap unnoticed.

use std::collections::VecDeque;

use serde::Serialize;
use tokio::sync::watch;
use weft_index::read::{Block, Event, EventFilter, Gap};
use weft_index::{Index, IndexError, Position, Reader};

use crate::channel::Channel;

const ITEMS_AT_ONCE: usize = 100;
/// The most blocks that one query searches for events.
const SEARCHED_BLOCKS: u64 = 2_000;
/// The id of the place before block 0.
const BEFORE_ALL: &str = "-1";

pub(crate) struct Feed {
    index: Index,
    channel: String,
    height: watch::Receiver<u64>,
    /// The events that are wanted; `None` for blocks.
    events: Option<EventFilter>,
    /// Where the next query starts.
    unread: Position,
    ready: VecDeque<Item>,
}

/// Why a feed has no next item now. It may have one later.
#[derive(Debug, thiserror::Error)]
pub(crate) enum FeedError {
    #[error(transparent)]
    Index(IndexError),
    #[error("it waits for blocks {} to {}, which no node has given", .0.first_block, .0.last_block)]
    Gap(Gap),
}

/// A block, an event or a gap.
pub(crate) struct Item {
    /// `block`, `event` or `gap`.
    pub kind: &'static str,
    /// `BLOCK` or `BLOCK.POSITION`.
    pub id: String,
    /// The hash of the block, or the id of the transaction. Another ledger has other ones.
    pub hash: String,
    pub json: String,
    /// Where a feed starts that continues after it.
    pub following: Position,
}

impl Feed {
    pub(crate) fn new(
        index: Index,
        channel: &Channel,
        events: Option<EventFilter>,
        from: Position,
    ) -> Self {
        let height = channel.height.subscribe();
        Self {
            index,
            channel: channel.id.to_string(),
            height,
            events,
            unread: from,
            ready: VecDeque::new(),
        }
    }

    /// Where a feed starts that continues after the item with this id.
    pub(crate) fn after(id: &str) -> Option<Position> {
        if id == BEFORE_ALL {
            return Some(Position::default());
        }
        let of_block = id.parse::<u64>().map(|block| Position::start_of(block.saturating_add(1)));
        of_block.ok().or_else(|| id.parse().ok().map(Position::following))
    }

    /// The inverse of [`Feed::after`].
    pub(crate) fn id_before(place: Position) -> String {
        match (place.position.checked_sub(1), place.block.checked_sub(1)) {
            (Some(position), _) => Position { position, ..place }.to_string(),
            (None, Some(block)) => block.to_string(),
            (None, None) => BEFORE_ALL.to_owned(),
        }
    }

    /// The place before which every item has been returned; `None` while some are waiting.
    pub(crate) fn passed(&self) -> Option<Position> {
        self.ready.is_empty().then_some(self.unread)
    }

    /// Goes on after the gap that [`Feed::next`] has reported, and returns it as an item.
    pub(crate) fn skip(&mut self, gap: Gap) -> Item {
        self.unread = Position::start_of(gap.last_block + 1);
        item("gap", (gap.last_block, ""), self.unread, &gap)
    }

    /// Waits for the next item. A call that fails or is cancelled loses none.
    pub(crate) async fn next(&mut self) -> Result<Item, FeedError> {
        loop {
            if let Some(item) = self.ready.pop_front() {
                return Ok(item);
            }
            let from = self.unread;
            let height =
                self.height.wait_for(|height| *height > from.block).await.map(|height| *height);
            let Ok(height) = height else { return std::future::pending().await };
            let events = self.events.clone();
            let read = self
                .index
                .read(&self.channel, move |reader| read(reader, events.as_ref(), from, height));
            (self.ready, self.unread) =
                read.await.map_err(FeedError::Index)?.map_err(FeedError::Gap)?;
        }
    }
}

/// Some items from a place on with the place after them, or else the gap at that place.
fn read(
    reader: &mut Reader<'_>,
    events: Option<&EventFilter>,
    from: Position,
    height: u64,
) -> Result<Result<(VecDeque<Item>, Position), Gap>, IndexError> {
    // Before the items: below the height, gaps only shrink.
    let gaps = match events.and_then(|filter| filter.chaincode.as_deref()) {
        Some(chaincode) => reader.gaps_of(chaincode)?,
        None => reader.gaps()?,
    };
    let gap = gaps.into_iter().find(|gap| gap.last_block >= from.block);
    if let Some(gap) = gap.filter(|gap| gap.contains(from.block)) {
        return Ok(Err(gap));
    }
    let end = gap.map_or(height, |gap| gap.first_block.min(height));
    let below = end.min(from.block.saturating_add(SEARCHED_BLOCKS));
    let (items, may_have_more): (VecDeque<Item>, bool) = match events {
        Some(filter) => {
            let page = reader.events_from(filter, (from, below), ITEMS_AT_ONCE)?;
            let item = |event: &Event| {
                item("event", (event.at, &event.transaction_id), event.at.following(), event)
            };
            (page.items.iter().map(item).collect(), page.next.is_some())
        }
        None => {
            let blocks = reader.blocks_from(from.block, ITEMS_AT_ONCE)?;
            let item = |block: &Block| {
                item(
                    "block",
                    (block.number, &block.hash),
                    Position::start_of(block.number + 1),
                    block,
                )
            };
            (blocks.iter().filter(|block| block.number < below).map(item).collect(), true)
        }
    };
    let last = items.back().filter(|_| may_have_more);
    let following = last.map_or(Position::start_of(below), |item| item.following);
    Ok(Ok((items, following)))
}

fn item(
    kind: &'static str,
    (id, hash): (impl ToString, &str),
    following: Position,
    content: &impl Serialize,
) -> Item {
    Item {
        kind,
        id: id.to_string(),
        hash: hash.to_owned(),
        json: serde_json::to_string(content).unwrap_or_default(),
        following,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_place_has_an_id_that_leads_back_to_it() {
        for (block, position) in [(0, 0), (0, 1), (7, 0), (7, 3)] {
            let place = Position { block, position };
            assert_eq!(Feed::after(&Feed::id_before(place)), Some(place));
        }
    }
}
