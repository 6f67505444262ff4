//! A block between two stages of the pipeline.

use std::time::Duration;

use tokio::sync::OwnedSemaphorePermit;
use weft_base::shares::Share;
use weft_config::Bundle;
use weft_types::ChannelId;
use weft_validation::transaction::Checked;
use weft_validation::{ValidatedBlock, VerifiedBlock};

use crate::metrics::Timing;

/// Is notified of new configurations.
pub(crate) trait ConfigListener: Send + Sync + 'static {
    /// The configuration of a channel is now `bundle`; called before the block can be read.
    fn configured(&self, bundle: &Bundle);
}

/// A block that continues the chain, as the pipeline takes it.
pub(crate) struct Received {
    pub(crate) block: VerifiedBlock,
    /// The block's shares of its channel's receive buffer and of the peer's, released when it is
    /// written.
    pub(crate) share: (OwnedSemaphorePermit, Option<Share<ChannelId>>),
}

/// A block after the first stage.
pub(super) struct Verified {
    pub(super) received: Received,
    pub(super) transactions: Vec<Checked>,
    pub(super) took: Duration,
}

/// A block after the second stage.
pub(super) struct Ready {
    pub(super) received: Received,
    pub(super) transactions: Vec<Checked>,
    pub(super) validated: ValidatedBlock,
    pub(super) timing: Timing,
}
