//! Private data beside the state: the writes of committed transactions, missing ones, purges and
//! expiry.
//!
//! The peer knows the members of a collection and the sources of writes. This module owns the
//! stored form ([`WritesKey`], [`Expiry`]), the verification of received writes ([`WritesProof`]),
//! the changes of one write ([`PrivateBatch`]), the expiry of hashes ([`expired_hashes`]), and the
//! inventory of the current values that are absent ([`Incomplete`]).
//!
//! Invariants, in whatever order data arrives:
//! - The private state has a value under a version only if the state's hash of that key has this
//!   version and is the value's hash; an older value may remain under an older version.
//! - For every committed transaction and collection a peer holds the writes, or a record that they
//!   are missing, until they expire.
//! - The inventory lists every hash of the state whose value is absent. A record of missing writes
//!   does not say that: they may all be overwritten, and a value can outlast its transaction's record.
//! - Writes that arrive late never restore a purged value.

mod base;
mod batch;
mod expiry;
pub(crate) mod inventory;
mod proof;

pub use base::{complete_base_writes, current_base_hashes, put_base_hash};
pub use batch::{PrivateBatch, PrivateError, has_ended, purged_since};
pub use expiry::{ExpiryError, ending_with, expired_hashes, expiry_of_hashes};
pub use inventory::{Incomplete, absent_at, current_value, is_absent};
pub use proof::WritesProof;

pub use crate::kv::column::{Ending, Expiry, KeyError, WritesKey, ends_with, place_of};
