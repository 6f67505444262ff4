//! The replay of committed transactions: what to run, on which state, and how the result compares
//! with the ledger's.
//!
//! Owned here: the [`Plan`] that `weft replay` gives to `weft-node scratch`, the call that a
//! transaction [`Recorded`], the state before each transaction of a block ([`BlockStates`]), the
//! [`Verdict`] on one run, and the [`Report`] on all. Left to others: blocks, stores and contracts.
//!
//! # Invariants
//!
//! - A run is equal only if it had all that it asked for, and its result, event and writes are the
//!   recorded ones, byte for byte. Reads are not compared.
//! - A report's size does not depend on the number of transactions. Its counts are complete.

mod difference;
mod effects;
mod plan;
mod recorded;
mod report;
mod states;
mod verdict;

pub use difference::{Difference, Part, Place, Side};
pub use effects::Effects;
pub use plan::{Contract, Launch, Plan};
pub use recorded::{Recorded, RecordedError};
pub use report::{Apart, Counts, Finding, Function, Report, Transaction};
pub use states::BlockStates;
pub use verdict::{Reason, Run, Verdict, judge};
