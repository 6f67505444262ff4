//! Prunes a node's ledgers by `storage.keep`.

mod archive;
mod rules;
mod worker;

pub use rules::Pruning;
pub use worker::Worker;
