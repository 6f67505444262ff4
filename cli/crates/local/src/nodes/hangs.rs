//! Contracts that have stopped answering, as the peers report them. A peer restarts the
//! contracts that it runs itself; the programs of `command` are restarted here.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use futures::future::join_all;
use procfs::process::Process;
use tokio::time::Instant;
use weft_client::Operations;
use weft_converge::port;
use weft_model::NodeKind;
use weft_report::{ContractReport, NodeReport};

use super::Node;
use crate::directory::layout::Layout;
use crate::directory::state::{State, program_key, split_organization};
use crate::manifest::read_manifest;
use crate::nodes;
use crate::process::{ProcessId, Program};

/// Time for a peer to send its report.
const REPORT_TIMEOUT: Duration = Duration::from_secs(2);
/// How often a supervisor asks the peers.
const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// Time for a hung process to exit before it is killed. It rarely handles a signal.
pub(crate) const STOP_PATIENCE: Duration = Duration::from_secs(1);
/// In the command or environment of a program that runs under a debugger of Node, Java or Python.
const DEBUGGER_WORDS: [&str; 3] = ["--inspect", "jdwp", "debugpy"];

/// The reports of the peers that answer.
#[derive(Debug)]
pub struct Reports(Vec<(String, NodeReport)>);

impl FromIterator<(String, NodeReport)> for Reports {
    fn from_iter<I: IntoIterator<Item = (String, NodeReport)>>(by_peer: I) -> Reports {
        Reports(by_peer.into_iter().collect())
    }
}

impl Reports {
    /// Asks the peers among `nodes`.
    pub async fn gather(nodes: &[Node]) -> Reports {
        let mut asked = Vec::new();
        for peer in nodes.iter().filter(|node| node.kind == NodeKind::Peer) {
            asked.push(report(peer.name.clone(), peer.operations_address()));
        }
        Reports(join_all(asked).await)
    }

    /// The peers that the contract of a package does not answer.
    pub fn unanswered_peers(&self, package_id: &str) -> Vec<String> {
        let unanswered = self.of(package_id).filter(|(_, contract)| contract.is_unresponsive);
        unanswered.map(|(peer, _)| peer.clone()).collect()
    }

    /// How many processes of a package each peer is connected to. A peer that has never had one is
    /// left out.
    pub fn connections(&self, package_id: &str) -> BTreeMap<String, usize> {
        let counts = self.of(package_id);
        counts.filter_map(|(peer, own)| Some((peer.clone(), own.connections? as usize))).collect()
    }

    fn has_hung_since(&self, package_id: &str, since: SystemTime) -> bool {
        let hung_at = |ms| UNIX_EPOCH + Duration::from_millis(ms);
        self.of(package_id).any(|(_, contract)| hung_at(contract.last_hang_ms) > since)
    }

    fn of(&self, package_id: &str) -> impl Iterator<Item = (&String, &ContractReport)> {
        let all = self.0.iter();
        all.filter_map(move |(peer, report)| Some((peer, report.contracts.get(package_id)?)))
    }
}

async fn report(peer: String, operations: String) -> (String, NodeReport) {
    let report = port::report(&Operations::new(operations, REPORT_TIMEOUT), false).await;
    (peer, report.unwrap_or_default())
}

/// A program of a contract that may be restarted when it hangs.
#[derive(Clone, Debug)]
pub(crate) struct Restartable {
    pub(crate) program: Program,
    pub(crate) process: ProcessId,
}

impl Restartable {
    /// The running program behind the package of that name, unless it may be halted in a debugger.
    /// `shared: true` is what the manual advises for debugging.
    pub(crate) fn of(state: &State, package: &str) -> Option<Restartable> {
        let key = program_key(package);
        let program = state.programs.get(&key)?.program.clone();
        let process = state.processes.get(&key).copied().filter(|process| process.is_running())?;
        let is_shared = split_organization(package).1.is_none();
        let values = program.env.iter().map(|(_, value)| value);
        let is_debugged = is_shared
            || names_debugger(&program.command, values)
            || process.group().any(|member| is_traced(&member) || runs_debugger(&member));
        (!is_debugged).then_some(Restartable { program, process })
    }
}

fn names_debugger<'a>(command: &'a [String], settings: impl Iterator<Item = &'a String>) -> bool {
    let is_delve = |word: &String| word.rsplit('/').next() == Some("dlv");
    let mut texts = command.iter().chain(settings);
    command.iter().any(is_delve)
        || texts.any(|text| DEBUGGER_WORDS.iter().any(|word| text.contains(*word)))
}

/// The manifest does not show a debugger that a script starts, or one in an inherited variable.
fn runs_debugger(process: &Process) -> bool {
    let variables = process.environ().unwrap_or_default().into_iter();
    // Only those like NODE_OPTIONS: editors put their debuggers' paths into every terminal.
    let options = variables.filter(|(name, _)| name.as_encoded_bytes().ends_with(b"_OPTIONS"));
    let options: Vec<String> = options.map(|(_, value)| value.display().to_string()).collect();
    names_debugger(&process.cmdline().unwrap_or_default(), options.iter())
}

/// Whether a debugger such as gdb is attached.
fn is_traced(process: &Process) -> bool {
    process.status().is_ok_and(|status| status.tracerpid != 0)
}

