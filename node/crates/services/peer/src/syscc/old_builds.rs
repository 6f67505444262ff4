//! Finds the builds that no channel needs, and has the runtime remove them.
//!
//! Nothing is removed while a channel is being opened, has failed or cannot be read: it may need
//! any build.

use std::sync::Arc;
use std::time::Duration;

use weft_base::report;
use weft_committer::Channels;
use weft_endorsing::lifecycle::{Sources, SourcesError};
use weft_ledger::state::KvState;
use weft_runtime::package::{PackageId, StoreError};
use weft_runtime::{Deployment, Runtime};
use weft_validation::lifecycle::{Definition, definitions};

/// Interval of the search. The runtime learns a chaincode's previous package from these searches.
const INTERVAL: Duration = Duration::from_secs(1);

/// Removes the builds of old packages.
#[derive(Clone)]
pub struct OldBuilds {
    channels: Arc<Channels>,
    sources: Arc<Sources>,
    runtime: Runtime,
}

/// The search for unneeded builds failed.
#[derive(Debug, thiserror::Error)]
enum SearchError {
    #[error("failed to read the chaincodes of a channel")]
    Channel(#[source] SourcesError),
    #[error("failed to read the peer's builds")]
    Builds(#[source] StoreError),
}

impl OldBuilds {
    /// For the builds of `runtime`, whose packages are in `sources` and run on `channels`.
    #[must_use]
    pub fn new(channels: Arc<Channels>, sources: Arc<Sources>, runtime: Runtime) -> Self {
        Self { channels, sources, runtime }
    }

    /// Runs until it is dropped.
    pub(super) async fn run(self) {
        loop {
            if self.runtime.has_built_packages() {
                self.remove_all().await;
            }
            tokio::time::sleep(INTERVAL).await;
        }
    }

    /// Removes the builds that are not needed now. Failures are logged.
    pub async fn remove_all(&self) {
        // A removal can take seconds, in which an approval may arrive.
        while self.remove_next().await {}
    }

    async fn remove_next(&self) -> bool {
        let searcher = self.clone();
        let unneeded = match tokio::task::spawn_blocking(move || searcher.unneeded()).await {
            Ok(Ok(unneeded)) => unneeded,
            Ok(Err(error)) => {
                let error = report(&error);
                weft_rpc::sampled!(warn, "builds", error, "failed to search for old builds");
                return false;
            }
            Err(_) => return false,
        };
        for id in &unneeded {
            match self.runtime.remove_build(id).await {
                Ok(true) => return true,
                Ok(false) => {}
                Err(error) => {
                    weft_rpc::sampled!(warn, "builds", %error, "failed to remove an old build");
                }
            }
        }
        false
    }

    /// Blocks.
    fn unneeded(&self) -> Result<Vec<PackageId>, SearchError> {
        // In this order, so that a channel which opens or fails meanwhile is not missed.
        let open = self.channels.list();
        let joined = self.channels.names();
        let are_all_open =
            joined.iter().all(|name| open.iter().any(|channel| channel.id() == name));
        if !are_all_open || !self.channels.failures().is_empty() {
            return Ok(Vec::new());
        }

        let mut deployments = Vec::new();
        let mut lifecycles: Vec<(KvState, Vec<Definition>)> = Vec::new();
        for channel in &open {
            let state = channel.ledger().state();
            let defined = definitions(&state).map_err(SourcesError::Definition);
            let defined = defined.map_err(SearchError::Channel)?;
            for definition in &defined {
                let package = match self.sources.package_of(channel.id(), &state, definition) {
                    Ok(package) => package,
                    Err(SourcesError::NotApproved { .. } | SourcesError::NotInstalled(_)) => {
                        continue;
                    }
                    Err(error) => return Err(SearchError::Channel(error)),
                };
                let Ok(package) = package.parse::<PackageId>() else { continue };
                deployments.push(Deployment {
                    channel: channel.id().to_string(),
                    chaincode: definition.name.clone(),
                    sequence: definition.sequence,
                    package,
                });
            }
            lifecycles.push((state, defined));
        }

        let mut unneeded = self.runtime.old_builds(&deployments).map_err(SearchError::Builds)?;
        for (state, defined) in &lifecycles {
            let remaining = self.sources.without_approved(state, defined, unneeded);
            unneeded = remaining.map_err(SearchError::Channel)?;
        }
        Ok(unneeded)
    }
}
