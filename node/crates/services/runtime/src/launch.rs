//! The launch of a contract: the peer dials the service in the package, or waits for the contract to
//! register, which it starts first if it has built the package.

use std::sync::Arc;

use tokio::time::{Instant, timeout, timeout_at};
use weft_blocking::blocking;

use crate::dial::dial;
use crate::error::LaunchError;
use crate::launcher::{Launcher, Status};
use crate::package::{PackageError, PackageId, Reach, StoreError};
use crate::registry::{Launched, Lookup};
use crate::shared::Shared;
use crate::{builds, supervise};

/// The instances of a package's contract, launched if there is none.
pub(crate) async fn instances(shared: &Arc<Shared>, id: &str) -> Launched {
    if shared.shutdown.is_cancelled() {
        return Err(Arc::new(LaunchError::Shutdown));
    }
    let mut outcome = match shared.registry.look_up(id) {
        Lookup::Ready(instances) => return Ok(instances),
        Lookup::Failed(error) => return Err(error),
        Lookup::Wait(outcome) => outcome,
        Lookup::Launch(outcome) => {
            tokio::spawn(launch(Arc::clone(shared), id.to_owned()));
            outcome
        }
    };
    let launched = outcome.wait_for(Option::is_some).await;
    launched
        .ok()
        .and_then(|launched| launched.clone())
        .unwrap_or_else(|| Err(Arc::new(LaunchError::Shutdown)))
}

/// Launches a contract that has no instance, without waiting for it.
pub(crate) fn begin(shared: &Arc<Shared>, id: String) {
    if !shared.shutdown.is_cancelled() && matches!(shared.registry.look_up(&id), Lookup::Launch(_))
    {
        tokio::spawn(launch(Arc::clone(shared), id));
    }
}

/// Connects to the contract of `id`, whose launch the registry holds, and reports a failure there; the
/// registration reports success.
async fn launch(shared: Arc<Shared>, id: String) {
    match await_own_process(&shared, &id).await {
        Ok(Starter::Peer) => return,
        Ok(Starter::Other) => {}
        Err(error) => return shared.registry.fail(&id, error),
    }
    let begin = Instant::now();
    let result = attempt(&shared, &id, begin + shared.config.startup_timeout).await;
    if let Some(metrics) = &shared.metrics {
        metrics.launched(&id, begin.elapsed(), result.is_ok());
    }
    if let Err(error) = result {
        tracing::warn!(chaincode = id, %error, "failed to connect to a chaincode");
        shared.registry.fail(&id, error);
    }
}

/// Who starts a contract.
enum Starter {
    Peer,
    Other,
}

/// Waits for the registration of a contract that the peer starts. Its supervisor logs and counts
/// failures.
async fn await_own_process(shared: &Arc<Shared>, id: &str) -> Result<Starter, LaunchError> {
    let (Some(launcher), Ok(package_id)) = (&shared.launcher, id.parse::<PackageId>()) else {
        return Ok(Starter::Other);
    };
    if !launcher.is_built(&package_id) {
        return Ok(Starter::Other);
    }
    let Some(mut outcome) = shared.registry.awaited(id) else { return Ok(Starter::Peer) };
    let limit = shared.config.execute_timeout.max(shared.config.startup_timeout);
    let registered = async { outcome.wait_for(Option::is_some).await.is_ok() };
    tokio::select! {
        _ = registered => Ok(Starter::Peer),
        ended = timeout(limit, await_no_process(shared, launcher, &package_id)) => {
            ended.unwrap_or(Err(LaunchError::Starting(limit)))
        }
    }
}

/// Starts a contract's process, and returns only if no registration will come of that.
async fn await_no_process(
    shared: &Arc<Shared>,
    launcher: &Arc<Launcher>,
    id: &PackageId,
) -> Result<Starter, LaunchError> {
    while !shared.shutdown.is_cancelled() {
        let mut status = supervise::ensure(shared, launcher, id);
        let settled = status.wait_for(|status| *status != Status::Active).await;
        match settled.as_deref() {
            Ok(Status::Failed(error)) => return Err(LaunchError::Process(error.clone())),
            Ok(_) => return Ok(Starter::Other),
            // It was being stopped as unused, and starts again.
            Err(_) => {}
        }
    }
    Err(LaunchError::Shutdown)
}

async fn attempt(shared: &Arc<Shared>, id: &str, deadline: Instant) -> Result<(), LaunchError> {
    match reach(shared, id).await? {
        Reach::Dialled(target) => dial(shared, id, target, deadline).await,
        Reach::Registers => await_registration(shared, id, deadline).await,
    }
}

/// The way to connect to the contract of `id`.
async fn reach(shared: &Arc<Shared>, id: &str) -> Result<Reach, LaunchError> {
    let not_installed = || match shared.config.development {
        true => Ok(Reach::Registers),
        false => Err(LaunchError::NotInstalled(id.to_owned())),
    };
    let Ok(package_id) = id.parse::<PackageId>() else { return not_installed() };
    match blocking(|| builds::reach(shared, &package_id)).await {
        Err(StoreError::NotFound(_)) => not_installed(),
        found => found.map_err(unreadable),
    }
}

fn unreadable(error: StoreError) -> LaunchError {
    match error {
        StoreError::Package(error) => LaunchError::Package(error),
        other => LaunchError::Package(PackageError::Archive {
            archive: "the package",
            reason: other.to_string(),
        }),
    }
}

async fn await_registration(
    shared: &Arc<Shared>,
    id: &str,
    deadline: Instant,
) -> Result<(), LaunchError> {
    // Without a pending launch it has registered already.
    let Some(mut outcome) = shared.registry.awaited(id) else { return Ok(()) };
    match timeout_at(deadline, outcome.wait_for(Option::is_some)).await {
        Ok(_) => Ok(()),
        Err(_) => Err(LaunchError::NotRegistered(shared.config.startup_timeout)),
    }
}
