//! Which points have tables: those in use, and only so many in a process.
//!
//! A point without a table asks for one at every sixteenth use. When all are taken, it gets the oldest
//! one, unless that was used since it was last asked for (the "second chance" of page replacement).

use std::{
    collections::VecDeque,
    sync::{
        Arc, Mutex, RwLock, Weak,
        atomic::{AtomicBool, AtomicU32, AtomicUsize, Ordering::Relaxed},
    },
};

/// A table costs about four sums without one, so keys that come and go lose a quarter at most.
const USES_BEFORE_TABLE: u32 = 16;

/// The tables of this process.
pub static TABLES: Cache = Cache::new(256);

/// One large table is allowed for so many small ones, which together take as much memory.
const SMALL_PER_LARGE: usize = 32;

/// The large tables. One costs about 500 sums with a small table, and saves a quarter of each.
pub static LARGE_TABLES: Cache = Cache::after_uses(256 / SMALL_PER_LARGE, 2048);

/// Sets the number of public keys that have a table of 32 KiB at one time; by default 256. One in 32
/// of them may have one of 1 MiB too. Call it before keys are used.
pub fn limit_tables(most: usize) {
    TABLES.most.store(most, Relaxed);
    LARGE_TABLES.most.store(most / SMALL_PER_LARGE, Relaxed);
}

/// Whether the [limit](limit_tables) is above zero.
#[must_use]
pub fn allows_tables() -> bool {
    TABLES.most.load(Relaxed) > 0
}

/// The place for a point's table.
pub struct Slot<T> {
    table: RwLock<Option<Arc<T>>>,
    uses_without: AtomicU32,
    was_used: AtomicBool,
}

impl<T> Default for Slot<T> {
    fn default() -> Self {
        Self { table: RwLock::new(None), uses_without: 0.into(), was_used: false.into() }
    }
}

impl<T> Slot<T> {
    /// Whether it has a table. This counts as no use.
    pub fn is_filled(&self) -> bool {
        self.table.try_read().is_ok_and(|table| table.is_some())
    }
}

trait Holder: Send + Sync {
    /// Drops the table, unless it was used since the last call.
    fn gives_way(&self) -> bool;
}

impl<T: Send + Sync> Holder for Slot<T> {
    fn gives_way(&self) -> bool {
        !self.was_used.swap(false, Relaxed)
            && self.table.try_write().map(|mut table| *table = None).is_ok()
    }
}

/// The holders of tables, the oldest first.
pub struct Cache {
    holders: Mutex<VecDeque<Weak<dyn Holder>>>,
    most: AtomicUsize,
    uses_before_table: u32,
}

impl Cache {
    const fn new(most: usize) -> Self {
        Self::after_uses(most, USES_BEFORE_TABLE)
    }

    const fn after_uses(most: usize, uses_before_table: u32) -> Self {
        Self {
            holders: Mutex::new(VecDeque::new()),
            most: AtomicUsize::new(most),
            uses_before_table,
        }
    }

    /// Counts a use, and returns the table if there is one. `build` is called for later uses.
    pub fn get<T: Send + Sync + 'static>(
        &self,
        slot: &Arc<Slot<T>>,
        build: impl FnOnce() -> T,
    ) -> Option<Arc<T>> {
        // Zero also applies to the tables that were built before it was set.
        if self.most.load(Relaxed) == 0 {
            return None;
        }
        let table = slot.table.try_read().ok()?.clone();
        if table.is_some() {
            slot.was_used.store(true, Relaxed);
            return table;
        }
        let uses = slot.uses_without.fetch_add(1, Relaxed).wrapping_add(1);
        if uses.is_multiple_of(self.uses_before_table) {
            let mut table = slot.table.write().ok()?;
            if table.is_none() && self.admits(Arc::<Slot<T>>::downgrade(slot)) {
                *table = Some(Arc::new(build()));
            }
        }
        None
    }

    fn admits(&self, new: Weak<dyn Holder>) -> bool {
        let Ok(mut holders) = self.holders.lock() else { return false };
        if holders.len() >= self.most.load(Relaxed) {
            let Some(oldest) = holders.pop_front() else { return false };
            if oldest.upgrade().is_some_and(|oldest| !oldest.gives_way()) {
                holders.push_back(oldest);
                return false;
            }
        }
        holders.push_back(new);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Uses a slot until it has asked for a table once; whether it has one then.
    fn asks(cache: &Cache, slot: &Arc<Slot<()>>) -> bool {
        for _ in 0..USES_BEFORE_TABLE {
            assert!(cache.get(slot, || ()).is_none());
        }
        slot.table.read().unwrap().is_some()
    }

    #[test]
    fn a_table_goes_from_a_point_that_rests_to_one_in_use() {
        let (cache, first, second) = (Cache::new(1), Arc::default(), Arc::default());
        assert!(asks(&cache, &first));
        for _ in 0..3 {
            assert!(cache.get(&first, || ()).is_some());
            assert!(!asks(&cache, &second));
        }
        assert!(asks(&cache, &second));
        assert!(cache.get(&first, || ()).is_none());
    }

    #[test]
    fn a_point_that_is_dropped_makes_room() {
        let (cache, first) = (Cache::new(1), Arc::default());
        assert!(asks(&cache, &first) && cache.get(&first, || ()).is_some());
        drop(first);
        assert!(asks(&cache, &Arc::default()));
    }

    #[test]
    fn a_limit_of_zero_allows_none() {
        assert!(!asks(&Cache::new(0), &Arc::default()));
    }
}
