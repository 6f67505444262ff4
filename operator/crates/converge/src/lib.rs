//! Brings the channels and chaincodes of running nodes to what a network should have.
//!
//! Nothing here depends on Kubernetes: plain values come in, calls go to nodes, findings go out.
//! [`weft_plan`] decides, this crate executes.
//! Everything is level-triggered. A function reads the present state, does as much of the rest as
//! is possible now, and reports what it waits for; the next call continues. No call to a node takes
//! longer than [`CALL`], unless it waits for a block or installs a package. Several nodes are asked
//! at once, and a node that hangs delays only what needs that very node.
//!
//! | Module | Owns |
//! | --- | --- |
//! | [`nodes`] | the calls to nodes, which [`Connections`] makes and the simulator answers |
//! | [`access`] | who calls a node, under which CAs, and for how long |
//! | [`observe`] | the reported state of nodes: health, channels, heights, leader, certificate |
//! | [`port`], [`reports`] | the nodes' reports, and a channel's verdict by them |
//! | [`holdings`] | what nodes hold of their channels |
//! | [`channel`] | a channel's genesis, joins and config |
//! | [`chaincode`] | a chaincode's package, approvals and definition |
//! | [`indexes`] | the indexes of a chaincode at its peers |
//! | [`packages`] | the packages that peers have, and copies between peers |
//! | [`proposals`] | the open proposals of a channel with several owners |
//! | [`update`] | a config update that several owners sign |
//! | [`copies`] | ledgers as streams, out of nodes |
//! | [`quorum`] | whether an orderer may stop |
//! | [`restore`] | the blocks that a channel's nodes have beyond a backup |
//! | [`rollover`] | whether channels and nodes have followed a change of CAs |
//! | [`revoked`] | what a CA server has revoked |
//! | [`init`] | the first call of a contract that requires one |

use std::time::Duration;

pub mod access;
mod board;
pub mod chaincode;
pub mod channel;
mod connections;
pub mod copies;
mod endorsers;
pub mod enrollment;
mod error;
pub mod holdings;
pub mod indexes;
pub mod init;
mod node_ref;
pub mod nodes;
pub mod observe;
pub mod packages;
pub mod port;
mod presence;
pub mod proposals;
pub mod quorum;
pub mod reports;
mod restarts;
pub mod restore;
pub mod review;
pub mod revoked;
pub mod rollover;
mod testimonies;
pub mod update;

pub use access::{Access, ELSEWHERE};
pub use connections::Connections;
pub use error::LedgerError;
pub use node_ref::{Actor, NodeRef};

/// Longest time for one call to a node.
pub const CALL: Duration = Duration::from_secs(5);
