//! The runner's record of a local network: what must stay the same from run to run.
//!
//! Ports are chosen once, so that addresses in certificates, channel configs and client programs
//! stay true. Fingerprints of the roots are kept, so that a missing or changed CA is noticed and
//! never silently replaced; genesis blocks and heights are kept, so that no channel is created
//! twice.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, Hasher, RandomState};
use std::net::{Ipv4Addr, TcpListener};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use weft_base::format::{Format, JsonError};
use weft_model::pki::rollover::Rollover;
use weft_model::{Chaincode, Channel, Fixed, Organization};

use super::layout::Layout;
use crate::error::state::StateError;
use crate::files;
use crate::process::{ProcessId, Program, logs};

/// The format of the file, and of the network's directory: every command that changes the directory
/// reads this file first. Version 1 is not stated, because released programs refuse unknown fields.
const FORMAT: Format = Format::new("the network's directory", 1);

/// Ports are taken from here: below the range from which Linux picks ports for outgoing
/// connections, so that a node that is down does not lose its port to one.
const PORTS: std::ops::Range<u16> = 20_000..32_000;

/// The record of a channel.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ChannelRecord {
    /// Hash of the genesis block's header, hexadecimal.
    pub genesis: String,
    /// The greatest height that was ever observed.
    pub height: u64,
}

/// A program that is kept running, as it was last started.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Started {
    /// The program.
    pub program: Program,
    /// Its [`Program::build`].
    pub build: Option<(u64, u64)>,
    /// For a contract, the digest of its code's files.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code: Option<u64>,
    /// Length of its log when it was started, bytes.
    pub log_from: u64,
}

impl Started {
    /// What it said last since it was started; empty when it has said nothing.
    pub fn last_words(&self, lines: usize) -> String {
        logs::tail_since(&self.program.log, self.log_from, lines)
    }

    /// The line of a contract's output that says why it exited. Its stack usually follows that line.
    pub fn error_line(&self) -> String {
        logs::error_line(&self.program.log, self.log_from)
    }

    /// The same, and where the whole output is.
    pub fn error_and_log(&self) -> String {
        format!("{}\nits output is in {}", self.error_line(), self.program.log.display())
    }
}

/// The process that restarts programs and renews certificates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Supervisor {
    /// The process.
    #[serde(flatten)]
    pub process: ProcessId,
    /// Whether it runs on its own, and not in somebody's terminal.
    #[serde(default)]
    pub detached: bool,
}

/// The record.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct State {
    /// Name of the `LedgerNetwork`.
    pub network: String,
    /// Folder from which the manifest's relative paths are taken.
    #[serde(default)]
    pub manifest_folder: PathBuf,
    /// Hash of each root's certificate, hexadecimal, by `organization/ca` or `…/tlsca`.
    #[serde(default, rename = "authorities")]
    pub cas: BTreeMap<String, String>,
    /// The last roll-over of each organization that had one.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub rollovers: BTreeMap<String, Rollover>,
    /// Ports by node and purpose, such as `orderer0/grpc`. An orderer that is not reached at
    /// `localhost` has its port once more under `orderer0/grpc@HOST`.
    #[serde(default)]
    pub ports: BTreeMap<String, u16>,
    /// The present and former public addresses of the nodes that have had one, by node.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub addresses: BTreeMap<String, String>,
    /// Channels that were created, by id.
    #[serde(default)]
    pub channels: BTreeMap<String, ChannelRecord>,
    /// What committed definitions of chaincodes keep, by the names of the `Chaincode`s.
    #[serde(default)]
    pub committed: BTreeMap<String, Fixed>,
    /// Processes that were started, by node, `chaincode/CHANNEL.NAME/ORGANIZATION`, or
    /// `chaincode/CHANNEL.NAME` for one that all organizations share. A contract's further replicas
    /// have `#2`, `#3` and so on after that.
    #[serde(default)]
    pub processes: BTreeMap<String, ProcessId>,
    /// How each of them is started again, by the same names.
    #[serde(default)]
    pub programs: BTreeMap<String, Started>,
    /// Ids of chaincodes' packages, by `CHANNEL.NAME/ORGANIZATION` or `CHANNEL.NAME`.
    #[serde(default)]
    pub packages: BTreeMap<String, String>,
    /// The `weft` that supervises the processes, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub supervisor: Option<Supervisor>,
}

