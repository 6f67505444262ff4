//! Snapshots over the network: requests of administrators, and the files of other peers.

mod remote;
mod requests;

pub(crate) use remote::open_remote;
pub(crate) use requests::SnapshotRequests;
