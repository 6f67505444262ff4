//! Coins as unspent outputs (Nakamoto 2008, sections 2 and 9): addresses, payments, their encoding and
//! the rules for spending. The contract and the wallet share them.
//!
//! There are no accounts. A [`Payment`] consumes whole [`Output`]s of earlier payments and creates new
//! ones of exactly the same sum. So two payments have something in common only if they spend the same
//! output, and then the ledger's check of versions lets one of them through.
//!
//! This crate decides all that follows from a payment itself ([`SignedPayment::verify`]). Whether its
//! inputs are unspent is for the contract to look up.
//!
//! # Encoding
//!
//! A value has one [`Encoding`]. Numbers are big-endian; a list is a `u16` of at most [`MAX_ITEMS`],
//! then its items.
//!
//! ```text
//! signed   = payment, list of (key, signature)
//! payment  = "weft-coin/1", name (channel), name (chaincode), list of input, list of output
//! input    = coin, (0 | 1, preimage[32])
//! coin     = payment id[32], u16 (index), output
//! output   = u64 (amount), address, lock
//! lock     = 0 | 1, u64 (not before) | 2, hash[32], address (refund), u64 (refund after)
//! address  = u8 (threshold), u8 (count), keys in ascending order
//! name     = u8 (length), characters of A-Z a-z 0-9 . _ -
//! key      = compressed point of P-256[33]
//! signature = r[32], s[32]
//! ```
//!
//! Every `u64` is below 2⁵³, so it means the same as a number of JavaScript. Times are seconds since
//! 1970.

mod address;
mod amount;
pub mod answers;
mod encoding;
mod key;
mod output;
mod payment;
mod rules;

pub use address::{Address, AddressError, MAX_KEYS};
pub use amount::{Amount, AmountError};
pub use encoding::{DecodeError, Encoding, Hex, MAX_ITEMS, Reader};
pub use key::{Key, Signature};
pub use output::{Coin, Lock, OutPoint, Output};
pub use payment::{Input, Name, Payment, Preimage, Scope, SignedPayment};
pub use rules::Refusal;
