//! Limits that all links share.

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::Semaphore;
use weft_base::memory::PROCESS;
use weft_base::shares::Shares;
use weft_types::MspId;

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
    pub(super) answering: Semaphore,
    /// Held from reading a transaction's values in the transient store until more are written.
    pub(super) keeping: Mutex<()>,
    /// Permits of pushes that continue after their endorsement was signed.
    pub(super) unattended: Arc<Semaphore>,
}

impl Limits {
    pub(super) fn new() -> Self {
        Self {
            answer_bytes: Shares::new(ANSWER_BYTES.min(PROCESS.part(8).total())),
            answering: Semaphore::new(ANSWERED_AT_ONCE),
            keeping: Mutex::new(()),
            unattended: Arc::new(Semaphore::new(UNATTENDED)),
        }
    }
}
