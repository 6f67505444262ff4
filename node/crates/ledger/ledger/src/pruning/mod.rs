//! Pruning: old blocks leave the store, for an [archive](crate::archive) or for good.
//!
//! A [`Pruner`] measures blocks into spans, and finds those that are outside the limits of [`Keep`].
//! They are [`Due`]. Archived or discarded, they become a [`Removal`], which is one synced write: a
//! crash leaves each block in the store, or readable in the archive.
//!
//! | Stays in the store | For |
//! | --- | --- |
//! | the newest block and config blocks | opening a ledger, and starting a consensus engine |
//! | at a peer, the block before each config block | finding the previous config |
//! | blocks that define a chaincode | the collections in a snapshot |
//! | the ids of transactions, and a peer's hashes of blocks | duplicates and look-ups |
//! | the last pruned write of each key | its history, which continues in the archive |
//! | the outline of each segment | a [`Repair`], after the check of an [`ArchivedSegment`] has failed |
//!
//! A consensus log has its own copy of each entry, and needs no other block.

mod check;
mod keep;
mod outline;
mod pruner;
mod removal;
mod repair;

pub use check::{ArchivedSegment, Verdict};
pub use keep::Keep;
pub use pruner::{Pruner, Step};
pub use removal::{Due, Removal, reclaim};
pub use repair::{Rebuilt, Repair, RepairError};
