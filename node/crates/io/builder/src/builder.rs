//! A peer's builds: which builder takes a package, where the result is kept, and how it starts.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::SystemTime;

use weft_package::{Language, Package, PackageId, TEMPLATE_VARIABLE};
use weft_settings::{PeerSettings, SourceMode};

use crate::built::{BUILD, Built, WORK, absolute, check_address};
use crate::cache::Cache;
use crate::config::{Config, Confinement};
use crate::error::{BuildError, failed};
use crate::external::{External, Unpacked};
use crate::files;
use crate::modules::modules_dir;
use crate::process::{Echo, OLD_LOG_EXTENSION, Process};
use crate::registration::{Registration, pass_registration};
use crate::steps::Steps;
use crate::toolchain::{self, Job, Toolchain, Workspace, own_variables};

/// Below the data directory: a directory for each built package.
const BUILDS: &str = "builds";
/// Below the data directory: the output of contracts.
const LOGS: &str = "contract-logs";
/// In a package's directory: the package as external builders read it.
const UNPACKED: &str = "unpacked";
/// In a package's directory: the certificates and temporary files of its running contract.
const RUN: &str = "run";
/// In a package's directory: the same for each further process, by its number.
const REPLICAS: &str = "replicas";
/// In a package's directory: a build that is being removed.
const REMOVED: &str = "removed";

/// The file with the output of a contract that the peer with this data directory runs.
#[must_use]
pub fn log_file(data_dir: &Path, id: &PackageId) -> PathBuf {
    data_dir.join(LOGS).join(format!("{}.log", file_stem(id)))
}

fn run_dir(replica: usize) -> String {
    if replica == 0 { RUN.to_owned() } else { format!("{REPLICAS}/{replica}") }
}

fn file_stem(id: &PackageId) -> String {
    format!("{}.{}", id.label(), id.hash())
}

/// The package whose directory this is.
fn package_of(dir: &Path) -> Option<PackageId> {
    let (label, hash) = dir.file_name()?.to_str()?.rsplit_once('.')?;
    format!("{label}:{hash}").parse().ok()
}

/// A finished build on a peer's disk.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredBuild {
    /// Its package.
    pub id: PackageId,
    /// The time at which it finished.
    pub built_at: SystemTime,
}

/// Builds the packages of one peer and starts their contracts. The caller must not build, start or
/// remove one package twice at the same time.
pub struct Builder {
    data_dir: PathBuf,
    config: Config,
    cancelled: AtomicBool,
}

impl Builder {
    /// The builder of a peer with this process's environment. Removes what interrupted builds and
    /// removals left.
    ///
    /// # Errors
    /// Fails when the data directory has no absolute path.
    pub fn open(settings: &PeerSettings) -> Result<Self, BuildError> {
        Self::with_variables(settings, own_variables())
    }

    /// As [`open`](Self::open), with another environment.
    ///
    /// # Errors
    /// As [`open`](Self::open).
    pub fn with_variables(
        settings: &PeerSettings,
        variables: impl IntoIterator<Item = (String, String)>,
    ) -> Result<Self, BuildError> {
        let data_dir = absolute(&settings.data_dir)?;
        for dir in files::entries(&data_dir.join(BUILDS)) {
            tidy(&dir, &[WORK, UNPACKED, RUN, REPLICAS, REMOVED]);
        }
        let config = Config::new(settings, variables.into_iter().collect());
        Ok(Self { data_dir, config, cancelled: AtomicBool::new(false) })
    }

    /// Makes the sandbox that of a kernel with this version of Landlock, to test older kernels on a
    /// newer one.
    #[must_use]
    pub fn with_landlock_limit(mut self, version: u8) -> Self {
        self.config.landlock_limit = version;
        self
    }

    /// The values for templates in `connection.json`.
    #[must_use]
    pub fn template_values(&self) -> &str {
        self.config.variables.get(TEMPLATE_VARIABLE).map_or("", String::as_str)
    }

    /// Whether the peer only stores source and `k8s` packages, and leaves them to pods.
    #[must_use]
    pub fn only_stores(&self) -> bool {
        self.config.source.mode == SourceMode::Store
    }

    /// Whether an external builder could take a package.
    #[must_use]
    pub fn has_external_builders(&self) -> bool {
        self.config.externals.iter().any(|external| external.is_installed())
    }