impl State {
    /// Reads the record; `None` when there is none. A copied record loses the original's processes.
    ///
    /// # Errors
    /// [`StateError`] when the record is there and cannot be read.
    pub fn load(layout: &Layout) -> Result<Option<State>, StateError> {
        let Some(mut state) = State::read(layout)? else { return Ok(None) };
        disown(layout, &mut state);
        Ok(Some(state))
    }

    /// The record as it is in the file.
    fn read(layout: &Layout) -> Result<Option<State>, StateError> {
        let path = layout.state();
        let Some(text) = files::read(&path).map_err(StateError::File)? else { return Ok(None) };
        FORMAT
            .read_json(&text)
            .map(Some)
            .map_err(|source| StateError::Json { path: path.display().to_string(), source })
    }

    /// Writes the record.
    ///
    /// # Errors
    /// [`StateError`] when it cannot be written.
    pub fn save(&self, layout: &Layout) -> Result<(), StateError> {
        let path = layout.state();
        let text = serde_json::to_vec_pretty(&FORMAT.stamp_after_first(self))
            .map_err(JsonError::Shape)
            .map_err(|source| StateError::Json { path: path.display().to_string(), source })?;
        files::write(&path, &text).map_err(StateError::File)
    }

    /// Records the greatest height of a channel, so that it is not created again when every orderer
    /// has lost it.
    pub(crate) fn record_height(
        &mut self,
        layout: &Layout,
        channel: &weft_types::ChannelId,
        height: u64,
    ) -> Result<(), StateError> {
        match self.channels.get_mut(channel.as_str()) {
            Some(record) if record.height < height => record.height = height,
            _ => return Ok(()),
        }
        self.save(layout)
    }

    /// The port for `purpose`, chosen when first asked for.
    ///
    /// # Errors
    /// [`StateError`] when no free port is found.
    pub fn port(&mut self, purpose: &str) -> Result<u16, StateError> {
        if let Some(port) = self.ports.get(purpose) {
            return Ok(*port);
        }
        let taken: BTreeSet<u16> = self.ports.values().copied().collect();
        let port = free_port(&taken).ok_or(StateError::NoPort(PORTS))?;
        self.ports.insert(purpose.to_owned(), port);
        Ok(port)
    }

    /// Gives new nodes the addresses that a plan has named, unless those are taken by now.
    pub(crate) fn keep_planned_ports(&mut self, planned: &State) {
        for (purpose, port) in &planned.ports {
            let is_free = !self.ports.values().any(|taken| taken == port);
            if purpose.ends_with("/grpc") && is_free {
                self.ports.entry(purpose.clone()).or_insert(*port);
            }
        }
    }

    /// Whether the program with this key runs.
    pub fn is_running(&self, key: &str) -> bool {
        self.processes.get(key).is_some_and(|process| process.is_running())
    }

    /// Whether the program behind the package of that name runs; `None` for one that is not started
    /// here.
    pub fn contract_runs(&self, package: &str) -> Option<bool> {
        let key = program_key(package);
        self.programs.get(&key)?;
        Some(self.processes.get(&key).is_some_and(|process| process.is_running()))
    }

    /// The numbers of the further replicas of the program behind the package of that name.
    pub(crate) fn further_replicas(&self, package: &str) -> Vec<u32> {
        let own = program_key(package);
        let numbers = self.programs.keys().map(|key| split_replica(key));
        numbers.filter(|(key, _)| *key == own).filter_map(|(_, number)| number).collect()
    }

    /// The names of all processes behind the package of that name, each as [`program_key`] takes it.
    pub(crate) fn replica_names(&self, package: &str) -> Vec<String> {
        let further = self.further_replicas(package).into_iter();
        let further = further.map(|number| replica_name(package, number));
        std::iter::once(package.to_owned()).chain(further).collect()
    }

