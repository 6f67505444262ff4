//! A gateway's recent calls on each channel, and the pause between blocks that they can afford.
//!
//! Larger blocks cost every node less. While clients queue for endorsements anyway, a pause before
//! each block only moves their wait. All times are by this peer's clock.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::Instant;
use weft_protos::link::Load;

/// The time over which calls are counted.
pub(super) const INTERVAL: Duration = Duration::from_millis(200);
/// Orderers pause as long for a few envelopes, without a report.
const MIN_PAUSE_MS: u32 = 10;
/// The pause may be this many times an endorsement's time, and as many milliseconds for each call
/// in progress. So neither one slow call nor many quick ones lengthen it.
const PAUSE_FACTOR: u32 = 2;
/// A longer pause could empty a short queue, so beyond this the factor is a divisor.
const LONG_PAUSE_MS: u32 = 100;

/// The calls of one channel in an [`INTERVAL`].
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Calls {
    /// The endorsements that have ended.
    endorsements: u32,
    /// The times of all endorsements within the interval, together. Unfinished ones count: a contract
    /// may finish a whole queue at once, and the pause has to be in force by then.
    endorsing: Duration,
}

impl Calls {
    /// The report for the orderers. Calls that wait for hot keys wait for blocks, and afford no pause.
    pub fn load(self, channel: String, has_hot_keys: bool) -> Load {
        let endorsing_ms = u32::try_from(self.endorsing.as_millis()).unwrap_or(u32::MAX);
        let mean_ms = endorsing_ms / self.endorsements.max(1);
        let in_progress = endorsing_ms / INTERVAL.as_millis() as u32;
        let queue = if has_hot_keys { 0 } else { mean_ms.min(in_progress) };
        let pause_ms = (queue * PAUSE_FACTOR).min(LONG_PAUSE_MS).max(queue / PAUSE_FACTOR);
        Load { channel, has_pause: has_hot_keys || pause_ms >= MIN_PAUSE_MS, pause_ms }
    }
}

/// The calls of one channel so far.
struct Tally {
    calls: Calls,
    unfinished: u32,
    counted_until: Instant,
}

impl Tally {
    fn count_until(&mut self, now: Instant) {
        self.calls.endorsing += (now - self.counted_until) * self.unfinished;
        self.counted_until = now;
    }
}

/// The calls of all channels since they were last taken.
#[derive(Default)]
pub(super) struct Traffic {
    tallies: Mutex<BTreeMap<String, Tally>>,
    begun: Notify,
}

/// An endorsement, which counts until it is dropped.
pub(super) struct Endorsing<'a> {
    traffic: &'a Traffic,
    channel: String,
}

impl Drop for Endorsing<'_> {
    fn drop(&mut self) {
        self.traffic.change(&self.channel, |tally| {
            tally.unfinished -= 1;
            tally.calls.endorsements = tally.calls.endorsements.saturating_add(1);
        });
    }
}

impl Traffic {
    /// Notes a call on a channel that this peer has joined.
    pub fn note(&self, channel: &str) {
        self.change(channel, |_| {});
    }

    /// The same for an endorsement.
    pub fn begin_endorsement(&self, channel: &str) -> Endorsing<'_> {
        self.change(channel, |tally| tally.unfinished += 1);
        Endorsing { traffic: self, channel: channel.to_owned() }
    }

    fn change(&self, channel: &str, change: impl FnOnce(&mut Tally)) {
        let mut all = self.tallies.lock();
        let now = Instant::now();
        if let Some(tally) = all.get_mut(channel) {
            tally.count_until(now);
            return change(tally);
        }
        if all.is_empty() {
            self.begun.notify_one();
        }
        let first = Tally { calls: Calls::default(), unfinished: 0, counted_until: now };
        change(all.entry(channel.to_owned()).or_insert(first));
    }

    /// Waits for a call, and returns the calls of the [`INTERVAL`] that it begins.
    pub async fn next(&self) -> BTreeMap<String, Calls> {
        self.begun.notified().await;
        tokio::time::sleep(INTERVAL).await;
        let mut all = self.tallies.lock();
        let now = Instant::now();
        let mut taken = BTreeMap::new();
        all.retain(|channel, tally| {
            tally.count_until(now);
            taken.insert(channel.clone(), std::mem::take(&mut tally.calls));
            tally.unfinished > 0
        });
        if !all.is_empty() {
            self.begun.notify_one();
        }
        taken
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pause_of(calls: Calls, has_hot_keys: bool) -> Option<u32> {
        let load = calls.load(String::new(), has_hot_keys);
        load.has_pause.then_some(load.pause_ms)
    }

    fn pause_after(endorsements: u32, each_ms: u64, has_hot_keys: bool) -> Option<u32> {
        let endorsing = Duration::from_millis(each_ms) * endorsements;
        pause_of(Calls { endorsements, endorsing }, has_hot_keys)
    }

    #[test]
    fn only_many_calls_that_queue_afford_a_pause() {
        assert_eq!(pause_after(200, 40, false), Some(80));
        assert_eq!(pause_after(100, 200, false), Some(100));
        assert_eq!(pause_after(150, 600, false), Some(225));
        assert_eq!(pause_after(2000, 2, false), None, "a large machine");
        assert_eq!(pause_after(2, 200, false), None, "a slow contract");
        assert_eq!(pause_after(4, 150, false), None, "a far endorser");
        assert_eq!(pause_after(0, 0, false), None);
    }

    #[test]
    fn calls_that_wait_for_blocks_afford_none() {
        assert_eq!(pause_after(200, 200, true), Some(0));
    }

    #[tokio::test(start_paused = true)]
    async fn a_queue_is_reported_before_its_first_call_ends() {
        let traffic = Traffic::default();
        let queue: Vec<_> = (0..50).map(|_| traffic.begin_endorsement("supply")).collect();
        for _ in 0..3 {
            assert_eq!(pause_of(traffic.next().await["supply"], false), Some(100));
        }
        drop(queue);
        assert_eq!(pause_of(traffic.next().await["supply"], false), None);
        assert!(tokio::time::timeout(10 * INTERVAL, traffic.next()).await.is_err());
    }
}
