//! What a command writes: answers to standard output, everything else to standard error.

use std::fs::{self, Permissions};
use std::future::Future;
use std::io::{self, IsTerminal as _, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::time::Duration;

use clap::ValueEnum;
use serde::Serialize;
use weft_local::files::{write, write_shared};

/// A command that failed. The binary prints it with its causes and exits with 1.
pub type CommandError = Box<dyn std::error::Error + Send + Sync>;

/// A wrong command line that only the command itself can detect. The binary exits with 2.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct UsageError(pub(crate) &'static str);

/// A transaction was sent, and whether it is committed is unknown. The binary exits with 3.
#[derive(Debug, thiserror::Error)]
#[error(
    "{cause}\nthe outcome is unknown: transaction {tx_id} may still be committed; repeat the call only \
     if `weft tx {tx_id}` shows it as invalid, or if it is safe to run twice"
)]
pub(crate) struct UnknownOutcome {
    pub(crate) tx_id: weft_types::TxId,
    pub(crate) cause: String,
}

/// Form of an answer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum Output {
    /// Text for a terminal.
    #[default]
    Text,
    /// JSON.
    Json,
    /// YAML.
    Yaml,
}

impl Output {
    /// The value as JSON or YAML, with a line's end; `None` when text is wanted.
    ///
    /// # Errors
    /// When the value cannot be written in that form.
    pub fn structured<T: Serialize>(self, value: &T) -> Result<Option<String>, CommandError> {
        match self {
            Output::Text => Ok(None),
            Output::Json => Ok(Some(format!("{}\n", serde_json::to_string_pretty(value)?))),
            Output::Yaml => Ok(Some(serde_yaml::to_string(value)?)),
        }
    }
}

/// Writes an answer to standard output; to a terminal, with its control characters escaped.
///
/// # Errors
/// When it cannot be written. The reader may have closed its end (`is_closed`).
pub fn put(text: &str) -> Result<(), CommandError> {
    let mut out = std::io::stdout().lock();
    let text = weft_ops::terminal::shown(&out, text);
    write!(out, "{text}")?;
    Ok(out.flush()?)
}

/// Writes an answer to a file that the user named; a bare name is one in the working folder. One that
/// holds no secret may be `shared`: the user's umask decides who may read it.
///
/// # Errors
/// When it cannot be written.
pub fn save(path: &Path, contents: &[u8], shared: bool) -> Result<(), CommandError> {
    let path = std::path::absolute(path)?;
    let write = if shared { write_shared } else { write };
    Ok(write(&path, contents)?)
}

/// Creates a directory for shared files, and its missing parents. Their mode follows the user's
/// umask; a directory that exists keeps its mode.
pub(crate) fn create_shared_directory(path: &Path) -> Result<(), CommandError> {
    if path.as_os_str().is_empty() || path.is_dir() {
        return Ok(());
    }
    if let Some(parent) = path.parent() {
        create_shared_directory(parent)?;
    }
    let file_mode = weft_ops::private::shared_mode();
    let searchable = (file_mode & 0o444) >> 2;
    let created = match fs::create_dir(path) {
        Ok(()) => fs::set_permissions(path, Permissions::from_mode(file_mode | searchable)),
        // A path such as `new/..` exists once its parent does.
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists && path.is_dir() => Ok(()),
        Err(error) => Err(error),
    };
    Ok(created
        .map_err(|error| format!("failed to create the directory {}: {error}", path.display()))?)
}

/// Whether the command failed because the reader of its output is gone, as with `| head`.
pub(crate) fn is_closed(error: &CommandError) -> bool {
    let io = error.downcast_ref::<std::io::Error>();
    io.is_some_and(|error| error.kind() == std::io::ErrorKind::BrokenPipe)
}

/// Asks a question, and returns whether standard input answers it with yes.
pub(crate) fn consents(question: &str) -> io::Result<bool> {
    eprint!("{question} [y/N] ");
    let mut answer = String::new();
    io::stdin().read_line(&mut answer)?;
    if !io::stdin().is_terminal() {
        eprintln!();
    }
    Ok(matches!(answer.trim(), "y" | "yes"))
}

/// Awaits the work, and prints what it waits for when that takes longer than a second.
pub async fn patiently<T>(what: &str, work: impl Future<Output = T>) -> T {
    let mut work = std::pin::pin!(work);
    match tokio::time::timeout(Duration::from_secs(1), &mut work).await {
        Ok(done) => done,
        Err(_) => {
            eprintln!("{what} …");
            work.await
        }
    }
}

/// The bytes of a file that the user named.
///
/// # Errors
/// The system's, with the path.
pub fn load(path: &Path) -> Result<Vec<u8>, CommandError> {
    Ok(std::fs::read(path)
        .map_err(|error| format!("failed to read {}: {error}", path.display()))?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_answer_has_three_forms() {
        let value = serde_json::json!({"a": 1});
        assert_eq!(Output::Text.structured(&value).unwrap(), None);
        assert_eq!(Output::Json.structured(&value).unwrap().unwrap(), "{\n  \"a\": 1\n}\n");
        assert_eq!(Output::Yaml.structured(&value).unwrap().unwrap(), "a: 1\n");
    }
}
