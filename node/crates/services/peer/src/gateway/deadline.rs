//! Deadlines that may be absent.

use tokio::time::{Instant, sleep_until};

/// Waits for a deadline; without one it never resolves.
pub(super) async fn reached(deadline: Option<Instant>) {
    match deadline {
        Some(deadline) => sleep_until(deadline).await,
        None => std::future::pending().await,
    }
}
