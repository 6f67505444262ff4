//! A channel's blocks or events in their order, from the index, also those to come. Event streams and
//! webhooks read it.

use std::collections::VecDeque;

use serde::Serialize;
use tokio::sync::watch;
use weft_index::read::{Block, Event, EventFilter};
use weft_index::{Index, IndexError, Position};

use crate::channel::Channel;

const ITEMS_AT_ONCE: usize = 100;
/// The most blocks that one query searches for events.
const SEARCHED_BLOCKS: u64 = 2_000;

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

/// A block or an event.
pub(crate) struct Item {
    /// `block` or `event`.
    pub kind: &'static str,
    /// `BLOCK` or `BLOCK.POSITION`.
    pub id: String,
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
        let of_block = id.parse::<u64>().map(|block| Position::start_of(block.saturating_add(1)));
        of_block.ok().or_else(|| id.parse().ok().map(Position::following))
    }

    /// Waits for the next item. A call that fails or is cancelled loses none.
    pub(crate) async fn next(&mut self) -> Result<Item, IndexError> {
        loop {
            if let Some(item) = self.ready.pop_front() {
                return Ok(item);
            }
            let from = self.unread;
            let height =
                self.height.wait_for(|height| *height > from.block).await.map(|height| *height);
            let Ok(height) = height else { return std::future::pending().await };
            let below = height.min(from.block.saturating_add(SEARCHED_BLOCKS));
            let events = self.events.clone();
            let read = self.index.read(&self.channel, move |reader| match &events {
                Some(filter) => {
                    let page = reader.events_from(filter, (from, below), ITEMS_AT_ONCE)?;
                    let item = |event: &Event| item("event", event.at, event.at.following(), event);
                    Ok((page.items.iter().map(item).collect(), page.next.is_some()))
                }
                None => {
                    let blocks = reader.blocks_from(from.block, ITEMS_AT_ONCE)?;
                    let item = |block: &Block| {
                        item("block", block.number, Position::start_of(block.number + 1), block)
                    };
                    Ok((blocks.iter().map(item).collect::<VecDeque<Item>>(), true))
                }
            });
            let (items, may_have_more) = read.await?;
            let last = items.back().filter(|_| may_have_more);
            self.unread = last.map_or(Position::start_of(below), |item| item.following);
            self.ready = items;
        }
    }
}

fn item(
    kind: &'static str,
    id: impl ToString,
    following: Position,
    content: &impl Serialize,
) -> Item {
    Item {
        kind,
        id: id.to_string(),
        json: serde_json::to_string(content).unwrap_or_default(),
        following,
    }
}
