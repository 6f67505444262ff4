//! A log file of bounded size.
//!
//! The process itself starts a new file when the present one is full, so that a node needs no other
//! tool. Its standard error follows to the same file, so that a panic, or a library's last message,
//! appears after the log lines before it.

use std::io::{self, Write};

use parking_lot::Mutex;
use weft_files::log::{BoundedLog, Predecessors};
use weft_settings::LogFile;

/// A log file and its predecessors. Each write is one line in one file.
#[derive(Debug)]
pub struct RotatingFile(Mutex<Open>);

#[derive(Debug)]
struct Open {
    log: BoundedLog,
    /// Whether standard error goes to the file too.
    with_stderr: bool,
}

impl RotatingFile {
    /// Opens the log for appending and redirects standard error to it.
    ///
    /// # Errors
    /// The system's.
    pub fn open(settings: &LogFile) -> io::Result<Self> {
        let log = Self::open_alone(settings)?;
        {
            let mut open = log.0.lock();
            rustix::stdio::dup2_stderr(open.log.file())?;
            open.with_stderr = true;
        }
        Ok(log)
    }

    /// The same without standard error.
    fn open_alone(settings: &LogFile) -> io::Result<Self> {
        if let Some(parent) = settings.path.parent() {
            crate::private::make_folder(parent)?;
        }
        let predecessors = Predecessors::Numbered(settings.max_files.saturating_sub(1));
        let log = BoundedLog::open(&settings.path, settings.max_bytes, predecessors)?;
        Ok(Self(Mutex::new(Open { log, with_stderr: false })))
    }
}

impl Write for &RotatingFile {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let mut open = self.0.lock();
        if open.log.make_room(line.len()) && open.with_stderr {
            // The line is written even if standard error stays with the full file.
            let _ = rustix::stdio::dup2_stderr(open.log.file());
        }
        open.log.file().write_all(line)?;
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::{Path, PathBuf};

    use weft_files::log::numbered;

    use super::*;

    fn lines(path: &Path) -> Vec<String> {
        let text = fs::read_to_string(path).unwrap_or_default();
        text.lines().map(str::to_owned).collect()
    }

    fn log(folder: &Path, max_bytes: u64, max_files: usize) -> (RotatingFile, PathBuf) {
        let path = folder.join("logs/node.log");
        let settings = LogFile { path: path.clone(), max_bytes, max_files };
        (RotatingFile::open_alone(&settings).unwrap(), path)
    }

    #[test]
    fn the_newest_lines_are_kept_whole_in_a_bounded_number_of_files() {
        let folder = tempfile::tempdir().unwrap();
        for run in 0..2 {
            let (log, _) = log(folder.path(), 100, 3);
            for number in 0..40 {
                (&log).write_all(format!("run {run}, line {number:03}\n").as_bytes()).unwrap();
            }
        }
        let (_, path) = log(folder.path(), 100, 3);
        let files = [numbered(&path, 2), numbered(&path, 1), path.clone()];
        let all: Vec<String> = files.iter().flat_map(|file| lines(file)).collect();
        let first = 40 - all.len();
        assert!(all.len() > 10, "{all:?}");
        let expected: Vec<_> =
            (first..40).map(|number| format!("run 1, line {number:03}")).collect();
        assert_eq!(all, expected);
        assert!(files.iter().all(|file| fs::metadata(file).unwrap().len() <= 100));
        assert_eq!(fs::read_dir(path.parent().unwrap()).unwrap().count(), 3);
    }

    #[test]
    fn a_log_that_cannot_be_followed_by_another_stays_bounded() {
        let folder = tempfile::tempdir().unwrap();
        let (log, path) = log(folder.path(), 100, 2);
        // A folder occupies the name of the full file.
        fs::create_dir_all(numbered(&path, 1).join("taken")).unwrap();
        for number in 0..40 {
            (&log).write_all(format!("line {number:03}\n").as_bytes()).unwrap();
        }
        assert!(fs::metadata(&path).unwrap().len() <= 100);
        assert_eq!(lines(&path).last().unwrap(), "line 039");
    }
}
