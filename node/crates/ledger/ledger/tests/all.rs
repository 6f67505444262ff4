//! The crate's tests, as one program: every program is compiled and linked apart.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

mod common;

mod block_store;
mod columns;
mod golden;
mod history_gap;
mod indexes;
mod inventory;
mod ledger;
mod memory;
mod model;
mod mvcc;
mod private;
mod pruning;
mod repair;
mod rwset;
mod simulator;
mod state;
mod trees;
