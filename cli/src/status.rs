//! `weft status`: whether the channels can commit, what runs, and when the first certificate expires.

mod indexes;
mod round_trips;
mod shared;
mod verdicts;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde::Serialize;
use weft_api::CryptoSuite;
use weft_client::Operations;
use weft_client::inspect::printable;
use weft_converge::CALL;
use weft_local::certificates::access::Access;
use weft_local::certificates::expiry::{ExpiringCa, expiring_cas};
use weft_local::certificates::material;
use weft_local::channels::overview::{SharedChannel, shared_channels};
use weft_local::directory::copies;
use weft_local::directory::layout::{Layout, ORDERING};
use weft_local::directory::state::{State, split_organization};
use weft_local::manifest::owners::{is_shared, own_organizations};
use weft_local::network::connection::CryptoEntry;
use weft_local::nodes::evidence::Evidence;
use weft_local::nodes::hangs::Reports;
use weft_local::nodes::peer_contracts::{self, PeerContract, ProcessState};
use weft_local::nodes::{self, Node};
use weft_local::process::{ProcessId, Usage};
use weft_local::{LocalError, read_manifest};
use weft_model::pki::rollover::Phase;
use weft_model::{Network, NodeKind};
use weft_plan::history::{Gap, LedgerStart, gaps};
use weft_plan::holdings::Holdings;
use weft_plan::verdict::Testimony;
use weft_types::Timestamp;

use self::indexes::IndexWarning;
pub use self::round_trips::RoundTrips;
use self::verdicts::ChannelVerdict;
use crate::answer::{CommandError, Output, put};

/// What a network is doing.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct NetworkStatus {
    /// Its name.
    pub network: String,
    /// Whether its channels can commit, in one sentence.
    pub verdict: String,
    /// The verdict on each channel.
    pub channels: Vec<ChannelVerdict>,
    /// Its suites.
    pub crypto: CryptoEntry,
    /// The process that restarts what ends and renews certificates; `None` without one.
    pub supervisor: Option<SupervisorStatus>,
    /// Each node.
    pub nodes: Vec<NodeStatus>,
    /// Each contract, once for every organization with a package of its own.
    pub chaincodes: Vec<ChaincodeState>,
    /// The channels with other owners.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub shared_channels: Vec<SharedChannel>,
    /// The channels whose nodes have different blocks, here or at other owners, each with those nodes.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub forks: BTreeMap<String, String>,
    /// Indexes that differ between peers, are being built, or are left over.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub index_warnings: Vec<IndexWarning>,
    /// The early blocks that no running peer of an organization has. In JSON, `lacks` shows them.
    #[serde(skip)]
    pub gaps: Vec<Gap>,
    /// When the first certificate expires, RFC 3339.
    pub soonest_expiry: Option<String>,
    /// Whose certificate that is.
    pub soonest_expiry_of: Option<String>,
    /// The CAs that expire soon.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub expiring_cas: Vec<ExpiringCa>,
    /// The phase of each CA rollover that is unfinished, by organization.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub rollovers: BTreeMap<String, Phase>,
    /// The other directory from which this network runs, if one of the two is a copy.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub runs_from: Option<PathBuf>,
}

/// The process that looks after a network.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct SupervisorStatus {
    /// Its process id.
    pub pid: u32,
    /// Whether it runs on its own, and not as a `weft up` in a terminal.
    pub detached: bool,
}

/// What a node is doing.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct NodeStatus {
    /// Its name.
    pub name: String,
    /// `running`, `unresponsive` or `stopped`.
    pub state: &'static str,
    /// `host:port` of its services.
    pub address: String,
    /// URL of its metrics.
    pub metrics: String,
    /// Where a peer's contracts register that dial it (`CORE_PEER_ADDRESS`).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub chaincode_address: Option<String>,
    /// Resident memory in bytes, when it runs.
    pub resident_bytes: Option<u64>,
    /// Ledger height by channel.
    pub heights: Vec<(String, u64)>,
    /// What it lacks of a channel, such as early blocks or private data.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub lacks: BTreeMap<String, String>,
    /// Where its ledgers begin.
    #[serde(skip)]
    pub ledger_starts: Vec<LedgerStart>,
    /// Its round trips to the other nodes that answer.
    #[serde(skip_serializing_if = "RoundTrips::is_empty")]
    pub round_trips_ms: RoundTrips,
    /// What it said when it was asked and did not answer well.
    pub problem: Option<String>,
    /// The channels that it does not serve although it runs, each with the reason.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub failed_channels: BTreeMap<String, String>,
}

