//! Private data from endorsement to commit (Fabric: core/transientstore, gossip/privdata).
//!
//! ```text
//! endorse ─▶ transient store ─▶ push to members ─▶ commit: from the transient store,
//!                                                  else pulled from members, else missing
//!                                                  ─▶ reconciled later
//! ```
//!
//! - [`transient`]: values that wait for the commit of their transaction.
//! - [`expiry`]: how long they wait.
//! - [`backlog`]: how many of one organization may wait.
//! - [`erasure`]: purged values leave the peer's files.
//! - [`exchange`]: pushes to other members and pulls from them, as a trait; gossip implements it.
//! - [`kept`]: values that wait there while the ledger lacks their blocks.
//! - `values`: the private values of a block on their way into its write.
//! - `members`: the pull for a block that waits.

pub mod backlog;
pub mod erasure;
pub mod exchange;
pub mod expiry;
pub mod kept;
pub(crate) mod members;
pub mod transient;
pub(crate) mod values;

pub use exchange::{Exchange, Found, LateBound, Push, PushError, Wanted, WritesId};
