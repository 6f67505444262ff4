//! Directories with someone else's files: unpacking, listing and removing them.

use std::fs::{self, DirBuilder, OpenOptions, Permissions};
use std::io::{self, Read};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt, PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use weft_package::{EntryKind, Package};

use crate::error::{BuildError, failed};

/// Unpacks a package's code into a new directory.
pub(crate) fn unpack(package: &Package, dir: &Path) -> Result<(), BuildError> {
    unpack_as(package, dir, false)
}

/// As [`unpack`], with every file executable, so that a build can run the project's scripts.
/// Packages have no modes, because these differ between checkouts of the same source.
pub(crate) fn unpack_executable(package: &Package, dir: &Path) -> Result<(), BuildError> {
    unpack_as(package, dir, true)
}

fn unpack_as(package: &Package, dir: &Path, all_executable: bool) -> Result<(), BuildError> {
    create_dir(dir)?;
    let mut links = Vec::new();
    package.visit_code(|entry| {
        let path = dir.join(&entry.path);
        create_dir(path.parent().unwrap_or(dir))?;
        match entry.kind {
            EntryKind::Directory => create_dir(&path),
            EntryKind::File { executable, content } => {
                write_from(&path, executable || all_executable, content)
            }
            EntryKind::Link { target } => {
                links.push((path, target));
                Ok(())
            }
        }
    })?;
    // Last, so that nothing is written through a link. A link in the place of a parent fails.
    for (path, target) in links {
        symlink(target, &path).map_err(failed("create the link", &path))?;
    }
    Ok(())
}

fn write_from(path: &Path, executable: bool, content: &mut dyn Read) -> Result<(), BuildError> {
    let mut options = OpenOptions::new();
    options.write(true).create(true).truncate(true).mode(if executable { 0o700 } else { 0o600 });
    let written = options.open(path).and_then(|mut file| io::copy(content, &mut file));
    written.map(drop).map_err(failed("write", path))
}

/// Writes a file that only its owner can read.
pub(crate) fn write(path: &Path, mut content: &[u8]) -> Result<(), BuildError> {
    write_from(path, false, &mut content)
}

/// Creates a directory and its parents, for their owner alone.
pub(crate) fn create_dir(path: &Path) -> Result<(), BuildError> {
    DirBuilder::new().recursive(true).mode(0o700).create(path).map_err(failed("create", path))
}

pub(crate) fn rename(from: &Path, to: &Path) -> Result<(), BuildError> {
    fs::rename(from, to).map_err(failed("move", from))
}

/// Removes a file if it exists.
pub(crate) fn remove_file(path: &Path) -> Result<(), BuildError> {
    match fs::remove_file(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed.map_err(failed("remove", path)),
    }
}

/// Removes a directory if it exists, also one with read-only directories such as Go's module cache.
pub(crate) fn remove_tree(path: &Path) -> Result<(), BuildError> {
    match fs::remove_dir_all(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
            make_writable(path);
            fs::remove_dir_all(path).map_err(failed("remove", path))
        }
        removed => removed.map_err(failed("remove", path)),
    }
}

/// Failures show when the tree is removed.
fn make_writable(root: &Path) {
    let mut pending = vec![root.to_owned()];
    while let Some(dir) = pending.pop() {
        let _ = fs::set_permissions(&dir, Permissions::from_mode(0o700));
        let subdirectories = entries(&dir).into_iter().filter(|entry| is_real_dir(entry));
        pending.extend(subdirectories);
    }
}

/// The entries of a directory, sorted; none if it cannot be read.
pub(crate) fn entries(dir: &Path) -> Vec<PathBuf> {
    let listed = fs::read_dir(dir).into_iter().flatten().flatten();
    let mut paths: Vec<_> = listed.map(|entry| entry.path()).collect();
    paths.sort();
    paths
}

/// The regular files below a directory, sorted. Links are not followed.
pub(crate) fn files_below(root: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    let mut pending = vec![root.to_owned()];
    while let Some(path) = pending.pop() {
        if is_real_dir(&path) {
            pending.extend(entries(&path));
        } else if is_real_file(&path) {
            files.push(path);
        }
    }
    files.sort();
    files
}

/// Whether it is a directory, and not a link to one.
pub(crate) fn is_real_dir(path: &Path) -> bool {
    fs::symlink_metadata(path).is_ok_and(|found| found.is_dir())
}

/// Whether it is a regular file, and not a link to one.
pub(crate) fn is_real_file(path: &Path) -> bool {
    fs::symlink_metadata(path).is_ok_and(|found| found.is_file())
}

pub(crate) fn is_executable(path: &Path) -> bool {
    fs::metadata(path).is_ok_and(|found| found.is_file() && found.permissions().mode() & 0o111 != 0)
}

pub(crate) fn has_extension(path: &Path, extension: &str) -> bool {
    path.extension().is_some_and(|found| found == extension)
}

/// Writes everything on the directory's file system to disk: faster than syncing thousands of
/// files.
pub(crate) fn sync_all(dir: &Path) -> Result<(), BuildError> {
    let file = fs::File::open(dir).map_err(failed("open", dir))?;
    #[cfg(target_os = "linux")]
    rustix::fs::syncfs(&file).map_err(io::Error::from).map_err(failed("sync", dir))?;
    file.sync_all().map_err(failed("sync", dir))
}
