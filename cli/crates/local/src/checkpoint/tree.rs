//! The files of a network's directory that a checkpoint has, and how they are copied.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::{fs, io};

use serde::{Deserialize, Serialize};
use walkdir::WalkDir;

use super::error::CheckpointError;
use crate::directory::journal::Removals;
use crate::directory::state::State;
use crate::files::FileError;
use crate::node_control::restore::marker;

/// Larger files are copied without a comparison, bytes.
const COMPARED_BYTES: u64 = 1 << 20;
/// The file of an organization's console, and the prefix of SQLite's files beside it.
pub const CONSOLE_INDEX: &str = "console.db";

/// Files and directories, by their paths in the network's directory.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Tree {
    /// Each with its size.
    pub(super) files: BTreeMap<PathBuf, u64>,
    pub(super) directories: BTreeSet<PathBuf>,
}

/// The directories of the organizations that have a CA in one of these records.
pub(super) fn organizations<'a>(states: &[&'a State]) -> BTreeSet<&'a str> {
    let cas = states.iter().flat_map(|state| state.cas.keys());
    cas.filter_map(|key| key.split('/').next()).collect()
}

/// Whether a path goes back with a checkpoint. The network's record does too, but not as a copy.
fn is_part(path: &Path, organizations: &BTreeSet<&str>) -> bool {
    let names: Vec<&str> = path.iter().map(|name| name.to_str().unwrap_or_default()).collect();
    match names.as_slice() {
        ["weft.yaml" | "trusted-packages"] | ["channels", ..] => true,
        ["chaincodes", _, file] => !is_log(file),
        ["chaincodes", ..] => true,
        [top, ..] if !organizations.contains(top) => false,
        // The user's own files, among them the keys of encrypted ledgers.
        [_, "secrets"] => false,
        // Settings have absolute paths, and are written before each start.
        [_, "ca-server", file] => *file != "ca.yaml" && !is_log(file),
        [_, "nodes" | "contracts", _, file] => *file != "node.yaml" && !is_log(file),
        // A build depends on its package alone. The markers describe this very directory.
        [_, "nodes", _, _, name] => {
            !["builds", "contract-logs", marker::NAME, marker::SHARED].contains(name)
        }
        _ => true,
    }
}

fn is_log(name: &str) -> bool {
    name.trim_end_matches(|letter: char| letter.is_ascii_digit() || letter == '.').ends_with(".log")
}

impl Tree {
    /// The parts of a network's directory. Links to files are left alone.
    pub(super) fn scan(
        root: &Path,
        organizations: &BTreeSet<&str>,
    ) -> Result<Self, CheckpointError> {
        let relative = |path: &Path| path.strip_prefix(root).unwrap_or(path).to_owned();
        let walk = WalkDir::new(root).min_depth(1).into_iter();
        let mut tree = Self::default();
        for entry in walk.filter_entry(|entry| is_part(&relative(entry.path()), organizations)) {
            let found = entry.and_then(|entry| Ok((entry.metadata()?, entry.into_path())));
            let (metadata, path) = match found.map_err(io::Error::from) {
                // A running node has just deleted it.
                Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                found => found.map_err(FileError::at("list", root))?,
            };
            if metadata.is_file() {
                tree.files.insert(relative(&path), metadata.len());
            } else if metadata.is_dir() {
                tree.directories.insert(relative(&path));
            } else if path.is_dir() {
                return Err(CheckpointError::Elsewhere { path });
            }
        }
        Ok(tree)
    }

    /// Without SQLite's shared memory, which only means something to the processes that mapped it.
    pub(super) fn for_saving(mut self) -> Self {
        self.files.retain(|path, _| !path.ends_with(format!("{CONSOLE_INDEX}-shm")));
        self
    }

    /// The first file that `root` lacks, or has with another size.
    pub(super) fn first_damaged(&self, root: &Path) -> Option<PathBuf> {
        let has_size =
            |path: &Path, size: u64| fs::metadata(path).is_ok_and(|file| file.len() == size);
        let mut files = self.files.iter().map(|(path, size)| (root.join(path), *size));
        files.find(|(path, size)| !has_size(path, *size)).map(|(path, _)| path)
    }

