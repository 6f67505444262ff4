//! The threads that verify signatures, shared by all channels.

use std::sync::Arc;

use rayon::prelude::*;

/// Up to this number of items the calling thread does the work.
const IN_PLACE: usize = 4;
/// Signatures cost less together, so no other thread takes a share smaller than this.
const MIN_CHUNK: usize = 32;
/// The points for more signatures would not fit a core's cache.
const MAX_CHUNK: usize = 96;

/// A fixed set of threads for work that needs processor time only.
#[derive(Clone, Debug)]
pub struct Pool(Arc<rayon::ThreadPool>);

/// The threads could not be started.
#[derive(Debug, thiserror::Error)]
#[error("failed to start {workers} threads for validation")]
pub struct PoolError {
    /// The configured number; 0 is one a core.
    pub workers: usize,
    /// The cause.
    #[source]
    pub source: rayon::ThreadPoolBuildError,
}

impl Pool {
    /// Starts `workers` threads; 0 is one a core.
    ///
    /// # Errors
    /// [`PoolError`] when the system refuses a thread.
    pub fn new(workers: usize) -> Result<Self, PoolError> {
        rayon::ThreadPoolBuilder::new()
            .num_threads(workers)
            .thread_name(|index| format!("verify-{index}"))
            .build()
            .map(|pool| Self(Arc::new(pool)))
            .map_err(|source| PoolError { workers, source })
    }

    /// Applies `work` to chunks of the items, and joins the results in their order. The calling thread
    /// waits. A few items stay on the calling thread: waking the pool, whose threads spin for a while
    /// before they sleep again, would cost more than it saves.
    pub fn map_chunks<T, R, F>(&self, items: &[T], work: F) -> Vec<R>
    where
        T: Sync,
        R: Send,
        F: Fn(&[T]) -> Vec<R> + Sync + Send,
    {
        if items.len() <= IN_PLACE {
            return work(items);
        }
        let busy_threads = self.0.current_num_threads().min(items.len() / MIN_CHUNK);
        let chunks = busy_threads.max(items.len().div_ceil(MAX_CHUNK));
        let size = items.len().div_ceil(chunks);
        self.0.install(|| items.par_chunks(size).flat_map_iter(work).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::Pool;

    #[test]
    fn keeps_the_order() {
        let pool = Pool::new(2).unwrap();
        for count in [0, 1, 5, 1000] {
            let items: Vec<u32> = (0..count).collect();
            assert_eq!(pool.map_chunks(&items, <[u32]>::to_vec), items);
        }
    }

    #[test]
    fn chunks_are_even_and_not_small() {
        let pool = Pool::new(4).unwrap();
        let sizes = |count| pool.map_chunks(&vec![(); count], |chunk| vec![chunk.len()]);
        assert_eq!(sizes(63), [63]);
        assert_eq!(sizes(64), [32; 2]);
        assert_eq!(sizes(200), [50; 4]);
        assert_eq!(sizes(480), [96; 5]);
    }
}
