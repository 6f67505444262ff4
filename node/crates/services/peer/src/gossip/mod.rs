//! Gossip with the other peers: who is alive, at which address, and what each has of the channels.
//!
//! Peers exchange Fabric's messages over `gossip.Gossip/GossipStream`: `ConnEstablish` authenticates a
//! stream, `AliveMessage` announces a peer's address, `StateInfo` its ledger height and chaincodes on a
//! channel. The last two are signed by the peer they are about, so that any peer can relay them. A peer
//! that sends no sign of life for some rounds is dropped.
//!
//! On the same streams peers exchange private data with members of its collection: [`Gossip`] is the
//! peer's [`Exchange`](weft_committer::private::Exchange) (see `private`). Two peers have one stream for
//! both directions, whichever side has opened it (see `links`).
//!
//! # Where this differs from Fabric
//!
//! - Every peer keeps a link to every other one (bounded by [`Options::max_streams`]) and sends its
//!   requests on it; nothing is spread at random. For blocks, see `blocks`.
//! - Where an MSP assigns roles by organizational unit, only identities with the role `peer` are
//!   accepted, so that no client can attract proposals.
//! - An `AliveMessage` always has the identity.
//! - A peer that others announce is a member once it has proved its presence (see [`weft_endorsing::gossip::table`]).
//! - The peer that accepts a stream authenticates itself after the caller; Fabric's does so before.

mod announce;
mod blocks;
mod client;
mod inner;
mod limits;
mod link;
mod links;
mod open;
mod options;
mod private;
mod read;
mod receive;
mod remote;
mod revoked;
mod scope;
mod self_info;
mod service;
mod stream;

pub use inner::Gossip;
pub use options::{Deps, GossipError, LocalChaincodes, Options};
pub(crate) use private::Unhurried;
pub use service::GossipService;