    /// Whether all paths are below the directory, and of a kind that a checkpoint has.
    pub(super) fn is_within(&self, organizations: &BTreeSet<&str>) -> bool {
        let is_name = |part| matches!(part, std::path::Component::Normal(_));
        let mut paths = self.files.keys().chain(&self.directories);
        paths.all(|path| path.components().all(is_name) && is_part(path, organizations))
    }

    /// The part of this tree, which lies in `source`, that the tree `present` in `root` lacks.
    pub(super) fn missing_in(&self, source: &Path, present: &Self, root: &Path) -> Self {
        let mut missing = self.clone();
        missing.files.retain(|path, size| {
            present.files.get(path) != Some(size) || !is_same(&source.join(path), &root.join(path))
        });
        missing.directories.retain(|path| !present.directories.contains(path));
        missing
    }

    /// What this tree has beyond another.
    pub(super) fn surplus(&self, wanted: &Self) -> Removals {
        let files = self.files.keys().filter(|path| !wanted.files.contains_key(*path));
        let directories = self.directories.iter().rev();
        let directories = directories.filter(|path| !wanted.directories.contains(*path));
        Removals { files: files.cloned().collect(), directories: directories.cloned().collect() }
    }

    pub(super) fn copy(&self, from: &Path, to: &Path) -> Result<(), FileError> {
        let parents = self.files.keys().filter_map(|path| path.parent());
        let directories: BTreeSet<&Path> =
            self.directories.iter().map(PathBuf::as_path).chain(parents).collect();
        for directory in directories.into_iter().map(|path| to.join(path)) {
            weft_ops::private::make_folder(&directory)
                .map_err(FileError::at("create", &directory))?;
        }
        for path in self.files.keys() {
            let source = from.join(path);
            let target = to.join(path);
            // Not every file system has hard links.
            if !is_immutable(path) || fs::hard_link(&source, &target).is_err() {
                fs::copy(&source, &target).map_err(FileError::at("copy", &source))?;
            }
        }
        Ok(())
    }

    pub(super) fn bytes(&self) -> u64 {
        self.files.values().sum()
    }
}

/// RocksDB never changes a table or a file of blobs, and they are most of a large ledger.
fn is_immutable(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "sst" || extension == "blob")
}

/// Whether two files of one size are known to be equal. An index never is: a program that still has it
/// open must not share a file with the console.
fn is_same(one: &Path, other: &Path) -> bool {
    let (Ok(first), Ok(second)) = (fs::metadata(one), fs::metadata(other)) else { return false };
    if (first.dev(), first.ino()) == (second.dev(), second.ino()) {
        return true;
    }
    let name = one.file_name().unwrap_or_default().to_string_lossy();
    first.len() <= COMPARED_BYTES
        && !name.starts_with(CONSOLE_INDEX)
        && matches!((fs::read(one), fs::read(other)), (Ok(one), Ok(other)) if one == other)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn logs_builds_secrets_and_foreign_files_are_no_part() {
        let organizations = BTreeSet::from(["org1"]);
        let is_part = |path: &str| is_part(Path::new(path), &organizations);
        for path in [
            "weft.yaml",
            "channels/supply.records/chaincode.log.json",
            "chaincodes/supply.log/package.tar.gz",
            "org1/console.db-wal",
            "org1/archives/old/supply/segment.lz4",
            "org1/ca-server/data",
            "org1/nodes/peer0.org1/data/channels/builds",
            "org1/nodes/peer0.org1/data/channels/supply/000012.log",
        ] {
            assert!(is_part(path), "{path}");
        }
        for path in [
            "state.json",
            "lock",
            "notes.txt",
            ".checkpoints",
            "build-cache",
            "chaincodes/supply.asset/chaincode.log",
            "org1/secrets",
            "org1/nodes/peer0.org1/node.log.1",
            "org1/nodes/peer0.org1/node.yaml",
            "org1/nodes/peer0.org1/data/builds",
            "org1/nodes/orderer0/data/INSTANCE",
        ] {
            assert!(!is_part(path), "{path}");
        }
    }
}
