//! The entries of `code.tar.gz`, checked so that unpacking them cannot leave its directory.

use std::io::Read;

use flate2::read::GzDecoder;

use crate::error::PackageError;

/// The archive's name in errors.
pub(crate) const ARCHIVE: &str = "the package's code";
/// Most bytes of all files together.
const MAX_UNPACKED_BYTES: u64 = 1024 * 1024 * 1024;
/// Most entries.
const MAX_ENTRIES: usize = 200_000;
/// Longest path of an entry or a link's target.
const MAX_PATH_BYTES: usize = 1024;
/// Most components of a path.
const MAX_PATH_DEPTH: usize = 64;

/// An entry of a package's code.
pub struct CodeEntry<'a> {
    /// A relative path without `.` and `..`, with `/` between its components.
    pub path: String,
    /// What is at the path.
    pub kind: EntryKind<'a>,
}

/// What an entry is.
pub enum EntryKind<'a> {
    /// A directory.
    Directory,
    /// A regular file.
    File {
        /// Whether its owner may execute it.
        executable: bool,
        /// Its bytes.
        content: &'a mut dyn Read,
    },
    /// A symbolic link. Its target is inside the code, provided that the link's parents are real
    /// directories: create links after everything else, including the parents of all links.
    Link {
        /// The relative target.
        target: String,
    },
}

/// Calls `visit` for each entry in order. An entry that is unsafe or above a limit is an error.
pub(crate) fn visit<E: From<PackageError>>(
    code: &[u8],
    mut visit: impl FnMut(CodeEntry<'_>) -> Result<(), E>,
) -> Result<(), E> {
    let mut archive = open(code);
    let mut total_bytes = 0_u64;
    for (position, entry) in archive.entries().map_err(unreadable)?.enumerate() {
        let mut entry = entry.map_err(unreadable)?;
        if position >= MAX_ENTRIES {
            return Err(refused(format!("it has more than {MAX_ENTRIES} entries")).into());
        }
        total_bytes = total_bytes.saturating_add(entry.size());
        if total_bytes > MAX_UNPACKED_BYTES {
            return Err(refused(format!("its files exceed {MAX_UNPACKED_BYTES} bytes")).into());
        }
        let entry_type = entry.header().entry_type();
        let path = relative_path(&entry.path_bytes())?;
        if path.is_empty() || is_macos_metadata(&path) || entry_type.is_pax_global_extensions() {
            continue;
        }
        let kind = if entry_type.is_dir() {
            EntryKind::Directory
        } else if entry_type.is_file() {
            let executable = entry.header().mode().is_ok_and(|mode| mode & 0o100 != 0);
            EntryKind::File { executable, content: &mut entry }
        } else if entry_type.is_symlink() {
            let target = link_target(&path, &entry.link_name_bytes().unwrap_or_default())?;
            EntryKind::Link { target }
        } else {
            let reason = format!("{path:?} is not a file, a directory or a symbolic link");
            return Err(refused(reason).into());
        };
        visit(CodeEntry { path, kind })?;
    }
    Ok(())
}

/// The archive. The limit leaves room for the headers of the most entries.
pub(crate) fn open(code: &[u8]) -> tar::Archive<impl Read> {
    tar::Archive::new(GzDecoder::new(code).take(2 * MAX_UNPACKED_BYTES))
}

pub(crate) fn unreadable(error: std::io::Error) -> PackageError {
    refused(error.to_string())
}

pub(crate) fn refused(reason: String) -> PackageError {
    PackageError::Archive { archive: ARCHIVE, reason }
}

/// `tar` on macOS stores a file's attributes in `._NAME` beside it.
pub(crate) fn is_macos_metadata(path: &str) -> bool {
    path.rsplit('/').next().is_some_and(|name| name.starts_with("._"))
}

/// The normal form of an entry's path; empty for the root.
pub(crate) fn relative_path(written: &[u8]) -> Result<String, PackageError> {
    let written = path_text(written)?;
    let parts = components(written);
    if written.starts_with('/') || parts.contains(&"..") {
        return Err(refused(format!("the path {written:?} leaves the package")));
    }
    if parts.len() > MAX_PATH_DEPTH {
        return Err(refused(format!("a path has more than {MAX_PATH_DEPTH} components")));
    }
    Ok(parts.join("/"))
}

/// `..` is allowed only at the start: after a name, which may be another link, it could climb
/// further than it appears to.
fn link_target(path: &str, written: &[u8]) -> Result<String, PackageError> {
    let target = path_text(written)?;
    let parts = components(target);
    let climbs = parts.iter().take_while(|part| **part == "..").count();
    let climbs_later = parts.iter().skip(climbs).any(|part| *part == "..");
    let depth = path.matches('/').count();
    if target.is_empty() || target.starts_with('/') || climbs > depth || climbs_later {
        return Err(refused(format!("the link {path:?} to {target:?} leaves the package")));
    }
    Ok(target.to_owned())
}

fn path_text(written: &[u8]) -> Result<&str, PackageError> {
    if written.len() > MAX_PATH_BYTES {
        return Err(refused(format!("a path is longer than {MAX_PATH_BYTES} bytes")));
    }
    let text = std::str::from_utf8(written).ok().filter(|text| !text.contains(char::is_control));
    text.ok_or_else(|| {
        refused(format!("the path {:?} is not plain UTF-8", String::from_utf8_lossy(written)))
    })
}

fn components(path: &str) -> Vec<&str> {
    path.split('/').filter(|part| !["", "."].contains(part)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_stay_inside() {
        let check = |path: &str| relative_path(path.as_bytes()).ok();
        assert_eq!(check("./src//a/./b.go").as_deref(), Some("src/a/b.go"));
        assert_eq!(check("./").as_deref(), Some(""));
        for path in ["/etc/passwd", "../a", "src/../../a", "a\nb", &"a/".repeat(65)] {
            assert_eq!(check(path), None, "{path}");
        }
    }

    #[test]
    fn links_stay_inside() {
        let allowed = |target: &str| link_target("src/bin/tool", target.as_bytes()).is_ok();
        for target in ["other", "../lib/tool.js", "../../META-INF", "."] {
            assert!(allowed(target), "{target}");
        }
        for target in ["", "/etc", "../../..", "other/..", "./../../../a"] {
            assert!(!allowed(target), "{target}");
        }
    }
}
