//! Connections, each on a thread of its own. The allocator keeps memory for each thread, so a
//! connection whose cache wandered between threads would take several times its size.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, mpsc};

use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::{oneshot, watch};

use crate::error::IndexError;
use crate::sql::{Connection, Location, Purpose};

type Job = Box<dyn FnOnce(Result<&mut Connection, IndexError>) + Send>;

/// The threads end with its last clone.
#[derive(Clone)]
pub(crate) struct Pool {
    jobs: mpsc::Sender<Job>,
    /// Each thread has a receiver until it has closed its connection.
    threads: watch::Sender<()>,
}

impl Pool {
    pub(crate) fn new(
        location: Location,
        purpose: Purpose,
        size: usize,
    ) -> Result<Self, IndexError> {
        let (sender, jobs) = mpsc::channel();
        let jobs = Arc::new(Mutex::new(jobs));
        let threads = watch::Sender::new(());
        for _ in 0..size {
            let alive = threads.subscribe();
            let jobs = jobs.clone();
            let location = location.clone();
            let runtime = Handle::current();
            let work = move || {
                let _entered = runtime.enter();
                serve(&jobs, &location, purpose);
                drop(alive);
            };
            std::thread::Builder::new()
                .name("index".to_owned())
                .spawn(work)
                .map_err(IndexError::Thread)?;
        }
        Ok(Self { jobs: sender, threads })
    }

    /// Waits until all other clones are dropped and the connections are closed.
    pub(crate) async fn close(self) {
        drop(self.jobs);
        self.threads.closed().await;
    }

    /// Work whose caller has gone before its turn is not done.
    pub(crate) async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Connection) -> Result<T, IndexError> + Send + 'static,
    ) -> Result<T, IndexError> {
        let (sender, outcome) = oneshot::channel();
        let job: Job = Box::new(move |connection| {
            if !sender.is_closed() {
                let _ = sender.send(connection.and_then(work));
            }
        });
        self.jobs.send(job).or(Err(IndexError::Interrupted))?;
        outcome.await.unwrap_or(Err(IndexError::Interrupted))
    }
}

/// It connects on demand, and again after the server has closed the connection.
fn serve(jobs: &Mutex<mpsc::Receiver<Job>>, location: &Location, purpose: Purpose) {
    let mut kept: Option<Connection> = None;
    for job in std::iter::from_fn(|| jobs.lock().recv().ok()) {
        let usable = kept.take().filter(|connection| !connection.is_closed());
        match usable.map_or_else(|| Connection::open(location, purpose), Ok) {
            Ok(mut connection) => {
                // After a panic it may be inside a transaction, so it is closed.
                let is_sound = catch_unwind(AssertUnwindSafe(|| job(Ok(&mut connection)))).is_ok();
                kept = is_sound.then_some(connection);
            }
            Err(error) => job(Err(error)),
        }
    }
}
