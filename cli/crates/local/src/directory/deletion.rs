//! Deletes the directory of a stopped network. An interrupted deletion can be repeated, and no
//! network starts on its remains, where old ledgers would meet new CAs.

use std::{fs, io};

use super::layout::Layout;
use crate::error::LocalError;
use crate::files::{self, FileError};

/// Of a symbolic link to a network, only the link is deleted.
pub(crate) fn delete(layout: &Layout) -> Result<(), FileError> {
    let failed = |source| FileError { action: "delete", path: layout.root().to_owned(), source };
    if !layout.root().is_symlink() {
        files::write(&layout.deletion_marker(), b"")?;
        delete_contents(layout).map_err(failed)?;
        fs::remove_file(layout.deletion_marker()).map_err(failed)?;
    }
    fs::remove_dir_all(layout.root()).map_err(failed)
}

/// Keeps the record, by which the next `weft down` recognizes the directory.
fn delete_contents(layout: &Layout) -> io::Result<()> {
    let kept = [layout.state(), layout.lock(), layout.deletion_marker()];
    for entry in fs::read_dir(layout.root())? {
        let entry = entry?;
        match entry.path() {
            path if kept.contains(&path) => {}
            path if entry.file_type()?.is_dir() => fs::remove_dir_all(path)?,
            path => fs::remove_file(path)?,
        }
    }
    Ok(())
}

pub(crate) fn check_not_begun(layout: &Layout) -> Result<(), LocalError> {
    if layout.deletion_marker().exists() {
        return Err(LocalError::PartlyDeleted { directory: layout.root().to_owned() });
    }
    Ok(())
}
