//! Notices when blocks wait for the transactions that wait for them.
//!
//! Fabric's orderers cut a block only when it is full, or at `BatchTimeout`. Transactions that fail
//! still fill blocks, so holding them back would lower the rate of valid ones.

use super::entry::Millis;

/// So many late blocks in a row, over at least [`LATE_MS`], pause the schedule.
const LATE_BLOCKS: u32 = 3;
const LATE_MS: Millis = 2000;
const PAUSE_MS: Millis = 120_000;

/// When the channel's orderers must cut a block.
#[derive(Debug, Clone, Copy)]
pub struct BatchLimits {
    /// `BatchTimeout`.
    pub timeout: Millis,
    /// `MaxMessageCount`.
    pub transactions: usize,
}

#[derive(Debug, Default)]
pub(super) struct SlowBlocks {
    last_block: Millis,
    late_blocks: u32,
    late_for: Millis,
    paused_until: Millis,
}

impl SlowBlocks {
    /// A block is late if it came at the timeout although the waiters would have filled it.
    pub fn on_block(&mut self, size: usize, waiters: usize, limits: BatchLimits, now: Millis) {
        let gap = now.saturating_sub(std::mem::replace(&mut self.last_block, now));
        let was_fillable = size < limits.transactions && size + waiters >= limits.transactions;
        if gap < limits.timeout || !was_fillable {
            self.late_blocks = 0;
            self.late_for = 0;
            return;
        }
        self.late_blocks += 1;
        self.late_for += limits.timeout;
        if self.late_blocks >= LATE_BLOCKS && self.late_for >= LATE_MS {
            self.paused_until = now + PAUSE_MS;
        }
    }

    pub fn is_paused(&self, now: Millis) -> bool {
        now < self.paused_until
    }
}
