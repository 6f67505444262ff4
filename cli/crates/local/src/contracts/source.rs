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

use super::scaling::idle_peers;
use crate::directory::records::RecordFile;
use crate::directory::state::package_name;
use crate::error::LocalError;
use crate::files;
use crate::manifest::owners::has_other_owner;
use crate::network::{Deploy, LocalNetwork};
use crate::nodes::peer_contracts::{self, PeerContract, ProcessState};
use crate::nodes::{Node, node_ref};
use crate::process::held::says_port_is_taken;
use crate::project::packing;
use crate::wait::Patience;

/// Guards against a peer that hangs. The peer itself ends a build after `chaincode.installTimeout`.
const BUILD_LIMIT: Duration = Duration::from_secs(3600);
/// A build that takes longer is announced.
const QUIET_BUILD: Duration = Duration::from_secs(3);

/// A contract from source, at the peers of its channel.
pub(crate) struct SourceContract<'a> {
    local: &'a LocalNetwork,
    channel: &'a Channel,
    chaincode: &'a Chaincode,
}

impl<'a> SourceContract<'a> {
    pub(crate) fn new(
        local: &'a LocalNetwork,
        channel: &'a Channel,
        chaincode: &'a Chaincode,
    ) -> Self {
        Self { local, channel, chaincode }
    }

    /// The package that this run deploys for a contract whose `spec.source` is `source`.
    pub(crate) fn package(&self, source: &str) -> Result<PackageFile, LocalError> {
        if self.local.deploy == Deploy::Unchanged
            && let Some(package) = self.stored()?
        {
            return Ok(package);
        }
        let dir = self.local.manifest_folder.join(source);
        let package = packing::pack(self.chaincode, &dir, self.local.layout.root())?;
        self.check_same_code(&package)?;
        Ok(package)
    }

    /// The package of the manifest's version that waits for other owners, or else is deployed.
    pub(crate) fn stored(&self) -> Result<Option<PackageFile>, LocalError> {
        let contract = package_name(self.channel, self.chaincode, None);
        let file =
            RecordFile::of_chaincode(&self.local.layout, &self.channel.id, &self.chaincode.name)?;
        for (path, id) in [
            (self.next_path(), file.stored.next_packages.get(&contract)),
            (self.package_path(), self.local.state.packages.get(&contract)),
        ] {
            if let Some(id) = id.filter(|id| has_version(id, self.chaincode))
                && let Some(bytes) = files::read(&path)?
                && let Ok(package) = PackageFile::new(self.chaincode, bytes.into())
                && package.id == *id
            {
                return Ok(Some(package));
            }
        }
        Ok(None)
    }

    /// Refuses other code under a version that other owners run too: only the peers here would switch.
    /// Where the members' code differs already, a change is how it becomes the same.
    fn check_same_code(&self, package: &PackageFile) -> Result<(), LocalError> {
        let deployed =
            self.local.state.packages.get(&package_name(self.channel, self.chaincode, None));
        let is_changed =
            deployed.is_some_and(|id| *id != package.id && has_version(id, self.chaincode));
        if !is_changed || !has_other_owner(&self.local.layout, self.channel) {
            return Ok(());
        }
        let file =
            RecordFile::of_chaincode(&self.local.layout, &self.channel.id, &self.chaincode.name)?;
        if file.stored.code_differs {
            return Ok(());
        }
        let what = format!(
            "its source has changed, but the other members of channel {} run version {:?} as it \
             was, and their endorsements would not match: give it a new spec.version, which they \
             then deploy too",
            self.channel.id, self.chaincode.version
        );
        Err(LocalError::Chaincode { chaincode: self.chaincode.name.clone(), what })
    }

    /// Keeps a package whose definition may wait for other owners, while its source is edited on.
    pub(crate) fn store_next(&self, package: &PackageFile) -> Result<(), LocalError> {
        store(&self.next_path(), package)
    }

