//! A gateway's recent calls on each channel, and the pause between blocks that they can afford.
//!
//! Larger blocks cost every node less. While clients queue for endorsements anyway, a pause before
//! each block only moves their wait. All times are by this peer's clock.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;
use weft_protos::link::Load;

/// The time over which calls are counted.
pub(super) const INTERVAL: Duration = Duration::from_millis(200);
/// Orderers pause as long for a few envelopes, without a report.
const MIN_PAUSE_MS: u32 = 10;
/// The pause may be this many times an endorsement's time, and as many milliseconds for each call
/// in progress. So neither one slow call nor many quick ones lengthen it.
const PAUSE_FACTOR: u32 = 2;

/// The calls of one channel in an [`INTERVAL`].
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Calls {
    endorsements: u32,
    /// Their times within the interval, together.
    endorsing: Duration,
}

impl Calls {
    pub fn add_endorsement(&mut self, took: Duration) {
        self.endorsements = self.endorsements.saturating_add(1);
        self.endorsing += took.min(INTERVAL);
    }

    /// The report for the orderers. Calls that wait for hot keys wait for blocks, and afford no pause.
    pub fn load(self, channel: String, has_hot_keys: bool) -> Load {
        let endorsing_ms = u32::try_from(self.endorsing.as_millis()).unwrap_or(u32::MAX);
        let mean_ms = endorsing_ms.checked_div(self.endorsements).unwrap_or(0);
        let in_progress = endorsing_ms / INTERVAL.as_millis() as u32;
        let pause_ms = if has_hot_keys { 0 } else { PAUSE_FACTOR * mean_ms.min(in_progress) };
        Load { channel, has_pause: has_hot_keys || pause_ms >= MIN_PAUSE_MS, pause_ms }
    }
}

/// The calls of all channels since they were last taken.
#[derive(Default)]
pub(super) struct Traffic {
    calls: Mutex<BTreeMap<String, Calls>>,
    begun: Notify,
}

impl Traffic {
    /// Counts a call on a channel that this peer has joined.
    pub fn count(&self, channel: &str, change: impl FnOnce(&mut Calls)) {
        let mut all = self.calls.lock();
        if let Some(calls) = all.get_mut(channel) {
            return change(calls);
        }
        if all.is_empty() {
            self.begun.notify_one();
        }
        change(all.entry(channel.to_owned()).or_default());
    }

    /// Waits for a call, and returns the calls of the [`INTERVAL`] that it begins.
    pub async fn next(&self) -> BTreeMap<String, Calls> {
        self.begun.notified().await;
        tokio::time::sleep(INTERVAL).await;
        std::mem::take(&mut *self.calls.lock())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pause_after(count: u32, each_ms: u64, has_hot_keys: bool) -> Option<u32> {
        let mut calls = Calls::default();
        (0..count).for_each(|_| calls.add_endorsement(Duration::from_millis(each_ms)));
        let load = calls.load(String::new(), has_hot_keys);
        load.has_pause.then_some(load.pause_ms)
    }

    #[test]
    fn only_many_calls_that_queue_afford_a_pause() {
        assert_eq!(pause_after(200, 40, false), Some(80));
        assert_eq!(pause_after(100, 900, false), Some(200));
        assert_eq!(pause_after(2000, 2, false), None, "a large machine");
        assert_eq!(pause_after(2, 5000, false), None, "a slow contract");
        assert_eq!(pause_after(4, 150, false), None, "a far endorser");
        assert_eq!(pause_after(0, 0, false), None);
    }

    #[test]
    fn calls_that_wait_for_blocks_afford_none() {
        assert_eq!(pause_after(200, 900, true), Some(0));
    }
}