    /// How many processes run behind the package of that name.
    pub fn running_replicas(&self, package: &str) -> usize {
        let names = self.replica_names(package);
        names.iter().filter(|name| self.contract_runs(name) == Some(true)).count()
    }

    /// Whether the program runs that is to replace the one behind the package of that name.
    pub fn replacement_runs(&self, package: &str) -> bool {
        self.processes.get(&replacement_key(package)).is_some_and(|process| process.is_running())
    }

    /// Whether the contract `CHANNEL.NAME` has packages, and no program of it has ended.
    pub fn contract_is_ready(&self, contract: &str) -> bool {
        let is_own = |name: &&String| split_organization(name).0 == contract;
        let mut packages = self.packages.keys().filter(is_own).peekable();
        packages.peek().is_some() && packages.all(|one| self.contract_runs(one).unwrap_or(true))
    }

    /// The supervisor, if it is still there.
    pub fn running_supervisor(&self) -> Option<Supervisor> {
        self.supervisor.filter(|supervisor| supervisor.process.is_running())
    }

    /// Whether this process is the network's supervisor.
    pub(crate) fn is_supervised_here(&self) -> bool {
        self.supervisor.map(|supervisor| supervisor.process) == ProcessId::current()
    }
}

/// Removes the processes and programs from a record that belong to the directory it was copied from.
/// A directory that was moved keeps them, because no other directory lists them.
fn disown(layout: &Layout, state: &mut State) {
    let mut logs = state.programs.values().map(|started| started.program.log.as_path());
    let Some((_, original)) = logs.find_map(|log| other_network(layout, log)) else { return };
    state.processes.retain(|_, process| !original.processes.values().any(|one| one == process));
    state.programs.retain(|key, _| state.processes.contains_key(key));
    state.supervisor = state.supervisor.filter(|one| Some(*one) != original.supervisor);
}

/// The network whose directory has this file, unless it is ours.
pub(crate) fn other_network(ours: &Layout, file: &Path) -> Option<(Layout, State)> {
    let mut layouts = file.ancestors().skip(1).map(|directory| Layout::new(directory.to_owned()));
    let layout = layouts.find(|layout| layout.root().has_root() && layout.state().is_file())?;
    // A link or a bind mount gives one directory several paths.
    let inode = |layout: &Layout| layout.root().metadata().ok().map(|one| (one.dev(), one.ino()));
    if inode(&layout) == inode(ours) {
        return None;
    }
    let state = State::read(&layout).ok()??;
    Some((layout, state))
}

/// Starts at a random place, so that networks which come up at the same moment, be it in one
/// process, rarely ask for the same port.
fn free_port(taken: &BTreeSet<u16>) -> Option<u16> {
    let span = PORTS.end - PORTS.start;
    let random = RandomState::new().build_hasher().finish();
    let first = u16::try_from(random % u64::from(span)).unwrap_or_default();
    (0..span)
        .map(|step| PORTS.start + (first + step) % span)
        .filter(|port| !taken.contains(port))
        .find(|port| TcpListener::bind((Ipv4Addr::LOCALHOST, *port)).is_ok())
}

/// The name of a chaincode's package that no other one of the network has: `CHANNEL.NAME`, and
/// `/ORGANIZATION` where each has its own.
pub(crate) fn package_name(
    channel: &Channel,
    chaincode: &Chaincode,
    organization: Option<&Organization>,
) -> String {
    let shared = format!("{}.{}", channel.id, chaincode.name);
    match organization {
        Some(one) => format!("{shared}/{}", one.name),
        None => shared,
    }
}

/// `CHANNEL.NAME` and the organization of a package's name.
pub fn split_organization(package: &str) -> (&str, Option<&str>) {
    package
        .split_once('/')
        .map_or((package, None), |(name, organization)| (name, Some(organization)))
}

