//! Writes after which a crash leaves the old file or the new one.
//!
//! Each fills a temporary file beside the target, syncs it, renames it and syncs the directory. A
//! write that fails removes its temporary file.

use std::fs::{self, File, Permissions};
use std::io::{self, Write as _};
use std::os::unix::fs::{OpenOptionsExt as _, PermissionsExt as _};
use std::path::Path;

use tempfile::Builder;

use crate::PRIVATE;

/// Creates or replaces a file that has one writer at a time. The temporary file is always
/// `NAME.new`, so the next write removes one that a crash left.
///
/// # Errors
/// The system's.
pub fn replace(path: &Path, contents: &[u8], mode: u32) -> io::Result<()> {
    let mut name = path.file_name().ok_or(io::ErrorKind::IsADirectory)?.to_owned();
    name.push(".new");
    // Not reused: it may be a link, or have a wider mode.
    match fs::remove_file(path.with_file_name(&name)) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    write(path, contents, mode, Builder::new().prefix(&name).rand_bytes(0), Existing::Replace)
}

/// Creates or replaces a private file that may have several writers at once. Temporary files have
/// random names that start with `prefix`; the caller removes those that a crash left.
///
/// # Errors
/// The system's.
pub fn replace_concurrently(path: &Path, contents: &[u8], prefix: &str) -> io::Result<()> {
    write(path, contents, PRIVATE, Builder::new().prefix(prefix), Existing::Replace)
}

/// Creates a private file, and never replaces one.
///
/// # Errors
/// [`io::ErrorKind::AlreadyExists`], or another of the system's.
pub fn create(path: &Path, contents: &[u8]) -> io::Result<()> {
    write(path, contents, PRIVATE, &Builder::new(), Existing::Keep)
}

/// Gives a complete directory its final name. The caller has synced the files in it.
///
/// # Errors
/// The system's, also when `path` is a directory that is not empty.
pub fn publish_directory(temporary: &Path, path: &Path) -> io::Result<()> {
    sync_directory(temporary)?;
    fs::rename(temporary, path)?;
    sync_directory(parent(path))
}

/// Makes the names in a directory survive a loss of power.
///
/// # Errors
/// The system's.
pub fn sync_directory(path: &Path) -> io::Result<()> {
    File::open(path)?.sync_all()
}

/// The directory that contains `path`: `.` for a bare name.
#[must_use]
pub fn parent(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// The fate of a file that already has the target's name.
enum Existing {
    Replace,
    Keep,
}

fn write(
    path: &Path,
    contents: &[u8],
    mode: u32,
    naming: &Builder<'_, '_>,
    existing: Existing,
) -> io::Result<()> {
    let directory = parent(path);
    let open = |path: &Path| File::options().write(true).create_new(true).mode(PRIVATE).open(path);
    let mut temporary = naming.make_in(directory, open)?;
    let file = temporary.as_file_mut();
    // The umask would narrow a mode given at creation. Some volumes refuse every change of mode.
    if mode != PRIVATE {
        file.set_permissions(Permissions::from_mode(mode))?;
    }
    file.write_all(contents)?;
    file.sync_all()?;
    match existing {
        Existing::Replace => temporary.persist(path)?,
        Existing::Keep => temporary.persist_noclobber(path)?,
    };
    sync_directory(directory)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mode(path: &Path) -> u32 {
        fs::metadata(path).unwrap().permissions().mode() & 0o777
    }

    fn is_alone(path: &Path) -> bool {
        path.exists() && fs::read_dir(parent(path)).unwrap().count() == 1
    }

    #[test]
    fn a_replaced_file_has_the_new_contents_and_mode() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("file");
        for (contents, wanted) in [("the first", 0o666), ("second", PRIVATE)] {
            replace(&path, contents.as_bytes(), wanted).unwrap();
            assert_eq!(fs::read_to_string(&path).unwrap(), contents);
            assert_eq!(mode(&path), wanted);
            assert!(is_alone(&path));
        }
    }

    #[test]
    fn a_leftover_is_removed_and_not_written_through() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("key.pem");
        std::os::unix::fs::symlink("other", directory.path().join("key.pem.new")).unwrap();
        replace(&path, b"key", PRIVATE).unwrap();
        assert!(is_alone(&path));
    }

    #[test]
    fn a_failed_write_leaves_no_temporary_file() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("taken");
        fs::create_dir(&path).unwrap();
        assert!(replace(&path, b"key", PRIVATE).is_err());
        assert!(replace_concurrently(&path, b"key", ".part-").is_err());
        assert!(is_alone(&path));
    }

    #[test]
    fn creating_keeps_an_existing_file() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("wallet");
        create(&path, b"first").unwrap();
        assert_eq!(create(&path, b"second").unwrap_err().kind(), io::ErrorKind::AlreadyExists);
        assert_eq!(fs::read(&path).unwrap(), b"first");
        assert_eq!(mode(&path), PRIVATE);
        assert!(is_alone(&path));
    }

    #[test]
    fn concurrent_writers_leave_one_whole_file_even_of_the_longest_name() {
        let directory = tempfile::tempdir().unwrap();
        let path = &directory.path().join("n".repeat(255));
        std::thread::scope(|scope| {
            for byte in 0..8 {
                scope.spawn(move || replace_concurrently(path, &[byte; 9000], ".part-").unwrap());
            }
        });
        let contents = fs::read(path).unwrap();
        assert_eq!(contents, [contents[0]; 9000]);
        assert!(is_alone(path));
    }

    #[test]
    fn a_directory_is_published_but_not_over_other_files() {
        let directory = tempfile::tempdir().unwrap();
        let temporary = directory.path().join("unfinished");
        let path = directory.path().join("complete");
        let publish = |contents: &str| {
            fs::create_dir(&temporary).unwrap();
            fs::write(temporary.join("file"), contents).unwrap();
            publish_directory(&temporary, &path)
        };
        publish("first").unwrap();
        assert!(publish("second").is_err());
        assert_eq!(fs::read(path.join("file")).unwrap(), b"first");
    }

    #[test]
    fn a_bare_name_is_in_the_working_directory() {
        assert_eq!(parent(Path::new("file")), Path::new("."));
        assert_eq!(parent(Path::new("a/file")), Path::new("a"));
    }
}
