//! What organizations and ordering services have in common: CAs, an MSP, identities of users and
//! nodes, and the nodes themselves. Both controllers take the same steps:
//!
//! | Step | File | |
//! | --- | --- | --- |
//! | dereference | [`existing`] | what the group has already, from the caches |
//! | validate | `organization/validate.rs`, `network/validate.rs` | [`weft_objects::group::GroupSpec`] |
//! | plan | [`weft_objects::group`] | [`objects::Objects`] as `Planned`: all objects of the group, pure |
//! | apply | [`apply`] | writes them ([`routes`] last), and removes orphans ([`sweep`]): `Applied` |
//! | status | [`status`] | conditions, from what was applied |
//!
//! Two things cannot be planned before something else is written. The two CAs are made exactly
//! once ([`cas`]), and everything else is issued by them. And the template of a node that runs
//! changes in the node's turn alone ([`weft_objects::group::rollout`]).

pub mod apply;
mod archives;
pub mod cas;
mod error;
pub mod existing;
mod external;
pub mod identities;
pub mod objects;
pub mod register;
pub mod rollover;
pub mod routes;
mod secrets;
mod server;
pub mod signer;
pub mod status;
pub mod sweep;

pub use error::GroupError;
