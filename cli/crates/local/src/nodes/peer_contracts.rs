//! The processes that peers run for contracts from source: their logs, and whether they run.

use std::path::PathBuf;
use std::time::Duration;

use weft_builder::{Replicas, read_replicas, replicas_file};
use weft_client::Operations;
use weft_converge::port;
use weft_model::{Network, NodeKind, Program};
use weft_package::PackageId;

use super::Node;
use crate::directory::state::{State, package_name};
use crate::process::logs;

/// Time for a peer to send its report.
const REPORT_TIMEOUT: Duration = Duration::from_secs(5);

/// A contract's process at one peer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerContract {
    /// `CHANNEL.NAME`.
    pub contract: String,
    /// Name of the peer.
    pub peer: String,
    /// The file with the process's output.
    pub log: PathBuf,
    package_id: String,
    operations: String,
    replicas_file: PathBuf,
}

/// What a peer reports about a contract's process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ProcessState {
    /// It is connected to the peer.
    Running,
    /// The peer starts it with its first call.
    OnDemand,
    /// It has failed to start, with this line of its output. The peer keeps trying.
    Failed(String),
    /// It is not connected: it starts, or the peer does not answer.
    Absent,
}

/// The processes of all contracts from source that were deployed.
pub fn all(network: &Network, nodes: &[Node], state: &State) -> Vec<PeerContract> {
    let mut all = Vec::new();
    for channel in &network.channels {
        let is_member = |node: &&Node| {
            node.kind == NodeKind::Peer && channel.organizations.contains(&node.organization)
        };
        for chaincode in &channel.chaincodes {
            let contract = package_name(channel, chaincode, None);
            let id = state.packages.get(&contract).and_then(|id| id.parse::<PackageId>().ok());
            let (Program::Source(_), Some(id)) = (&chaincode.program, id) else { continue };
            all.extend(nodes.iter().filter(is_member).map(|peer| PeerContract {
                contract: contract.clone(),
                peer: peer.name.clone(),
                log: weft_builder::log_file(&peer.data_dir(), &id),
                package_id: id.to_string(),
                operations: peer.operations_address(),
                replicas_file: replicas_file(&peer.data_dir()),
            }));
        }
    }
    all
}

impl PeerContract {
    /// Reads the peer's report. The contract itself is not called: an unknown function may crash it.
    pub async fn state(&self) -> ProcessState {
        let operations = Operations::new(self.operations.clone(), REPORT_TIMEOUT);
        let Ok(report) = port::report(&operations, false).await else {
            return ProcessState::Absent;
        };
        let own = report.contracts.get(&self.package_id).copied().unwrap_or_default();
        if own.connections > Some(0) {
            ProcessState::Running
        } else if own.launch_failures > 0 {
            ProcessState::Failed(logs::error_line(&self.log, 0))
        } else if self.starts_on_demand() {
            ProcessState::OnDemand
        } else {
            ProcessState::Absent
        }
    }

    fn starts_on_demand(&self) -> bool {
        let table = read_replicas(&self.replicas_file).unwrap_or_default();
        table.get(&self.package_id) == Some(&Replicas::on_demand())
    }
}
