//! The contracts whose files `weft up --watch` polls. They follow the manifest that was last brought
//! up, which another `weft up` may replace at any time.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use tokio::net::TcpStream;
use weft_model::Program;
use weft_model::text::report;

use crate::directory::layout::Layout;
use crate::directory::state::{
    REPLACEMENT, State, package_name, split_organization, split_replica,
};
use crate::files::{self, FileError};
use crate::manifest::{describe, read_manifest, read_objects};
use crate::network::programs::LOOK;
use crate::process::Program as Process;
use crate::progress::{Progress, Step};
use crate::project::build::ProjectBuild;
use crate::project::built::Built;
use crate::project::sources::Sources;

/// A working directory and a command. All processes that have both in common are one program.
type Command = (PathBuf, Vec<String>);

/// The watched contracts.
#[derive(Debug, Default)]
pub(crate) struct Watch {
    /// When the manifest that they are from was recorded.
    recorded_at: Option<SystemTime>,
    /// The contracts with a `workingDir`, by `CHANNEL.NAME`.
    with_working_dir: BTreeSet<String>,
    programs: BTreeMap<Command, WatchedProgram>,
    /// The files of source packages, by `CHANNEL.NAME`.
    packages: BTreeMap<String, Sources>,
    /// The ids of those packages at the last poll, unless that has led to a deployment.
    deployed: BTreeMap<String, String>,
    /// Held while an edit is seen whose code does not run yet.
    edit_lock: Option<fs::File>,
}

impl Watch {
    /// Reads the recorded manifest again if it has changed.
    pub(crate) fn follow_manifest(&mut self, layout: &Layout, state: &State) {
        let modified = fs::metadata(layout.manifest()).and_then(|file| file.modified());
        let Some(recorded_at) = modified.ok().filter(|at| Some(*at) != self.recorded_at) else {
            return;
        };
        let Ok(manifest) = read_manifest(&[layout.manifest()]) else { return };
        self.recorded_at = Some(recorded_at);
        self.with_working_dir.clear();
        let mut known = std::mem::take(&mut self.packages);
        for channel in &manifest.network.channels {
            for chaincode in &channel.chaincodes {
                let contract = package_name(channel, chaincode, None);
                if let Program::Source(source) = &chaincode.program {
                    let dir = state.manifest_folder.join(source);
                    // A change that is pending stays so.
                    let sources = known
                        .remove(&contract)
                        .filter(|sources| sources.is_package_of(&dir, chaincode.prebuilt))
                        .unwrap_or_else(|| {
                            Sources::of_package(dir, chaincode.prebuilt, recorded_at, layout.root())
                        });
                    self.packages.insert(contract, sources);
                } else if chaincode.working_dir.is_some() {
                    self.with_working_dir.insert(contract);
                }
            }
        }
    }

