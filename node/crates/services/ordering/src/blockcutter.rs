//! The size of blocks (Fabric: `orderer/common/blockcutter`). Pure: the caller has the timer.

use bytes::Bytes;
use weft_config::BatchSize;

/// Whether a leader may put these envelopes into one block: they are at most MaxMessageCount, and at
/// most AbsoluteMaxBytes together. The size of an envelope alone is checked when it is admitted.
/// Fabric's BFT leaders do not know PreferredMaxBytes (`orderer/consensus/smartbft/util.go`).
#[must_use]
pub fn fits_block(limits: &BatchSize, envelopes: &[Bytes]) -> bool {
    let bytes: usize = envelopes.iter().map(Bytes::len).sum();
    envelopes.len() <= limits.max_message_count as usize
        && (envelopes.len() == 1 || bytes <= limits.absolute_max_bytes as usize)
}

/// Collects encoded envelopes into batches, each of which becomes a block.
#[derive(Debug)]
pub struct BlockCutter {
    limits: BatchSize,
    pending: Vec<Bytes>,
    pending_bytes: usize,
}

impl BlockCutter {
    /// A cutter with the limits of a channel's configuration.
    #[must_use]
    pub fn new(limits: BatchSize) -> Self {
        Self { limits, pending: Vec::new(), pending_bytes: 0 }
    }

    /// Sets the limits for later envelopes.
    pub fn set_limits(&mut self, limits: BatchSize) {
        self.limits = limits;
    }

    /// Sets PreferredMaxBytes alone.
    pub fn set_preferred_bytes(&mut self, bytes: u32) {
        self.limits.preferred_max_bytes = bytes;
    }

    /// Adds an envelope and returns the full batches in order: none, one or two.
    ///
    /// An envelope over PreferredMaxBytes becomes a batch of its own, behind the pending ones. An
    /// envelope that would take the pending ones over PreferredMaxBytes cuts them first.
    /// MaxMessageCount cuts last.
    pub fn add(&mut self, envelope: Bytes) -> Vec<Vec<Bytes>> {
        let preferred = self.limits.preferred_max_bytes as usize;
        let size = envelope.len();
        let mut full = Vec::new();
        if size > preferred {
            full.extend(self.cut());
            full.push(vec![envelope]);
            return full;
        }
        if self.pending_bytes + size > preferred {
            full.extend(self.cut());
        }
        self.pending.push(envelope);
        self.pending_bytes += size;
        if self.pending.len() >= self.limits.max_message_count as usize {
            full.extend(self.cut());
        }
        full
    }

    /// Removes the pending envelopes; `None` if there are none.
    pub fn cut(&mut self) -> Option<Vec<Bytes>> {
        self.pending_bytes = 0;
        let batch = std::mem::take(&mut self.pending);
        (!batch.is_empty()).then_some(batch)
    }

    /// Whether no envelope is pending.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.pending.is_empty()
    }

    /// Number of envelopes pending.
    #[must_use]
    pub fn len(&self) -> usize {
        self.pending.len()
    }
}
