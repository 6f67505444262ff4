//! Packages: install, list, read (Fabric: core/chaincode/lifecycle/lifecycle.go, cache.go).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use tokio_util::sync::CancellationToken;
use weft_blocking::blocking;
use weft_committer::{Channel, Channels};
use weft_endorsing::lifecycle::{Sources, SourcesError};
use weft_protos::cause::Cause;
use weft_protos::lifecycle::query_installed_chaincode_result::{Chaincode, References};
use weft_protos::lifecycle::query_installed_chaincodes_result as list;
use weft_protos::lifecycle::{
    GetInstalledChaincodePackageArgs, GetInstalledChaincodePackageResult, InstallChaincodeArgs,
    InstallChaincodeResult, QueryInstalledChaincodeArgs, QueryInstalledChaincodeResult,
    QueryInstalledChaincodesResult,
};
use weft_protos::packages::{
    Definition, QueryStoredPackagesResult, StoredPackage, TryPackageArgs, TryPackageResult,
};
use weft_runtime::package::{PackageId, StoreError};
use weft_runtime::{LaunchError, Runtime};
use weft_validation::lifecycle::definitions;

use super::old_builds::OldBuilds;

/// Interval at which the peer checks which packages its definitions use.
const USAGE_INTERVAL: Duration = Duration::from_millis(500);
/// Longest wait of one call for a trial start. A slow contract would outlast the caller's deadline.
const TRIAL_WAIT: Duration = Duration::from_secs(1);

/// The chaincodes that each package runs, by package and channel.
type Usage = BTreeMap<String, BTreeMap<String, Vec<Chaincode>>>;

/// A function has failed. The messages reach clients, who know Fabric's.
#[derive(Debug, thiserror::Error)]
pub enum InstallError {
    /// The package was not built or stored.
    #[error(transparent)]
    Install(weft_runtime::InstallError),
    /// The package is too large.
    #[error("the chaincode install package of {size} bytes is larger than the limit of {limit}")]
    PackageTooLarge {
        /// Its size in bytes.
        size: usize,
        /// The limit in bytes.
        limit: usize,
    },
    /// The package cannot be read.
    #[error("could not load cc install package: {0}")]
    Load(#[source] StoreError),
    /// The package is not installed.
    #[error("could not find chaincode with package id '{0}'")]
    NotInstalled(String),
    /// A channel or a package cannot be read.
    #[error("could not list the packages: {0} cannot be read")]
    Unlisted(String),
    /// The peer is shutting down.
    #[error("the peer is shutting down")]
    ShuttingDown,
}

impl InstallError {
    pub(super) fn cause(&self) -> Cause {
        match self {
            Self::Install(weft_runtime::InstallError::AlreadyInstalled(_)) => {
                Cause::AlreadyInstalled
            }
            Self::Unlisted(_) | Self::ShuttingDown => Cause::Unavailable,
            _ => Cause::Contract,
        }
    }
}

/// The functions of `_lifecycle` for the peer as a whole.
#[derive(Clone)]
pub struct Installed {
    sources: Arc<Sources>,
    runtime: Runtime,
    channels: Arc<Channels>,
    max_bytes: usize,
}

impl Installed {
    /// The packages of `runtime`, listed in `sources`, which run chaincodes on `channels`. A package
    /// may have `max_bytes`.
    #[must_use]
    pub fn new(
        sources: Arc<Sources>,
        runtime: Runtime,
        channels: Arc<Channels>,
        max_bytes: usize,
    ) -> Self {
        Self { sources, runtime, channels, max_bytes }
    }

    /// The installed packages.
    #[must_use]
    pub fn sources(&self) -> &Sources {
        &self.sources
    }

    /// Gives a channel's ledger the indexes of the package that runs a chaincode. It blocks.
    pub(super) fn prepare_indexes(&self, channel: &Channel, chaincode: &str) {
        crate::indexer::prepare(&self.runtime, &self.sources, channel, chaincode);
    }