/// The name under which the port and process of the program behind a package are recorded.
pub(crate) fn program_key(package: &str) -> String {
    format!("chaincode/{package}")
}

/// The name of a further process behind a package. The first has the package's name, and number 1.
pub(crate) fn replica_name(package: &str, number: u32) -> String {
    format!("{package}#{number}")
}

/// A name or key without the number of a further replica, and that number.
pub fn split_replica(name: &str) -> (&str, Option<u32>) {
    let parts = name.rsplit_once('#').and_then(|(own, number)| Some((own, number.parse().ok()?)));
    parts.map_or((name, None), |(own, number)| (own, Some(number)))
}

/// What the name of a program ends in while it waits to replace another one.
pub(crate) const REPLACEMENT: &str = "+next";

/// The same for the program that is to replace that one.
pub(crate) fn replacement_key(package: &str) -> String {
    program_key(package) + REPLACEMENT
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::progress::Silent;
    use crate::supervisor::down;
    use crate::{Runner, UpOptions};

    #[test]
    fn ports_stay_and_never_clash() {
        let folder = tempfile::tempdir().unwrap();
        let layout = Layout::new(folder.path().to_owned());
        assert_eq!(State::load(&layout).unwrap(), None);
        let mut state = State { network: "n".to_owned(), ..State::default() };
        let one = state.port("peer0/grpc").unwrap();
        let two = state.port("peer0/operations").unwrap();
        assert_ne!(one, two);
        assert!(PORTS.contains(&one) && PORTS.contains(&two));
        state.save(&layout).unwrap();
        let mut again = State::load(&layout).unwrap().unwrap();
        assert_eq!(again.port("peer0/grpc").unwrap(), one);
        assert_eq!(again, state);
    }

    #[test]
    fn a_contract_is_ready_while_no_program_of_it_has_ended() {
        let mut state = State::default();
        let package = |name: &str| (name.to_owned(), "asset_1.0:ab".to_owned());
        state.packages.extend(["a.asset/org1", "a.asset/org2", "a.other"].map(package));
        assert!(state.contract_is_ready("a.asset") && state.contract_is_ready("a.other"));
        assert!(!state.contract_is_ready("a.ass"));
        let program = Program {
            name: "chaincode asset of org2".to_owned(),
            command: Vec::new(),
            env: Vec::new(),
            folder: PathBuf::new(),
            log: PathBuf::new(),
        };
        let ended = Started { program, build: None, code: None, log_from: 0 };
        state.programs.insert(program_key("a.asset/org2"), ended);
        assert!(!state.contract_is_ready("a.asset") && state.contract_is_ready("a.other"));
    }

    #[tokio::test]
    async fn a_newer_network_is_neither_started_nor_deleted() {
        let folder = tempfile::tempdir().unwrap();
        let layout = Layout::new(folder.path().to_owned());
        let newer = r#"{"version": 2, "writtenBy": "9.0.0", "networks": []}"#;
        std::fs::write(layout.state(), newer).unwrap();
        let options = UpOptions {
            manifest: vec![
                concat!(env!("CARGO_MANIFEST_DIR"), "/../../../examples/basic.yaml").into(),
            ],
            manifest_folder: None,
            folder: folder.path().to_owned(),
            weft: PathBuf::new(),
        };
        let up = Runner::prepare(&options, Arc::new(Silent)).err().unwrap();
        let down = down(folder.path(), true).await.unwrap_err();
        for error in [up, down] {
            assert!(weft_base::report(&error).contains("use Weft 9.0.0"), "{error}");
        }
        assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 1);
        assert_eq!(std::fs::read_to_string(layout.state()).unwrap(), newer);
    }

    #[test]
    fn a_record_of_another_program_is_refused_by_name() {
        let folder = tempfile::tempdir().unwrap();
        let layout = Layout::new(folder.path().to_owned());
        std::fs::write(layout.state(), "{\"network\": 1}").unwrap();
        let error = State::load(&layout).unwrap_err().to_string();
        assert!(error.contains("state.json"), "{error}");
    }
}
