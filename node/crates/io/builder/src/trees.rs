//! Copies of directories. Links are copied, never followed, and a copy is whole or an error.

use std::fs::{self, Metadata};
use std::os::unix::fs::symlink;
use std::path::Path;

use crate::error::{BuildError, failed};
use crate::files;

/// Calls `visit` for everything below `root`, parents first, with its path relative to `root`. It
/// enters a directory if `visit` returns `true`.
pub(crate) fn walk(
    root: &Path,
    mut visit: impl FnMut(&Path, &Metadata) -> Result<bool, BuildError>,
) -> Result<(), BuildError> {
    let mut pending = vec![std::path::PathBuf::new()];
    while let Some(inner) = pending.pop() {
        let dir = root.join(&inner);
        for entry in fs::read_dir(&dir).map_err(failed("list", &dir))? {
            let entry = entry.map_err(failed("list", &dir))?;
            let found = entry.metadata().map_err(failed("list", &dir))?;
            let path = inner.join(entry.file_name());
            if visit(&path, &found)? && found.is_dir() {
                pending.push(path);
            }
        }
    }
    Ok(())
}

/// Copies the contents of `from` into `to`. A file for whose relative path `is_shared` holds becomes
/// a hard link, where the file system allows that.
pub(crate) fn copy(
    from: &Path,
    to: &Path,
    is_shared: impl Fn(&Path) -> bool,
) -> Result<(), BuildError> {
    files::create_dir(to)?;
    walk(from, |inner, found| {
        let original = from.join(inner);
        let copy = to.join(inner);
        if found.is_dir() {
            files::create_dir(&copy)?;
        } else if found.is_symlink() {
            let target = fs::read_link(&original).map_err(failed("read", &original))?;
            symlink(target, &copy).map_err(failed("create the link", &copy))?;
        } else if found.is_file() && !(is_shared(inner) && fs::hard_link(&original, &copy).is_ok())
        {
            fs::copy(&original, &copy).map_err(failed("copy", &original))?;
        }
        Ok(true)
    })
}