    /// Builds the programs whose sources have changed, and returns the keys of those that must restart.
    pub(crate) async fn changed_programs(
        &mut self,
        layout: &Layout,
        state: &State,
        progress: &dyn Progress,
    ) -> BTreeSet<String> {
        let mut keys_by_command: BTreeMap<Command, Vec<&String>> = BTreeMap::new();
        for (key, started) in state.programs.iter().filter(|(key, _)| contract_of(key).is_some()) {
            let command = (started.program.folder.clone(), started.program.command.clone());
            keys_by_command.entry(command).or_default().push(key);
        }
        self.programs.retain(|command, _| keys_by_command.contains_key(command));
        let mut changed = BTreeSet::new();
        for (command, keys) in keys_by_command {
            let Some(first) = keys.first() else { continue };
            let (Some(contract), Some(started)) = (contract_of(first), state.programs.get(*first))
            else {
                continue;
            };
            let subject = Subject {
                name: format!("chaincode {}", contract.rsplit('.').next().unwrap_or(contract)),
                program: &started.program,
                processes: keys
                    .iter()
                    .filter_map(|key| Some(&state.programs.get(*key)?.program))
                    .collect(),
                has_working_dir: self.with_working_dir.contains(contract),
                network: layout.root(),
                brought_up_at: self.recorded_at,
            };
            let watched = match self.programs.entry(command) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(new) => new.insert(WatchedProgram::new(&subject, progress)),
            };
            if watched.has_changed(&subject, progress).await {
                changed.extend(keys.into_iter().cloned());
            }
        }
        changed
    }

    /// The contracts from source to deploy, as `CHANNEL.NAME`: their files have changed, or someone
    /// else has changed their package, as the restore of a checkpoint does.
    pub(crate) fn changed_packages(&mut self, state: &State) -> Vec<String> {
        let known = std::mem::take(&mut self.deployed);
        let mut changed = Vec::new();
        for (contract, sources) in &mut self.packages {
            let id = state.packages.get(contract);
            let is_replaced = known.get(contract).is_some_and(|known| Some(known) != id);
            if sources.have_changed() || is_replaced {
                changed.push(contract.clone());
            } else {
                self.deployed.extend(id.map(|id| (contract.clone(), id.clone())));
            }
        }
        changed
    }

    /// Makes [calls wait](crate::network::reach::await_edits) from the poll that sees an edit to the end of the
    /// round that deploys it. Call it after each round.
    pub(crate) fn hold_calls(&mut self, layout: &Layout) -> Result<(), FileError> {
        let is_pending = self.packages.values().any(Sources::is_changing)
            || self.programs.values().any(WatchedProgram::is_changing);
        if !is_pending {
            self.edit_lock = None;
        } else if self.edit_lock.is_none() {
            let path = layout.edit_lock();
            let file = files::open_log(&path)?;
            file.lock().map_err(FileError::at("lock", &path))?;
            self.edit_lock = Some(file);
        }
        Ok(())
    }

    /// Reports a contract's last change again at the next poll.
    pub(crate) fn repeat(&mut self, contract: &str) {
        if let Some(sources) = self.packages.get_mut(contract) {
            sources.repeat();
        }
    }
}

/// `CHANNEL.NAME` for the key of a contract's program in the network's record.
fn contract_of(key: &str) -> Option<&str> {
    let package = split_replica(key).0.strip_prefix("chaincode/")?;
    Some(split_organization(package.trim_end_matches(REPLACEMENT)).0)
}

/// A contract with a `command`.
struct Subject<'a> {
    /// For messages.
    name: String,
    program: &'a Process,
    /// That program, once for each organization and replica.
    processes: Vec<&'a Process>,
    has_working_dir: bool,
    network: &'a Path,
    brought_up_at: Option<SystemTime>,
}

impl Subject<'_> {
    /// Whether every process has loaded its code. One that has not may load a broken file.
    async fn has_started(&self) -> bool {
        let variables = self.processes.iter().flat_map(|process| &process.env);
        for (_, address) in variables.filter(|(name, _)| name == "CHAINCODE_SERVER_ADDRESS") {
            if TcpStream::connect(address).await.is_err() {
                return false;
            }
        }
        true
    }
}

/// The files of a contract with a `command`.
#[derive(Debug)]
struct WatchedProgram {
    /// A change of these restarts it.
    files: Sources,
    /// Its build, and the files whose change runs that.
    build: Option<(ProjectBuild, Sources)>,
    /// Whether its files changed before a build failed, so that the next build restarts it.
    is_outdated: bool,
}

impl WatchedProgram {
    fn new(subject: &Subject<'_>, progress: &dyn Progress) -> WatchedProgram {
        let mut watched = WatchedProgram::detect(subject);
        // A file that was saved while the network started.
        if subject.brought_up_at.is_some_and(|at| watched.files.last_modified() > Some(at)) {
            watched.files.repeat();
        }
        let name = &subject.name;
        match &mut watched.build {
            Some((build, inputs)) if build.compiles => {
                progress.note(&format!("{name}: a saved file runs `{}`", build.name()));
                // Sources that were edited before the watch began.
                if Built::new(build, subject.network).is_due() {
                    inputs.repeat();
                }
            }
            Some(_) => {}
            None if watched.files.last_modified().is_none() => progress.note(&format!(
                "{name}: nothing to watch, as its command names no file; set spec.workingDir"
            )),
            None => {}
        }
        watched
    }

