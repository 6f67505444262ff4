//! Prunes a node's ledgers by `storage.keep`, and checks and repairs its archive.

mod access;
mod archive;
mod metrics;
mod repair;
mod rules;
mod scrubber;
mod worker;

pub use repair::OtherNodes;
pub use rules::Pruning;
pub use worker::Worker;
