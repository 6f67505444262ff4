//! A block between two stages of the pipeline.

use std::time::Duration;

use tokio::sync::OwnedSemaphorePermit;
use weft_base::shares::Share;
use weft_config::Bundle;
use weft_types::{BlockNumber, ChannelId, block};
use weft_validation::transaction::Checked;
use weft_validation::{ConfigVerdict, VerifiedBlock};

use super::prepare::Preparation;
use crate::metrics::Timing;

/// Is notified of new configurations.
pub(crate) trait ConfigListener: Send + Sync + 'static {
    /// The configuration of a channel is now `bundle`; called before the block can be read.
    fn configured(&self, bundle: &Bundle);
}

/// A block's shares of its channel's receive buffer and of the peer's, released when it is published.
pub(crate) type BufferShare = (OwnedSemaphorePermit, Option<Share<ChannelId>>);

/// A block that continues the chain, as the pipeline takes it.
pub(crate) struct Received {
    pub(crate) block: VerifiedBlock,
    pub(crate) share: BufferShare,
}

impl Received {
    /// The size of its transactions.
    pub(super) fn transaction_bytes(&self) -> usize {
        block::transactions(&self.block.block).iter().map(|raw| raw.len()).sum()
    }
}

/// A block after the first stage.
pub(super) struct Verified {
    pub(super) received: Received,
    pub(super) transactions: Vec<Checked>,
    pub(super) took: Duration,
}

/// A block after the second stage.
pub(super) struct Ready {
    pub(super) number: BlockNumber,
    pub(super) preparation: Preparation,
    pub(super) receipt: Receipt,
}

/// What stays with a block from its validation until it is published.
pub(super) struct Receipt {
    /// The size of its transactions.
    pub(super) bytes: usize,
    pub(super) config: Option<ConfigVerdict>,
    pub(super) timing: Timing,
    pub(super) _share: BufferShare,
}
