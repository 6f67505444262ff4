//! Limits that all links share.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, SemaphorePermit};
use weft_base::memory::PROCESS;
use weft_base::shares::Shares;
use weft_committer::private::backlog::Backlog;
use weft_types::{ChannelId, MspId};

/// Bytes of all answers that wait to be sent, unless an eighth of the peer's memory is less.
const ANSWER_BYTES: usize = 256 * 1024 * 1024;
/// Requests for private data that are processed concurrently.
const ANSWERED_AT_ONCE: usize = 32;
/// Most pushes that continue after their endorsement was signed.
const UNATTENDED: usize = 256;

pub(super) struct Limits {
    /// Memory for answers that wait to be sent.
    pub(super) answer_bytes: Shares<MspId>,
    /// Permits to answer requests for private data.
    answering: Semaphore,
    organizations: Mutex<HashMap<MspId, Arc<OrgLimits>>>,
    /// Permits of pushes that continue after their endorsement was signed.
    pub(super) unattended: Arc<Semaphore>,
}

/// The limits of one organization's peers.
pub(super) struct OrgLimits {
    /// Its permits to wait for [`Limits::answering`]. So no request waits behind a flood of another's.
    answering: Arc<Semaphore>,
    /// Held from reading a transaction's values in the transient store until more are written.
    pub(super) backlogs: Mutex<HashMap<ChannelId, Backlog>>,
}

impl Limits {
    pub(super) fn new() -> Self {
        Self {
            answer_bytes: Shares::new(ANSWER_BYTES.min(PROCESS.part(8).total())),
            answering: Semaphore::new(ANSWERED_AT_ONCE),
            organizations: Mutex::default(),
            unattended: Arc::new(Semaphore::new(UNATTENDED)),
        }
    }

    pub(super) fn of(&self, org: &MspId) -> Arc<OrgLimits> {
        let unused = || {
            let answering = Arc::new(Semaphore::new(ANSWERED_AT_ONCE / 2));
            Arc::new(OrgLimits { answering, backlogs: Mutex::default() })
        };
        Arc::clone(self.organizations.lock().entry(org.clone()).or_insert_with(unused))
    }

    /// Waits until a request of this organization may use the store.
    pub(super) async fn turn(
        &self,
        org: &MspId,
    ) -> Option<(OwnedSemaphorePermit, SemaphorePermit<'_>)> {
        let own = Arc::clone(&self.of(org).answering);
        let own = own.acquire_owned().await.ok()?;
        Some((own, self.answering.acquire().await.ok()?))
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    #[test]
    fn a_flood_of_requests_leaves_turns_to_another_organization() {
        let limits = Limits::new();
        let [flood, other] = ["Flood", "Other"].map(|id| MspId::new(id).unwrap());
        let taken = Vec::from_iter(std::iter::from_fn(|| limits.turn(&flood).now_or_never()));
        assert_eq!(taken.len(), ANSWERED_AT_ONCE / 2);
        assert!(limits.turn(&other).now_or_never().is_some());
    }
}
