//! Why a backup cannot be written or read.

/// A step that failed.
#[derive(Debug, thiserror::Error)]
pub enum ArchiveError {
    /// The destination did not do its part.
    #[error("failed to {step}")]
    Destination {
        /// What was tried.
        step: String,
        /// Why not.
        #[source]
        source: Box<dyn std::error::Error + Send + Sync>,
    },
    /// The destination has no such backup.
    #[error("the destination has no backup {0}")]
    Missing(String),
    /// What is there is not what was written.
    #[error("backup {id} is damaged: {what}")]
    Damaged {
        /// The backup.
        id: String,
        /// What is wrong.
        what: String,
    },
    /// The index is whole, and was sealed with another key.
    #[error("none of the keys opens backup {0}")]
    WrongKey(String),
    /// The keys cannot be used.
    #[error("the keys must be lines of 32 or more hexadecimal digits")]
    Keys,
    /// No reader would take it.
    #[error("backup {0} is too large: the limits are 1.25 TiB of ledgers and 64 MiB for the index")]
    TooLarge(String),
    /// A later version wrote it.
    #[error("failed to read backup {id}: {source}")]
    Format {
        /// The backup.
        id: String,
        /// The versions.
        source: weft_base::FormatError,
    },
}

impl ArchiveError {
    /// Wraps a failure of the destination. `step` follows "failed to".
    pub(crate) fn at<E>(step: impl Into<String>) -> impl FnOnce(E) -> Self
    where
        E: Into<Box<dyn std::error::Error + Send + Sync>>,
    {
        |source| Self::Destination { step: step.into(), source: source.into() }
    }
}
