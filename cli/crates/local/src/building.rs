//! Contracts from source: packed here, and built and run by the peers.
//!
//! Every peer builds a package before any organization approves it, and starts it too if it replaces
//! another. A failure therefore changes nothing on the channel, and the running version keeps serving.
//! The peers share one build. An edit under `--watch` starts at the first peer only, and at each other
//! peer with its first call there.

use std::path::{Path, PathBuf};
use std::pin::pin;
use std::time::Duration;

use futures::future::try_join_all;
use tokio::time::timeout;
use weft_client::ClientError;
use weft_client::inspect::printable;
use weft_converge::NodeRef;
use weft_converge::chaincode::install;
use weft_converge::packages::try_start;
use weft_model::text::report;
use weft_model::{Chaincode, Channel};
use weft_package::PackageId;
use weft_plan::chaincode::{PackageFile, label};

use super::error::LocalError;
use super::files;
use super::held::says_port_is_taken;
use super::nodes::{Node, node_ref};
use super::owners::has_other_owner;
use super::packing;
use super::peer_contracts::{self, PeerContract, ProcessState};
use super::records::RecordFile;
use super::runner::{Deploy, Runner};
use super::state::package_name;
use super::wait::Patience;

/// Guards against a peer that hangs. The peer itself ends a build after `chaincode.installTimeout`.
const BUILD_LIMIT: Duration = Duration::from_secs(3600);
/// A build that takes longer is announced.
const QUIET_BUILD: Duration = Duration::from_secs(3);

impl Runner {
    /// The package that this run deploys for a contract whose `spec.source` is `source`.
    pub(super) fn source_package(
        &self,
        channel: &Channel,
        chaincode: &Chaincode,
        source: &str,
    ) -> Result<PackageFile, LocalError> {
        if self.deploy == Deploy::Unchanged
            && let Some(package) = self.stored_source(channel, chaincode)?
        {
            return Ok(package);
        }
        let dir = self.manifest_folder.join(source);
        let package = packing::pack(chaincode, &dir, self.layout.root())?;
        self.check_same_code(channel, chaincode, &package)?;
        Ok(package)
    }

    /// The package of the manifest's version that waits for other owners, or else is deployed.
    pub(super) fn stored_source(
        &self,
        channel: &Channel,
        chaincode: &Chaincode,
    ) -> Result<Option<PackageFile>, LocalError> {
        let contract = package_name(channel, chaincode, None);
        let file = RecordFile::of_chaincode(&self.layout, &channel.id, &chaincode.name)?;
        for (path, id) in [
            (self.next_path(channel, chaincode), file.stored.next_packages.get(&contract)),
            (self.package_path(channel, chaincode), self.state.packages.get(&contract)),
        ] {
            if let Some(id) = id.filter(|id| has_version(id, chaincode))
                && let Some(bytes) = files::read(&path)?
                && let Ok(package) = PackageFile::new(chaincode, bytes.into())
                && package.id == *id
            {
                return Ok(Some(package));
            }
        }
        Ok(None)
    }

    /// Refuses other code under a version that other owners run too: only the peers here would switch.
    /// Where the members' code differs already, a change is how it becomes the same.
    fn check_same_code(
        &self,
        channel: &Channel,
        chaincode: &Chaincode,
        package: &PackageFile,
    ) -> Result<(), LocalError> {
        let deployed = self.state.packages.get(&package_name(channel, chaincode, None));
        let is_changed = deployed.is_some_and(|id| *id != package.id && has_version(id, chaincode));
        if !is_changed || !has_other_owner(&self.layout, channel) {
            return Ok(());
        }
        let file = RecordFile::of_chaincode(&self.layout, &channel.id, &chaincode.name)?;
        if file.stored.code_differs {
            return Ok(());
        }
        let what = format!(
            "its source has changed, but the other members of channel {} run version {:?} as it \
             was, and their endorsements would not match: give it a new spec.version, which they \
             then deploy too",
            channel.id, chaincode.version
        );
        Err(LocalError::Chaincode { chaincode: chaincode.name.clone(), what })
    }