/// A contract of a channel.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ChaincodeState {
    /// `CHANNEL.NAME`.
    pub name: String,
    /// The organization whose package and program it is; `None` for those that all share.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub organization: Option<String>,
    /// `running`, `stopped` or `unresponsive`; `external` when it runs elsewhere.
    pub state: &'static str,
    /// How many of its processes run; for a contract from source, at the peer that has the fewest.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub processes: Option<usize>,
    /// How many the manifest asks for.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replicas: Option<usize>,
    /// What the contract calls itself when it registers.
    pub package_id: String,
    /// The peers that it does not answer, or at which a contract from source does not run, each with
    /// the reason.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub stopped_at: BTreeMap<String, String>,
    /// The peers that will start it with its first call there. `state` and `processes` leave them out.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub on_demand_at: Vec<String>,
    /// Whether the program of another package runs beside it, and waits for its definition.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_replacement: bool,
}

/// Prints the status, and fails if a channel cannot commit.
pub(crate) async fn status(dir: &Path, output: Output) -> Result<(), CommandError> {
    let status = gather(dir).await?;
    let printed = put(&output.structured(&status)?.unwrap_or_else(|| text(&status)));
    match status.channels.iter().any(ChannelVerdict::is_stopped) {
        true => Err(status.verdict.into()),
        false => printed,
    }
}

pub(crate) async fn gather(dir: &Path) -> Result<NetworkStatus, CommandError> {
    let folder = std::path::absolute(dir)?;
    let layout = Layout::new(folder.clone());
    let mut state = State::load(&layout)?.ok_or(LocalError::NoNetwork { folder })?;
    let read = read_manifest(&[layout.manifest()])?;
    let mut shared_channels = shared_channels(&layout, &read).await;
    let network = read.network;
    let all = nodes::nodes(&network, &layout, &mut state)?;
    let access = Access::open(&layout, &network)?;
    let evidence = Evidence::gather(&all, &state).await;
    let verdicts = evidence.verdicts(&network, &state);
    // The config's tolerance counts on every consenter.
    for verdict in verdicts.iter().filter(|verdict| !verdict.has_all_consenters()) {
        let shared = shared_channels.iter_mut().filter(|shared| shared.name == verdict.channel);
        shared.for_each(|shared| shared.tolerance = None);
    }
    let asked = evidence
        .iter()
        .map(|(node, testimony)| node_status(node, testimony, &layout, &network, &state));
    let nodes = futures::future::join_all(asked).await;
    let answering = all.iter().zip(&nodes).filter(|(_, status)| !status.heights.is_empty());
    let answering: Vec<&Node> = answering.map(|(node, _)| node).collect();
    let index_warnings = indexes::warnings(&network, &answering, &access).await;
    let forks = weft_local::find_forks(&layout, &network, &answering).await;
    let expiry = soonest_expiry(&layout, &network, &all)?;
    let processes = peer_contracts::all(&network, &all, &state);
    let reports = evidence.contracts();
    let packages = state.packages.iter();
    let asked =
        packages.map(|(name, id)| chaincode(&network, &state, &processes, &reports, name, id));
    let chaincodes = futures::future::join_all(asked).await;
    let supervisor = state
        .running_supervisor()
        .map(|found| SupervisorStatus { pid: found.process.pid, detached: found.detached });
    let starts: Vec<LedgerStart> =
        nodes.iter().flat_map(|node| node.ledger_starts.clone()).collect();
    let phases = state.rollovers.iter().map(|(name, rollover)| (name.clone(), rollover.phase));
    Ok(NetworkStatus {
        verdict: verdicts::sentence(&verdicts),
        channels: verdicts.iter().map(ChannelVerdict::from).collect(),
        rollovers: phases.filter(|(_, phase)| *phase != Phase::Done).collect(),
        gaps: gaps(&network, &starts),
        crypto: (&network).into(),
        expiring_cas: expiring_cas(&layout, &network, weft_rpc::clock::now()),
        runs_from: copies::running_twin(&layout, &state),
        network: network.name,
        supervisor,
        nodes,
        chaincodes,
        shared_channels,
        forks,
        index_warnings,
        soonest_expiry: expiry.as_ref().map(|(_, end)| end.to_string()),
        soonest_expiry_of: expiry.map(|(subject, _)| subject),
    })
}

