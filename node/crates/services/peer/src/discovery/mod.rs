//! Discovery: the configuration, peers and endorsers of a channel, for clients (Fabric: discovery).
//!
//! [`weft_endorsing::discovery`] finds the endorsers of a call from policies and peers. [`endorsers`]
//! applies it to the channels of this peer, for the gateway too. [`Discovery`] is the service.
//!
//! # Where this differs from Fabric
//!
//! - A call that disregards a chaincode's policy falls under all policies of its collections and keys;
//!   Fabric leaves the first collection's out.
//! - A client without a TLS certificate is served if its request has an empty certificate hash.

mod auth;
pub mod endorsers;
mod service;

pub use service::{Discovery, Options};