    /// Keeps a package whose definition may wait for other owners, while its source is edited on.
    pub(super) fn store_next_source(
        &self,
        channel: &Channel,
        chaincode: &Chaincode,
        package: &PackageFile,
    ) -> Result<(), LocalError> {
        store(&self.next_path(channel, chaincode), package)
    }

    /// Installs the package, and returns the peers that built it now.
    pub(super) async fn build(
        &self,
        channel: &Channel,
        chaincode: &Chaincode,
        package: &PackageFile,
    ) -> Result<Vec<String>, LocalError> {
        self.trust(package)?;
        // Other commands may lack the variables that `weft up` had.
        if self.deploy != Deploy::Unchanged {
            packing::prepare_build(chaincode, &self.manifest_folder, &self.layout)?;
        }
        let access = self.ledger_access();
        let peers: Vec<NodeRef> = self.channel_peers(channel).into_iter().map(node_ref).collect();
        // The others take the first peer's build, but each would repeat one that fails.
        let (first, others) = peers.split_at(peers.len().min(1));
        let mut installing = pin!(async {
            let mut results = install(&access, first, package, BUILD_LIMIT).await;
            if results.iter().all(Result::is_ok) {
                results.extend(install(&access, others, package, BUILD_LIMIT).await);
            }
            results
        });
        let results = match timeout(QUIET_BUILD, &mut installing).await {
            Ok(results) => results,
            Err(_) => {
                self.note(&format!("the peers are building {}", chaincode.name));
                installing.await
            }
        };
        let mut built = Vec::new();
        for (peer, result) in peers.iter().zip(results) {
            match result {
                Ok(true) => built.push(peer.name.clone()),
                Ok(false) => {}
                Err(error) => return Err(self.build_error(channel, chaincode, peer, &error)),
            }
        }
        Ok(built)
    }

    /// Has the peers start an installed package beside the one that serves.
    pub(super) async fn try_package(
        &self,
        channel: &Channel,
        chaincode: &Chaincode,
        package: &PackageFile,
    ) -> Result<(), LocalError> {
        let idle = self.idle_peers(channel, chaincode);
        let peers = self.channel_peers(channel).into_iter().filter(|peer| !idle.contains(peer));
        let trials = peers.map(|peer| self.try_at(peer, package, chaincode.startup_timeout));
        let tried = try_join_all(trials).await;
        tried.map(drop).map_err(|what| self.not_deployed(channel, chaincode, what))
    }

    async fn try_at(
        &self,
        peer: &Node,
        package: &PackageFile,
        limit: Duration,
    ) -> Result<(), String> {
        let id = package.id.parse::<PackageId>().map_err(|error| error.to_string())?;
        let log = weft_builder::log_file(&peer.data_dir(), &id);
        let access = self.ledger_access();
        let mut patience = Patience::new(limit);
        loop {
            let trial = try_start(&access, &package.id, &node_ref(peer)).await;
            let trial = trial.map_err(|error| report(&error))?;
            // The time to start begins after the build, which has the peer's own limit.
            if trial.building {
                patience.renew();
            }
            // A contract with a fixed port, such as a debugger's, cannot run twice.
            let state = if trial.registered || says_port_is_taken(&trial.failure) {
                ProcessState::Running
            } else if trial.failure.is_empty() {
                ProcessState::Absent
            } else {
                ProcessState::Failed(printable(&trial.failure))
            };
            if has_started(state, &peer.name, &log, &mut patience).await? {
                return Ok(());
            }
        }
    }

    /// Records the package that the channel's definition now runs.
    pub(super) fn record_source(
        &mut self,
        channel: &Channel,
        chaincode: &Chaincode,
        package: &PackageFile,
    ) -> Result<(), LocalError> {
        store(&self.package_path(channel, chaincode), package)?;
        self.state.packages.insert(package_name(channel, chaincode, None), package.id.clone());
        self.state.save(&self.layout)?;
        // There usually is none, and one that stays is ignored.
        let _ = std::fs::remove_file(self.next_path(channel, chaincode));
        Ok(())
    }

