//! Blocking work in async code, such as reads of a store.
//!
//! A read takes microseconds from a warm cache and milliseconds from a cold disk. On one of tokio's
//! workers it delays everything that shares the worker: heartbeats, handshakes, other streams. So async
//! code holds a store, a snapshot or a simulation as [`Blocking`], whose only access is
//! [`run`](Blocking::run) and [`run_mut`](Blocking::run_mut): they run the work where it may block. Work
//! without such a value, like opening a snapshot, goes through [`reading`], and work on files through
//! [`blocking`].
//!
//! # How
//!
//! The calling thread stops being a worker while it blocks, and another thread of tokio replaces it
//! ([`tokio::task::block_in_place`]). So work may borrow from its task, cannot outlive it, and costs one
//! wake-up of a thread instead of the two of `spawn_blocking`. Only [`AtOnce`] pieces of work run
//! together; others wait without a thread, so that a disk that hangs cannot use up the threads that replace
//! workers. On a runtime with one thread, as in tests, the work runs in place.
//!
//! That wake-up costs more than a read from a store's cache, and a transaction has ten such reads. So
//! [`blocking`] gives up the worker at once, but [`reading`] and [`Blocking`] only when the store says
//! that it must go to the disk: see [`wait`] and [`is_on_worker`].
//!
//! The task itself is suspended during its work: its own timers and other futures that it polls wait too.

use std::cell::Cell;
use std::sync::OnceLock;

use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::{Semaphore, SemaphorePermit};

/// Most pieces of work at once, in the process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AtOnce {
    /// All work. It must stay far below tokio's limit of blocking threads (512 by default), which
    /// joins, commits and files need as well.
    pub all: usize,
    /// Long work among it, which must leave permits to short work.
    pub long: usize,
}

impl AtOnce {
    /// Enough to keep the disk of a small node busy. More would only add threads, each with its own
    /// stack and share of the heap: 64 cost a peer under load 10 MiB more.
    pub const DEFAULT: Self = Self { all: 16, long: 4 };

    /// Makes these the limits of the process. Returns `false` if it has limits already: they are set
    /// once, and the first work sets the default.
    #[must_use]
    pub fn apply(self) -> bool {
        debug_assert!((1..self.all).contains(&self.long), "both kinds of work can run");
        PERMITS.set(Permits::new(self)).is_ok()
    }
}

struct Permits {
    all: Semaphore,
    long: Semaphore,
}

static PERMITS: OnceLock<Permits> = OnceLock::new();

impl Permits {
    fn new(limits: AtOnce) -> Self {
        Self { all: Semaphore::new(limits.all), long: Semaphore::new(limits.long) }
    }

    fn of_process() -> &'static Self {
        PERMITS.get_or_init(|| Self::new(AtOnce::DEFAULT))
    }
}

/// The right to run work that may take seconds, such as a rich query. It ends when it is dropped.
#[derive(Debug)]
pub struct LongTurn {
    _permit: Option<SemaphorePermit<'static>>,
}

/// Waits for a turn for long work. The work itself belongs in [`blocking`] or [`wait`].
pub async fn long_turn() -> LongTurn {
    // The semaphore is never closed.
    LongTurn { _permit: Permits::of_process().long.acquire().await.ok() }
}

/// A value whose use may block, such as a ledger or a simulation.
///
/// `&mut Blocking<T>` coerces to `&mut Blocking<dyn Trait>`.
#[derive(Clone)]
pub struct Blocking<T: ?Sized>(T);

impl<T> Blocking<T> {
    /// Wraps a value.
    pub const fn new(value: T) -> Self {
        Self(value)
    }

    /// Runs work that consumes the value.
    pub async fn finish<R>(self, work: impl FnOnce(T) -> R) -> R {
        reading(|| work(self.0)).await
    }
}

impl<T: ?Sized> Blocking<T> {
    /// Runs work that reads the value.
    pub async fn run<R>(&self, work: impl FnOnce(&T) -> R) -> R {
        reading(|| work(&self.0)).await
    }

    /// Runs work that changes the value.
    pub async fn run_mut<R>(&mut self, work: impl FnOnce(&mut T) -> R) -> R {
        reading(|| work(&mut self.0)).await
    }
}

impl<T: ?Sized> std::fmt::Debug for Blocking<T> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Blocking").finish_non_exhaustive()
    }
}

/// Runs work that may block.
pub async fn blocking<R>(work: impl FnOnce() -> R) -> R {
    reading(|| wait(work)).await
}

/// Runs work that blocks only in [`wait`], as stores do.
pub async fn reading<R>(work: impl FnOnce() -> R) -> R {
    // The semaphore is never closed.
    let _held = Held::new(Permits::of_process().all.acquire().await.ok());
    let flavor = Handle::try_current().map(|handle| handle.runtime_flavor());
    let _marked = Marked::new(matches!(flavor, Ok(RuntimeFlavor::MultiThread)));
    work()
}

/// Whether the caller is in [`reading`] and has a worker to give up, so that an answer from memory is
/// worth a try.
#[must_use]
pub fn is_on_worker() -> bool {
    ON_WORKER.get()
}

/// Runs work that blocks. In [`reading`], another thread becomes the worker first.
pub fn wait<R>(work: impl FnOnce() -> R) -> R {
    if !is_on_worker() {
        return work();
    }
    let _marked = Marked::new(false);
    tokio::task::block_in_place(work)
}

