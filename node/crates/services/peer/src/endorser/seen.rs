//! The height that a gateway has seen travels with its proposals to other peers, in the header
//! [`HEADER`]. A peer that is behind waits for the missing blocks, so that an answer never lacks what
//! the gateway reported to its clients as committed. Fabric's peers ignore the header.

use std::time::Duration;

use tokio::time::timeout;
use tonic::Request;
use weft_committer::Channel;

/// The number of blocks of the gateway's ledger, decimal.
const HEADER: &str = "weft-height";
/// Longest wait for missing blocks. Then the peer answers from the state that it has.
const LIMIT: Duration = Duration::from_secs(2);

/// States that the sender of a request has this many blocks.
pub(crate) fn set<T>(request: &mut Request<T>, height: u64) {
    request.metadata_mut().insert(HEADER, height.into());
}

/// The height that the sender has seen; 0 if it names none.
pub(super) fn of<T>(request: &Request<T>) -> u64 {
    let value = request.metadata().get(HEADER).and_then(|value| value.to_str().ok());
    value.and_then(|value| value.parse().ok()).unwrap_or(0)
}

/// Waits until the channel has this many blocks.
pub(crate) async fn reach(channel: &Channel, height: u64) {
    if channel.height() < height {
        let mut watch = channel.height_watch();
        let _ = timeout(LIMIT, watch.wait_for(|reached| *reached >= height)).await;
    }
}
