//! `weft member` and `weft proposal`: one company's part in a channel that it shares with others.
//!
//! A command reads the config and the open proposals at a node of the company's own. It acts by adding
//! a decision to the company's Channel, which `weft up` or the operator carries out. So all that a
//! command does can be done by GitOps too. A [`Site`] is what differs between a machine and a cluster.

mod addresses;
mod args;
mod decision;
mod description;
mod files;
mod join;
mod machine;
pub(crate) mod manifest;
mod members;
mod proposals;
mod site;
#[cfg(test)]
mod tests;
mod view;

pub use args::{JoinArgs, MemberCommand, ProposalCommand};
pub(crate) use join::validate;
pub use join::write_manifest;
pub(crate) use machine::Machine;
pub use members::member;
pub(crate) use members::terms;
pub use proposals::proposal;
pub use site::{OwnChannel, OwnNode, Present, Service, Site};
pub use weft_converge::proposals::unheard_warning;
