//! How far the work on a snapshot has come.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use crate::error::SnapshotError;

/// Shared between the thread that works and those that watch or stop it.
#[derive(Debug, Default)]
pub struct Progress {
    bytes: AtomicU64,
    is_stopped: AtomicBool,
}

impl Progress {
    /// The bytes that were read or written so far.
    pub fn bytes(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed)
    }

    /// Makes the work end soon, with [`SnapshotError::Stopped`].
    pub fn stop(&self) {
        self.is_stopped.store(true, Ordering::Relaxed);
    }

    pub(crate) fn advance(&self, bytes: usize) -> Result<(), SnapshotError> {
        self.bytes.fetch_add(bytes as u64, Ordering::Relaxed);
        if self.is_stopped.load(Ordering::Relaxed) { Err(SnapshotError::Stopped) } else { Ok(()) }
    }
}