async fn chaincode(
    network: &Network,
    state: &State,
    processes: &[PeerContract],
    reports: &Reports,
    package: &str,
    package_id: &str,
) -> ChaincodeState {
    let (name, organization) = split_organization(package);
    let program_runs = state.contract_runs(package).map(|_| state.running_replicas(package) > 0);
    let mut runs = program_runs;
    let mut stopped_at = BTreeMap::new();
    let mut on_demand_at = Vec::new();
    for process in processes.iter().filter(|process| process.contract == package) {
        let reason = match process.state().await {
            ProcessState::Running => None,
            ProcessState::OnDemand => {
                on_demand_at.push(process.peer.clone());
                None
            }
            ProcessState::Failed(line) => Some(line),
            ProcessState::Absent => Some("not started".to_owned()),
        };
        stopped_at.extend(reason.map(|reason| (process.peer.clone(), reason)));
        runs = Some(stopped_at.is_empty());
    }
    let mut shown = runs.map_or("external", word);
    if program_runs != Some(false) {
        for peer in reports.unanswered_peers(package_id) {
            stopped_at.insert(peer, "it does not answer".to_owned());
            shown = "unresponsive";
        }
    }
    let running = runs.map(|_| match program_runs {
        Some(_) => state.running_replicas(package),
        None => {
            let counts = reports.connections(package_id);
            let own = processes.iter().filter(|process| process.contract == package);
            let started = own.filter(|process| !on_demand_at.contains(&process.peer));
            started
                .map(|process| counts.get(&process.peer).copied().unwrap_or(0))
                .min()
                .unwrap_or(0)
        }
    });
    ChaincodeState {
        processes: running,
        replicas: running.and_then(|_| wanted_replicas(network, name)),
        name: name.to_owned(),
        organization: organization.map(str::to_owned),
        state: shown,
        package_id: package_id.to_owned(),
        stopped_at,
        on_demand_at,
        has_replacement: state.replacement_runs(package),
    }
}

/// The manifest's `replicas` of the chaincode `CHANNEL.NAME`.
fn wanted_replicas(network: &Network, name: &str) -> Option<usize> {
    network.channels.iter().find_map(|channel| {
        let name = name.strip_prefix(channel.id.as_str())?.strip_prefix('.')?;
        let chaincode = channel.chaincodes.iter().find(|one| one.name.as_str() == name)?;
        Some(chaincode.replicas as usize)
    })
}

