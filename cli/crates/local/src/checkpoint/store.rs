//! The checkpoints of a network on disk. A directory has a checkpoint's name only while it is complete.
//!
//! ```text
//! .checkpoints/NAME/
//!   checkpoint.json   the record
//!   files/            the copies, and a state.json without processes
//! ```

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::{fs, io};

use rustix::fs::{CWD, RenameFlags, renameat_with};
use serde::{Deserialize, Serialize};
use weft_base::format::{Format, JsonError};
use weft_files::durable::{publish_directory, sync_directory};

use super::error::CheckpointError;
use super::name::Name;
use super::tree::{self, Tree};
use crate::directory::journal::{remove_tree, sync_tree};
use crate::directory::layout::Layout;
use crate::directory::state::State;
use crate::files::{self, FileError};
use crate::process::Program;

const FORMAT: Format = Format::new("the checkpoint", 1);
const RECORD: &str = "checkpoint.json";
const FILES: &str = "files";
/// A checkpoint that is being written or deleted.
const PARTIAL: &str = ".partial";

/// The content of `checkpoint.json`.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Record {
    /// In RFC 3339's form.
    pub(super) saved_at: String,
    /// As in the [summary](super::Summary). Earlier releases did not record it.
    #[serde(default)]
    pub(super) erased_below: BTreeMap<String, u64>,
    /// Where the network's directory was.
    pub(super) directory: PathBuf,
    /// The programs of contracts, by their keys in the network's record.
    pub(super) programs: BTreeMap<String, Program>,
    /// For each file of encryption keys in the directory, the fingerprints of its keys.
    pub(super) keys: BTreeMap<String, Vec<String>>,
    pub(super) tree: Tree,
}

/// A checkpoint whose files are all there.
pub(super) struct Checkpoint {
    pub(super) record: Record,
    pub(super) state: State,
    /// The copies, laid out as a network's directory.
    pub(super) files: Layout,
}

pub(super) struct Store {
    directory: PathBuf,
}

impl Store {
    pub(super) fn of(layout: &Layout) -> Self {
        Self { directory: layout.checkpoints() }
    }

    pub(super) fn has(&self, name: &Name) -> bool {
        self.path(name).exists()
    }

    pub(super) fn names(&self) -> Result<Vec<Name>, FileError> {
        let entries = match fs::read_dir(&self.directory) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            entries => entries.and_then(Iterator::collect::<io::Result<Vec<_>>>),
        };
        let entries = entries.map_err(FileError::at("list", &self.directory))?;
        let directories = entries.iter().filter(|entry| entry.path().is_dir());
        Ok(directories.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect())
    }

    pub(super) fn record(&self, name: &Name) -> Result<Record, CheckpointError> {
        if !self.has(name) {
            return Err(CheckpointError::Missing { name: name.to_string() });
        }
        let path = self.path(name).join(RECORD);
        let text = files::read(&path)?.ok_or_else(|| damaged(name, path))?;
        FORMAT.read_json(&text).map_err(|source| malformed(name, source))
    }

    pub(super) fn open(&self, name: &Name) -> Result<Checkpoint, CheckpointError> {
        let record = self.record(name)?;
        let files = Layout::new(self.path(name).join(FILES));
        let state = State::load(&files)?.ok_or_else(|| damaged(name, files.state()))?;
        if !record.tree.is_within(&tree::organizations(&[&state])) {
            return Err(damaged(name, self.path(name).join(RECORD)));
        }
        match record.tree.first_damaged(files.root()) {
            Some(path) => Err(damaged(name, path)),
            None => Ok(Checkpoint { record, state, files }),
        }
    }

    /// Copies the record's tree from the network's directory. One of the same name is replaced.
    pub(super) fn add(
        &self,
        name: &Name,
        record: &Record,
        state: &State,
    ) -> Result<(), CheckpointError> {
        let partial = self.directory.join(PARTIAL);
        remove_tree(&partial)?;
        let added = self.write_partial(name, record, state).and_then(|()| Ok(self.publish(name)?));
        // After an exchange it is the replaced checkpoint.
        let removed = remove_tree(&partial);
        added.and(removed.map_err(CheckpointError::File))
    }

    fn write_partial(
        &self,
        name: &Name,
        record: &Record,
        state: &State,
    ) -> Result<(), CheckpointError> {
        let partial = self.directory.join(PARTIAL);
        let files = Layout::new(partial.join(FILES));
        record.tree.copy(&record.directory, files.root())?;
        state.save(&files)?;
        let text = serde_json::to_vec_pretty(&FORMAT.stamp(record));
        let text = text.map_err(|source| malformed(name, JsonError::Shape(source)))?;
        files::write(&partial.join(RECORD), &text)?;
        Ok(sync_tree(&partial)?)
    }

    fn publish(&self, name: &Name) -> Result<(), FileError> {
        let partial = self.directory.join(PARTIAL);
        let path = self.path(name);
        let published = match path.exists() {
            true => renameat_with(CWD, &partial, CWD, &path, RenameFlags::EXCHANGE)
                .map_err(io::Error::from)
                .and_then(|()| sync_directory(&self.directory)),
            false => publish_directory(&partial, &path),
        };
        published.map_err(FileError::at("move into place", &path))
    }

    pub(super) fn delete(&self, name: &Name) -> Result<(), CheckpointError> {
        if !self.has(name) {
            return Err(CheckpointError::Missing { name: name.to_string() });
        }
        let partial = self.directory.join(PARTIAL);
        let path = self.path(name);
        remove_tree(&partial)?;
        publish_directory(&path, &partial).map_err(FileError::at("delete", &path))?;
        Ok(remove_tree(&partial)?)
    }

    fn path(&self, name: &Name) -> PathBuf {
        self.directory.join(name.as_str())
    }
}

fn damaged(name: &Name, path: PathBuf) -> CheckpointError {
    CheckpointError::Damaged { name: name.to_string(), path }
}

fn malformed(name: &Name, source: JsonError) -> CheckpointError {
    CheckpointError::Record { name: name.to_string(), source }
}
