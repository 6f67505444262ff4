//! Removes the builds of old packages, with their logs and metrics.
//!
//! The packages stay installed, and a contract's supervisor builds one again when a definition or a
//! call needs it. The caller knows the channels, and spares the packages that they approve.

mod history;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;
use std::{fs, io};

use weft_blocking::blocking;
use weft_builder::BuildError;
use weft_files::durable;

use crate::builds::{may_release, on_thread};
use crate::launcher::Launcher;
use crate::package::{PackageId, StoreError};
use crate::runtime::Runtime;

pub use history::Deployment;
use history::History;

impl Runtime {
    /// Records the deployments of all channels, and returns the packages whose builds need not stay
    /// unless an approval names them. Blocks on the disk. One caller at a time may use it.
    ///
    /// # Errors
    /// Fails when the record cannot be read.
    pub fn old_builds(&self, deployments: &[Deployment]) -> Result<Vec<PackageId>, StoreError> {
        let Some(launcher) = &self.shared().launcher else { return Ok(Vec::new()) };
        let builds = launcher.builder.list().map_err(StoreError::Build)?;
        let path = &launcher.history_file;
        let stored = read_history(path)?;
        let mut history = History::parse(&stored);
        history.update(deployments, &builds);
        let updated = history.to_string();
        // A full disk must not prevent the removal of builds.
        if updated != stored
            && let Err(error) = durable::replace(path, updated.as_bytes(), weft_files::PRIVATE)
        {
            weft_rpc::sampled!(warn, "builds", %error, "failed to write the history of builds");
        }
        Ok(history.expendable(&builds, SystemTime::now()))
    }

    /// Removes a package's build, unless it is being built or its contract runs. Returns whether it
    /// did.
    ///
    /// # Errors
    /// Fails when the disk does.
    pub async fn remove_build(&self, id: &PackageId) -> Result<bool, BuildError> {
        let shared = self.shared();
        let Some(launcher) = &shared.launcher else { return Ok(false) };
        let Some(lock) = launcher.try_lock_install(id) else { return Ok(false) };
        // A supervisor that starts from now on waits for the lock, and finds no build.
        let name = id.to_string();
        if is_supervised(launcher, id) || self.is_connected(&name) {
            return Ok(false);
        }
        let launcher = Arc::clone(launcher);
        let id = id.clone();
        let removal = on_thread(move || {
            let _lock = lock;
            launcher.builder.remove(&id)
        });
        removal.await.unwrap_or(Err(BuildError::Cancelled))?;
        if let Some(metrics) = &shared.metrics {
            metrics.forget(&name);
        }
        tracing::info!(package_id = name, "removed the build of an unused package");
        Ok(true)
    }

    /// Whether a package is being built, or waits for that.
    #[must_use]
    pub fn is_building(&self, package_id: &str) -> bool {
        self.launcher_of(package_id).is_some_and(|(launcher, id)| launcher.is_locked(&id))
    }

    /// Has a missing build made again if [`index_files`](Self::index_files) needs it, and waits as
    /// long as a call waits for its contract.
    pub async fn await_build(&self, package_id: &str) {
        let Some((launcher, id)) = self.launcher_of(package_id) else { return };
        let is_missing =
            || may_release(launcher, &id) && matches!(launcher.builder.built(&id), Ok(None));
        if blocking(is_missing).await {
            // The call that follows reports the failure.
            let _ = self.connect(package_id).await;
        }
    }

    fn launcher_of(&self, package_id: &str) -> Option<(&Launcher, PackageId)> {
        Some((self.shared().launcher.as_deref()?, package_id.parse().ok()?))
    }
}

fn is_supervised(launcher: &Launcher, id: &PackageId) -> bool {
    launcher.supervised.lock().contains_key(id)
}

fn read_history(path: &Path) -> Result<String, StoreError> {
    match fs::read(path) {
        Ok(bytes) => Ok(String::from_utf8_lossy(&bytes).into_owned()),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(String::new()),
        Err(source) => Err(StoreError::Io { step: "read", path: PathBuf::from(path), source }),
    }
}
