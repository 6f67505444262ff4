//! Errors of snapshots.

use std::fmt::Display;
use std::io;
use std::path::Path;

use weft_ledger::BlockStoreError;
use weft_ledger::kv::KvError;

/// A snapshot cannot be written, read or used.
#[derive(Debug, thiserror::Error)]
pub enum SnapshotError {
    /// A file or directory cannot be used.
    #[error("failed to {step} {path:?}")]
    Io {
        /// The failed step.
        step: &'static str,
        /// The file or directory.
        path: String,
        /// The cause.
        source: io::Error,
    },
    /// A file is not what the format or the metadata says.
    #[error("the snapshot is damaged: {file}: {reason}")]
    Damaged {
        /// The file's name.
        file: String,
        /// What is wrong with it.
        reason: String,
    },
    /// The snapshot is whole, but not for this peer.
    #[error("the snapshot is refused: {0}")]
    Refused(String),
    /// The config is malformed, or has what this version cannot use.
    #[error("failed to use the config in the snapshot")]
    Config(#[source] Box<weft_config::ConfigError>),
    /// The ledger's store failed.
    #[error(transparent)]
    Store(#[from] KvError),
    /// A block cannot be read.
    #[error(transparent)]
    Blocks(#[from] BlockStoreError),
    /// The work was [stopped](crate::Progress::stop).
    #[error("the work on the snapshot was stopped")]
    Stopped,
}

impl SnapshotError {
    pub(crate) fn io(step: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Self {
        move |source| Self::Io { step, path: path.display().to_string(), source }
    }

    pub(crate) fn damaged(file: &str, reason: impl Display) -> Self {
        Self::Damaged { file: file.to_owned(), reason: reason.to_string() }
    }

    /// A record of the ledger is malformed.
    pub(crate) fn corrupt(what: impl Display) -> Self {
        Self::Store(KvError::Corrupt { what: what.to_string() })
    }
}
