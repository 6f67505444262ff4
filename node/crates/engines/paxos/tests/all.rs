//! The crate's tests, as one program: every program is compiled and linked apart.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

mod common;

mod chaos;
mod distance;
mod hostile;
mod mutants;
mod rules;
