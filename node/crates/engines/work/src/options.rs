//! The parameters of a channel, and the times that follow from them.

/// The parameters of an engine. The first four are rules of the chain: equal at all consenters, for
/// the life of the channel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Options {
    /// The mean time of a block that retargeting aims at, milliseconds.
    pub block_interval_ms: u64,
    /// The number of blocks on top of a block with which it is delivered.
    pub confirmations: u32,
    /// The number of blocks with one target.
    pub retarget_interval: u32,
    /// The expected number of hashes for each of the first blocks.
    pub difficulty: u64,
    /// The most envelopes in a block. A batch that exceeds this or the next limit is mined alone.
    pub max_block_envelopes: usize,
    /// The most bytes of envelopes in a block.
    pub max_block_bytes: usize,
    /// The most bytes of envelopes in a batch.
    pub max_entry_bytes: usize,
    #[cfg(test)]
    pub(crate) bug: Option<Bug>,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            block_interval_ms: 1_000,
            confirmations: 6,
            retarget_interval: 32,
            difficulty: 4_096,
            max_block_envelopes: 500,
            max_block_bytes: 2 << 20,
            max_entry_bytes: 100 << 20,
            #[cfg(test)]
            bug: None,
        }
    }
}

impl Options {
    /// The time between two heartbeats, and between two time stamps of a miner.
    pub(crate) fn tick_ms(&self) -> u64 {
        (self.block_interval_ms / 4).clamp(25, 1_000)
    }

    /// The time without a message after which a consenter counts as absent.
    pub(crate) fn silence_ms(&self) -> u64 {
        16 * self.tick_ms()
    }

    /// The most that a time stamp may be after that of the parent.
    pub(crate) fn longest_step_ms(&self) -> u32 {
        u32::try_from(self.block_interval_ms.saturating_mul(16)).unwrap_or(u32::MAX)
    }

    /// The most blocks above the root. One branch has at most `2 * confirmations + 1`.
    pub(crate) fn max_blocks(&self) -> usize {
        6 * self.confirmations as usize + 32
    }

    /// Whether a test has planted this bug.
    #[cfg(test)]
    pub(crate) fn has(&self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }

    #[cfg(not(test))]
    pub(crate) fn has(&self, _: Bug) -> bool {
        false
    }
}

/// Mistakes that the tests have to find.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bug {
    LongestChain,
    EarlyDelivery,
    OrphansForgotten,
    WorkNotVerified,
    TargetNotVerified,
    DeepForkIgnored,
    EvidenceForgotten,
    MinesBeforeSync,
    NoCatchUp,
    NothingReturned,
}
