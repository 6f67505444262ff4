//! Access rules, the chaincode lifecycle, system chaincodes and the endorser, on peers that take
//! their blocks from an orderer over real connections.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

#[path = "../../../committer/tests/support/mod.rs"]
mod support;

mod access;
mod blocking;
mod channels;
mod collections;
mod contracts;
mod development;
mod dry_run;
mod layout;
mod lifecycle;
mod lscc;
mod old_builds;
mod queries;
mod recorded;
mod refusals;
mod renewal;
mod serving;
mod world;
