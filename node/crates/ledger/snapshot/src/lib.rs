//! Snapshots of a peer's ledger, in Fabric's format (Fabric: core/ledger/kvledger/snapshot.go).
//!
//! A snapshot has the public state, the hashes of private state, the ids of all transactions and
//! the history of collections, as of one block. It has no blocks and no private values.
//!
//! - [`Directory`] holds a peer's snapshots, and exports a view of a ledger into it.
//! - [`Snapshot`] reads one from a [`Source`], as a stream of [`Item`]s.
//! - [`import()`] fills an empty store with one; [`compare()`] finds the differences of two.
//!
//! Invariants:
//! - A snapshot gets its name only when all its files are on disk.
//! - A store becomes a ledger only after every file has matched its hash.
//! - Memory does not grow with the state or with the number of transactions.

mod compare;
mod directory;
mod error;
mod export;
mod file;
mod import;
mod layout;
mod loader;
mod metadata;
mod progress;
mod read;

pub use compare::{Comparison, Difference, compare};
pub use directory::{Directory, Stored};
pub use error::SnapshotError;
pub use import::{bundle_of, import};
pub use layout::is_file_name;
pub use metadata::Metadata;
pub use progress::Progress;
pub use read::{Contents, Item, Snapshot, Source};
