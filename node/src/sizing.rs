//! The threads, permits and caches of a node, derived from its cores and memory. A setting other than
//! 0 replaces the derived value. They are fixed at the start, unlike the budgets of `memory`.

use std::num::NonZeroUsize;

use anyhow::ensure;
use weft_blocking::AtOnce;
use weft_settings::{Limits, Storage};

const MIB: usize = 1 << 20;
const GIB: usize = 1 << 30;

/// The largest [`Resources::scale`].
const MAX_SCALE: usize = 8;
/// Write buffers and logs exist for each channel, and so stop growing earlier.
const MAX_CHANNEL_SCALE: usize = 4;
const MAX_BLOCK_CACHE_BYTES: usize = 4 * GIB;

/// What a node may use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Resources {
    cores: usize,
    memory_bytes: usize,
}

/// The sizes of the stores.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StoreSizes {
    pub block_cache_bytes: usize,
    pub write_buffer_bytes: usize,
    pub write_ahead_log_bytes: usize,
    pub background_jobs: usize,
}

impl Resources {
    /// Up to these resources every size is at its least. It suits programs with little to store.
    pub const SMALL: Self = Self { cores: 2, memory_bytes: GIB };

    /// The resources of this process. The cores respect its affinity and its cgroup's quota.
    pub fn of_process(limits: &Limits) -> Self {
        let cores = std::thread::available_parallelism().map_or(1, NonZeroUsize::get);
        Self { cores, memory_bytes: crate::memory::limit(limits.memory_bytes) }
    }

    /// How many small nodes they amount to. Threads cost memory, and a pod without a CPU limit sees
    /// all cores of its machine, so the scarcer resource decides.
    fn scale(self) -> usize {
        let by_cores = self.cores / Self::SMALL.cores;
        let by_memory = self.memory_bytes / Self::SMALL.memory_bytes;
        by_cores.min(by_memory).clamp(1, MAX_SCALE)
    }

    /// The sizes of the stores under these settings.
    pub fn store_sizes(self, storage: &Storage) -> StoreSizes {
        let spare_bytes = self.memory_bytes.saturating_sub(Self::SMALL.memory_bytes);
        let cache_bytes = (16 * MIB + spare_bytes / 16).min(MAX_BLOCK_CACHE_BYTES);
        let buffer_bytes = 16 * MIB * self.scale().min(MAX_CHANNEL_SCALE);
        StoreSizes {
            block_cache_bytes: chosen_or(storage.block_cache_bytes, cache_bytes),
            write_buffer_bytes: chosen_or(storage.write_buffer_bytes, buffer_bytes),
            write_ahead_log_bytes: chosen_or(storage.write_ahead_log_bytes, 2 * buffer_bytes),
            background_jobs: chosen_or(storage.background_jobs, 2 * self.scale()),
        }
    }

    /// The threads that read a block's keys, under the setting `chosen`.
    pub fn block_readers(self, chosen: usize) -> usize {
        chosen_or(chosen, if self.scale() == 1 { 1 } else { 2 * self.scale() })
    }

    fn reads_at_once(self, limits: &Limits) -> AtOnce {
        let derived = (AtOnce::DEFAULT.all * self.scale()).max(2 * limits.concurrent_queries);
        let all = chosen_or(limits.concurrent_reads, derived);
        AtOnce { all, long: chosen_or(limits.concurrent_queries, (all / 4).max(1)) }
    }

    /// Limits the reads of this process, and logs all sizes. Only a peer has `block_readers`.
    pub fn apply(
        self,
        limits: &Limits,
        storage: &Storage,
        block_readers: Option<usize>,
    ) -> anyhow::Result<()> {
        let reads = self.reads_at_once(limits);
        ensure!(reads.apply(), "failed to limit the reads of the stores: they have begun");
        let stores = self.store_sizes(storage);
        tracing::info!(
            cores = self.cores,
            memory_bytes = self.memory_bytes,
            concurrent_reads = reads.all,
            concurrent_queries = reads.long,
            block_readers,
            block_cache_bytes = stores.block_cache_bytes,
            write_buffer_bytes = stores.write_buffer_bytes,
            write_ahead_log_bytes = stores.write_ahead_log_bytes,
            background_jobs = stores.background_jobs,
            "sized the node"
        );
        Ok(())
    }
}

fn chosen_or(chosen: usize, derived: usize) -> usize {
    if chosen > 0 { chosen } else { derived }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reads, queries, readers and jobs; then cache, write buffer and log in MiB.
    fn sizes(cores: usize, memory_bytes: usize, limits: &Limits, storage: &Storage) -> [usize; 7] {
        let resources = Resources { cores, memory_bytes };
        let reads = resources.reads_at_once(limits);
        let stores = resources.store_sizes(storage);
        [
            reads.all,
            reads.long,
            resources.block_readers(0),
            stores.background_jobs,
            stores.block_cache_bytes / MIB,
            stores.write_buffer_bytes / MIB,
            stores.write_ahead_log_bytes / MIB,
        ]
    }

    #[test]
    fn the_scarcer_resource_decides_and_every_size_has_an_end() {
        let least = [16, 4, 1, 2, 16, 16, 32];
        for (cores, memory_bytes, expected) in [
            (1, 64 * MIB, least),
            (2, 512 * MIB, least),
            (2, GIB, least),
            (64, GIB, least),
            (2, 8 * GIB, [16, 4, 1, 2, 464, 16, 32]),
            (4, 4 * GIB, [32, 8, 4, 4, 208, 32, 64]),
            (8, 8 * GIB, [64, 16, 8, 8, 464, 64, 128]),
            (32, 32 * GIB, [128, 32, 16, 16, 2000, 64, 128]),
            (512, usize::MAX, [128, 32, 16, 16, 4096, 64, 128]),
        ] {
            let derived = sizes(cores, memory_bytes, &Limits::default(), &Storage::default());
            assert_eq!(derived, expected, "{cores} cores, {memory_bytes} bytes");
        }
    }

    #[test]
    fn a_setting_replaces_its_size_even_with_the_value_of_a_small_node() {
        let limits = Limits { concurrent_reads: 16, ..Limits::default() };
        let storage = Storage {
            block_cache_bytes: 16 * MIB,
            write_buffer_bytes: 16 * MIB,
            write_ahead_log_bytes: 32 * MIB,
            background_jobs: 2,
            ..Storage::default()
        };
        assert_eq!(sizes(32, 32 * GIB, &limits, &storage), [16, 4, 16, 2, 16, 16, 32]);
        assert_eq!(Resources::SMALL.block_readers(12), 12);
    }

    #[test]
    fn queries_always_leave_permits_to_other_reads() {
        let at_once = |concurrent_reads, concurrent_queries| {
            let limits = Limits { concurrent_reads, concurrent_queries, ..Limits::default() };
            Resources::SMALL.reads_at_once(&limits)
        };
        assert_eq!(at_once(0, 0), AtOnce::DEFAULT);
        assert_eq!(at_once(0, 40), AtOnce { all: 80, long: 40 });
        assert_eq!(at_once(2, 0), AtOnce { all: 2, long: 1 });
    }
}
