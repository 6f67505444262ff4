//! What a connection is for.

use std::time::Duration;

/// Longest time of a reader's statement.
pub(super) const READ_TIMEOUT: Duration = Duration::from_secs(10);

/// Whether a connection writes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    Read,
    Write,
}
