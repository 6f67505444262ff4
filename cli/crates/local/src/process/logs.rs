//! Logs of programs: their last words, and their size.
//!
//! Contracts write to their logs themselves, and go on when the `weft` that started them ends. So
//! their logs are cut from outside: the full one is copied beside itself and emptied in place.

use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use weft_client::inspect::printable;
pub use weft_files::log::bound;
use weft_files::log::numbered;
use weft_package::output;
use weft_settings::LogFile;

/// Size past which a log is cut, bytes: that of nodes' logs, which cut them themselves.
pub const MAX_BYTES: u64 = LogFile::DEFAULT_MAX_BYTES;
/// Lines at the end of a contract's log in which its error is looked for. Go prints the stack of
/// every goroutine after it.
const ERROR_SEARCH_LINES: usize = 2000;

/// The last lines of a log, also of what was cut off last; empty when it cannot be read.
pub fn tail(path: &Path, lines: usize) -> String {
    tail_with_end(path, lines).0
}

/// The same with the place in the log after them, from which [`read_from`] goes on.
pub fn tail_with_end(path: &Path, lines: usize) -> (String, u64) {
    let (now, end) = text_from(path, 0);
    if now.lines().count() >= lines {
        return (last_lines(&now, lines), end);
    }
    (last_lines(&(text_from(&earlier(path), 0).0 + &now), lines), end)
}

/// The last lines that were written since the log had `from` bytes.
pub fn tail_since(path: &Path, from: u64, lines: usize) -> String {
    last_lines(&text_from(path, from).0, lines)
}

/// The line with the error of a contract that exited, among those since its log had `from` bytes.
pub fn error_line(path: &Path, from: u64) -> String {
    match output::error_line(&tail_since(path, from, ERROR_SEARCH_LINES)) {
        Some(line) => printable(&line),
        None => "it printed nothing".to_owned(),
    }
}

fn last_lines(text: &str, lines: usize) -> String {
    let all: Vec<&str> = text.lines().collect();
    all[all.len().saturating_sub(lines)..].join("\n")
}

/// The text from a place on, and the place after it. A log that cannot be read is empty.
fn text_from(path: &Path, from: u64) -> (String, u64) {
    let mut bytes = Vec::new();
    let end = read_from(path, from, &mut bytes).unwrap_or_default();
    (String::from_utf8_lossy(&bytes).into_owned(), end)
}

/// Appends what a log has from a place on to `bytes`, and returns the place after it. A log that is
/// shorter was cut meanwhile, and is read from its start.
///
/// # Errors
/// The system's.
pub fn read_from(path: &Path, from: u64, bytes: &mut Vec<u8>) -> io::Result<u64> {
    let mut file = File::open(path)?;
    let length = file.metadata()?.len();
    let from = if from <= length { from } else { 0 };
    file.seek(SeekFrom::Start(from))?;
    let read = file.read_to_end(bytes)?;
    Ok(from + read as u64)
}

/// Length of a log in bytes; 0 when there is none.
pub fn length(path: &Path) -> u64 {
    fs::metadata(path).map_or(0, |found| found.len())
}

/// Where a log's earlier lines are.
fn earlier(path: &Path) -> PathBuf {
    numbered(path, 1)
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    #[test]
    fn a_log_that_is_cut_while_it_is_written_loses_no_line_and_stays_bounded() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("chaincode.log");
        let mut writer = File::options().append(true).create(true).open(&path).unwrap();
        for number in 0..10 {
            writeln!(writer, "line {number}").unwrap();
            bound(&path, 20).unwrap();
        }
        assert_eq!(tail(&path, 4), "line 6\nline 7\nline 8\nline 9");
        assert!(length(&path) <= 20);
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 2);
    }

    #[test]
    fn the_output_of_this_run_is_separated_from_earlier_ones() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("chaincode.log");
        fs::write(&path, "old trouble\n").unwrap();
        let from = length(&path);
        assert_eq!(tail_since(&path, from, 5), "");
        fs::write(&path, b"old trouble\nnew \xff\ntrouble\n").unwrap();
        assert_eq!(tail_since(&path, from, 5), "new \u{fffd}\ntrouble");
        // It was cut since.
        fs::write(&path, "more\n").unwrap();
        assert_eq!(tail_since(&path, from, 5), "more");
    }

    #[test]
    fn the_error_of_this_run_is_found_above_its_stack() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("chaincode.log");
        let earlier = "TypeError: of an earlier run\n";
        let stack = "    at Module._load (node:internal/modules/cjs/loader:1:1)\n".repeat(30);
        let output = format!("{earlier}Error: Cannot find module 'x'\n{stack}\nNode.js v22.1.0\n");
        fs::write(&path, output).unwrap();
        assert_eq!(error_line(&path, earlier.len() as u64), "Error: Cannot find module 'x'");
        assert_eq!(error_line(&path, length(&path)), "it printed nothing");
    }
}
