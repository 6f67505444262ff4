//! HTTP/2 receive windows that follow bandwidth and delay.
//!
//! A sender stops after one window until the receiver has answered, so a connection carries at most
//! one window in a round trip. A receiver that pauses has to keep a whole window. So every byte by
//! which a window grows is reserved from a budget, until the connection ends: HTTP/2 cannot take
//! back what a sender was granted.

use std::sync::LazyLock;
use std::time::Duration;

use weft_base::memory::PROCESS;
use weft_base::shares::{Share, Shares};

use crate::holder::Holder;

/// The largest window, as in gRPC for Go. The kernel's default buffers for TCP are smaller.
const MAX_BYTES: usize = 16 << 20;
/// No window is larger than this rate needs, so the windows between near nodes stay as they begin.
const MAX_BYTES_PER_MS: usize = 250_000;
/// `h2` answers when a third of a window is read, so a sender that needs more may have had to wait.
const LIMITING_DIVISOR: usize = 3;
/// The next window holds this many times the bytes of a round trip.
const GROWTH_FACTOR: usize = 8;
/// One window takes at most the budget divided by this.
const BUDGET_DIVISOR: usize = 4;
/// A smaller step is not worth a message.
const LEAST_STEP_BYTES: usize = 128 << 10;

/// The growth of all windows of this process: for members that call it, and under `None` for the
/// connections that it opens.
pub(crate) static BUDGET: LazyLock<Shares<Option<Holder>>> = LazyLock::new(|| {
    let size = PROCESS.part(4).at_most(1 << 30).yielding();
    Shares::sized(size).grouped(|holder: &Option<Holder>| holder.as_ref()?.group())
});

/// A window with its share of a budget.
#[derive(Debug)]
pub(crate) struct Window {
    budget: Shares<Option<Holder>>,
    first_bytes: usize,
    growth: Vec<Share<Option<Holder>>>,
    /// Longer round trips include time in queues, which a larger window would only add to.
    shortest_round_trip: Duration,
}

impl Window {
    pub fn new(budget: &Shares<Option<Holder>>, first_bytes: u32) -> Self {
        Self {
            budget: budget.clone(),
            first_bytes: first_bytes as usize,
            growth: Vec::new(),
            shortest_round_trip: Duration::MAX,
        }
    }

    /// The bytes by which it has grown.
    pub fn growth(&self) -> u32 {
        let bytes: usize = self.growth.iter().map(Share::units).sum();
        debug_assert!(bytes <= MAX_BYTES);
        bytes as u32
    }

    fn bytes(&self) -> usize {
        self.first_bytes + self.growth() as usize
    }

    /// Notes that `bytes` arrived in a round trip, and grows if it was the limit. Returns whether it
    /// grew.
    pub fn follow(&mut self, member: Holder, round_trip: Duration, bytes: usize) -> bool {
        self.shortest_round_trip = self.shortest_round_trip.min(round_trip);
        let useful = bytes_in(self.shortest_round_trip, MAX_BYTES_PER_MS);
        bytes >= self.bytes() / LIMITING_DIVISOR
            && self.grow_to(&Some(member), bytes.saturating_mul(GROWTH_FACTOR).min(useful))
    }

    /// Grows towards `bytes` as far as the budget allows. Returns whether it grew.
    pub fn grow_to(&mut self, holder: &Option<Holder>, bytes: usize) -> bool {
        let largest = MAX_BYTES.min(self.budget.total() / BUDGET_DIVISOR);
        let mut step = bytes.min(largest).saturating_sub(self.bytes());
        while step >= LEAST_STEP_BYTES {
            if let Ok(share) = self.budget.try_take(holder, step) {
                self.growth.push(share);
                return true;
            }
            step /= 2;
        }
        false
    }
}

/// The bytes that arrive in a time.
pub(crate) fn bytes_in(time: Duration, bytes_per_ms: usize) -> usize {
    usize::try_from(time.as_millis()).unwrap_or(usize::MAX).saturating_mul(bytes_per_ms)
}

#[cfg(test)]
mod tests {
    use super::*;

    const FIRST: u32 = 256 << 10;
    const FAR: Duration = Duration::from_millis(150);

    /// A window after round trips in which a member sends as much as it may, up to `most`.
    fn after(budget: &Shares<Option<Holder>>, round_trip: Duration, most: usize) -> Window {
        let mut window = Window::new(budget, FIRST);
        for _ in 0..3 {
            window.follow(Holder::signer(&[]), round_trip, window.bytes().min(most));
        }
        window
    }

    #[test]
    fn a_window_follows_bandwidth_and_delay() {
        let budget = Shares::new(1 << 30);
        assert_eq!(after(&budget, FAR, usize::MAX).bytes(), MAX_BYTES);
        assert_eq!(after(&budget, FAR, 500_000).bytes(), 2 << 20);
        assert_eq!(after(&budget, FAR, 10_000).growth(), 0);
        let mut near = after(&budget, Duration::from_millis(1), usize::MAX);
        assert!(!near.follow(Holder::signer(&[]), FAR, usize::MAX), "a queue is no distance");
        assert_eq!(near.growth(), 0);
    }

    #[test]
    fn a_member_leaves_room_for_others_and_returns_its_share() {
        let budget = Shares::new(32 << 20);
        let mut windows: Vec<Window> = (0..50).map(|_| after(&budget, FAR, usize::MAX)).collect();
        assert_eq!(windows[0].bytes(), 8 << 20);
        assert_eq!(windows[49].growth(), 0);
        assert_eq!(windows.iter().map(Window::growth).sum::<u32>() as usize, budget.used());
        assert!(Window::new(&budget, FIRST).grow_to(&None, MAX_BYTES));
        windows.clear();
        assert_eq!(budget.used(), 0);
    }
}
