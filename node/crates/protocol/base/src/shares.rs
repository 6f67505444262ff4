//! Fair shares of a bounded resource: bytes, streams, connections, table entries.
//!
//! A holder may take units while it holds at most [`FACTOR`] times of what stays free. Without
//! rivals that is four fifths of the pool; with more holders each gets less. A part of the pool
//! always stays free for the next one: no holder can take all. No holder has to be known in advance
//! (dynamic thresholds: Choudhury and Hahne, "Dynamic Queue Length Thresholds for Shared-Memory
//! Packet Switches", IEEE/ACM Transactions on Networking 6(2), 1998).
//!
//! Each further holder leaves only a fifth of the rest. So holders that one party controls form a
//! [`Group`], and each of them counts half of the others' units as its own. A group of any size then
//! leaves a ninth of the pool.
//!
//! Unauthenticated callers need a smaller pool of their own, by address: a pool bounds the total of
//! its holders, but not their number.

use std::collections::HashMap;
use std::hash::Hash;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use parking_lot::Mutex;

use crate::memory::Size;

/// A holder's units are at most this many times the free ones.
pub const FACTOR: usize = 4;

/// The name of holders that one party controls.
pub type Group = Arc<str>;

/// No units are available to this holder.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Exhausted {
    /// The pool has not as many free units.
    #[error("the limit for all callers is reached")]
    Pool,
    /// The holder's fair share is used up.
    #[error("the fair share of one caller is reached")]
    Holder,
}

/// A pool of units and their holders. Clones share it.
#[derive(Debug)]
pub struct Shares<K> {
    pool: Arc<Mutex<Pool<K>>>,
    group_of: fn(&K) -> Option<Group>,
}

#[derive(Debug)]
struct Pool<K> {
    size: Size,
    used: usize,
    held: HashMap<K, usize>,
    held_by_groups: HashMap<Group, usize>,
    /// Holders that have waited in vain, each until a release leaves it fewer than these units.
    stalled: HashMap<K, usize>,
    /// Waiters for free units.
    waiting: Vec<Waker>,
}

impl<K> Clone for Shares<K> {
    fn clone(&self) -> Self {
        Self { pool: Arc::clone(&self.pool), group_of: self.group_of }
    }
}

impl<K: Clone + Eq + Hash> Shares<K> {
    /// A pool of `total` units.
    #[must_use]
    pub fn new(total: usize) -> Self {
        Self::sized(Size::fixed(total))
    }

    /// A pool whose size may change.
    #[must_use]
    pub fn sized(size: Size) -> Self {
        let pool = Pool {
            size,
            used: 0,
            held: HashMap::new(),
            held_by_groups: HashMap::new(),
            stalled: HashMap::new(),
            waiting: Vec::new(),
        };
        Self { pool: Arc::new(Mutex::new(pool)), group_of: |_| None }
    }

    /// The same pool, whose holders are in these groups.
    #[must_use]
    pub fn grouped(self, group_of: fn(&K) -> Option<Group>) -> Self {
        Self { group_of, ..self }
    }

    /// Reduces a request to half of the pool. So a message of any size finds room beside a few
    /// others, but never beside a second one of its kind.
    #[must_use]
    pub fn fitted(&self, units: usize) -> usize {
        units.min((self.total() / 2).max(1))
    }

    /// Takes units for a holder, until the [`Share`] is dropped.
    ///
    /// # Errors
    /// [`Exhausted`] names the exceeded limit.
    pub fn try_take(&self, holder: &K, units: usize) -> Result<Share<K>, Exhausted> {
        let group = (self.group_of)(holder);
        self.pool.lock().take(holder, group.as_ref(), units)?;
        Ok(Share { shares: self.clone(), holder: holder.clone(), group, units })
    }

    /// As [`try_take`](Self::try_take), but waits for the [`fitted`](Self::fitted) units.
    pub async fn take(&self, holder: &K, units: usize) -> Share<K> {
        std::future::poll_fn(|cx| self.poll_take(holder, units, cx)).await
    }

    /// Polls [`take`](Self::take).
    pub fn poll_take(&self, holder: &K, units: usize, cx: &mut Context<'_>) -> Poll<Share<K>> {
        let units = self.fitted(units);
        let group = (self.group_of)(holder);
        let mut pool = self.pool.lock();
        match pool.take(holder, group.as_ref(), units) {
            Ok(()) => {
                Poll::Ready(Share { shares: self.clone(), holder: holder.clone(), group, units })
            }
            Err(_) => {
                if !pool.waiting.iter().any(|waiting| waiting.will_wake(cx.waker())) {
                    pool.waiting.push(cx.waker().clone());
                }
                Poll::Pending
            }
        }
    }

