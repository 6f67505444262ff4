//! Replaces many files of a network's directory as one step.
//!
//! The new files are staged in a directory, whose rename commits the change. From then on only
//! deletions and renames are left, which can be repeated. Whoever takes the network's lock finishes
//! them first, so no node starts on a mixture of old and new files.

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use walkdir::WalkDir;
use weft_files::durable::{parent, publish_directory, sync_directory};

use super::layout::Layout;
use crate::files::{self, FileError};

const STAGING: &str = ".staging";
const COMMITTED: &str = ".restoring";
/// In those: the new files, at their paths in the network's directory.
const FILES: &str = "files";
/// In those: the [`Removals`], until they are done.
const REMOVALS: &str = "removals.json";

/// What a change deletes, by paths in the network's directory.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Removals {
    pub(crate) files: Vec<PathBuf>,
    /// Each before its parent. One that is not empty stays.
    pub(crate) directories: Vec<PathBuf>,
}

/// A change that has no effect yet. Only the holder of the lock has one.
pub(crate) struct Staged<'a> {
    layout: &'a Layout,
    directory: PathBuf,
}

impl<'a> Staged<'a> {
    /// Drops what an interrupted one has left.
    pub(crate) fn begin(layout: &'a Layout) -> Result<Self, FileError> {
        let directory = layout.checkpoints().join(STAGING);
        remove_tree(&directory)?;
        let staged = Self { layout, directory };
        let files = staged.files();
        weft_ops::private::make_folder(&files).map_err(FileError::at("create", &files))?;
        Ok(staged)
    }

    /// Where the new files and directories are put.
    pub(crate) fn files(&self) -> PathBuf {
        self.directory.join(FILES)
    }

    /// Makes the change, also if this process is killed meanwhile.
    pub(crate) fn commit(self, removals: &Removals) -> Result<(), FileError> {
        let path = self.directory.join(REMOVALS);
        let text = serde_json::to_vec(removals).map_err(io::Error::from);
        files::write(&path, &text.map_err(FileError::at("write", &path))?)?;
        sync_tree(&self.directory)?;
        let committed = self.layout.checkpoints().join(COMMITTED);
        publish_directory(&self.directory, &committed)
            .map_err(FileError::at("move into place", &committed))?;
        finish(self.layout)
    }
}

/// Whether a change is committed and not finished.
pub(crate) fn is_pending(layout: &Layout) -> bool {
    layout.checkpoints().join(COMMITTED).exists()
}

/// Finishes a committed change, if there is one. The caller holds the lock.
pub(crate) fn finish(layout: &Layout) -> Result<(), FileError> {
    if !is_pending(layout) {
        return Ok(());
    }
    let journal = layout.checkpoints().join(COMMITTED);
    let list = journal.join(REMOVALS);
    if let Some(text) = files::read(&list)? {
        let removals = serde_json::from_slice(&text).map_err(io::Error::from);
        remove(layout.root(), &removals.map_err(FileError::at("read", &list))?)?;
        // A new file may have the path of a removed one, so the removals must not be repeated.
        fs::remove_file(&list).map_err(FileError::at("delete", &list))?;
        sync_directory(&journal).map_err(FileError::at("sync", &journal))?;
    }
    install(&journal.join(FILES), layout.root())?;
    remove_tree(&journal)
}

fn remove(root: &Path, removals: &Removals) -> Result<(), FileError> {
    let mut changed = BTreeSet::new();
    let files = removals.files.iter().map(|path| (path, false));
    for (path, is_directory) in files.chain(removals.directories.iter().map(|path| (path, true))) {
        let path = root.join(path);
        match if is_directory { fs::remove_dir(&path) } else { fs::remove_file(&path) } {
            Err(error)
                if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::DirectoryNotEmpty) => {}
            removed => removed.map_err(FileError::at("delete", &path))?,
        }
        changed.insert(parent(&path).to_owned());
    }
    sync_all(changed.iter().filter(|directory| directory.exists()))
}

fn install(staged: &Path, root: &Path) -> Result<(), FileError> {
    if !staged.exists() {
        return Ok(());
    }
    let mut changed = BTreeSet::new();
    for (path, is_directory) in entries(staged)? {
        let Ok(relative) = path.strip_prefix(staged) else { continue };
        let target = root.join(relative);
        if is_directory {
            weft_ops::private::make_folder(&target).map_err(FileError::at("create", &target))?;
            changed.insert(target);
        } else {
            fs::rename(&path, &target).map_err(FileError::at("move into place", &target))?;
        }
    }
    sync_all(changed.iter())
}

