//! The limits of the blocks in a store.

use weft_types::BlockNumber;

use crate::kv::column::Span;

/// The size from which a span, and a segment of an archive, is full.
pub(super) const SEGMENT_BYTES: u64 = 4 << 20;

/// A span is at most this part of a limit. A store exceeds the limit by up to one span.
const SPANS_IN_LIMIT: u64 = 8;

/// Which blocks a store keeps. A block is pruned when it is outside any of the limits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Keep {
    /// The number of the newest blocks.
    pub blocks: Option<u64>,
    /// Their size, before compression.
    pub bytes: Option<u64>,
    /// Their age.
    pub seconds: Option<u64>,
}

impl Keep {
    /// Whether all blocks of a span are outside a limit.
    pub(super) fn excludes(
        self,
        span: &Span,
        height: BlockNumber,
        total_bytes: u64,
        now: u64,
    ) -> bool {
        reaches(height.saturating_sub(span.end), self.blocks)
            || reaches(total_bytes.saturating_sub(span.total_bytes), self.bytes)
            || reaches(now.saturating_sub(span.time), self.seconds)
    }

    /// Whether a span that began so many seconds ago takes no more blocks.
    pub(super) fn is_full(self, span: &Span, seconds: u64) -> bool {
        let fills = |amount: u64, limit| reaches(amount.saturating_mul(SPANS_IN_LIMIT), limit);
        span.bytes >= SEGMENT_BYTES
            || fills(span.end - span.first, self.blocks)
            || fills(span.bytes, self.bytes)
            || fills(seconds, self.seconds)
    }
}

fn reaches(amount: u64, limit: Option<u64>) -> bool {
    limit.is_some_and(|limit| amount >= limit)
}