    /// The finished build of a package, if the settings still allow its builder.
    ///
    /// # Errors
    /// Fails when its directory cannot be read.
    pub fn built(&self, id: &PackageId) -> Result<Option<Built>, BuildError> {
        let is_allowed = |built: &Built| match built.external_builder() {
            Some(name) => self.external(name).is_some(),
            None => {
                self.config.source.mode == SourceMode::Build
                    && built.has_modules(self.config.cache_of(id).as_deref())
            }
        };
        Ok(Built::open(&self.dir_of(id))?.filter(is_allowed))
    }

    /// Builds a package, unless it is built already. `None` means that it is valid and needs no
    /// build: its contract is a service, or someone else starts it.
    ///
    /// # Errors
    /// Fails for a package whose contract could never run here, and when its build fails.
    pub fn build(&self, package: &Package) -> Result<Option<Built>, BuildError> {
        if let Some(built) = self.built(package.id())? {
            return Ok(Some(built));
        }
        package.index_files()?;
        let dir = self.dir_of(package.id());
        let built = self.build_in(package, &dir);
        tidy(&dir, &[UNPACKED]);
        built
    }

    /// Starts the contract of a build that released no address.
    ///
    /// # Errors
    /// Fails when its runtime or the sandbox is missing.
    pub fn start(&self, built: &Built, registration: &Registration) -> Result<Process, BuildError> {
        self.start_replica(built, registration, 0)
    }

    /// Starts one of a contract's processes, which are numbered from 0. Each has its own temporary
    /// files, and all write to one log.
    ///
    /// # Errors
    /// As [`start`](Self::start).
    pub fn start_replica(
        &self,
        built: &Built,
        registration: &Registration,
        replica: usize,
    ) -> Result<Process, BuildError> {
        let id = &registration.package_id;
        let run = self.dir_of(id).join(run_dir(replica));
        files::remove_tree(&run)?;
        files::create_dir(&run)?;
        files::create_dir(&self.data_dir.join(LOGS))?;
        let echo = Echo::LogFile(log_file(&self.data_dir, id));

        let Some(language) = built.language() else {
            let name = built.external_builder().unwrap_or_default();
            let missing = || BuildError::Unusable(format!("the builder {name} is not configured"));
            let external = self.external(name).ok_or_else(missing)?;
            return Process::spawn(&external.run_command(built, &run, registration)?, None, echo);
        };
        let mut writable = vec![built.output(), run.clone()];
        // The contract can replace its link, so the link's target must not decide what it may use.
        let is_linked = built.linked_modules().is_some();
        writable
            .extend(self.config.cache_of(id).filter(|_| is_linked).map(|root| modules_dir(&root)));
        let Confinement { variables, sandbox } =
            self.config.confine(id, language, &[], writable)?;
        let mut command = built.command_in(&variables, &registration.peer_address, &run)?;
        command.envs(&variables);
        pass_registration(&mut command, registration, &run)?;
        Process::spawn(&command, sandbox.as_ref(), echo)
    }

    /// Removes the key and the temporary files of a process that has exited.
    pub fn clean_up(&self, id: &PackageId, replica: usize) {
        tidy(&self.dir_of(id), &[&run_dir(replica)]);
    }

