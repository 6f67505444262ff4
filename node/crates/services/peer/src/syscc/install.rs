//! Packages: install, list, read (Fabric: core/chaincode/lifecycle/lifecycle.go, cache.go).

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use weft_blocking::blocking;
use weft_committer::Channels;
use weft_endorsing::lifecycle::Sources;
use weft_protos::lifecycle::query_installed_chaincode_result::{Chaincode, References};
use weft_protos::lifecycle::query_installed_chaincodes_result as list;
use weft_protos::lifecycle::{
    GetInstalledChaincodePackageArgs, GetInstalledChaincodePackageResult, InstallChaincodeArgs,
    InstallChaincodeResult, QueryInstalledChaincodeArgs, QueryInstalledChaincodeResult,
    QueryInstalledChaincodesResult,
};
use weft_runtime::package::{PackageError, PackageId, PackageStore, StoreError};
use weft_validation::lifecycle::definitions;

/// A function has failed. The messages reach clients, who know Fabric's.
#[derive(Debug, thiserror::Error)]
pub enum InstallError {
    /// The bytes are not a package.
    #[error("could not parse as a chaincode install package: {0}")]
    Package(#[source] PackageError),
    /// Nothing can run the contract: Fabric's peers build such packages, this one does not.
    #[error(
        "could not build chaincode: the package has the type '{kind}', and this peer builds no contracts. Run the contract as a service, and install a package of the type 'ccaas' whose connection.json has the service's address, or an empty one if the contract dials the peer"
    )]
    Kind {
        /// The package's type.
        kind: String,
    },
    /// The package is too large.
    #[error("the chaincode install package of {size} bytes is larger than the limit of {limit}")]
    PackageTooLarge {
        /// Its size in bytes.
        size: usize,
        /// The limit in bytes.
        limit: usize,
    },
    /// The package is installed already.
    #[error("chaincode already successfully installed (package ID '{0}')")]
    AlreadyInstalled(String),
    /// The package cannot be stored.
    #[error("could not save cc install package: {0}")]
    Save(#[source] StoreError),
    /// The package cannot be read.
    #[error("could not load cc install package: {0}")]
    Load(#[source] StoreError),
    /// The package is not installed.
    #[error("could not find chaincode with package id '{0}'")]
    NotInstalled(String),
    /// The peer is shutting down.
    #[error("the peer is shutting down")]
    ShuttingDown,
}

/// The functions of `_lifecycle` for the peer as a whole.
#[derive(Clone)]
pub struct Installed {
    sources: Arc<Sources>,
    packages: PackageStore,
    channels: Arc<Channels>,
    max_bytes: usize,
}

impl Installed {
    /// The packages in `packages`, listed in `sources`, which run chaincodes on `channels`. A package
    /// may have `max_bytes`.
    #[must_use]
    pub fn new(
        sources: Arc<Sources>,
        packages: PackageStore,
        channels: Arc<Channels>,
        max_bytes: usize,
    ) -> Self {
        Self { sources, packages, channels, max_bytes }
    }

    /// The installed packages.
    #[must_use]
    pub fn sources(&self) -> &Sources {
        &self.sources
    }

    /// Stores a package. It is on disk when this returns.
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
        let this = self.clone();
        let saved = tokio::task::spawn_blocking(move || this.save(&bytes));
        let id = saved.await.unwrap_or(Err(InstallError::ShuttingDown))?;
        tracing::info!(package_id = %id, "installed a chaincode package");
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
        let packages = self.packages.clone();
        let loaded = tokio::task::spawn_blocking(move || packages.load(&id)).await;
        let loaded: Result<Bytes, StoreError> = loaded.map_err(|_| InstallError::ShuttingDown)?;
        let chaincode_install_package = loaded.map_err(InstallError::Load)?;
        Ok(GetInstalledChaincodePackageResult { chaincode_install_package })
    }

    fn save(&self, bytes: &[u8]) -> Result<PackageId, InstallError> {
        let package = self.packages.parse(bytes).map_err(InstallError::Package)?;
        let id = package.id().clone();
        if self.packages.is_installed(&id) {
            // The file can have been copied there while the peer was running.
            self.sources.add(id.to_string());
            return Err(InstallError::AlreadyInstalled(id.to_string()));
        }
        if !package.is_service() {
            return Err(InstallError::Kind { kind: package.kind().to_owned() });
        }
        self.packages.save(bytes).map_err(InstallError::Save)?;
        self.sources.add(id.to_string());
        Ok(id)
    }

    /// The chaincodes that each package runs, by package and channel. Unreadable channels are left out.
    fn references(&self) -> BTreeMap<String, BTreeMap<String, Vec<Chaincode>>> {
        let mut all: BTreeMap<String, BTreeMap<String, Vec<Chaincode>>> = BTreeMap::new();
        for channel in self.channels.list() {
            let state = channel.ledger().state();
            let defined = definitions(&state).unwrap_or_else(|error| {
                tracing::warn!(channel = %channel.id(), %error, "cannot list definitions");
                Vec::new()
            });
            for definition in defined {
                let package = self.sources.package_of(channel.id(), &state, &definition);
                let Ok(package) = package else { continue };
                let version = definition.parameters.version;
                let chaincode = Chaincode { name: definition.name, version };
                let channels = all.entry(package).or_default();
                channels.entry(channel.id().to_string()).or_default().push(chaincode);
            }
        }
        all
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
