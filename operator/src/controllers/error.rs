//! Errors of a reconciliation.

use super::group::GroupError;
use crate::apply::ApplyError;

/// Why a reconciliation ended early.
#[derive(Debug, thiserror::Error)]
pub enum ReconcileError {
    /// The API server did not do its part.
    #[error(transparent)]
    Apply(ApplyError),
    /// A group's objects cannot be made.
    #[error(transparent)]
    Group(GroupError),
}

impl ReconcileError {
    /// Whether trying again can help.
    pub fn can_retry(&self) -> bool {
        match self {
            ReconcileError::Apply(error) | ReconcileError::Group(GroupError::Apply(error)) => {
                error.can_retry()
            }
            ReconcileError::Group(GroupError::Signer(_)) => true,
            ReconcileError::Group(_) => false,
        }
    }

    /// Whether the namespace is being deleted, and the object with it.
    pub fn is_namespace_ending(&self) -> bool {
        match self {
            ReconcileError::Apply(error) | ReconcileError::Group(GroupError::Apply(error)) => {
                error.is_namespace_ending()
            }
            ReconcileError::Group(_) => false,
        }
    }
}

impl From<ApplyError> for ReconcileError {
    fn from(source: ApplyError) -> Self {
        ReconcileError::Apply(source)
    }
}

impl From<GroupError> for ReconcileError {
    fn from(source: GroupError) -> Self {
        match source {
            GroupError::Apply(source) => ReconcileError::Apply(source),
            source => ReconcileError::Group(source),
        }
    }
}
