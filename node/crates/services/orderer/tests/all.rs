//! The crate's tests, as one program: every program is compiled and linked apart.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

mod support;

mod bft;
mod board;
mod capacity;
mod channels;
mod cluster;
mod cluster_port;
mod companies;
mod fabric;
mod failover;
mod forward;
mod recovery;
mod services;
mod signed;
