//! The processes of built packages: started when a definition or a call needs them, restarted when
//! they exit or hang, and stopped when no definition uses them.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;
use weft_base::{Backoff, Restarts, report};
use weft_blocking::blocking;
use weft_builder::{BuildError, Built, Process};
use weft_package::output::error_line;

use crate::builds::{self, on_thread};
use crate::credentials;
use crate::launcher::{Launcher, Status, Supervised};
use crate::package::PackageId;
use crate::shared::Shared;

/// Interval at which a process is checked.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Time for which an unused contract keeps running, so that pending calls can end.
const UNUSED_GRACE: Duration = Duration::from_secs(5);
/// Wait before the first restart; it doubles with each further one.
const MIN_BACKOFF: Duration = Duration::from_millis(250);
/// Longest wait after a process that had registered. A call that crashes a contract must not keep
/// other clients from it for long.
const MAX_CRASH_BACKOFF: Duration = Duration::from_secs(2);
/// Longest wait after a process that never registered, or a failed build.
const MAX_START_BACKOFF: Duration = Duration::from_secs(60);

/// Keeps the contract of a built package running, and returns its status. The channel closes when
/// the contract has stopped for good.
pub(crate) fn ensure(
    shared: &Arc<Shared>,
    launcher: &Arc<Launcher>,
    id: &PackageId,
) -> watch::Receiver<Status> {
    let mut all = launcher.supervised.lock();
    let supervised = all.entry(id.clone()).or_insert_with(|| {
        let (sender, status) = watch::channel(Status::Active);
        let stop = shared.shutdown.child_token();
        let has_registered = Arc::new(AtomicBool::new(false));
        let supervisor = Supervisor {
            shared: Arc::clone(shared),
            launcher: Arc::clone(launcher),
            id: id.clone(),
            name: id.to_string(),
            status: sender,
            stop: stop.clone(),
            has_registered: Arc::clone(&has_registered),
        };
        tokio::spawn(supervisor.run());
        Supervised { status, stop, has_registered, last_used: Instant::now() }
    });
    supervised.last_used = Instant::now();
    supervised.status.clone()
}

/// Starts the built packages among `used`, and stops those that have been unused for a while.
pub(crate) fn run_only(shared: &Arc<Shared>, launcher: &Arc<Launcher>, used: &BTreeSet<String>) {
    let used = used.iter().filter_map(|id| id.parse::<PackageId>().ok());
    let used: Vec<_> = used.filter(|id| launcher.is_built(id)).collect();
    for id in &used {
        ensure(shared, launcher, id);
    }
    for (id, supervised) in launcher.supervised.lock().iter_mut() {
        // A trial start has no definition, and may take longer than the grace.
        if shared.registry.awaited(&id.to_string()).is_some() {
            supervised.last_used = Instant::now();
        }
        if !used.contains(id) && supervised.last_used.elapsed() > UNUSED_GRACE {
            supervised.stop.cancel();
        }
    }
}

/// Waits until every contract has stopped, after the runtime's shutdown.
pub(crate) async fn await_stopped(launcher: &Launcher) {
    let all: Vec<_> = launcher.supervised.lock().values().map(|one| one.status.clone()).collect();
    for mut status in all {
        while status.changed().await.is_ok() {}
    }
}

struct Supervisor {
    shared: Arc<Shared>,
    launcher: Arc<Launcher>,
    id: PackageId,
    /// The id as text.
    name: String,
    status: watch::Sender<Status>,
    stop: CancellationToken,
    has_registered: Arc<AtomicBool>,
}

impl Supervisor {
    async fn run(self) {
        let mut restarts = Restarts::default();
        loop {
            let started = Instant::now();
            self.has_registered.store(false, Ordering::Relaxed);
            self.status.send_replace(Status::Active);
            let Err(error) = self.run_once().await else { break };
            if self.stop.is_cancelled() {
                break;
            }
            let has_registered = self.has_registered.load(Ordering::Relaxed);
            let served = if has_registered { started.elapsed() } else { Duration::ZERO };
            let delay = backoff(restarts.record_failure(served), has_registered);
            tracing::warn!(chaincode = self.name, error, ?delay, "restarting a contract");
            if !has_registered {
                self.record_launch(started, false);
                self.status.send_replace(Status::Failed(error));
            }
            if self.stop.run_until_cancelled(sleep(delay)).await.is_none() {
                break;
            }
            if let Some(metrics) = &self.shared.metrics {
                metrics.restarted(&self.name);
            }
        }
        self.launcher.supervised.lock().remove(&self.id);
    }

