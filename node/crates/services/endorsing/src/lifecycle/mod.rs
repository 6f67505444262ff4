//! The chaincode lifecycle: which packages are installed, which definitions organizations approve, and
//! how one comes into force (Fabric: core/chaincode/lifecycle).
//!
//! [`weft_validation::lifecycle`] defines the layout of definitions. This module has the functions that
//! clients call for a channel ([`ChannelCall`]), and the package
//! that runs a chaincode ([`Sources`]).
//!
//! # Approvals
//!
//! An organization approves in its implicit collection `_implicit_org_<MSP id>`: the chain has hashes
//! only, and any peer can verify by them whether an organization has approved exactly a given
//! definition. The peers that endorsed the approval keep the values in their transient store, from which
//! they enter the private state at commit, and push them to another peer of the organization. Further
//! peers pull them once the transaction is committed; until a peer has them, it compares the hash of the
//! approved package id with the packages that it has installed.
//!
//! # Where this differs from Fabric
//!
//! - Chaincodes of the older lifecycle (`lscc`) do not exist.

mod approve;
mod args;
mod commit;
mod error;
mod functions;
mod query;
mod sources;

pub use error::FunctionError;
pub use functions::ChannelCall;
pub use sources::{Endorsable, Sources, SourcesError, development_id};