    /// Units in all.
    #[must_use]
    pub fn total(&self) -> usize {
        self.pool.lock().size.total()
    }

    /// Free units.
    #[must_use]
    pub fn free(&self) -> usize {
        self.pool.lock().free()
    }

    /// Units that all holders have.
    #[must_use]
    pub fn used(&self) -> usize {
        self.pool.lock().used
    }

    /// Whether somebody has waited for units since the last release.
    #[must_use]
    pub fn is_wanted(&self) -> bool {
        !self.pool.lock().waiting.is_empty()
    }

    /// Units of one holder.
    #[must_use]
    pub fn held_by(&self, holder: &K) -> usize {
        self.pool.lock().held_by(holder)
    }

    /// Notes that a holder has waited in vain. It is stalled until it holds less than now; if it
    /// holds nothing, until it has taken units and released them.
    pub fn mark_stalled(&self, holder: &K) {
        let mut pool = self.pool.lock();
        let held = pool.held_by(holder);
        pool.stalled.insert(holder.clone(), held.max(1));
    }

    /// Whether a holder is still [stalled](Self::mark_stalled).
    #[must_use]
    pub fn is_stalled(&self, holder: &K) -> bool {
        self.pool.lock().stalled.contains_key(holder)
    }
}

impl<K: Clone + Eq + Hash> Pool<K> {
    fn free(&self) -> usize {
        self.size.total().saturating_sub(self.used)
    }

    fn held_by(&self, holder: &K) -> usize {
        self.held.get(holder).copied().unwrap_or(0)
    }

    fn take(&mut self, holder: &K, group: Option<&Group>, units: usize) -> Result<(), Exhausted> {
        let free = self.free().checked_sub(units).ok_or(Exhausted::Pool)?;
        let before = self.held_by(holder);
        let held = before.saturating_add(units);
        let of_group = group.and_then(|group| self.held_by_groups.get(group)).copied().unwrap_or(0);
        let counted = held.saturating_add(of_group.saturating_sub(before) / 2);
        if counted > free.saturating_mul(FACTOR) || before >= self.size.enough_for_one() {
            return Err(Exhausted::Holder);
        }
        self.used += units;
        self.held.insert(holder.clone(), held);
        self.held_by_groups.extend(group.map(|group| (Group::clone(group), of_group + units)));
        Ok(())
    }

    /// Returns the waiters, to be woken without the lock.
    #[must_use]
    fn release(&mut self, holder: &K, group: Option<&Group>, units: usize) -> Vec<Waker> {
        self.used -= units;
        subtract(&mut self.held, holder, units);
        if let Some(group) = group {
            subtract(&mut self.held_by_groups, group, units);
        }
        if self.stalled.get(holder).is_some_and(|level| self.held_by(holder) < *level) {
            self.stalled.remove(holder);
        }
        std::mem::take(&mut self.waiting)
    }
}

fn subtract<K: Eq + Hash>(all: &mut HashMap<K, usize>, key: &K, units: usize) {
    if let Some(held) = all.get_mut(key) {
        *held = held.saturating_sub(units);
        if *held == 0 {
            all.remove(key);
        }
    }
}

/// Units that are released when this is dropped.
#[derive(Debug)]
#[must_use = "the units are free again when this is dropped"]
pub struct Share<K: Clone + Eq + Hash> {
    shares: Shares<K>,
    holder: K,
    group: Option<Group>,
    units: usize,
}

impl<K: Clone + Eq + Hash> Share<K> {
    /// Units held.
    #[must_use]
    pub fn units(&self) -> usize {
        self.units
    }

    /// Takes more units for the same holder.
    ///
    /// # Errors
    /// [`Exhausted`]; what is held already stays.
    pub fn grow(&mut self, units: usize) -> Result<(), Exhausted> {
        self.shares.pool.lock().take(&self.holder, self.group.as_ref(), units)?;
        self.units += units;
        Ok(())
    }

    /// Releases all but `units`.
    pub fn shrink_to(&mut self, units: usize) {
        let surplus = self.units.saturating_sub(units);
        if surplus > 0 {
            self.units = units;
            self.give_back(surplus);
        }
    }

    fn give_back(&self, units: usize) {
        let waiting = self.shares.pool.lock().release(&self.holder, self.group.as_ref(), units);
        waiting.into_iter().for_each(Waker::wake);
    }
}