    /// All finished builds, also those that the settings no longer allow.
    ///
    /// # Errors
    /// Fails when one cannot be read, so that the list is never partial.
    pub fn list(&self) -> Result<Vec<StoredBuild>, BuildError> {
        let root = self.data_dir.join(BUILDS);
        let entries = match fs::read_dir(&root) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            entries => entries.map_err(failed("list", &root))?,
        };
        let mut builds = Vec::new();
        for entry in entries {
            let dir = entry.map_err(failed("list", &root))?.path();
            let Some(id) = package_of(&dir) else { continue };
            let build = dir.join(BUILD);
            match fs::metadata(&build).and_then(|found| found.modified()) {
                Ok(built_at) => builds.push(StoredBuild { id, built_at }),
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => return Err(failed("read", &build)(error)),
            }
        }
        Ok(builds)
    }

    /// Removes the finished build of a package whose contract does not run, and its logs. A crash
    /// leaves the whole build or none.
    ///
    /// # Errors
    /// Fails when there is no such build, and when the disk fails.
    pub fn remove(&self, id: &PackageId) -> Result<(), BuildError> {
        // First, because only the build leads to another attempt.
        let log = log_file(&self.data_dir, id);
        files::remove_file(&log.with_extension(OLD_LOG_EXTENSION))?;
        files::remove_file(&log)?;

        let dir = self.dir_of(id);
        files::remove_tree(&dir.join(REMOVED))?;
        files::rename(&dir.join(BUILD), &dir.join(REMOVED))?;
        weft_files::durable::sync_directory(&dir).map_err(failed("sync", &dir))?;
        tidy(&dir, &[RUN, REPLICAS, REMOVED]);
        Ok(())
    }

    /// Ends all builds, also later ones.
    pub fn cancel(&self) {
        self.cancelled.store(true, Ordering::Relaxed);
    }

    fn build_in(&self, package: &Package, dir: &Path) -> Result<Option<Built>, BuildError> {
        if let Some(built) = self.build_externally(package, dir, &self.start_steps())? {
            return Ok(Some(built));
        }
        match (package.language(), self.config.source.mode) {
            (Some(_), SourceMode::Refuse) => Err(BuildError::Refused),
            (Some(_), SourceMode::Store) => package.visit_code(|_| Ok(())).map(|()| None),
            (Some(language), _) => self.build_source(package, language, dir).map(Some),
            (None, SourceMode::Store) if package.is_image() => Ok(package.image().map(|_| None)?),
            (None, _) if package.is_service() => {
                check_address(&package.reach_with(self.template_values())?).map(|()| None)
            }
            (None, _) => Err(BuildError::Kind(package.kind().chars().take(100).collect())),
        }
    }

    fn build_externally(
        &self,
        package: &Package,
        dir: &Path,
        steps: &Steps<'_>,
    ) -> Result<Option<Built>, BuildError> {
        let externals: Vec<_> = self.config.externals.iter().filter(|e| e.is_installed()).collect();
        if externals.is_empty() {
            return Ok(None);
        }
        files::remove_tree(&dir.join(UNPACKED))?;
        let unpacked = Unpacked::create(package, &dir.join(UNPACKED))?;
        for external in externals {
            if external.detect(&unpacked, steps)? {
                return Built::create(dir, |work| external.build(&unpacked, work, steps)).map(Some);
            }
        }
        Ok(None)
    }

    fn build_source(
        &self,
        package: &Package,
        language: Language,
        dir: &Path,
    ) -> Result<Built, BuildError> {
        let id = package.id();
        tracing::info!(package_id = %id, %language, "building a chaincode package");
        let Some(root) = self.config.cache_of(id) else {
            return self.compile(package, language, dir, None);
        };
        let cache = Cache::lock(&root, language, &self.cancelled)?;
        Built::by_way_of(&cache, id, dir, |shared| {
            self.compile(package, language, shared, Some(&cache))
        })
    }

    fn compile(
        &self,
        package: &Package,
        language: Language,
        dir: &Path,
        cache: Option<&Cache>,
    ) -> Result<Built, BuildError> {
        let id = package.id();
        Built::create(dir, |work| {
            let home = cache.map(|cache| cache.home.as_path());
            let workspace = &Workspace::create(package, work, home)?;
            let propagated = &self.config.source.propagate_environment;
            let Confinement { variables, sandbox } =
                self.config.confine(id, language, propagated, workspace.directories())?;
            let steps = &self.start_steps();
            let toolchain = Toolchain { language, variables: &variables };
            let sandbox = sandbox.as_ref();
            let registries = &self.config.registries_of(id)?;
            let job = Job { toolchain, workspace, sandbox, steps, registries, cache };
            toolchain::build(&job, package)
        })
    }

    /// Starts the clock of a build.
    fn start_steps(&self) -> Steps<'_> {
        Steps::new(self.config.timeout, &self.cancelled, Echo::Nowhere)
    }

    fn external(&self, name: &str) -> Option<&External> {
        self.config.externals.iter().find(|external| external.name() == name)
    }

    fn dir_of(&self, id: &PackageId) -> PathBuf {
        self.data_dir.join(BUILDS).join(file_stem(id))
    }
}

/// Removes directories from a package's, and that too if it is then empty.
fn tidy(dir: &Path, names: &[&str]) {
    for name in names {
        if let Err(error) = files::remove_tree(&dir.join(name)) {
            tracing::warn!(%error, "failed to remove a package's temporary files");
        }
    }
    let _ = fs::remove_dir(dir);
}
