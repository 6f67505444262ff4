//! The pull of missing private data for a block that waits.

use std::sync::Arc;
use std::time::Duration;

use tokio::runtime::Handle;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;
use weft_msp::CurrentIdentity;
use weft_validation::Collection;

use super::exchange::{Exchange, Found, LateBound, Wanted};
use crate::channel::Channel;

/// The peers of other members, for the writing stage. That stage is a plain thread, so pulls run on
/// the runtime while it waits.
#[derive(Clone)]
pub(crate) struct Members {
    /// This peer's identity.
    pub(crate) identity: CurrentIdentity,
    pub(crate) exchange: LateBound,
    /// Longest wait of a block; zero disables pulls.
    pub(crate) pull_timeout: Duration,
    pub(crate) runtime: Handle,
    /// Ends every wait.
    pub(crate) shutdown: CancellationToken,
    /// Notified when private data is missing.
    pub(crate) missing: Arc<Notify>,
}

impl Members {
    /// Whether this peer holds the values of a collection.
    pub(crate) fn holds(&self, channel: &Channel, collection: &Collection) -> bool {
        collection.admits(channel.bundle().msps(), &self.identity.current().authenticated())
    }

    /// The writes that other peers send in time.
    pub(crate) fn pull(&self, channel: &Channel, wanted: Vec<Wanted>) -> Vec<Found> {
        if self.pull_timeout.is_zero() || wanted.is_empty() {
            return Vec::new();
        }
        self.runtime.block_on(async {
            tokio::select! {
                found = self.exchange.pull(channel, wanted) => found,
                () = tokio::time::sleep(self.pull_timeout) => Vec::new(),
                () = self.shutdown.cancelled() => Vec::new(),
            }
        })
    }
}
