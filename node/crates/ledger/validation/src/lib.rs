//! Validation of blocks: the rules by which all peers of a channel compute the same codes and the same
//! state.
//!
//! A block passes three steps, each a function of its input:
//!
//! 1. [`Progress::advance`] verifies a received block: number, predecessor, hashes, the orderers'
//!    signatures, and its configuration, if it has one.
//! 2. [`transaction::check`] checks one transaction by its bytes and the channel's configuration. It
//!    needs no state and takes nearly all of the time, so callers run [`transaction::check_all`] for
//!    many transactions at once, ahead of the block's turn.
//! 3. [`Validator::validate`] does the rest in the block's order, on the state before the block:
//!    duplicates, endorsement policies, versions. The table of all checks is there.
//!
//! Beside these: the definitions of chaincodes ([`lifecycle`]) and of collections of private data
//! ([`Collection`]), and the [`comparison`] with the results that another peer has recorded.
//!
//! This crate is pure: bytes and readers come in, codes and updates go out. Threads, clocks, metrics,
//! logs and the writing of blocks are the caller's.

mod block;
pub mod collection;
pub mod comparison;
mod endorsement;
mod error;
mod foreign;
mod input;
pub mod lifecycle;
mod preload;
mod private;
mod recorded;
mod rules;
mod signatures;
pub mod transaction;
mod validator;

pub use block::{BlockRefused, ConfigVerdict, Progress, VerifiedBlock};
pub use collection::Collection;
pub use error::ValidateError;
pub use foreign::{ForeignRule, OnForeignRule};
pub use input::{Before, CheckedBlock, KnownIds};
pub use private::{BlockCollections, PrivatePlan, has_private_writes};
pub use recorded::Recorded;
pub use validator::{ValidatedBlock, Validator};
