//! Proofs that a transaction is in a ledger, for clients without one.
//!
//! A block's header hashes its transactions as one string and knows no validation codes, so orderers
//! alone cannot vouch for one transaction. Peers do: each keeps a [Merkle tree](weft_ledger::merkle)
//! over every block, and signs its root together with the block's header hash. A [`Proof`] joins
//!
//! 1. the config blocks since the genesis block, which say who the orderers and peers are ([`History`]);
//! 2. the header of the transaction's block, signed by the orderers;
//! 3. the root of that block's tree, signed by peers of several organizations ([`Demand`]);
//! 4. the path from the transaction and its validation code to that root.
//!
//! [`Proof::verify`] checks them in this order and trusts the genesis block alone. No byte of a field is
//! left unchecked: a signature that the policy could do without must be valid too. [`Trust`] is the result
//! of step 1 as lists of keys, for verifiers that cannot follow configs.
//!
//! A proof cannot show that its newest config is the channel's newest, and it has no time: certificates
//! count as of their issuance, as in blocks. `docs/develop/proofs.md` says what follows from that.

#![deny(rustdoc::broken_intra_doc_links)]

mod error;
pub mod file;
mod history;
mod make;
mod signers;
mod trust;
mod verify;

pub use error::{MakeError, ProofError};
pub use file::Proof;
pub use history::{Demand, History};
pub use trust::{Trust, TrustError};
pub use verify::Proved;

/// The function of `qscc` that takes a channel and a transaction's id, and returns a [`Proof`] with the
/// peer's own statement and without configs. Fabric's peers do not have it.
pub const FUNCTION: &str = "GetTransactionProof";
