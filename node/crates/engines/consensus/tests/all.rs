//! The crate's tests, as one program: every program is compiled and linked apart.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

mod common;

mod bft_bugs;
mod bft_consenters;
mod bft_engine;
mod bft_liars;
mod bft_smart;
mod bft_stake;
mod bft_votes;
mod chaos;
mod codec;
mod conformance;
mod consenter_changes;
mod consenter_set;
mod distance;
mod failover;
mod hostile;
mod mutants;
mod promises;
mod raft_faults;
mod raft_format1;
mod restore;