    /// Builds and stores a package. It is on disk when this returns.
    ///
    /// # Errors
    /// [`InstallError`], also when the package is installed already.
    pub async fn install(
        &self,
        args: InstallChaincodeArgs,
    ) -> Result<InstallChaincodeResult, InstallError> {
        let bytes = args.chaincode_install_package;
        let (size, limit) = (bytes.len(), self.max_bytes);
        if size > limit {
            return Err(InstallError::PackageTooLarge { size, limit });
        }
        // In a task of its own, as a build can outlast its caller's deadline.
        let installing = tokio::spawn(self.clone().complete(bytes));
        let id = installing.await.unwrap_or(Err(InstallError::ShuttingDown))?;
        Ok(InstallChaincodeResult {
            package_id: id.to_string(),
            label: id.label().as_str().to_owned(),
        })
    }

    /// One package and the chaincodes that it runs.
    ///
    /// # Errors
    /// [`InstallError::NotInstalled`].
    pub async fn query(
        &self,
        args: QueryInstalledChaincodeArgs,
    ) -> Result<QueryInstalledChaincodeResult, InstallError> {
        let package_id = args.package_id;
        if !self.sources.installed().contains(&package_id) {
            return Err(InstallError::NotInstalled(package_id));
        }
        let mut references = blocking(|| self.references()).await;
        let references = references.remove(&package_id).unwrap_or_default();
        let references = references
            .into_iter()
            .map(|(channel, chaincodes)| (channel, References { chaincodes }))
            .collect();
        let label = label(&package_id);
        Ok(QueryInstalledChaincodeResult { package_id, label, references })
    }

    /// All packages and the chaincodes that they run.
    pub async fn query_all(&self) -> QueryInstalledChaincodesResult {
        let mut references = blocking(|| self.references()).await;
        let packages = self.sources.installed().into_iter().map(|package_id| {
            let used = references.remove(&package_id).unwrap_or_default();
            let references = used
                .into_iter()
                .map(|(channel, chaincodes)| (channel, in_list(chaincodes)))
                .collect();
            list::InstalledChaincode { label: label(&package_id), package_id, references }
        });
        QueryInstalledChaincodesResult { installed_chaincodes: packages.collect() }
    }

    /// All packages with what the operator needs to run them in pods. Weft's own function.
    ///
    /// # Errors
    /// [`InstallError::Unlisted`], because the operator removes the pods that a list does not need.
    pub async fn query_stored(&self) -> Result<QueryStoredPackagesResult, InstallError> {
        let packages = blocking(|| self.stored_packages()).await?;
        Ok(QueryStoredPackagesResult { packages })
    }

    /// Starts the contract of a package before any definition uses it. Weft's own function.
    ///
    /// # Errors
    /// [`InstallError::NotInstalled`].
    pub async fn try_package(
        &self,
        args: TryPackageArgs,
    ) -> Result<TryPackageResult, InstallError> {
        let package_id = args.package_id;
        if !self.sources.installed().contains(&package_id) {
            return Err(InstallError::NotInstalled(package_id));
        }
        let starting = TryPackageResult::default();
        Ok(match tokio::time::timeout(TRIAL_WAIT, self.runtime.connect(&package_id)).await {
            Ok(Ok(())) => TryPackageResult { registered: true, ..starting },
            Ok(Err(error)) if !matches!(*error, LaunchError::Starting(_)) => {
                TryPackageResult { failure: error.to_string(), ..starting }
            }
            _ => TryPackageResult { building: self.runtime.is_building(&package_id), ..starting },
        })
    }

    /// The bytes of a package.
    ///
    /// # Errors
    /// [`InstallError::Load`].
    pub async fn package(
        &self,
        args: GetInstalledChaincodePackageArgs,
    ) -> Result<GetInstalledChaincodePackageResult, InstallError> {
        let id: PackageId = args
            .package_id
            .parse()
            .map_err(|_| InstallError::NotInstalled(args.package_id.clone()))?;
        let packages = self.runtime.packages().clone();
        let loaded = tokio::task::spawn_blocking(move || packages.load(&id)).await;
        let loaded: Result<Bytes, StoreError> = loaded.map_err(|_| InstallError::ShuttingDown)?;
        let chaincode_install_package = loaded.map_err(InstallError::Load)?;
        Ok(GetInstalledChaincodePackageResult { chaincode_install_package })
    }