/// A supervisor's search for hung programs.
#[derive(Debug, Default)]
pub(crate) struct HangWatch {
    last_poll: Option<Instant>,
    /// By the name of its replica: the process, and when it was first seen. Earlier hangs are not its own.
    seen: BTreeMap<String, (ProcessId, SystemTime)>,
}

impl HangWatch {
    /// The programs on which a peer has given up, if a poll is due.
    pub(crate) async fn poll(&mut self, layout: &Layout, state: &State) -> Vec<Restartable> {
        if self.last_poll.is_some_and(|last| last.elapsed() < POLL_INTERVAL) {
            return Vec::new();
        }
        self.last_poll = Some(Instant::now());
        let mut watched = Vec::new();
        let mut known = std::mem::take(&mut self.seen);
        for (package, id) in &state.packages {
            // The metrics do not say which of a package's processes has hung.
            for name in state.replica_names(package) {
                let Some(found) = Restartable::of(state, &name) else { continue };
                let seen = known.remove(&name).filter(|(process, _)| *process == found.process);
                let seen = seen.unwrap_or_else(|| (found.process, SystemTime::now()));
                self.seen.insert(name, seen);
                watched.push((id.clone(), seen.1, found));
            }
        }
        if watched.is_empty() {
            return Vec::new();
        }
        let nodes = recorded_nodes(layout, state.clone()).unwrap_or_default();
        let reports = Reports::gather(&nodes).await;
        watched.retain(|(id, since, _)| reports.has_hung_since(id, *since));
        watched.into_iter().map(|(_, _, found)| found).collect()
    }
}

fn recorded_nodes(layout: &Layout, mut state: State) -> Option<Vec<Node>> {
    let network = read_manifest(&[layout.manifest()]).ok()?.network;
    nodes::nodes(&network, layout, &mut state).ok()
}

#[cfg(test)]
mod tests {
    use std::io::Read;
    use std::os::unix::process::CommandExt;
    use std::process::{Command, Stdio};

    use super::*;
    use crate::directory::state::Started;

    fn is_restartable(package: &str, command: &[&str], node_options: &str) -> bool {
        is_restartable_as(ProcessId::current().unwrap(), package, command, node_options)
    }

    fn is_restartable_as(
        process: ProcessId,
        package: &str,
        command: &[&str],
        node_options: &str,
    ) -> bool {
        let program = Program {
            name: "chaincode asset".to_owned(),
            command: command.iter().map(ToString::to_string).collect(),
            env: vec![("NODE_OPTIONS".to_owned(), node_options.to_owned())],
            folder: "/".into(),
            log: "/chaincode.log".into(),
        };
        let mut state = State::default();
        state.programs.insert(
            program_key(package),
            Started { program, build: None, code: None, log_from: 0 },
        );
        state.processes.insert(program_key(package), process);
        Restartable::of(&state, package).is_some()
    }

    #[test]
    fn a_program_that_may_be_at_a_breakpoint_is_not_restarted() {
        let own = "supply.asset/org1";
        assert!(is_restartable(own, &["node", "index.js"], ""));
        assert!(!is_restartable("supply.asset", &["node", "index.js"], ""));
        assert!(!is_restartable(own, &["node", "--inspect", "index.js"], ""));
        assert!(!is_restartable(own, &["node", "index.js"], "--inspect=9230"));
        assert!(!is_restartable(own, &["/usr/bin/dlv", "exec", "contract"], ""));
    }

    #[test]
    fn a_debugger_that_the_manifest_does_not_name_counts_too() {
        let cases = [
            ("contract", "NODE_OPTIONS", "", true),
            ("contract", "BUNDLED_DEBUGPY_PATH", "/editor/debugpy", true),
            ("--inspect", "NODE_OPTIONS", "", false),
            ("contract", "JAVA_TOOL_OPTIONS", "-agentlib:jdwp=address=5005", false),
        ];
        for (argument, variable, value, expected) in cases {
            let mut script = Command::new("/bin/sh")
                .args(["-c", "echo; read line", argument])
                .env_clear()
                .env(variable, value)
                .stdin(Stdio::piped())
                .stdout(Stdio::piped())
                .process_group(0)
                .spawn()
                .unwrap();
            // Its arguments are in /proc by the time that it prints.
            script.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
            let process = ProcessId::of(script.id()).unwrap();
            let found = is_restartable_as(process, "supply.asset/org1", &["npm", "start"], "");
            // This closes its input, which ends it.
            script.wait().unwrap();
            assert_eq!(found, expected, "{argument} {variable}");
        }
    }

    #[test]
    fn only_a_later_hang_of_the_same_package_counts() {
        let hung = ContractReport { last_hang_ms: 100_500, ..ContractReport::default() };
        let contracts = [("asset:1".to_owned(), hung)].into();
        let report = NodeReport { contracts, ..NodeReport::default() };
        let reports = Reports(vec![("peer0.org1".to_owned(), report)]);
        let at = |seconds| UNIX_EPOCH + Duration::from_secs(seconds);
        assert!(reports.has_hung_since("asset:1", at(100)));
        assert!(!reports.has_hung_since("asset:1", at(101)));
        assert!(!reports.has_hung_since("asset:2", at(100)));
    }
}
