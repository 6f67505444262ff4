//! The ledger as values over a key-value store.
//!
//! Modules:
//! - [`kv`]: the store's trait, its columns, a store in memory and the suite for all stores;
//! - [`block_store`]: the chain of blocks and its indexes, shared by orderers and peers;
//! - [`state`]: the value, version and metadata of every key, as stored and after the blocks in
//!   flight;
//! - [`simulator`]: executes a transaction's reads and writes and records them as a [`rwset`];
//! - [`mvcc`]: decides which transactions of a block are valid, and computes their [`updates`];
//! - [`private`]: private writes, missing private data and expiry;
//! - [`indexes`]: the indexes of rich queries, which a [`StateSearch`] reads;
//! - [`history`]: the modifications of a key, unless there is a [`history_gap`];
//! - [`merkle`]: the tree over a block's transactions and their codes, for proofs;
//! - [`ledger`]: a peer's ledger of one channel, all of the above in one store;
//! - [`base`]: a ledger that begins after block 0;
//! - [`pruning`]: moves old blocks to an [`archive`], or deletes them.
//!
//! Invariants:
//! - A block and all data derived from it are one write. There are no two stores to reconcile after
//!   a crash, and nothing is replayed at a start.
//! - Validation is a function of the block and the state before it. It may run ahead of the
//!   writes, on [`state::OverlayState`].
//! - Codes, updates and commit hashes are Fabric's, byte for byte, so that its peers and Weft's can
//!   serve one channel. The form of the store is not Fabric's and private to this crate.
//!
//! Left to other crates: signatures and endorsement policies (callers pass validation codes), the
//! names of collections, and the distribution of private data.

#![deny(rustdoc::broken_intra_doc_links)]

pub mod archive;
pub mod base;
pub mod block_store;
mod cursor;
pub mod history;
pub mod history_gap;
pub mod indexes;
pub mod kv;
pub mod ledger;
pub mod merkle;
pub mod mvcc;
mod prepared;
pub mod private;
pub mod pruning;
pub mod rwset;
mod search;
pub mod simulator;
pub mod state;
mod trees;
pub mod updates;
mod version;

pub use block_store::{BlockAppend, BlockStore, BlockStoreError, Tip, TransactionLocation};
pub use cursor::CursorId;
pub use ledger::{CommitInput, Committed, Ledger, LedgerError};
pub use prepared::{PreparedBlock, Preparer};
pub use search::{SearchError, StateSearch};
pub use simulator::{SimulationError, SimulationResults, Simulator};
pub use updates::UpdateBatch;
pub use version::Version;
