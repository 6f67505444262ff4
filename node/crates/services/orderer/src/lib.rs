//! The orderer: envelopes in, blocks out. It executes what [`weft_ordering`] decides.
//!
//! | Module | Owns |
//! | --- | --- |
//! | [`chain`] | one channel: an actor that executes what the channel's core decides |
//! | [`links`] | connections to the other consenters |
//! | [`auth`] | how a consenter that signs proves its identity to another one |
//! | [`replication`] | verified blocks from other orderers |
//! | [`later`] | further orderers to ask, for a ledger whose config is old |
//! | `peers`, `commands` | a ledger that is an old copy: the questions to peers, and the calls that continue it |
//! | [`registrar`] | all channels: join, open, reopen, remove, as `weft_channels` decides |
//! | [`broadcast`], [`deliver`], `board`, [`cluster`], [`participation`] | the services |
//! | [`reconfigure`] | config updates from administrators of this orderer |
//! | [`context`], [`budgets`], [`metrics`], [`answer`] | what these share |
//! | [`node`] | all of it on sockets |
//!
//! Deviation from Fabric: a follower streams blocks instead of polling for them. [`weft_ordering`]
//! lists those of its decisions.

mod administrators;
mod allowance;
pub mod answer;
pub mod auth;
mod board;
pub mod broadcast;
pub mod budgets;
mod certificates;
pub mod chain;
pub mod cluster;
mod commands;
pub mod context;
pub mod deliver;
pub mod later;
pub mod links;
pub mod metrics;
pub mod node;
pub mod participation;
mod peers;
pub mod reconfigure;
mod recovery;
pub mod registrar;
pub mod replication;
mod report;
mod routing;
mod throttle;

pub use node::{Orderer, OrdererHandle, OrdererParts, StartError};
