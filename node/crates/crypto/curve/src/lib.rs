//! Multiples of points on 256-bit curves y² = x³ − 3x + b of prime order: where the time of a
//! signature goes.
//!
//! A ledger verifies the same few keys again and again, which general libraries make no use of. A
//! [`PublicPoint`] that is used often builds a table, which saves all but 7 of 256 doublings. The
//! few busiest ones get a larger table as well. Many signatures cost less together: [`accept_all`].
//!
//! | Function | Inputs | Time |
//! | --- | --- | --- |
//! | [`secret_multiple`] | a key or a nonce | independent of the input: no branch and no address follows from it |
//! | [`PublicPoint::combination_has_x`] | public | depends on the inputs |
//!
//! Numbers are 32 bytes, most significant first. Encodings are the callers', and so is SM2's scheme.

mod batch;
mod cache;
mod curves;
mod ecdsa;
mod field;
mod inverse;
mod packed;
mod point;
mod public;
mod scalar;
mod secret;
mod tables;

pub use cache::{allows_tables, limit_tables};
pub use curves::{Curve, Generator, Sm2};
pub use ecdsa::{Claim, EcdsaKey, MIN_BATCH, Verdict, accept_all, decide_all};
pub use public::{PublicPoint, TableSize};
pub use secret::secret_multiple;

/// A number below 2²⁵⁶, most significant byte first.
pub type Number = [u8; 32];
