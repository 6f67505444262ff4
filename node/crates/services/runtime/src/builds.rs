//! Installs, and what a package's build adds to the package.
//!
//! Only a package that was built at its install is ever built again or started. So the packages
//! that an earlier release stored stay with the processes that their users start.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use tokio::time::Instant;
use weft_builder::{BuildError, Built};
use weft_package::IndexFile;

use crate::launcher::{Launcher, Status};
use crate::package::{Package, PackageError, PackageId, Reach, StoreError};
use crate::shared::Shared;

/// A package was not installed. The messages reach clients, who know Fabric's.
#[derive(Debug, thiserror::Error)]
pub enum InstallError {
    /// The bytes are not a package.
    #[error("could not parse as a chaincode install package: {0}")]
    Package(#[source] PackageError),
    /// The package is installed already.
    #[error("chaincode already successfully installed (package ID '{0}')")]
    AlreadyInstalled(PackageId),
    /// The build failed, or the contract could never run.
    #[error("could not build chaincode: {0}")]
    Build(#[source] BuildError),
    /// The package cannot be stored.
    #[error("could not save cc install package: {0}")]
    Save(#[source] StoreError),
    /// The peer is shutting down.
    #[error("the peer is shutting down")]
    Shutdown,
}

pub(crate) async fn install(shared: &Arc<Shared>, bytes: Bytes) -> Result<PackageId, InstallError> {
    let store = shared.packages.clone();
    let unparsed = bytes.clone();
    let package = on_thread(move || store.parse(&unparsed)).await.ok_or(InstallError::Shutdown)?;
    let package = package.map_err(InstallError::Package)?;
    let id = package.id().clone();
    let _lock = match &shared.launcher {
        Some(launcher) => Some(launcher.lock_install(&id).await),
        None => None,
    };
    if shared.packages.is_installed(&id) {
        return Err(InstallError::AlreadyInstalled(id));
    }

    let is_built = match &shared.launcher {
        Some(launcher) => {
            build(shared, launcher, package).await.map_err(InstallError::Build)?.is_some()
        }
        None => false,
    };
    let store = shared.packages.clone();
    let marked = id.clone();
    let save = move || store.mark_built(&marked, is_built).and_then(|()| store.save(&bytes));
    on_thread(save).await.ok_or(InstallError::Shutdown)?.map_err(InstallError::Save)?;
    if let Some(launcher) = shared.launcher.as_ref().filter(|_| is_built) {
        launcher.built.lock().insert(id.clone());
    }
    Ok(id)
}

/// As [`weft_builder::Builder::build`], with a limit on concurrent builds.
pub(crate) async fn build(
    shared: &Shared,
    launcher: &Arc<Launcher>,
    package: Package,
) -> Result<Option<Built>, BuildError> {
    // A service's package is only checked, and need not wait for compilers.
    let _permit = match package.is_service() {
        true => None,
        false => launcher.build_permits.acquire().await.ok(),
    };
    let id = package.id().to_string();
    let started = Instant::now();
    let building = Arc::clone(launcher);
    let built = on_thread(move || building.builder.build(&package)).await;
    let built = built.unwrap_or(Err(BuildError::Cancelled));
    if let Err(error) = &built {
        tracing::warn!(package_id = id, error = error.to_string(), "failed to build a package");
    }
    if let Some(metrics) = shared.metrics.as_ref().filter(|_| !matches!(built, Ok(None))) {
        metrics.built(&id, started.elapsed(), built.is_ok());
    }
    built
}

/// The way to connect to the contract of a package. Blocks.
pub(crate) fn reach(shared: &Shared, id: &PackageId) -> Result<Reach, StoreError> {
    if let Some(built) = finished_build(shared, id)? {
        let released = built.released_reach().map_err(StoreError::Build)?;
        return Ok(released.unwrap_or(Reach::Registers));
    }
    let values = shared.launcher.as_ref().map_or("", |launcher| launcher.builder.template_values());
    let package = shared.packages.package(id)?;
    match package.reach_with(values) {
        // An install refuses it now, but earlier releases stored it and let its contract register.
        Err(PackageError::Missing { .. }) if package.is_external() => Ok(Reach::Registers),
        reach => reach.map_err(StoreError::Package),
    }
}

/// The package's own index files and those that its builder released, by path. Blocks.
pub(crate) fn index_files(shared: &Shared, id: &PackageId) -> Result<Vec<IndexFile>, StoreError> {
    // In this order, so that a build which ends meanwhile is not missed.
    let needs_build = shared.launcher.as_ref().is_some_and(|launcher| may_release(launcher, id));
    let built = finished_build(shared, id)?;
    if needs_build && built.is_none() {
        // Callers ask again after this kind of error.
        let source = std::io::Error::from(std::io::ErrorKind::NotFound);
        return Err(StoreError::Io {
            step: "find the build of",
            path: id.to_string().into(),
            source,
        });
    }
    let mut files = shared.packages.package(id)?.index_files().map_err(StoreError::Package)?;
    if let Some(built) = built {
        files.extend(built.released_indexes().map_err(StoreError::Build)?);
    }
    let by_path: BTreeMap<_, _> = files.into_iter().map(|file| (file.path(), file)).collect();
    Ok(by_path.into_values().collect())
}

/// Whether an external builder may release files when the package's build is repeated. Only the
/// build records which builder took the package.
pub(crate) fn may_release(launcher: &Launcher, id: &PackageId) -> bool {
    let status = launcher.supervised.lock().get(id).map(|one| one.status.borrow().clone());
    launcher.is_built(id)
        && launcher.builder.has_external_builders()
        && status != Some(Status::Elsewhere)
}

fn finished_build(shared: &Shared, id: &PackageId) -> Result<Option<Built>, StoreError> {
    match shared.launcher.as_ref().filter(|launcher| launcher.is_built(id)) {
        Some(launcher) => launcher.builder.built(id).map_err(StoreError::Build),
        None => Ok(None),
    }
}

/// Runs work that may block for minutes; `None` if the runtime shuts down first.
pub(crate) async fn on_thread<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Option<T> {
    tokio::task::spawn_blocking(work).await.ok()
}
