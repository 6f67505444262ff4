//! The gateway: one peer that does for a client all that a transaction needs, from its endorsements to
//! its commit status (Fabric: internal/pkg/gateway).
//!
//! `Evaluate` and `Endorse` call endorsers, this peer's own in process (`propose`); `Submit` sends
//! transactions to orderers over streams that stay open (`broadcast`); `CommitStatus` and
//! `ChaincodeEvents` wait for this peer's own blocks. The details of a status list the failures by node
//! (`error`).
//!
//! # Where this differs from Fabric
//!
//! - This peer counts as up to date while it is at most a few blocks behind the highest known height;
//!   heights of other peers are known with a delay.
//! - While an ordering service has no leader, `Submit` retries until the client's deadline or the
//!   timeout for an orderer's answer; one call retries while the others wait (`submit`).
//! - A slow orderer or endorser does not hold a call up: another one is called as well ([`hedge`]), and
//!   nodes that do not answer are called last from then on ([`health`]). Fabric's gateway gives each
//!   node the whole timeout. For a query or a first endorsement, the other one is of the same organization.
//! - A query leaves the organization only if the client or the peer's owner says so (`evaluate`).
//! - A peer that lacks a block, a key's history, a private value or an index does not end `Evaluate`
//!   (`lacking`) or `ChaincodeEvents` (`relay`): the other peers of its organization are asked.
//! - A busy peer delegates queries and first endorsements to others of its organization (`delegate`).
//! - `Submit` prefers the orderers with the shortest way to the leader (`survey`).
//! - `CommitStatus` ends at a config block that refuses the transaction (`accepted`) or the caller.
//! - `Endorse` waits for uncommitted transactions on the same keys ([`crate::turns`]).
//! - When endorsers disagree, the error's message continues with what differs (`mismatch`).
//! - `Endorse` refuses a transaction that would publish a private value (`disclosure`), and `Submit`
//!   one whose private values may be gone (`age`).
//! - Calls beyond the limit fail with RESOURCE_EXHAUSTED.

mod accepted;
mod admission;
mod age;
pub mod broadcast;
mod bursts;
mod deadline;
mod delegate;
mod disclosure;
mod distance;
mod endorse;
pub mod error;
mod evaluate;
mod events;
pub mod health;
pub mod hedge;
mod inner;
mod load;
mod local;
mod mismatch;
mod orderers;
mod propose;
mod relay;
mod repeat;
mod report;
mod selection;
mod service;
mod status;
mod submit;
mod survey;
mod traffic;

pub use events::EventStream;
pub use inner::{Deps, Options};
pub use local::{LocalEndorser, LocalRefusal};
pub use service::Gateway;
