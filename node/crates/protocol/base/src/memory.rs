//! The memory that a process may use, and the sizes of budgets that follow from it.
//!
//! A node's program reports its limit and its use here. A budget reads them whenever it grants
//! something, so it follows a limit that changes while the node runs.

use std::sync::atomic::{AtomicUsize, Ordering};

/// The memory of this process. It has no limit until one is reported.
pub static PROCESS: Memory = Memory::unlimited();

/// Parts of a limit are counted in sixty-fourths.
const PARTS: usize = 64;
/// The parts in use from which a [yielding](Size::yielding) budget gives each holder less.
const TIGHT_PARTS: usize = 32;
/// The parts in use at which it gives the least.
const FULL_PARTS: usize = 52;
/// That least is the budget divided by this.
const LEAST_DIVISOR: usize = 16;

/// A limit of memory, and how much of it is in use.
#[derive(Debug)]
pub struct Memory {
    limit: AtomicUsize,
    used: AtomicUsize,
}

impl Memory {
    /// Memory without a limit.
    #[must_use]
    pub const fn unlimited() -> Self {
        Self { limit: AtomicUsize::new(usize::MAX), used: AtomicUsize::new(0) }
    }

    /// Reports the limit, bytes.
    pub fn set_limit(&self, bytes: usize) {
        self.limit.store(bytes, Ordering::Relaxed);
    }

    /// Reports the bytes in use that the system cannot reclaim.
    pub fn set_used(&self, bytes: usize) {
        self.used.store(bytes, Ordering::Relaxed);
    }

    /// The limit, bytes.
    #[must_use]
    pub fn limit(&self) -> usize {
        self.limit.load(Ordering::Relaxed)
    }

    /// A budget of this many sixty-fourths of the limit.
    #[must_use]
    pub const fn part(&'static self, sixty_fourths: usize) -> Size {
        assert!(sixty_fourths <= PARTS, "a part is at most the whole");
        Size { part: Some((self, sixty_fourths)), least: 0, most: usize::MAX, yields: false }
    }

    fn bytes_of(&self, parts: usize) -> usize {
        self.limit() / PARTS * parts
    }
}

/// The size of a budget: a fixed number of units, or a part of some [`Memory`].
#[derive(Debug, Clone, Copy)]
pub struct Size {
    part: Option<(&'static Memory, usize)>,
    least: usize,
    most: usize,
    yields: bool,
}

impl Size {
    /// Always this many units.
    #[must_use]
    pub const fn fixed(units: usize) -> Self {
        Self { part: None, least: 0, most: units, yields: false }
    }

    /// The same size, but never less than `bytes`.
    #[must_use]
    pub const fn at_least(self, bytes: usize) -> Self {
        Self { least: bytes, ..self }
    }

    /// The same size, but never more than `bytes`.
    #[must_use]
    pub const fn at_most(self, bytes: usize) -> Self {
        Self { most: bytes, ..self }
    }

    /// The size for a setting: a value that the operator chose, or else this size up to the
    /// default. The value decides, because `weft up` and `--print-config` write every setting.
    #[must_use]
    pub const fn unless_chosen(self, value: usize, default: usize) -> Self {
        if value == default { Self { most: default, ..self } } else { Self::fixed(value) }
    }

    /// The same size, of which one holder gets less as the memory fills. Such a budget can be
    /// generous: it gives way to what no budget counts, such as many channels or connections.
    #[must_use]
    pub const fn yielding(self) -> Self {
        Self { yields: true, ..self }
    }

    /// The units at present.
    #[must_use]
    pub fn total(&self) -> usize {
        let part = self.part.map_or(usize::MAX, |(memory, parts)| memory.bytes_of(parts));
        part.min(self.most).max(self.least)
    }

    /// The units from which a holder gets no more at present.
    #[must_use]
    pub fn enough_for_one(&self) -> usize {
        let (Some((memory, _)), true) = (self.part, self.yields) else { return usize::MAX };
        let total = self.total();
        let used_parts = memory.used.load(Ordering::Relaxed) / memory.bytes_of(1).max(1);
        let span = FULL_PARTS - TIGHT_PARTS;
        let room = FULL_PARTS.saturating_sub(used_parts).min(span);
        (total / span * room).max(total / LEAST_DIVISOR)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: usize = 1 << 20;

    #[test]
    fn a_default_follows_the_limit_and_a_chosen_value_does_not() {
        static MEMORY: Memory = Memory::unlimited();
        let default = MEMORY.part(8).unless_chosen(512 * MIB, 512 * MIB);
        let chosen = MEMORY.part(8).unless_chosen(600 * MIB, 512 * MIB);
        assert_eq!([default.total(), chosen.total()], [512 * MIB, 600 * MIB]);
        MEMORY.set_limit(512 * MIB);
        assert_eq!([default.total(), chosen.total()], [64 * MIB, 600 * MIB]);
        assert_eq!(default.at_least(100 * MIB).total(), 100 * MIB);
    }

    #[test]
    fn a_yielding_budget_gives_less_as_the_memory_fills() {
        static MEMORY: Memory = Memory::unlimited();
        MEMORY.set_limit(640 * MIB);
        let size = MEMORY.part(16).yielding();
        let enough_at = |used_mib: usize| {
            MEMORY.set_used(used_mib * MIB);
            size.enough_for_one() / MIB
        };
        assert_eq!([0, 320, 420, 520, 700].map(enough_at), [160, 160, 80, 10, 10]);
        assert_eq!(MEMORY.part(16).enough_for_one(), usize::MAX);
    }
}
