//! Why a backup is not written or read.

use weft_archive::ArchiveError;
use weft_client::ClientError;
use weft_model::text::report;
use weft_objects::restore::{Cause, Stop};

use crate::apply::ApplyError;

/// A step that failed.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// The destination, or what it has.
    #[error(transparent)]
    Archive(#[from] ArchiveError),
    /// A node.
    #[error(transparent)]
    Node(#[from] ClientError),
    /// The API server.
    #[error(transparent)]
    Apply(#[from] ApplyError),
    /// Something is not there yet.
    #[error("{0}")]
    Waiting(String),
    /// Another member has to answer, or a person has to accept its loss.
    #[error("{0}")]
    Consent(String),
    /// It would do harm, or cannot be done.
    #[error("{0}")]
    Refused(String),
    /// It would delete ledgers that are needed.
    #[error("{0}")]
    Declined(String),
}

impl From<Stop> for BackupError {
    fn from(stop: Stop) -> Self {
        match stop {
            Stop::Waiting(text) => Self::Waiting(text),
            Stop::Refused(text) => Self::Refused(text),
            Stop::Declined(text) => Self::Declined(text),
        }
    }
}

impl BackupError {
    /// As a condition says it.
    pub fn problem(&self) -> (Cause, String) {
        let cause = match self {
            Self::Archive(ArchiveError::Destination { .. }) => Cause::Destination,
            Self::Archive(ArchiveError::Missing(_)) => Cause::Missing,
            Self::Archive(ArchiveError::Damaged { .. }) => Cause::Damaged,
            Self::Archive(ArchiveError::WrongKey(_) | ArchiveError::Keys) => Cause::Key,
            Self::Node(_) => Cause::Node,
            Self::Waiting(_) | Self::Consent(_) => Cause::Waiting,
            Self::Apply(error) if error.can_retry() => Cause::Waiting,
            Self::Archive(ArchiveError::Format { .. } | ArchiveError::TooLarge(_))
            | Self::Apply(_)
            | Self::Refused(_)
            | Self::Declined(_) => Cause::Refused,
        };
        // A destination's answer may be long, and is not ours.
        (cause, report(self).chars().take(600).collect())
    }
}