/// As [`wait`], for work that waits for a server and not for the disk. It releases the caller's permit
/// for the rest of its [`reading`], so the caller must limit how many wait.
pub fn wait_for_server<R>(work: impl FnOnce() -> R) -> R {
    drop(PERMIT.take());
    wait(work)
}

thread_local! {
    static ON_WORKER: Cell<bool> = const { Cell::new(false) };
    static PERMIT: Cell<Option<SemaphorePermit<'static>>> = const { Cell::new(None) };
}

/// Sets `PERMIT`, and releases it even after a panic.
struct Held {
    before: Option<SemaphorePermit<'static>>,
}

impl Held {
    fn new(permit: Option<SemaphorePermit<'static>>) -> Self {
        Self { before: PERMIT.replace(permit) }
    }
}

impl Drop for Held {
    fn drop(&mut self) {
        drop(PERMIT.replace(self.before.take()));
    }
}

/// Sets `ON_WORKER`, and restores it even after a panic.
struct Marked {
    before: bool,
}

impl Marked {
    fn new(is_on_worker: bool) -> Self {
        Self { before: ON_WORKER.replace(is_on_worker) }
    }
}

impl Drop for Marked {
    fn drop(&mut self) {
        ON_WORKER.set(self.before);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::sync::{Arc, Mutex, mpsc};
    use std::time::Duration;

    use super::*;

    const MAX_AT_ONCE: usize = AtOnce::DEFAULT.all;

    /// Longest wait of a test that fails.
    const PATIENCE: Duration = Duration::from_secs(20);

    /// The tests share the process's permits.
    static ALONE: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn a_blocking_read_does_not_stop_the_only_worker() {
        let _alone = ALONE.lock().await;
        let (started, has_started) = tokio::sync::oneshot::channel();
        let (release, released) = mpsc::channel();
        let store = Blocking::new(Mutex::new(released));
        let reader = tokio::spawn(async move {
            store
                .run(|released| {
                    started.send(()).unwrap();
                    wait(|| released.lock().unwrap().recv_timeout(PATIENCE))
                })
                .await
        });
        has_started.await.unwrap();
        // This task needs the worker on which the reader started.
        tokio::spawn(async move { release.send(()).unwrap() }).await.unwrap();
        assert_eq!(reader.await.unwrap(), Ok(()), "the other task ran only after the read");
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn no_more_than_the_limit_at_once() {
        let _alone = ALONE.lock().await;
        let (running, most) = (Arc::new(AtomicUsize::new(0)), Arc::new(AtomicUsize::new(0)));
        let (started, mut has_started) = tokio::sync::mpsc::unbounded_channel();
        let (release, released) = mpsc::channel::<()>();
        let released = Arc::new(Mutex::new(released));
        let mut jobs = Vec::new();
        for _ in 0..=MAX_AT_ONCE {
            let (running, most) = (Arc::clone(&running), Arc::clone(&most));
            let (started, released) = (started.clone(), Arc::clone(&released));
            let work = move || {
                most.fetch_max(running.fetch_add(1, Ordering::SeqCst) + 1, Ordering::SeqCst);
                started.send(()).unwrap();
                released.lock().unwrap().recv_timeout(PATIENCE).unwrap();
                running.fetch_sub(1, Ordering::SeqCst);
            };
            jobs.push(tokio::spawn(blocking(work)));
        }
        for _ in 0..MAX_AT_ONCE {
            has_started.recv().await.unwrap();
        }
        for _ in 0..=MAX_AT_ONCE {
            release.send(()).unwrap();
        }
        for job in jobs {
            job.await.unwrap();
        }
        assert_eq!(most.load(Ordering::SeqCst), MAX_AT_ONCE);
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn work_that_waits_for_a_server_leaves_its_permit_to_others() {
        let _alone = ALONE.lock().await;
        let (started, mut has_started) = tokio::sync::mpsc::unbounded_channel();
        let mut waiting = Vec::new();
        for _ in 0..MAX_AT_ONCE {
            let started = started.clone();
            let (answer, answered) = mpsc::channel::<()>();
            let work = move || {
                started.send(()).unwrap();
                answered.recv_timeout(PATIENCE)
            };
            waiting.push((answer, tokio::spawn(reading(move || wait_for_server(work)))));
            has_started.recv().await.unwrap();
        }
        blocking(|| ()).await;
        for (answer, job) in waiting {
            answer.send(()).unwrap();
            assert_eq!(job.await.unwrap(), Ok(()));
        }
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn only_a_read_that_has_not_waited_is_on_a_worker() {
        assert!(reading(|| is_on_worker() && !wait(is_on_worker) && is_on_worker()).await);
        assert!(!is_on_worker() && !blocking(is_on_worker).await);
    }

    #[tokio::test]
    async fn work_runs_in_place_on_a_runtime_of_one_thread() {
        let mut value = Blocking::new(vec![1]);
        value.run_mut(|value| value.push(2)).await;
        assert_eq!(value.finish(|value| value.len()).await, 2);
    }

    trait Counts {
        fn count(&mut self) -> usize;
    }

    impl Counts for Vec<u8> {
        fn count(&mut self) -> usize {
            self.len()
        }
    }

    #[tokio::test]
    async fn a_trait_object() {
        let mut value = Blocking::new(vec![0_u8]);
        let value: &mut Blocking<dyn Counts> = &mut value;
        assert_eq!(value.run_mut(|counts| counts.count()).await, 1);
    }
}
