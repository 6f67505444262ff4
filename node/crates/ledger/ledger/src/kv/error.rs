//! Errors of a store.

use std::sync::Arc;

use weft_base::FormatError;

use super::Column;

/// The cause as the store below reports it.
pub type Cause = Arc<dyn std::error::Error + Send + Sync>;

/// A failure of a store.
#[derive(Clone, Debug, thiserror::Error)]
pub enum KvError {
    /// The store could not be opened.
    #[error("failed to open the store {store}")]
    Open {
        /// The store's path.
        store: String,
        /// The cause.
        source: Cause,
    },
    /// Another process has the store open.
    #[error("failed to open the store {store}: another process holds its lock")]
    Locked {
        /// The store's path.
        store: String,
        /// The lock's error.
        source: Cause,
    },
    /// A newer Weft wrote the store.
    #[error("failed to open the store {store}")]
    Format {
        /// The store's path, or its kind.
        store: String,
        /// The versions.
        source: FormatError,
    },
    /// The column was not declared when the store was opened.
    #[error("failed to find column {column}: the store was opened without it")]
    UnknownColumn {
        /// The column.
        column: Column,
    },
    /// The store cannot be read.
    #[error("failed to read column {column}")]
    Read {
        /// The column.
        column: Column,
        /// The cause.
        source: Cause,
    },
    /// The stored bytes are damaged.
    #[error("failed to read the store: it is corrupt: {what}")]
    Corrupt {
        /// The damage and its place.
        what: String,
    },
    /// The disk is full. Nothing of the batch is stored.
    #[error("failed to write: no space left on the store's device")]
    Full {
        /// The device's error.
        source: Cause,
    },
    /// The batch could not be stored, or not be synced: a restart finds all of it or nothing.
    #[error("failed to write")]
    Write {
        /// The cause.
        source: Cause,
    },
    /// An earlier write failed, so nothing more is acknowledged until the store is opened
    /// again.
    #[error("failed to write: the store stopped after an earlier failure: {reason}")]
    Stopped {
        /// The earlier failure.
        reason: String,
    },
}

impl KvError {
    /// Whether the operation can succeed after the store is opened again, without a repair of the
    /// data: true for a full disk or a held lock.
    pub fn can_retry(&self) -> bool {
        matches!(self, Self::Full { .. } | Self::Locked { .. })
    }

    /// Whether the stored data is damaged.
    pub fn is_corruption(&self) -> bool {
        matches!(self, Self::Corrupt { .. })
    }
}
