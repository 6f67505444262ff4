//! Logs of bounded size.
//!
//! A full log becomes its own predecessor. If that fails, it is emptied: a lost log is better than
//! a full disk. A writer bounds its own log with [`BoundedLog`]; [`bound`] is for the log of another
//! process.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use crate::PRIVATE;

/// A log that this process writes.
#[derive(Debug)]
pub struct BoundedLog {
    file: File,
    path: PathBuf,
    max_bytes: u64,
    predecessors: Predecessors,
}

/// The full files that are kept.
#[derive(Clone, Copy, Debug)]
pub enum Predecessors {
    /// This many, named by [`numbered`].
    Numbered(usize),
    /// One, with this extension in place of the log's.
    Extension(&'static str),
}

impl BoundedLog {
    /// Opens a log as [`open`] does.
    ///
    /// # Errors
    /// The system's.
    pub fn open(path: &Path, max_bytes: u64, predecessors: Predecessors) -> io::Result<Self> {
        Ok(Self { file: open(path)?, path: path.to_owned(), max_bytes, predecessors })
    }

    /// The file to write to, after [`make_room`](Self::make_room).
    #[must_use]
    pub fn file(&self) -> &File {
        &self.file
    }

    /// Makes room for a line of `bytes`, and returns whether that opened a new file. A line that
    /// exceeds the limit gets a file of its own.
    pub fn make_room(&mut self, bytes: usize) -> bool {
        // Read each time, because standard error may write to the file too.
        let size = self.file.metadata().map_or(0, |found| found.len());
        if size == 0 || size.saturating_add(bytes as u64) <= self.max_bytes {
            return false;
        }
        let is_new = self.rotate().unwrap_or(false);
        if !is_new {
            let _ = self.file.set_len(0);
        }
        is_new
    }

    /// Returns `false` if no predecessor is kept.
    fn rotate(&mut self) -> io::Result<bool> {
        let path = &self.path;
        let newest = match self.predecessors {
            Predecessors::Numbered(0) => return Ok(false),
            Predecessors::Numbered(kept) => {
                for index in (1..kept).rev() {
                    rename_if_present(&numbered(path, index), &numbered(path, index + 1))?;
                }
                numbered(path, 1)
            }
            Predecessors::Extension(extension) => path.with_extension(extension),
        };
        rename_if_present(path, &newest)?;
        self.file = open(path)?;
        Ok(true)
    }
}

/// Moves the contents of a log that is longer than `max_bytes` to `NAME.1`. The log is emptied in
/// place, because its writer keeps it open and appends.
///
/// # Errors
/// The system's.
pub fn bound(path: &Path, max_bytes: u64) -> io::Result<()> {
    if fs::metadata(path).map_or(0, |found| found.len()) <= max_bytes {
        return Ok(());
    }
    let copied = fs::copy(path, numbered(path, 1));
    File::options().write(true).open(path)?.set_len(0)?;
    copied.map(drop)
}

/// Opens a log for appending. A new log is private.
///
/// # Errors
/// The system's.
pub fn open(path: &Path) -> io::Result<File> {
    File::options().append(true).create(true).mode(PRIVATE).open(path)
}

/// The name of a predecessor: `node.log.1` is the newest.
#[must_use]
pub fn numbered(path: &Path, index: usize) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(format!(".{index}"));
    PathBuf::from(name)
}

fn rename_if_present(from: &Path, to: &Path) -> io::Result<()> {
    match fs::rename(from, to) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        renamed => renamed,
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use super::*;

    /// Writes seven lines of one byte to a log of two bytes, and compares the files that result.
    fn check(predecessors: Predecessors, disturb: fn(&Path), expected: &[&str]) {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("a.log");
        let mut log = BoundedLog::open(&path, 2, predecessors).unwrap();
        disturb(&path);
        for line in b"1234567".chunks(1) {
            log.make_room(line.len());
            log.file().write_all(line).unwrap();
        }
        let describe = |entry: fs::DirEntry| {
            let contents = fs::read_to_string(entry.path()).ok()?;
            Some(format!("{} {contents}", entry.file_name().display()))
        };
        let entries = fs::read_dir(directory.path()).unwrap().map(Result::unwrap);
        let mut found: Vec<_> = entries.filter_map(describe).collect();
        found.sort();
        assert_eq!(found, expected);
    }

    #[test]
    fn the_newest_predecessors_are_kept() {
        check(Predecessors::Numbered(0), |_| (), &["a.log 7"]);
        check(Predecessors::Numbered(2), |_| (), &["a.log 7", "a.log.1 56", "a.log.2 34"]);
        check(Predecessors::Extension("old"), |_| (), &["a.log 7", "a.old 56"]);
    }

    #[test]
    fn a_log_that_cannot_be_renamed_is_emptied() {
        let occupy = |path: &Path| fs::create_dir(path.with_extension("old")).unwrap();
        check(Predecessors::Extension("old"), occupy, &["a.log 7"]);
    }

    #[test]
    fn a_deleted_log_is_recreated_when_it_is_full() {
        let delete = |path: &Path| fs::remove_file(path).unwrap();
        check(Predecessors::Numbered(1), delete, &["a.log 7", "a.log.1 56"]);
    }

    #[test]
    fn the_log_of_another_process_is_emptied_even_if_the_copy_fails() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("a.log");
        fs::write(&path, "123").unwrap();
        fs::create_dir(numbered(&path, 1)).unwrap();
        assert!(bound(&path, 2).is_err());
        assert_eq!(fs::read(&path).unwrap(), b"");
    }
}