    /// Runs one process. Returns `Ok` after a request to stop, and otherwise why it ended.
    async fn run_once(&self) -> Result<(), String> {
        let built = self.build().await.map_err(|error| format!("failed to build it: {error}"))?;
        let Some(built) = built else {
            self.status.send_replace(Status::Elsewhere);
            self.stop.cancelled().await;
            return Ok(());
        };
        // The stream of the last process may still be open, or a user has started the contract.
        while self.is_connected() && !self.stop.is_cancelled() {
            sleep(POLL_INTERVAL).await;
        }
        if self.stop.is_cancelled() {
            return Ok(());
        }

        let mut process = self.start(built).await?;
        tracing::info!(chaincode = self.name, pid = process.id(), "started a contract");
        let fault = self.stop.run_until_cancelled(self.watch(&mut process)).await;
        let launcher = Arc::clone(&self.launcher);
        let id = self.id.clone();
        let stopped = on_thread(move || {
            let output = process.stop();
            launcher.builder.clean_up(&id);
            error_line(&output)
        });
        match (fault, stopped.await.flatten()) {
            (Some(fault), Some(line)) => Err(format!("{fault}: {line}")),
            (Some(fault), None) => Err(fault),
            (None, _) => {
                tracing::info!(chaincode = self.name, "stopped a contract");
                Ok(())
            }
        }
    }

    /// The build, made again if it is missing; `None` if the peer does not start its contract.
    async fn build(&self) -> Result<Option<Built>, BuildError> {
        let _lock = self.launcher.lock_install(&self.id).await;
        let mut built = blocking(|| self.launcher.builder.built(&self.id)).await?;
        if built.is_none() {
            let package = blocking(|| self.shared.packages.package(&self.id)).await;
            let package = package.map_err(|error| BuildError::Unusable(report(&error)))?;
            built = builds::build(&self.shared, &self.launcher, package).await?;
        }
        let Some(built) = built else { return Ok(None) };
        let released = blocking(|| built.released_reach()).await?;
        Ok(released.is_none().then_some(built))
    }

    async fn start(&self, built: Built) -> Result<Process, String> {
        let issued = credentials::issue(&self.shared, &self.launcher, &self.id, &built).await;
        let registration = issued
            .map_err(|error| format!("failed to prepare its connection: {}", report(&*error)))?;
        let launcher = Arc::clone(&self.launcher);
        let started = on_thread(move || launcher.builder.start(&built, &registration)).await;
        let started = started.unwrap_or(Err(BuildError::Cancelled));
        started.map_err(|error| format!("failed to start it: {error}"))
    }

    /// Returns when the process has exited, has hung, or has had no stream for too long.
    async fn watch(&self, process: &mut Process) -> String {
        let started = Instant::now();
        let mut last_connected = None;
        let last_hang = || self.shared.outages.hangs(&self.name).pop();
        let earlier_hang = last_hang();
        loop {
            if let Some(status) = process.exit_status() {
                return format!("the contract exited ({status})");
            }
            if last_hang() != earlier_hang {
                return "the contract stopped answering".to_owned();
            }
            if self.is_connected() && last_connected.replace(Instant::now()).is_none() {
                self.record_launch(started, true);
            }
            // A process that has lost its stream is not starting up, and calls wait for it.
            let timeout = match last_connected {
                Some(_) => self.launcher.timeout.min(self.shared.config.execute_timeout),
                None => self.launcher.timeout,
            };
            if last_connected.unwrap_or(started).elapsed() > timeout {
                return format!("the contract did not register within {timeout:?}");
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    fn is_connected(&self) -> bool {
        self.shared.registry.is_connected(&self.name)
    }

    fn record_launch(&self, started: Instant, success: bool) {
        if let Some(metrics) = &self.shared.metrics {
            metrics.launched(&self.name, started.elapsed(), success);
        }
    }
}

fn backoff(failures: u32, has_registered: bool) -> Duration {
    let limit = if has_registered { MAX_CRASH_BACKOFF } else { MAX_START_BACKOFF };
    Backoff::new(MIN_BACKOFF, limit).delay(failures)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_backoff_doubles_up_to_its_limit() {
        let millis = |failures, has_registered| backoff(failures, has_registered).as_millis();
        assert_eq!([0, 1, 4, u32::MAX].map(|n| millis(n, false)), [250, 500, 4000, 60_000]);
        assert_eq!([0, 1, 4].map(|n| millis(n, true)), [250, 500, 2000]);
    }
}
