//! A better endpoint, which is opened while the present one still sends.
//!
//! What is known about the endpoints may be out of date, most of all when a leader has just failed. So
//! the receiver moves only to one that has sent it a block.

use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use tokio::task::JoinSet;
use tokio::time::timeout;
use weft_types::seek::{Position, Seek};
use weft_types::{BlockNumber, ChannelId};

use super::source::{BlockSource, BlockStream, ServerEndpoint};

/// The time for an endpoint to send its first block. Shorter than the time between two moves.
const TIMEOUT: Duration = Duration::from_secs(20);

/// An endpoint with its open stream.
pub(super) struct Successor {
    pub(super) endpoint: ServerEndpoint,
    stream: BlockStream,
    /// The block that the stream sends next.
    next: BlockNumber,
}

impl Successor {
    /// The stream without the blocks before `wanted`, which the receiver has got meanwhile.
    pub(super) fn stream_from(self, wanted: BlockNumber) -> BlockStream {
        assert!(wanted >= self.next, "the receiver has gone back");
        let known = usize::try_from(wanted - self.next).unwrap_or(usize::MAX);
        let BlockStream { blocks, inflow } = self.stream;
        // By their count, so that an endpoint cannot keep the receiver with old blocks.
        let is_news = move |(index, block): &(usize, Result<_, _>)| {
            std::future::ready(*index >= known || block.is_err())
        };
        let blocks = blocks.enumerate().filter(is_news).map(|(_, block)| block);
        BlockStream { blocks: blocks.boxed(), inflow }
    }
}

/// The attempts to open a successor. Dropping it ends them.
#[derive(Default)]
pub(super) struct Candidates(JoinSet<Option<Successor>>);

impl Candidates {
    /// Asks for the `last` block that the receiver has, because a quiet channel has no later one.
    pub(super) fn open(
        &mut self,
        source: Arc<dyn BlockSource>,
        channel: ChannelId,
        endpoint: ServerEndpoint,
        last: BlockNumber,
    ) {
        let opening = async move {
            let seek = Seek::from(Position::Block(last));
            let mut stream = source.open(&channel, &endpoint, seek).await.ok()?;
            stream.next().await?.ok()?;
            Some(Successor { endpoint, stream, next: last + 1 })
        };
        self.0.spawn(async move { timeout(TIMEOUT, opening).await.ok()? });
    }

    /// Whether no attempt is under way.
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Resolves when an endpoint has sent its first block. Can be dropped and called again.
    pub(super) async fn serving(&mut self) -> Successor {
        while let Some(attempt) = self.0.join_next().await {
            if let Ok(Some(successor)) = attempt {
                return successor;
            }
        }
        std::future::pending().await
    }
}