    /// Runs the contracts of the built packages that definitions use, reconnects those that have hung,
    /// and removes old builds, until `stop`.
    pub async fn run_used_packages(self, stop: CancellationToken) {
        let old_builds = OldBuilds::new(
            Arc::clone(&self.channels),
            Arc::clone(&self.sources),
            self.runtime.clone(),
        );
        let follow = async {
            loop {
                self.runtime.follow_replicas().await;
                if self.runtime.has_built_packages() || !self.runtime.outages().lost().is_empty() {
                    let references = blocking(|| self.references()).await;
                    let used = references.into_keys().collect();
                    self.runtime.run_only(&used);
                    self.runtime.reconnect(&used);
                }
                tokio::time::sleep(USAGE_INTERVAL).await;
            }
        };
        tokio::select! {
            () = stop.cancelled() => {}
            () = follow => {}
            () = old_builds.run() => {}
        }
    }

    async fn complete(self, bytes: Bytes) -> Result<PackageId, InstallError> {
        let installed = self.runtime.install(bytes).await;
        // A file can also have been copied there while the peer was running.
        if let Ok(id) | Err(weft_runtime::InstallError::AlreadyInstalled(id)) = &installed {
            self.sources.add(id.to_string());
        }
        let id = installed.map_err(InstallError::Install)?;
        tracing::info!(package_id = %id, "installed a chaincode package");
        Ok(id)
    }

    /// The chaincodes that each package runs, by package and channel. Unreadable channels are left out.
    fn references(&self) -> Usage {
        self.read_references().0
    }

    /// As [`references`](Self::references), with a channel that could not be read, if there is one.
    fn read_references(&self) -> (Usage, Option<String>) {
        let mut all = Usage::new();
        let open = self.channels.list();
        let mut closed = self.channels.names();
        closed.retain(|name| open.iter().all(|channel| channel.id() != name));
        let mut unread = closed.first().map(ToString::to_string);
        for channel in open {
            let state = channel.ledger().state();
            let defined = definitions(&state).unwrap_or_else(|error| {
                tracing::warn!(channel = %channel.id(), %error, "cannot list definitions");
                unread = Some(channel.id().to_string());
                Vec::new()
            });
            for definition in defined {
                let package = self.sources.package_of(channel.id(), &state, &definition);
                if matches!(package, Err(SourcesError::Approval(_))) {
                    unread = Some(channel.id().to_string());
                }
                let Ok(package) = package else { continue };
                let version = definition.parameters.version;
                let chaincode = Chaincode { name: definition.name, version };
                let channels = all.entry(package).or_default();
                channels.entry(channel.id().to_string()).or_default().push(chaincode);
            }
        }
        (all, unread)
    }

    fn stored_packages(&self) -> Result<Vec<StoredPackage>, InstallError> {
        let (mut references, unread) = self.read_references();
        if let Some(channel) = unread {
            return Err(InstallError::Unlisted(format!("the channel {channel}")));
        }
        let mut packages = Vec::new();
        for package_id in self.sources.installed() {
            let Ok(id) = package_id.parse::<PackageId>() else { continue };
            let described = self.runtime.stored_package(&id).inspect_err(|error| {
                weft_rpc::sampled!(warn, "package", package_id, %error, "failed to read a package");
            });
            let described = match described {
                Ok(described) => described,
                // No pod can run a malformed package, or fetch one whose file was removed.
                Err(StoreError::Package(_) | StoreError::NotFound(_)) => continue,
                Err(_) => return Err(InstallError::Unlisted(format!("the package {package_id}"))),
            };
            let used = references.remove(&package_id).unwrap_or_default();
            let definitions = used.into_iter().flat_map(|(channel, chaincodes)| {
                let named = chaincodes.into_iter();
                named.map(move |one| Definition { channel: channel.clone(), name: one.name })
            });
            packages.push(StoredPackage { definitions: definitions.collect(), ..described });
        }
        Ok(packages)
    }
}

fn label(package_id: &str) -> String {
    package_id.split_once(':').map_or(package_id, |(label, _)| label).to_owned()
}

fn in_list(chaincodes: Vec<Chaincode>) -> list::References {
    let chaincodes = chaincodes.into_iter();
    let chaincodes = chaincodes.map(|c| list::Chaincode { name: c.name, version: c.version });
    list::References { chaincodes: chaincodes.collect() }
}