/// A directory and all below it, parents first, each with whether it is a directory.
fn entries(top: &Path) -> Result<Vec<(PathBuf, bool)>, FileError> {
    let entry = |entry: Result<walkdir::DirEntry, walkdir::Error>| {
        let entry = entry.map_err(io::Error::from).map_err(FileError::at("list", top))?;
        Ok((entry.path().to_owned(), entry.file_type().is_dir()))
    };
    WalkDir::new(top).into_iter().map(entry).collect()
}

/// Makes a directory and all below it survive a loss of power.
pub(crate) fn sync_tree(top: &Path) -> Result<(), FileError> {
    sync_all(entries(top)?.iter().map(|(path, _)| path))
}

fn sync_all<'a>(mut paths: impl Iterator<Item = &'a PathBuf>) -> Result<(), FileError> {
    paths.try_for_each(|path| {
        fs::File::open(path).and_then(|file| file.sync_all()).map_err(FileError::at("sync", path))
    })
}

/// Deletes a directory, if it exists.
pub(crate) fn remove_tree(top: &Path) -> Result<(), FileError> {
    match fs::remove_dir_all(top) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        removed => removed.map_err(FileError::at("delete", top)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::directory::lock::Lock;

    /// The files below a directory with their texts, but for the lock and the journal.
    fn contents(root: &Path) -> Vec<String> {
        let found = entries(root).unwrap().into_iter().filter(|(_, is_directory)| !is_directory);
        let line = |(path, _): (PathBuf, bool)| {
            let name = path.strip_prefix(root).unwrap().display();
            format!("{name}={}", fs::read_to_string(&path).unwrap())
        };
        let mut lines: Vec<String> = found.map(line).collect();
        let bookkeeping = [".checkpoints", ".gitignore", "lock"];
        lines.retain(|line| !bookkeeping.iter().any(|name| line.starts_with(name)));
        lines.sort();
        lines
    }

    /// A file becomes a directory, one is replaced, and a directory goes.
    fn stage(layout: &Layout) -> (Staged<'_>, Removals) {
        for name in ["a", "b/kept", "b/replaced", "c/gone"] {
            files::write(&layout.root().join(name), b"old").unwrap();
        }
        let staged = Staged::begin(layout).unwrap();
        for name in ["a/new", "b/replaced"] {
            files::write(&staged.files().join(name), b"new").unwrap();
        }
        let files = ["a", "c/gone"].map(PathBuf::from).to_vec();
        (staged, Removals { files, directories: ["c", "b"].map(PathBuf::from).to_vec() })
    }

    #[test]
    fn a_change_that_is_not_committed_has_no_effect() {
        let directory = tempfile::tempdir().unwrap();
        let layout = Layout::new(directory.path().to_owned());
        let _ = stage(&layout);
        drop(Lock::take(&layout).unwrap());
        assert_eq!(
            contents(layout.root()),
            ["a=old", "b/kept=old", "b/replaced=old", "c/gone=old"]
        );
    }

    #[test]
    fn the_next_holder_of_the_lock_finishes_a_change_from_any_point() {
        for steps_done in 0..=7 {
            let directory = tempfile::tempdir().unwrap();
            let layout = Layout::new(directory.path().to_owned());
            let (staged, removals) = stage(&layout);
            let list = serde_json::to_vec(&removals).unwrap();
            fs::write(staged.directory.join(REMOVALS), list).unwrap();
            let journal = layout.checkpoints().join(COMMITTED);
            fs::rename(&staged.directory, &journal).unwrap();
            let at = |name: &str| layout.root().join(name);
            let install = |name: &str| fs::rename(journal.join(FILES).join(name), at(name));
            let steps: [&dyn Fn() -> io::Result<()>; 7] = [
                &|| fs::remove_file(at("a")),
                &|| fs::remove_dir_all(at("c")),
                &|| fs::remove_file(journal.join(REMOVALS)),
                &|| fs::create_dir(at("a")),
                &|| install("a/new"),
                &|| install("b/replaced"),
                &|| fs::remove_dir_all(journal.join(FILES)),
            ];
            steps.iter().take(steps_done).for_each(|step| step().unwrap());

            drop(Lock::take(&layout).unwrap());
            let expected = ["a/new=new", "b/kept=old", "b/replaced=new"];
            assert_eq!(contents(layout.root()), expected, "after {steps_done} steps");
            assert!(!is_pending(&layout) && !at("c").exists());
        }
    }
}