    fn detect(subject: &Subject<'_>) -> WatchedProgram {
        let Subject { program, has_working_dir, network, .. } = *subject;
        let build = ProjectBuild::of(program);
        let results = build.as_ref().map(|build| build.results.as_slice()).unwrap_or_default();
        let files = Sources::of(program, has_working_dir, results, network);
        let with_inputs = |build| {
            let inputs = Sources::of_build(&build, network);
            (build, inputs)
        };
        WatchedProgram { files, build: build.map(with_inputs), is_outdated: false }
    }

    fn is_changing(&self) -> bool {
        self.files.is_changing() || self.build.iter().any(|(_, inputs)| inputs.is_changing())
    }

    /// Builds the program if its sources have changed, and returns whether it must restart.
    async fn has_changed(&mut self, subject: &Subject<'_>, progress: &dyn Progress) -> bool {
        let Some((build, inputs)) = &mut self.build else {
            let has_changed = self.files.have_changed();
            if has_changed {
                // The program may have been built for the first time.
                *self = WatchedProgram::detect(subject);
            }
            return has_changed;
        };
        if !inputs.have_changed() {
            // The user's own build counts too. A program without a build is checked all the same.
            let has_changed = !inputs.is_changing() && self.files.have_changed();
            if build.compiles || !has_changed {
                return has_changed;
            }
            self.is_outdated = true;
        }
        let step = Step::begin(progress, subject.name.as_str());
        let built = match build.compiles {
            true => Built::new(build, subject.network).run().await,
            false => build.run().await,
        };
        // Also after a failure: what such a build has written must not be started.
        self.is_outdated |= self.files.take_change();
        if let Err(error) = built {
            let name = &subject.name;
            let why = report(&error);
            let earlier = match subject.has_started().await {
                true => "keeps running",
                false => "has not started, and may be down until your next edit",
            };
            progress.note(&format!("{name}: {why}\nthe earlier version {earlier}"));
            return false;
        }
        if build.compiles {
            step.end(format!("built by `{}`", build.name()));
        }
        std::mem::take(&mut self.is_outdated)
    }
}

/// Reports each edit of the manifest in `files`, and never ends. Edits are not applied, because an
/// editor may save half of one, and a ledger keeps what it has committed.
pub async fn report_manifest_changes(
    files: &[PathBuf],
    network_dir: &Path,
    progress: &dyn Progress,
) -> Infallible {
    // Standard input cannot be read again.
    if !files.iter().all(|file| file.exists()) {
        std::future::pending::<()>().await;
    }
    let read = || read_objects(files).ok().map(|reading| reading.manifest);
    let mut sources = Sources::of_paths(files, network_dir);
    let mut known = read();
    loop {
        tokio::time::sleep(LOOK).await;
        if !sources.have_changed() {
            continue;
        }
        let edited = read();
        if edited != known {
            let manifest = describe(files);
            progress.note(&format!(
                "{manifest} has changed: apply it with `weft up --detach` in another terminal"
            ));
            known = edited;
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;
    use crate::network::reach::await_edits;

    #[tokio::test]
    async fn a_call_waits_from_the_sight_of_an_edit_to_the_end_of_its_round() {
        let project = tempfile::tempdir().unwrap();
        let layout = Layout::new(project.path().join(".weft"));
        let sources = Sources::of_paths(&[project.path().to_owned()], layout.root());
        let packages = BTreeMap::from([("supply.asset".to_owned(), sources)]);
        let mut watch = Watch { packages, ..Watch::default() };
        let waits = || await_edits(&layout).now_or_never().is_none();

        fs::write(project.path().join("index.js"), "edited").unwrap();
        assert!(watch.changed_packages(&State::default()).is_empty());
        watch.hold_calls(&layout).unwrap();
        assert_eq!(watch.changed_packages(&State::default()), ["supply.asset"]);
        assert!(waits());
        watch.hold_calls(&layout).unwrap();
        // A process that another test starts has the lock's descriptor until its `exec`.
        await_edits(&layout).await;
    }
}