async fn node_status(
    node: &Node,
    testimony: &Testimony,
    layout: &Layout,
    network: &Network,
    state: &State,
) -> NodeStatus {
    let process = state.processes.get(&node.name).copied().filter(|process| process.is_running());
    let mut status = NodeStatus {
        name: node.name.clone(),
        state: word(process.is_some()),
        address: node.address(),
        metrics: format!("http://{}/metrics", node.operations_address()),
        chaincode_address: (node.kind == NodeKind::Peer).then(|| node.contracts()),
        resident_bytes: process.and_then(ProcessId::usage).map(|usage: Usage| usage.resident_bytes),
        heights: Vec::new(),
        lacks: BTreeMap::new(),
        ledger_starts: Vec::new(),
        round_trips_ms: RoundTrips::default(),
        problem: None,
        failed_channels: BTreeMap::new(),
    };
    let report = match testimony {
        Testimony::Stopped => return status,
        Testimony::Silent(error) => {
            return NodeStatus { state: "unresponsive", problem: Some(error.clone()), ..status };
        }
        Testimony::Report(report) => report,
    };
    let health = Operations::new(node.operations_address(), CALL).healthy().await;
    status.failed_channels = health.unwrap_or_default();
    status.round_trips_ms = RoundTrips::read(report);
    for channel in &network.channels {
        if node.kind == NodeKind::Peer && !channel.organizations.contains(&node.organization) {
            continue;
        }
        let id = channel.id.to_string();
        match report.channels.get(&id) {
            Some(own) => status.heights.push((id, own.height)),
            None if report.is_starting => status.problem = Some("it is starting".to_owned()),
            None => {
                let next = if is_shared(layout, channel) { " yet" } else { ": run `weft up`" };
                status.problem = Some(format!("it has not joined channel {id}{next}"));
            }
        }
    }
    for (channel, height) in &status.heights {
        let held = Holdings::read(node.kind, channel, *height, Some(report));
        status.lacks.extend(held.summary().map(|lacks| (channel.clone(), lacks)));
        status.ledger_starts.push(LedgerStart {
            peer: node.name.clone(),
            organization: node.organization.clone(),
            channel: channel.clone(),
            first_block: held.first_block.unwrap_or(0),
        });
    }
    status
}

fn soonest_expiry(
    layout: &Layout,
    network: &Network,
    nodes: &[Node],
) -> Result<Option<(String, Timestamp)>, CommandError> {
    let mut folders: Vec<(String, std::path::PathBuf)> =
        nodes.iter().map(|node| (node.name.clone(), node.folder.clone())).collect();
    folders.push((format!("admin of {ORDERING}"), layout.user(ORDERING, "admin")));
    for organization in own_organizations(network) {
        // A revoked user's certificates are not renewed. `weft up` reports a damaged record.
        let record = material::register::load(layout, &organization.name, &organization.users);
        let record = record.unwrap_or_default();
        for user in organization.users.iter().filter(|user| record.barred(&user.name).is_none()) {
            let subject = format!("{} of {}", user.name, organization.name);
            folders.push((subject, layout.user(&organization.name, &user.name)));
        }
    }
    let mut soonest: Option<(String, Timestamp)> = None;
    for (subject, folder) in folders {
        for certificate in material::certificates(&folder)? {
            let end = certificate.not_after();
            if soonest.as_ref().is_none_or(|(_, earlier)| end < *earlier) {
                soonest = Some((subject.clone(), end));
            }
        }
    }
    Ok(soonest)
}

fn word(running: bool) -> &'static str {
    if running { "running" } else { "stopped" }
}

/// What is not P256 throughout, in brackets.
fn suites(CryptoEntry { network, tls, channels, .. }: &CryptoEntry) -> String {
    if *network == CryptoSuite::P256 {
        return String::new();
    }
    let others = channels.iter().filter(|(_, suite)| *suite != network);
    let others: String = others.map(|(id, suite)| format!(", channel {id} {suite}")).collect();
    format!(" (crypto {network}, TLS {tls}{others})")
}

