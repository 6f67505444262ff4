//! The processes of built packages: started when a definition or a call needs them, restarted when
//! they exit or hang, and stopped when no definition uses them. A package has one process, or as many as the
//! [file of replicas](weft_builder::Replicas) says. A process finishes its calls before it is stopped.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;
use weft_base::{Backoff, Restarts, report};
use weft_blocking::blocking;
use weft_builder::{BuildError, Built, Process, Replicas};
use weft_package::output::error_line;
use weft_rpc::tls::certificates_from_pem;

use crate::builds::{self, on_thread};
use crate::credentials;
use crate::instances::MAX_INSTANCES;
use crate::launcher::{Launcher, Status, Supervised};
use crate::package::PackageId;
use crate::replica::Replica;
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
        let first = Arc::<Replica>::default();
        let supervisor = Supervisor {
            shared: Arc::clone(shared),
            launcher: Arc::clone(launcher),
            id: id.clone(),
            name: id.to_string(),
            status: sender,
            stop: stop.clone(),
            number: 0,
            replica: Arc::clone(&first),
        };
        tokio::spawn(supervisor.run_all());
        Supervised { status, stop, replicas: vec![first], last_used: Instant::now() }
    });
    supervised.last_used = Instant::now();
    supervised.status.clone()
}

/// Starts the built packages among `used`, except those that start on demand, and stops those that have
/// been unused for a while.
pub(crate) fn run_only(shared: &Arc<Shared>, launcher: &Arc<Launcher>, used: &BTreeSet<String>) {
    let used = used.iter().filter_map(|id| id.parse::<PackageId>().ok());
    let used: Vec<_> = used.filter(|id| launcher.is_built(id)).collect();
    for id in &used {
        let awaits_call = shared.replicas_of(&id.to_string()) == Replicas::on_demand()
            && !launcher.supervised.lock().contains_key(id);
        if !awaits_call {
            ensure(shared, launcher, id);
        }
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

/// Keeps one process running. That of number 0 also starts and stops the further ones.
struct Supervisor {
    shared: Arc<Shared>,
    launcher: Arc<Launcher>,
    id: PackageId,
    /// The id as text.
    name: String,
    status: watch::Sender<Status>,
    stop: CancellationToken,
    number: usize,
    replica: Arc<Replica>,
}

impl Supervisor {
    async fn run_all(self) {
        tokio::join!(self.run(), self.run_further());
        self.launcher.supervised.lock().remove(&self.id);
    }

    /// Follows the wanted number of processes. Further ones start only while the first serves, so that
    /// a contract that cannot start is not tried many times over.
    async fn run_further(&self) {
        let mut further: Vec<(CancellationToken, JoinHandle<()>)> = Vec::new();
        loop {
            let is_stopped = self.stop.run_until_cancelled(sleep(POLL_INTERVAL)).await.is_none();
            let wanted = if is_stopped { 0 } else { self.wanted_processes() - 1 };
            if further.len() > wanted {
                let surplus = further.split_off(wanted);
                surplus.iter().for_each(|(stop, _)| stop.cancel());
                futures::future::join_all(surplus.into_iter().map(|(_, task)| task)).await;
                self.edit_replicas(|replicas| replicas.truncate(wanted + 1));
            }
            if is_stopped {
                return;
            }
            while further.len() < wanted && self.replica.serves() {
                let next = self.further(further.len() + 1);
                self.edit_replicas(|replicas| replicas.push(Arc::clone(&next.replica)));
                further.push((next.stop.clone(), tokio::spawn(async move { next.run().await })));
            }
        }
    }

    fn wanted_processes(&self) -> usize {
        let wanted = self.shared.replicas_of(&self.name).processes.unwrap_or(1);
        usize::try_from(wanted).unwrap_or(MAX_INSTANCES).clamp(1, MAX_INSTANCES)
    }

    /// The supervisor of a further process. No call waits for its status.
    fn further(&self, number: usize) -> Self {
        Self {
            shared: Arc::clone(&self.shared),
            launcher: Arc::clone(&self.launcher),
            id: self.id.clone(),
            name: self.name.clone(),
            status: watch::Sender::new(Status::Active),
            stop: self.stop.child_token(),
            number,
            replica: Arc::default(),
        }
    }

    fn edit_replicas(&self, edit: impl FnOnce(&mut Vec<Arc<Replica>>)) {
        if let Some(supervised) = self.launcher.supervised.lock().get_mut(&self.id) {
            edit(&mut supervised.replicas);
        }
    }

    async fn run(&self) {
        let mut restarts = Restarts::default();
        loop {
            let started = Instant::now();
            let earlier_stream = self.replica.stream();
            self.status.send_replace(Status::Active);
            let Err(error) = self.run_once().await else { break };
            if self.stop.is_cancelled() {
                break;
            }
            let has_registered = self.replica.stream().is_some_and(|stream| {
                earlier_stream.is_none_or(|earlier| !Arc::ptr_eq(&earlier, &stream))
            });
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
    }

    /// Runs one process. Returns `Ok` after a request to stop, and otherwise why it ended.
    async fn run_once(&self) -> Result<(), String> {
        let built = self.build().await.map_err(|error| format!("failed to build it: {error}"))?;
        let Some(built) = built else {
            self.status.send_replace(Status::Elsewhere);
            self.stop.cancelled().await;
            return Ok(());
        };
        while self.is_taken() && !self.stop.is_cancelled() {
            sleep(POLL_INTERVAL).await;
        }
        if self.stop.is_cancelled() {
            return Ok(());
        }

        let mut process = self.start(built).await?;
        tracing::info!(chaincode = self.name, pid = process.id(), "started a contract");
        let fault = self.stop.run_until_cancelled(self.watch(&mut process)).await;
        if fault.is_none() {
            self.drain().await;
        }
        self.replica.on_exited();
        let launcher = Arc::clone(&self.launcher);
        let id = self.id.clone();
        let number = self.number;
        let stopped = on_thread(move || {
            let output = process.stop();
            launcher.builder.clean_up(&id, number);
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
        let certificates =
            certificates_from_pem(registration.client_cert.as_bytes(), &self.name)
                .map_err(|error| format!("failed to read its certificate: {}", report(&error)))?;
        self.replica.on_starting(certificates.first().map(|own| own.to_vec()).unwrap_or_default());
        let launcher = Arc::clone(&self.launcher);
        let number = self.number;
        let started =
            on_thread(move || launcher.builder.start_replica(&built, &registration, number)).await;
        let started = started.unwrap_or(Err(BuildError::Cancelled));
        started.map_err(|error| format!("failed to start it: {error}"))
    }

    /// Returns when the process has exited, has hung, or has had no stream for too long.
    async fn watch(&self, process: &mut Process) -> String {
        let started = Instant::now();
        let mut last_connected = None;
        let earlier_hangs = self.shared.outages.hangs(&self.name);
        let has_hung = |address: &str| {
            let hangs = self.shared.outages.hangs(&self.name);
            hangs.iter().any(|hang| hang.address == address && !earlier_hangs.contains(hang))
        };
        loop {
            if let Some(status) = process.exit_status() {
                return format!("the contract exited ({status})");
            }
            if self.replica.stream().is_some_and(|stream| has_hung(stream.address())) {
                return "the contract stopped answering".to_owned();
            }
            if self.replica.is_connected() && last_connected.replace(Instant::now()).is_none() {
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

    /// Whether the stream of the last process is still open, or a user has started the contract.
    fn is_taken(&self) -> bool {
        self.replica.is_connected()
            || (self.shared.registry.is_connected(&self.name)
                && !self.launcher.replicas(&self.name).iter().any(|one| one.is_connected()))
    }

    /// Waits until the process has finished its calls.
    async fn drain(&self) {
        if let Some(stream) = self.replica.stream().filter(|stream| stream.is_open()) {
            stream.drain();
            // A call that takes longer has timed out anyway.
            let _ = timeout(self.shared.config.execute_timeout, stream.ended()).await;
        }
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