impl<K: Clone + Eq + Hash> Drop for Share<K> {
    fn drop(&mut self) {
        self.give_back(self.units);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::memory::Memory;

    /// Counts its wake-ups.
    #[derive(Default)]
    struct Count(std::sync::atomic::AtomicUsize);

    impl Count {
        fn count(&self) -> usize {
            self.0.load(std::sync::atomic::Ordering::SeqCst)
        }
    }

    impl std::task::Wake for Count {
        fn wake(self: Arc<Self>) {
            self.0.fetch_add(1, std::sync::atomic::Ordering::SeqCst);
        }
    }

    fn counting_waker() -> (Waker, Arc<Count>) {
        let count = Arc::<Count>::default();
        (Waker::from(Arc::clone(&count)), count)
    }

    /// Takes single units until this holder's share is used up.
    fn fill(pool: &Shares<&'static str>, holder: &'static str) -> Vec<Share<&'static str>> {
        std::iter::from_fn(|| pool.try_take(&holder, 1).ok()).collect()
    }

    #[test]
    fn a_lone_holder_leaves_a_fifth_and_each_rival_some_more() {
        let pool = Shares::new(1000);
        let first = fill(&pool, "first");
        assert_eq!(first.len(), 800);
        assert_eq!(pool.try_take(&"first", 1).unwrap_err(), Exhausted::Holder);
        let second = fill(&pool, "second");
        assert_eq!(second.len(), 160);
        assert_eq!(pool.free(), 40);
        assert!(!fill(&pool, "third").is_empty());
    }

    #[test]
    fn a_group_of_any_size_leaves_a_ninth() {
        let pool = Shares::new(9000).grouped(|holder: &&str| Some(holder[..1].into()));
        let held = ["a1", "a2", "a3", "a4", "a5", "a6"].map(|holder| fill(&pool, holder));
        assert_eq!(held.each_ref().map(Vec::len), [7200, 720, 72, 7, 1, 0]);
        assert_eq!(fill(&pool, "b1").len(), 800);
        drop(held);
        assert!(pool.pool.lock().held_by_groups.is_empty());
    }

    #[test]
    fn what_is_dropped_is_free_again() {
        let pool = Shares::new(10);
        let mut share = pool.try_take(&"a", 2).unwrap();
        share.grow(3).unwrap();
        assert_eq!((share.units(), pool.held_by(&"a"), pool.free()), (5, 5, 5));
        assert_eq!(share.grow(4).unwrap_err(), Exhausted::Holder);
        assert_eq!(share.grow(6).unwrap_err(), Exhausted::Pool);
        assert_eq!(share.units(), 5);
        drop(share);
        assert_eq!((pool.held_by(&"a"), pool.free()), (0, 10));
        assert!(pool.pool.lock().held.is_empty());
    }

    #[test]
    fn who_waits_is_woken_when_units_are_free() {
        let (waker, woken) = counting_waker();
        let mut cx = Context::from_waker(&waker);
        let pool = Shares::new(10);
        let mut share = pool.try_take(&"a", 8).unwrap();
        assert!(pool.poll_take(&"a", 4, &mut cx).is_pending());
        assert!(pool.poll_take(&"a", 4, &mut cx).is_pending());
        assert_eq!(woken.count(), 0);
        share.shrink_to(2);
        assert_eq!((woken.count(), share.units(), pool.free()), (1, 2, 8));
        let Poll::Ready(more) = pool.poll_take(&"a", 4, &mut cx) else { panic!("it waits on") };
        drop((share, more));
        // A request above the total is reduced to half of it.
        let Poll::Ready(all) = pool.poll_take(&"a", 1000, &mut cx) else { panic!("it waits") };
        assert_eq!(all.units(), 5);
    }

    #[test]
    fn a_pool_follows_its_memory_and_only_large_holders_notice_that_it_fills() {
        static MEMORY: Memory = Memory::unlimited();
        MEMORY.set_limit(64_000);
        let pool = Shares::sized(MEMORY.part(1).yielding());
        MEMORY.set_used(60_000);
        let large = fill(&pool, "large");
        assert_eq!(large.len(), 62);
        assert!(pool.try_take(&"small", 10).is_ok());
        MEMORY.set_used(0);
        assert_eq!(fill(&pool, "large").len(), 800 - 62);
        MEMORY.set_limit(640);
        assert_eq!((pool.total(), pool.free(), pool.used()), (10, 0, 62));
        drop(large);
        assert_eq!(pool.free(), 10);
    }

    #[test]
    fn a_newcomer_finds_room_however_many_holders_there_are() {
        let pool = Shares::new(100_000);
        let mut held = Vec::new();
        for holder in ["a", "b", "c", "d", "e"] {
            held.push(fill(&pool, holder));
            assert!(pool.free() > 0);
        }
        assert!(held.iter().all(|shares| !shares.is_empty()));
    }
}
