//! The chaincode runtime against real contracts over real sockets, on state in memory.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

mod abandoned;
mod backlog;
mod blocking;
mod calls;
mod connect;
mod contract;
mod faults;
mod hangs;
mod host;
mod instances;
mod launched;
mod ledger;
mod misbehaving;
mod packages;
mod pki;
mod pods;
mod private;
mod puppet;
mod queries;
mod register;
mod state;
mod support;
