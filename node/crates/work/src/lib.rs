//! Proof of work as an ordering engine.

pub mod hash;
pub mod header;
pub mod target;
