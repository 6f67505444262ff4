//! Fixtures for the tests of the other crates.
//!
//! - [`Org`]: an organization in memory: CAs, MSP definition, identities, TLS certificates,
//!   and the folders a node reads;
//! - [`Network`]: organizations and orderers with a channel profile, genesis block and bundle;
//! - [`tx`]: signed proposals, transactions, configuration updates and blocks;
//! - [`board`]: signed statements of members;
//! - [`draft`]: transactions that can be spoilt in one place before they are signed;
//! - [`idemix`]: an Idemix MSP and a member, as far as Weft reads them;
//! - [`definition()`]: chaincode definitions, and how they lie in the state;
//! - [`suite()`]: P-256 or GM, for all of the above; [`rerun_on_gm`] for tests that always run on GM;
//! - [`seeds`]: campaigns of simulations;
//! - [`skip`]: for tests that cannot run on a machine;
//! - [`free_port`]: for servers that start again.
//!
//! Every test generates new keys; all other values are fixed. Certificates are valid from 2020 to
//! 2049 ([`clock`]), so that tests with real connections work too. This crate is for tests only, so
//! its helpers panic on errors.

#![allow(clippy::expect_used, clippy::panic, clippy::unwrap_used)]

pub mod agreement;
pub mod block_file;
pub mod board;
pub mod clock;
pub mod definition;
pub mod draft;
pub mod idemix;
pub mod network;
pub mod org;
mod ports;
pub mod seeds;
mod suite;
pub mod tx;

pub use definition::definition;
pub use network::{Network, OrdererNode};
pub use org::{Org, TlsIdentity};
pub use ports::free_port;
pub use suite::{rerun_on_gm, suite};
pub use weft_skip as skip;
