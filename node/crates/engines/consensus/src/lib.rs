//! The engine trait, Solo, Raft and BFT under one name, for the orderer.
//!
//! Everything here is defined in [`weft_engine`], [`weft_raft`], [`weft_bft`] or, with the feature
//! `sim`, in `weft_sim`. This crate's tests run the engines side by side.

pub use weft_bft as bft;
pub use weft_engine::*;
pub use weft_raft as raft;
#[cfg(feature = "sim")]
pub use weft_sim::{self as sim, suite};