    /// Waits until the recorded package runs at every peer.
    pub(super) async fn await_started(
        &self,
        channel: &Channel,
        chaincode: &Chaincode,
    ) -> Result<(), LocalError> {
        let contract = package_name(channel, chaincode, None);
        let processes = peer_contracts::all(&self.network, &self.nodes, &self.state);
        let mut patience = Patience::new(chaincode.startup_timeout);
        let failed = |what| LocalError::Chaincode { chaincode: chaincode.name.clone(), what };
        for process in processes.iter().filter(|process| process.contract == contract) {
            let PeerContract { peer, log, .. } = process;
            loop {
                let state = match process.state().await {
                    // The peer stops the earlier version, which has the port, in a few seconds.
                    ProcessState::Failed(line) if says_port_is_taken(&line) => {
                        if patience.lasts().await {
                            continue;
                        }
                        ProcessState::Failed(line)
                    }
                    state => state,
                };
                if has_started(state, peer, log, &mut patience).await.map_err(failed)? {
                    break;
                }
            }
        }
        Ok(())
    }

    /// Lets the peers run the package where the machine has no sandbox, and use the shared cache.
    /// Earlier packages stay in the list: one of them may still serve.
    fn trust(&self, package: &PackageFile) -> Result<(), LocalError> {
        let path = self.layout.trusted_packages();
        let known = files::read_text(&path)?.unwrap_or_default();
        let mut ids: Vec<&str> = known.lines().collect();
        if !ids.contains(&package.id.as_str()) {
            ids.push(&package.id);
            files::write(&path, (ids.join("\n") + "\n").as_bytes())?;
        }
        Ok(())
    }

    fn build_error(
        &self,
        channel: &Channel,
        chaincode: &Chaincode,
        peer: &NodeRef,
        error: &ClientError,
    ) -> LocalError {
        let message = match error {
            ClientError::Proposal { message, .. } => {
                // The peer's own preamble hides the compiler's message.
                let reason = message.split_once("could not build chaincode: ");
                reason.map_or(message.as_str(), |(_, reason)| reason).to_owned()
            }
            other => report(other),
        };
        let lines = message.lines().map(|line| printable(&line.replace('\t', "    ")));
        let what = format!("at {}: {}", peer.name, lines.collect::<Vec<_>>().join("\n"));
        self.not_deployed(channel, chaincode, what)
    }

    fn not_deployed(
        &self,
        channel: &Channel,
        chaincode: &Chaincode,
        mut what: String,
    ) -> LocalError {
        if self.state.contract_is_ready(&package_name(channel, chaincode, None)) {
            what.push_str("\nthe earlier version keeps running");
        }
        LocalError::Chaincode { chaincode: chaincode.name.clone(), what }
    }

    fn package_path(&self, channel: &Channel, chaincode: &Chaincode) -> PathBuf {
        self.layout.chaincode(&channel.id, &chaincode.name).join("package.tar.gz")
    }

    fn next_path(&self, channel: &Channel, chaincode: &Chaincode) -> PathBuf {
        self.layout.chaincode(&channel.id, &chaincode.name).join("next.tar.gz")
    }
}

fn store(path: &Path, package: &PackageFile) -> Result<(), LocalError> {
    if files::read(path)?.as_deref() != Some(&package.bytes[..]) {
        files::write(path, &package.bytes)?;
    }
    Ok(())
}

/// Whether the package with this id was made for the chaincode's present version.
fn has_version(package_id: &str, chaincode: &Chaincode) -> bool {
    let Ok(wanted) = label(&chaincode.name, &chaincode.version) else { return false };
    package_id.rsplit_once(':').is_some_and(|(found, _)| found == wanted.as_str())
}

/// Whether a peer's process runs. It pauses before a `false`, and fails if waiting is of no use.
async fn has_started(
    state: ProcessState,
    peer: &str,
    log: &Path,
    patience: &mut Patience,
) -> Result<bool, String> {
    let what = match state {
        ProcessState::Running | ProcessState::OnDemand => return Ok(true),
        ProcessState::Failed(line) => format!("it fails to start at {peer}: {line}"),
        ProcessState::Absent if patience.lasts().await => return Ok(false),
        ProcessState::Absent => {
            let seconds = patience.limit().as_secs();
            format!("it does not run at {peer} after {seconds} s (spec.startupTimeout)")
        }
    };
    Err(format!("{what}\nits output is in {}", log.display()))
}
