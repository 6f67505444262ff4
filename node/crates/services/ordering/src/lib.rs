//! The decisions of an orderer as pure values: no socket, file, clock or thread. The orderer
//! executes them on real ones, `weft-ordering-sim` on simulated ones.
//!
//! | Module | Owns |
//! | --- | --- |
//! | [`chain`] | one channel: inputs and the time in, effects out |
//! | [`protocol`] | the consensus types: consenters, metadata and engine of each |
//! | [`consenters`] | the consenters of a channel, as configuration and blocks name them |
//! | [`msgprocessor`] | admission of envelopes, and config updates |
//! | [`blockcutter`] | when a block is full |
//! | [`capacity`] | the largest block that this orderer can deliver |
//! | [`assembler`] | header, metadata and signatures of a block |
//! | [`evidence`] | proof that a consenter signed two blocks |
//! | [`proposal`] | blocks as consenters exchange and sign them before they are final |
//! | [`join`] | joining a channel, and opening its store |
//! | [`pull`] | fetching a chain from other orderers: sources, and verification |
//! | [`store`] | the store of a channel |
//! | [`outcome`] | the answer to an envelope |
//! | [`standing`] | this orderer's account of its part in a channel |
//!
//! Deviations from Fabric: a batch is cut at once while nothing is in flight, so that BatchTimeout is
//! a ceiling (`batching.cutWhenIdle`); whether a config update keeps a quorum is asked of the leader,
//! which alone knows who is alive.

pub mod assembler;
pub mod blockcutter;
pub mod capacity;
pub mod chain;
pub mod consenters;
mod der;
pub mod evidence;
pub mod join;
pub mod msgprocessor;
pub mod outcome;
mod oversized;
pub mod proposal;
pub mod protocol;
pub mod pull;
pub mod standing;
pub mod store;
