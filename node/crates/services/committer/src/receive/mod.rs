//! Receiving a channel's blocks.
//!
//! A [`BlockSource`] names endpoints and opens streams of blocks; [`Orderers`] is the implementation for
//! orderers. The receiver is the same for every source: it requests all blocks from the next one on from
//! one endpoint at a time, verifies each ([`Progress::advance`](weft_validation::Progress::advance)) and queues
//! it for commit. No single endpoint is trusted: a block needs the signatures that the channel's policy
//! `/Channel/Orderer/BlockValidation` requires, the next number, the right predecessor, data that match its
//! header unambiguously, and, for a config block, a configuration that may follow the current one.
//!
//! Endpoints are those of the configuration *as of the last block received*, which can be ahead of
//! what is committed, so that new orderers are known as soon as their block is.
//!
//! A peer that is far behind may find none of those any more. So [`Routed`] adds the orderers of a later
//! configuration that it was [given](Routed::suggest), and they are trusted no more than the others.
//!
//! While [`Routed`] names a peer to follow, that peer is the only endpoint.
//!
//! Beside the receiver, `forks` compares the ledger with the orderers' by hash, and `relation` finds out
//! whether the peer is ahead of them or refused by them.
//!
//! # When an endpoint is left for another
//!
//! - it cannot be reached, ends the stream or answers with a status;
//! - it sends a block that fails verification; it is then avoided for a while;
//! - it is no longer in the configuration;
//! - others are clearly nearer, or nearer to the leader (`steering`), and one of them serves (`successor`);
//! - it sends nothing for the stall timeout while another endpoint shows a newer block with valid
//!   signatures (`witness`).
//!
//! An endpoint that failed is not used for a time that doubles with every failure, with jitter; the others
//! are tried at once. A received block resets its endpoint's failures.

mod endpoints;
mod forks;
mod offer;
mod orderers;
mod receiver;
mod relation;
mod routed;
mod shared;
mod source;
mod steering;
mod successor;
mod witness;

pub use orderers::Orderers;
pub(crate) use receiver::{BlockReceiver, ReceiverParts};
pub use routed::Routed;
pub use shared::SharedConnections;
pub use source::{BlockSource, BlockStream, Blocks, Followed, ServerEndpoint, SourceError};
pub use steering::Best;
