//! The answer to whether a transaction can commit.

use super::finding::Finding;

/// Whether a transaction can commit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Commits {
    /// It can.
    Yes,
    /// The evidence does not decide it.
    Unknown(Finding),
    /// It cannot, for this cause.
    No(Finding),
}

impl Commits {
    /// Why a transaction cannot commit, or why that is unknown.
    pub fn cause(&self) -> Option<&Finding> {
        match self {
            Self::Yes => None,
            Self::Unknown(cause) | Self::No(cause) => Some(cause),
        }
    }
}

/// The first of the best.
pub(super) fn best(all: impl IntoIterator<Item = Commits>) -> Option<Commits> {
    all.into_iter().min_by_key(|commits| std::cmp::Reverse(rank(commits)))
}

/// The greater, the better.
pub(super) fn rank(commits: &Commits) -> u8 {
    match commits {
        Commits::No(_) => 0,
        Commits::Unknown(_) => 1,
        Commits::Yes => 2,
    }
}
