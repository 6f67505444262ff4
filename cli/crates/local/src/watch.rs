//! The contracts whose files `weft up --watch` polls. They follow the manifest that was last brought
//! up, which another `weft up` may replace at any time.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::time::SystemTime;

use weft_model::Program;

use super::layout::Layout;
use super::manifest::read_manifest;
use super::sources::Sources;
use super::state::{Started, State, package_name, split_organization, split_replica};

/// The watched contracts.
#[derive(Debug, Default)]
pub(super) struct Watch {
    /// When the manifest that they are from was recorded.
    recorded_at: Option<SystemTime>,
    /// The contracts with a `workingDir`, by `CHANNEL.NAME`.
    with_working_dir: BTreeSet<String>,
    /// The files of programs, by their keys in the network's record.
    programs: BTreeMap<String, Sources>,
    /// The files of source packages, by `CHANNEL.NAME`.
    packages: BTreeMap<String, Sources>,
}

impl Watch {
    /// Reads the recorded manifest again if it has changed.
    pub(super) fn follow_manifest(&mut self, layout: &Layout, state: &State) {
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
                        .filter(|sources| sources.is_package_of(&dir))
                        .unwrap_or_else(|| Sources::of_package(dir, recorded_at, layout.root()));
                    self.packages.insert(contract, sources);
                } else if chaincode.working_dir.is_some() {
                    self.with_working_dir.insert(contract);
                }
            }
        }
    }

    /// Whether the files of the program with this key have changed.
    pub(super) fn has_changed(&mut self, key: &str, started: &Started, layout: &Layout) -> bool {
        if let Some(known) = self.programs.get_mut(key) {
            return known.have_changed();
        }
        let (contract, _) =
            split_organization(split_replica(key).0.trim_start_matches("chaincode/"));
        let has_working_dir = self.with_working_dir.contains(contract);
        let sources = Sources::of(&started.program, has_working_dir, layout.root());
        self.programs.insert(key.to_owned(), sources);
        false
    }

    /// The contracts from source whose files have changed, as `CHANNEL.NAME`.
    pub(super) fn changed_packages(&mut self) -> Vec<String> {
        self.packages
            .iter_mut()
            .filter_map(|(contract, sources)| sources.have_changed().then(|| contract.clone()))
            .collect()
    }

    /// Reports a contract's last change again at the next poll.
    pub(super) fn repeat(&mut self, contract: &str) {
        if let Some(sources) = self.packages.get_mut(contract) {
            sources.repeat();
        }
    }
}
