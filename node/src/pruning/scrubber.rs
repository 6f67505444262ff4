//! Checks all segments of a node's archive, newest first and at a bounded rate, and repairs lost ones.

use std::collections::BTreeMap;
use std::sync::Weak;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use weft_base::{Backoff, report};
use weft_ledger::BlockStore;
use weft_ledger::block_store::ArchiveStatus;
use weft_ledger::kv::column::UNCHECKED_SEGMENTS;
use weft_ledger::kv::{Batch, Durability, KvError};
use weft_ledger::pruning::ArchivedSegment;
use weft_types::{BlockNumber, ChannelId};

use super::repair::OtherNodes;
use super::rules::with;

/// The pauses between rounds, with and without work. A round checks one segment, and repairs one of
/// each channel.
const WORK_INTERVAL: Duration = Duration::from_millis(50);
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// What a request costs, however little it returns.
const MIN_CHECK_BYTES: u64 = 16 << 10;

/// Buckets charge for reads, so the rest after a pass is so many times as long as the pass.
const REST_FACTOR: u32 = 100;
const MIN_REST: Duration = Duration::from_secs(10);
const MAX_REST: Duration = Duration::from_secs(7 * 24 * 3600);

/// Checks that a restart repeats.
const SAVE_EVERY_CHECKS: u32 = 64;

const RECHECK_AFTER: Duration = Duration::from_secs(10);
const REPAIR_BACKOFF: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(300));

/// The checks and repairs of all channels.
pub(super) struct Scrubber<L> {
    /// 0 leaves the checks to the readers.
    bytes_per_second: u64,
    others: OtherNodes,
    channels: BTreeMap<ChannelId, Channel<L>>,
    next_check: Instant,
}

struct Channel<L> {
    ledger: Weak<L>,
    pass: Pass,
    /// When the next segment is due. Of several channels, the one that has waited longest goes first.
    due: Instant,
    /// By the first block of a segment that is still at fault.
    retries: BTreeMap<BlockNumber, Retry>,
}

struct Pass {
    /// The segments before this block are left.
    unchecked: BlockNumber,
    /// Where the pass before a restart stopped. This one goes there after the newest segment.
    resumes_at: Option<BlockNumber>,
    checks: u32,
    /// Its length at the rate of the settings.
    length: Duration,
}

#[derive(Clone, Copy)]
struct Retry {
    due: Instant,
    failed_repairs: u32,
}

impl<L: AsRef<BlockStore>> Scrubber<L> {
    pub(super) fn new(bytes_per_second: u64, others: OtherNodes) -> Self {
        Self { bytes_per_second, others, channels: BTreeMap::new(), next_check: Instant::now() }
    }

    /// Does a bounded amount of work, and returns the pause before the next round. It blocks.
    pub(super) fn round(&mut self, ledgers: Vec<(ChannelId, Weak<L>)>) -> Duration {
        self.channels.retain(|_, channel| channel.ledger.strong_count() > 0);
        for (id, ledger) in ledgers {
            self.channels.entry(id).or_insert_with(|| Channel::new(ledger));
        }
        let mut has_work = false;
        for (id, channel) in &mut self.channels {
            has_work |= channel.retry_fault(id, &self.others);
        }
        has_work |= self.bytes_per_second > 0 && self.check_next();
        if has_work { WORK_INTERVAL } else { POLL_INTERVAL }
    }

    /// Returns whether a pass is under way.
    fn check_next(&mut self) -> bool {
        let now = Instant::now();
        let due = self.channels.iter_mut().filter(|(_, channel)| {
            channel.due <= now && channel.status().is_some_and(|status| !status.is_full())
        });
        let Some((id, channel)) = due.min_by_key(|(_, channel)| channel.due) else { return false };
        if now >= self.next_check {
            match channel.check_next(self.bytes_per_second) {
                Ok(length) => self.next_check = now + length,
                Err(error) => {
                    tracing::warn!(channel = %id, error = format!("{error:#}"), "failed to check the archive");
                    channel.due = Instant::now() + RECHECK_AFTER;
                }
            }
        }
        true
    }
}

impl<L: AsRef<BlockStore>> Channel<L> {
    fn new(ledger: Weak<L>) -> Self {
        let saved = with(&ledger, |blocks| UNCHECKED_SEGMENTS.get(&**blocks.kv()));
        let resumes_at = saved.ok().and_then(Result::ok).flatten().filter(|block| *block > 0);
        let pass = Pass { resumes_at, ..Pass::new() };
        Self { ledger, pass, due: Instant::now(), retries: BTreeMap::new() }
    }

    fn status(&self) -> Option<ArchiveStatus> {
        with(&self.ledger, BlockStore::archive_status).ok().flatten()
    }