    /// Installs the package, and returns the peers that built it now.
    pub(crate) async fn build(&self, package: &PackageFile) -> Result<Vec<String>, LocalError> {
        self.trust(package)?;
        // Other commands may lack the variables that `weft up` had.
        if self.local.deploy != Deploy::Unchanged {
            packing::prepare_build(
                self.chaincode,
                &self.local.manifest_folder,
                &self.local.layout,
            )?;
        }
        let access = self.local.ledger_access();
        let peers: Vec<NodeRef> =
            self.local.channel_peers(self.channel).into_iter().map(node_ref).collect();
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
                self.local.note(&format!("the peers are building {}", self.chaincode.name));
                installing.await
            }
        };
        let mut built = Vec::new();
        for (peer, result) in peers.iter().zip(results) {
            match result {
                Ok(true) => built.push(peer.name.clone()),
                Ok(false) => {}
                Err(error) => return Err(self.build_error(peer, &error)),
            }
        }
        Ok(built)
    }

    /// Has the peers start an installed package beside the one that serves.
    pub(crate) async fn try_package(&self, package: &PackageFile) -> Result<(), LocalError> {
        let idle = idle_peers(self.local, self.channel, self.chaincode);
        let peers =
            self.local.channel_peers(self.channel).into_iter().filter(|peer| !idle.contains(peer));
        let trials = peers.map(|peer| self.try_at(peer, package, self.chaincode.startup_timeout));
        let tried = try_join_all(trials).await;
        tried.map(drop).map_err(|what| self.not_deployed(what))
    }

    async fn try_at(
        &self,
        peer: &Node,
        package: &PackageFile,
        limit: Duration,
    ) -> Result<(), String> {
        let id = package.id.parse::<PackageId>().map_err(|error| error.to_string())?;
        let log = weft_builder::log_file(&peer.data_dir(), &id);
        let access = self.local.ledger_access();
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

    /// Waits until the recorded package runs at every peer.
    pub(crate) async fn await_started(&self) -> Result<(), LocalError> {
        let contract = package_name(self.channel, self.chaincode, None);
        let processes =
            peer_contracts::all(&self.local.network, &self.local.nodes, &self.local.state);
        let mut patience = Patience::new(self.chaincode.startup_timeout);
        let failed = |what| LocalError::Chaincode { chaincode: self.chaincode.name.clone(), what };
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
        let path = self.local.layout.trusted_packages();
        let known = files::read_text(&path)?.unwrap_or_default();
        let mut ids: Vec<&str> = known.lines().collect();
        if !ids.contains(&package.id.as_str()) {
            ids.push(&package.id);
            files::write(&path, (ids.join("\n") + "\n").as_bytes())?;
        }
        Ok(())
    }

    fn build_error(&self, peer: &NodeRef, error: &ClientError) -> LocalError {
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
        self.not_deployed(what)
    }

    fn not_deployed(&self, mut what: String) -> LocalError {
        if self.local.state.contract_is_ready(&package_name(self.channel, self.chaincode, None)) {
            what.push_str("\nthe earlier version keeps running");
        }
        LocalError::Chaincode { chaincode: self.chaincode.name.clone(), what }
    }

    fn package_path(&self) -> PathBuf {
        self.local.layout.chaincode(&self.channel.id, &self.chaincode.name).join("package.tar.gz")
    }

    fn next_path(&self) -> PathBuf {
        self.local.layout.chaincode(&self.channel.id, &self.chaincode.name).join("next.tar.gz")
    }
}

/// Records the package that the channel's definition now runs.
pub(crate) fn record_source(
    local: &mut LocalNetwork,
    channel: &Channel,
    chaincode: &Chaincode,
    package: &PackageFile,
) -> Result<(), LocalError> {
    store(&SourceContract::new(local, channel, chaincode).package_path(), package)?;
    local.state.packages.insert(package_name(channel, chaincode, None), package.id.clone());
    local.state.save(&local.layout)?;
    // There usually is none, and one that stays is ignored.
    let _ = std::fs::remove_file(SourceContract::new(local, channel, chaincode).next_path());
    Ok(())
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
