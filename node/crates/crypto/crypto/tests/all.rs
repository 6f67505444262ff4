//! The crate's tests, as one program: every program is compiled and linked apart.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

mod common;

mod algorithms;
mod certificates;
mod crl;
mod gm;
mod hash_time_der;
mod key_tables;
mod rsa;
mod signing;