    /// Returns the time that the check takes at this rate.
    fn check_next(&mut self, bytes_per_second: u64) -> anyhow::Result<Duration> {
        let unchecked = self.pass.unchecked;
        let next = with(&self.ledger, |blocks| ArchivedSegment::before(blocks, unchecked))??;
        let Some(segment) = next else {
            self.finish_pass()?;
            return Ok(Duration::ZERO);
        };
        let verdict = segment.check();
        let fault = with(&self.ledger, |blocks| verdict.apply(blocks))??;
        let bytes = if fault.is_some() { 0 } else { segment.bytes() };
        let seconds = bytes.max(MIN_CHECK_BYTES) as f64 / bytes_per_second as f64;
        let length = Duration::from_secs_f64(seconds);
        self.pass.advance(segment.blocks().start, length);
        self.due = Instant::now();
        if self.pass.checks.is_multiple_of(SAVE_EVERY_CHECKS) {
            with(&self.ledger, |blocks| save(blocks, self.pass.unchecked))??;
        }
        Ok(length)
    }

    fn finish_pass(&mut self) -> anyhow::Result<()> {
        if self.pass.resumes_at.is_some() || self.pass.checks >= SAVE_EVERY_CHECKS {
            with(&self.ledger, |blocks| save(blocks, 0))??;
        }
        self.due = Instant::now() + self.pass.rest();
        self.pass = Pass::new();
        Ok(())
    }

    /// Takes up the newest fault whose turn has come, and returns whether there was one.
    fn retry_fault(&mut self, id: &ChannelId, others: &OtherNodes) -> bool {
        let status = self.status().unwrap_or_default();
        let faults = status.damaged.iter().chain(&status.unavailable).map(|blocks| blocks.start);
        let now = Instant::now();
        let first_try = Retry { due: now, failed_repairs: 0 };
        let retry_of =
            |first: BlockNumber| (first, self.retries.get(&first).copied().unwrap_or(first_try));
        let mut retries: BTreeMap<BlockNumber, Retry> = faults.map(retry_of).collect();
        let next = retries.iter_mut().rev().find(|(_, retry)| retry.due <= now);
        let has_work = next.is_some();
        if let Some((first, retry)) = next {
            let mut pause = RECHECK_AFTER;
            if let Err(error) = self.recheck(id, *first, others) {
                tracing::warn!(channel = %id, first_block = *first, error = format!("{error:#}"), "failed to repair an archived segment");
                pause = REPAIR_BACKOFF.delay(retry.failed_repairs);
                retry.failed_repairs += 1;
            }
            retry.due = Instant::now() + pause;
        }
        self.retries = retries;
        has_work
    }

    /// Reads the segment again, and repairs it if it is still damaged.
    fn recheck(
        &self,
        id: &ChannelId,
        first: BlockNumber,
        others: &OtherNodes,
    ) -> anyhow::Result<()> {
        let segment = with(&self.ledger, |blocks| ArchivedSegment::before(blocks, first + 1))??;
        let segment = segment.context("the store does not name it")?;
        let verdict = segment.check();
        let Some(fault) = with(&self.ledger, |blocks| verdict.apply(blocks))?? else {
            return Ok(());
        };
        tracing::warn!(channel = %id, error = report(&fault), "an archived segment is unreadable");
        if fault.is_damage() { others.repair(id, &self.ledger, segment) } else { Ok(()) }
    }
}

impl Pass {
    fn new() -> Self {
        Self { unchecked: BlockNumber::MAX, resumes_at: None, checks: 0, length: Duration::ZERO }
    }

    fn advance(&mut self, first_checked: BlockNumber, length: Duration) {
        self.unchecked = first_checked.min(self.resumes_at.unwrap_or(first_checked));
        self.checks += 1;
        self.length += length;
    }

    /// The archive may have changed while the node was down, so a resumed pass earns no long rest.
    fn rest(&self) -> Duration {
        let length = if self.resumes_at.is_some() { Duration::ZERO } else { self.length };
        length.saturating_mul(REST_FACTOR).clamp(MIN_REST, MAX_REST)
    }
}

fn save(blocks: &BlockStore, unchecked: BlockNumber) -> Result<(), KvError> {
    let mut batch = Batch::new();
    batch.put_record(UNCHECKED_SEGMENTS, unchecked);
    blocks.kv().write(batch, Durability::Buffered)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pass_resumes_after_the_newest_segment_and_a_long_one_rests_a_week() {
        let hour = Duration::from_secs(3600);
        let mut resumed = Pass { resumes_at: Some(40), ..Pass::new() };
        let mut whole = Pass::new();
        for (first, left) in [(90, [40, 90]), (30, [30, 30])] {
            resumed.advance(first, hour);
            whole.advance(first, hour);
            assert_eq!([resumed.unchecked, whole.unchecked], left);
        }
        assert_eq!([resumed.rest(), whole.rest()], [MIN_REST, MAX_REST]);
    }
}
