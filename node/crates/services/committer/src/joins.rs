//! Joins by a snapshot. They outlast the call that begins them, so their state is kept for later calls.

use std::sync::OnceLock;
use std::time::{Duration, Instant};

use weft_snapshot::Progress;
use weft_types::BlockNumber;

/// One join of a channel by a snapshot.
#[derive(Debug)]
pub struct SnapshotJoin {
    /// The directory or the peer that the snapshot comes from.
    pub source: String,
    /// The snapshot's last block.
    pub block: BlockNumber,
    /// How much of it is read.
    pub progress: Progress,
    /// When it ended, and its error if it failed.
    end: OnceLock<(Instant, Option<String>)>,
}

impl SnapshotJoin {
    pub(crate) fn new(source: String, block: BlockNumber) -> Self {
        Self { source, block, progress: Progress::default(), end: OnceLock::new() }
    }

    pub(crate) fn end(&self, failure: Option<String>) {
        self.end.get_or_init(|| (Instant::now(), failure));
    }

    /// Whether it is under way.
    #[must_use]
    pub fn is_running(&self) -> bool {
        self.end.get().is_none()
    }

    /// Its error, and the time since it failed.
    #[must_use]
    pub fn failure(&self) -> Option<(&str, Duration)> {
        let (ended, failure) = self.end.get()?;
        Some((failure.as_deref()?, ended.elapsed()))
    }
}
