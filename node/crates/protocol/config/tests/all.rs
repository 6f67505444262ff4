//! The crate's tests, as one program: every program is compiled and linked apart.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

mod block;
mod bundle;
mod configtx;
mod configtxlator;
mod edit;
mod evidence;
mod expulsion;
mod fork;
mod genesis;
mod idemix;
mod inspect;
mod listed;
mod properties;
mod relation;
mod stake;
mod statement;
mod suite;
mod transition;
mod update;
