//! The chain of blocks, with its indexes by hash and by transaction. Orderers and peers share it.
//!
//! A block and all data derived from it are one write: the caller adds its own changes (state,
//! history, an applied index) with [`BlockAppend::extend`]. A crash leaves all of a block or
//! nothing of it, so stores never need to be reconciled.
//!
//! Blocks are stored and returned as encoded bytes; decode them where needed.

mod chain;
mod earlier;
mod error;
mod faults;

pub use chain::{BlockAppend, BlockStore};
pub(crate) use chain::{decode_block, decode_number};
pub use error::BlockStoreError;
pub(crate) use error::store;
pub use faults::ArchiveStatus;

pub use crate::kv::column::{Tip, TransactionLocation};
