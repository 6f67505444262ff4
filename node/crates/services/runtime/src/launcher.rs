//! What a runtime keeps about the packages that it builds and the processes that it starts.

use std::collections::{HashMap, HashSet};
use std::path::PathBuf;
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{OnceCell, OwnedMutexGuard, Semaphore, watch};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use weft_builder::{BuildError, Builder};
use weft_crypto::CertificateAuthority;
use weft_rpc::listen::PeerCertificates;
use weft_rpc::server::GrpcOptions;
use weft_rpc::tls::RootSet;
use weft_settings::PeerSettings;

use crate::connection::Connection;
use crate::package::PackageId;
use crate::replica::Replica;

/// Builds that run at the same time; one can use all cores and gigabytes of memory.
const MAX_BUILDS: usize = 2;
/// Below the data directory: the packages that each chaincode has run.
const HISTORY_FILE: &str = "build-history";

/// The part of a runtime that builds packages and starts their contracts.
pub struct Launcher {
    pub(crate) builder: Builder,
    pub(crate) history_file: PathBuf,
    pub(crate) replicas_file: PathBuf,
    pub(crate) msp_id: String,
    pub(crate) timeout: Duration,
    pub(crate) grpc: GrpcOptions,
    pub(crate) public_port: Option<PublicPort>,
    /// Opened for the first contract.
    pub(crate) private_port: OnceCell<PrivatePort>,
    pub(crate) build_permits: Semaphore,
    /// The installed packages that were built at their install.
    pub(crate) built: Mutex<HashSet<PackageId>>,
    pub(crate) supervised: Mutex<HashMap<PackageId, Supervised>>,
    installing: Mutex<HashMap<PackageId, Weak<tokio::sync::Mutex<()>>>>,
}

/// `chaincode.listen`, for contracts that an external builder runs on another machine.
pub(crate) struct PublicPort {
    pub(crate) address: String,
    pub(crate) root_files: Vec<PathBuf>,
    pub(crate) client_roots: RootSet,
}

/// The loopback port for the contracts that the peer starts, and the CA of both its ends.
pub(crate) struct PrivatePort {
    pub(crate) address: String,
    pub(crate) ca: CertificateAuthority,
}

/// The task that keeps one contract running.
pub(crate) struct Supervised {
    pub(crate) status: watch::Receiver<Status>,
    pub(crate) stop: CancellationToken,
    /// By their numbers; never empty.
    pub(crate) replicas: Vec<Arc<Replica>>,
    pub(crate) last_used: Instant,
}

/// What a call that needs the contract can expect.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Status {
    /// The contract is being built, is starting, or runs.
    Active,
    /// It failed before it registered, and waits for its next start.
    Failed(String),
    /// The peer does not start it: it is a service, or the settings have changed since its install.
    Elsewhere,
}

impl Launcher {
    /// The launcher of a peer. `client_roots` are the CAs that `chaincode.listen` trusts.
    ///
    /// # Errors
    /// As [`Builder::open`].
    pub fn open(settings: &PeerSettings, client_roots: &RootSet) -> Result<Self, BuildError> {
        let chaincode = &settings.chaincode;
        let has_public_port =
            !chaincode.listen.is_empty() && !chaincode.external_address.is_empty();
        Ok(Self {
            builder: Builder::open(settings)?,
            history_file: settings.data_dir.join(HISTORY_FILE),
            replicas_file: weft_builder::replicas_file(&settings.data_dir),
            msp_id: settings.msp.id.clone(),
            timeout: chaincode.launch_timeout,
            grpc: GrpcOptions::from(&settings.limits),
            public_port: has_public_port.then(|| PublicPort {
                address: chaincode.external_address.clone(),
                root_files: settings.tls.root_cas.clone(),
                client_roots: client_roots.clone(),
            }),
            private_port: OnceCell::new(),
            build_permits: Semaphore::new(MAX_BUILDS),
            built: Mutex::default(),
            supervised: Mutex::default(),
            installing: Mutex::default(),
        })
    }

    pub(crate) fn is_built(&self, id: &PackageId) -> bool {
        self.built.lock().contains(id)
    }

    /// The processes of a package that is supervised.
    pub(crate) fn replicas(&self, id: &str) -> Vec<Arc<Replica>> {
        let Ok(id) = id.parse::<PackageId>() else { return Vec::new() };
        self.supervised.lock().get(&id).map(|one| one.replicas.clone()).unwrap_or_default()
    }

    /// Whether a new stream is that of a process which the peer has started. If so, it is recorded.
    pub(crate) fn has_started(
        &self,
        connection: &Arc<Connection>,
        shown: &PeerCertificates,
    ) -> bool {
        let Some(certificate) = shown.leaf() else { return false };
        self.replicas(connection.id()).iter().any(|one| one.takes(connection, certificate))
    }

    /// Any other stream stands for the first process: a user has started the contract, or in
    /// development mode an external builder has left out the certificate.
    pub(crate) fn on_other_registered(&self, connection: &Arc<Connection>) {
        if let Some(first) = self.replicas(connection.id()).first() {
            first.adopt(connection);
        }
    }

    /// Waits for other installs of the package, and for the repetition or removal of its build.
    pub(crate) async fn lock_install(&self, id: &PackageId) -> OwnedMutexGuard<()> {
        self.install_lock(id).lock_owned().await
    }

    /// As [`lock_install`](Self::lock_install); `None` instead of a wait.
    pub(crate) fn try_lock_install(&self, id: &PackageId) -> Option<OwnedMutexGuard<()>> {
        self.install_lock(id).try_lock_owned().ok()
    }

    /// Whether a task has the package's lock or waits for it.
    pub(crate) fn is_locked(&self, id: &PackageId) -> bool {
        self.installing.lock().get(id).is_some_and(|lock| lock.strong_count() > 0)
    }

    fn install_lock(&self, id: &PackageId) -> Arc<tokio::sync::Mutex<()>> {
        let mut installing = self.installing.lock();
        installing.retain(|_, lock| lock.strong_count() > 0);
        let lock = installing.get(id).and_then(Weak::upgrade).unwrap_or_default();
        installing.insert(id.clone(), Arc::downgrade(&lock));
        lock
    }
}
