//! The client side of Weft's nodes, for the `weft` command, the operator and tests.
//!
//! - [`Connection`]: a TLS connection to one node.
//! - [`Gateway`]: transactions and queries through a peer's Gateway service.
//! - [`Peer`]: a peer's administration (channels, chaincode packages, ledger facts, state,
//!   indexes and snapshots) by signed proposals.
//! - [`lifecycle`]: a chaincode definition from approval to commit.
//! - [`Orderer`]: broadcast, and blocks by Deliver, one by one or as streams ([`Answers`],
//!   [`Blocks`]); [`Participation`]: joining channels.
//! - [`Operations`]: a node's health and metrics; [`Copies`]: its stores, out and in.
//! - [`inspect`]: blocks and transactions in words.
//!
//! The caller's [`weft_types::Signer`] signs every call; this crate stores no keys. It finds out a
//! channel's suite by itself ([`Gateway::suite`]). Errors name the node and the call, and contain the
//! node's message.

mod board;
mod connection;
mod copies;
mod deliver;
mod error;
mod gateway;
pub mod inspect;
pub mod lifecycle;
mod members;
mod operations;
mod orderer;
mod participation;
mod peer;
mod snapshots;
mod state;
mod streams;
mod suite;

pub use board::Board;
pub use connection::{Connection, ConnectionSpec};
pub use copies::Copies;
pub use deliver::PeerBlocks;
pub use error::{ClientError, EndorserError};
pub use gateway::{Call, Gateway, Submitted};
pub use members::Member;
pub use operations::Operations;
pub use orderer::Orderer;
pub use participation::{ChannelInfo, Participation, Resumption};
pub use peer::Peer;
pub use streams::{Answers, Blocks};

// An application needs no other crate of Weft to connect, sign, submit and listen.
pub use bytes::Bytes;
pub use weft_crypto::{Certificate, PrivateKey, Suite};
pub use weft_msp::SigningIdentity;
pub use weft_protos::cause::Cause;
pub use weft_protos::common::{Block, Envelope};
pub use weft_protos::gateway::ChaincodeEventsResponse;
pub use weft_protos::peer::ChaincodeEvent;
pub use weft_rpc::tls::TlsIdentity;
pub use weft_types::seek::{Position, Seek};
pub use weft_types::{ChannelId, MspId, SignError, Signer, TxId, ValidationCode};

/// The result of [`Gateway::dry_run`], and the types of its fields.
pub mod dryrun {
    pub use weft_protos::dryrun::{
        Change, Endorsers, MetadataChange, Outcome, Policy, Principal, Value, value,
    };
}

/// The program in the manual, compiled as a doc test.
#[cfg(doctest)]
#[doc = include_str!("../../../../docs/develop/rust-client.md")]
struct Guide;
