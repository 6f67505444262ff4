//! Later blocks of a chain, verified, from whichever node gives them.

use std::time::Duration;

use futures::TryStreamExt as _;
use tokio::time::Instant;
use weft_client::ClientError;
use weft_model::text::report;
use weft_plan::restore::{ChainEnd, Source};
use weft_protos::common::Block;
use weft_types::seek::Position;

use crate::access::Access;
use crate::node_ref::NodeRef;
use crate::nodes::Blocks;

/// The longest wait for a block. A node's turn ends after the same time, so that a slow node cannot
/// keep the others from being asked.
const TURN: Duration = Duration::from_secs(30);

/// A node that has reported its height.
#[derive(Clone)]
pub(super) struct Holder {
    pub(super) access: Access,
    pub(super) node: NodeRef,
    /// `None` for a peer of the restored owner.
    pub(super) source: Option<Source>,
    pub(super) height: u64,
    pub(super) failure: Option<Failure>,
}

/// A block that a node did not give.
#[derive(Clone)]
pub(super) struct Failure {
    pub(super) number: u64,
    pub(super) text: String,
    pub(super) can_retry: bool,
}

/// A chain that is being extended.
pub(super) struct Fetch {
    pub(super) end: ChainEnd,
    pub(super) holders: Vec<Holder>,
    /// The index of the holder whose turn it is.
    turn: usize,
    /// That holder's stream, and the time at which its turn ends.
    open: Option<(Blocks, Instant)>,
}

impl Fetch {
    pub(super) fn new(end: ChainEnd, holders: Vec<Holder>) -> Fetch {
        Fetch { end, holders, turn: 0, open: None }
    }

    /// The next block; `None` if every node that claims to have it has failed to give it.
    pub(super) async fn next(&mut self) -> Option<Block> {
        let number = self.end.height();
        loop {
            let turn = self.next_turn(number)?;
            if turn != self.turn {
                self.pass_to(turn);
            }
            let taken = self.take().await;
            if taken.is_err() || self.open.as_ref().is_some_and(|(_, end)| *end <= Instant::now()) {
                self.pass_to((turn + 1) % self.holders.len());
            }
            match taken {
                Ok(block) => return Some(block),
                Err(error) => {
                    let failure =
                        Failure { number, text: report(&error), can_retry: error.can_retry() };
                    self.holders[turn].failure = Some(failure);
                }
            }
        }
    }

    /// The first holder, from the present one on, that may give a block.
    fn next_turn(&self, number: u64) -> Option<usize> {
        let count = self.holders.len();
        let mut turns = (0..count).map(|step| (self.turn + step) % count);
        turns.find(|turn| self.holders[*turn].may_give(number))
    }

    fn pass_to(&mut self, turn: usize) {
        self.turn = turn;
        self.open = None;
    }

    async fn take(&mut self) -> Result<Block, ClientError> {
        let Holder { access, node, .. } = &self.holders[self.turn];
        let (mut blocks, turn_end) = match self.open.take() {
            Some(open) => open,
            None => {
                let from = Position::Block(self.end.height());
                let channel = self.end.bundle().channel_id();
                let call = async { access.node(node)?.blocks(channel, from).await };
                (access.within(node, "its blocks", call).await?, Instant::now() + TURN)
            }
        };
        let block =
            access.limited(TURN, node, "a block", blocks.try_next()).await?.unwrap_or_default();
        self.open = Some((blocks, turn_end));
        let taken = self.end.extend(block);
        taken.map_err(|error| ClientError::Answer { node: node.name.clone(), what: report(&error) })
    }
}

impl Holder {
    fn may_give(&self, number: u64) -> bool {
        self.height > number && self.failure.as_ref().is_none_or(|failed| failed.number < number)
    }
}