fn text(status: &NetworkStatus) -> String {
    let NetworkStatus { network, verdict, .. } = status;
    let mut lines = vec![format!("network {network}{}: {verdict}\n", suites(&status.crypto))];
    if status.supervisor.is_none() && status.nodes.iter().any(|node| node.state == "running") {
        let warning = "nothing restarts what ends, nor renews certificates: run `weft up` again\n";
        lines.push(warning.to_owned());
    }
    if let Some(other) = &status.runs_from {
        lines
            .push(format!("this directory is a copy: the network runs from {}\n", other.display()));
    }
    lines.push(format!("{:<18}{:<13}{:>7}  {:<18}HEIGHT", "NODE", "STATE", "RSS MiB", "ADDRESS"));
    for node in &status.nodes {
        let memory = node
            .resident_bytes
            .map(|bytes| format!("{:.1}", bytes as f64 / (1024.0 * 1024.0)))
            .unwrap_or_default();
        let heights: Vec<String> =
            node.heights.iter().map(|(channel, height)| format!("{channel} {height}")).collect();
        let (name, address) = (&node.name, &node.address);
        let state = if node.failed_channels.is_empty() { node.state } else { "degraded" };
        lines
            .push(format!("{name:<18}{state:<13}{memory:>7}  {address:<18}{}", heights.join(", ")));
        lines.extend(problem_lines(&node.failed_channels, node.problem.as_deref()));
        let lacks = node.lacks.iter();
        lines.extend(lacks.map(|(id, lacks)| format!("{:<18}channel {id} lacks {lacks}", "")));
        lines.extend(node.round_trips_ms.line().map(|line| format!("{:<18}{line}", "")));
    }
    for chaincode in &status.chaincodes {
        let of = chaincode.organization.iter().map(|one| format!("/{one}"));
        let name = format!("{}{} ", chaincode.name, of.collect::<String>());
        let id = &chaincode.package_id;
        let state = match (chaincode.processes, chaincode.replicas) {
            (Some(count @ 1..), Some(wanted)) if count < wanted => {
                format!("{} ({count} of {wanted})", chaincode.state)
            }
            (Some(count @ 2..), _) => format!("{} ({count})", chaincode.state),
            _ => chaincode.state.to_owned(),
        };
        lines.push(format!("{name:<18}{state:<20}  {id}"));
        let stopped = chaincode.stopped_at.iter();
        lines.extend(stopped.map(|(peer, reason)| format!("{:<18}at {peer}: {reason}", "")));
        let waiting = chaincode.on_demand_at.iter();
        lines
            .extend(waiting.map(|peer| format!("{:<18}at {peer}: starts with its first call", "")));
        if chaincode.has_replacement {
            let text = "the manifest's program runs too, and serves only under its own definition";
            lines.push(format!("{:<18}{text}", ""));
        }
    }
    lines.extend(status.shared_channels.iter().flat_map(shared::lines));
    lines.extend(status.channels.iter().flat_map(ChannelVerdict::lines));
    lines.extend(status.rollovers.iter().map(|(name, phase)| {
        format!("! the CA rollover of {name} is unfinished: it is {phase}; `weft up` continues it")
    }));
    lines.extend(status.forks.iter().map(|(id, fork)| format!("! {id}: {}", printable(fork))));
    lines.extend(status.gaps.iter().map(|gap| format!("! {gap}")));
    lines.extend(status.index_warnings.iter().map(IndexWarning::line));
    if let (Some(end), Some(subject)) = (&status.soonest_expiry, &status.soonest_expiry_of) {
        lines.push(format!("\nfirst certificate to expire: {subject}, {end}"));
    }
    lines.extend(status.expiring_cas.iter().map(ExpiringCa::to_string));
    if let Some(node) = status.nodes.first() {
        lines.push(format!("metrics: {} (and one port for each node: -o json)", node.metrics));
    }
    lines.push(String::new());
    lines.join("\n")
}

/// The lines below a node. A reason may quote what a client sent, so control characters are escaped.
fn problem_lines(failed_channels: &BTreeMap<String, String>, problem: Option<&str>) -> Vec<String> {
    failed_channels
        .iter()
        .map(|(channel, reason)| format!("channel {channel} failed: {reason}"))
        .chain(problem.map(str::to_owned))
        .map(|line| format!("{:<18}{}", "", printable(&line)))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_cannot_add_a_line_or_move_the_cursor() {
        let failed = BTreeMap::from([("supply".to_owned(), "bad\npeer9 running".to_owned())]);
        let lines = problem_lines(&failed, Some("\u{1b}[2J"));
        let lines: Vec<&str> = lines.iter().map(|line| line.trim_start()).collect();
        assert_eq!(lines, [r"channel supply failed: bad\npeer9 running", r"\u{1b}[2J"]);
    }
}
