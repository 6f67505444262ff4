//! The key-value store of a ledger: the trait, a store in memory, and the conformance suite of all
//! stores.
//!
//! A store is an ordered map from bytes to bytes for each [`Column`]; a column's declaration has
//! the types of its keys and values. The ledger relies on these guarantees:
//! - a [`Batch`] is applied whole or not at all, also across a crash;
//! - later writes never change a snapshot;
//! - a synced write is on disk when [`Kv::write`] returns;
//! - after a failed write nothing more is acknowledged (fail-stop), because the state on disk is
//!   then unknown.
//!
//! A failed read is an error, never "no data".

mod batch;
mod bulk;
mod codec;
pub mod column;
mod entries;
mod error;
pub mod memory;
mod range;
mod read;
mod store;
#[cfg(any(test, feature = "suite"))]
pub mod suite;

pub use batch::{Batch, Operation};
pub use bulk::Bulk;
pub use codec::{Key, Value};
pub use column::{Column, Record};
pub use entries::Entries;
pub use error::KvError;
pub use range::{Direction, KeyRange};
pub use store::{Durability, Entry, Kv, KvRead};
