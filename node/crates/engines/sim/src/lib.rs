//! A simulated cluster: engines, disks and a network in one thread under virtual time.
//!
//! All random choices depend on one seed, so the seed of a failed run replays it. Simulated faults:
//! messages that are delayed, lost, repeated or reordered, or that arrive after their sender
//! restarted; links that are clogged, or cut in one or both directions; disks that take time to sync
//! and lose what was not synced; processes that crash, restart and stall, also right after a promise and all at once;
//! clocks that are fast, slow or jump forward; lost logs; consenters that are added and removed; blocks fetched from other nodes;
//! [`brokers`] that fail.
//!
//! The simulation checks the properties in `invariants` throughout ([`Violation`]): by the blocks that
//! nodes deliver, and by the promises in the messages that they send ([`Promise`]).

pub mod blocks;
pub mod brokers;
mod chaos;
mod clock;
mod disk;
mod invariants;
pub mod net;
mod record;
pub mod suite;
mod witness;
mod world;

use std::sync::Arc;

use bytes::Bytes;

pub use blocks::{config_envelope, digest, random, read_kind};
pub use chaos::{Bounds, Chaos, Failure, Report, explore, explore_within};
pub use clock::HASH_MS;
pub use invariants::Violation;
pub use net::{Distance, Network};
pub use witness::{Promise, Reader, no_promises};
pub use world::{Counts, Sent, Trap, World, WorldOptions, one_vote};

use weft_engine::consenter_set::ConsenterSet;
use weft_engine::engine::{Engine, Spec};
pub use weft_engine::rng::Rng;
use weft_engine::units::NodeId;

/// Makes engines: the subject of a simulation.
pub type Make = Arc<dyn Fn(Spec) -> Result<Box<dyn Engine>, String>>;

/// The identity of a simulated consenter.
pub fn identity(node: NodeId) -> Bytes {
    Bytes::from(format!("consenter-{node}"))
}

/// The identities of a consenter set without `without` and with `with`.
pub(crate) fn identities_but(
    consenters: &ConsenterSet,
    without: Option<NodeId>,
    with: Option<NodeId>,
) -> Vec<Bytes> {
    let kept = consenters.iter().filter(|c| Some(c.id) != without);
    kept.map(|c| c.identity.clone()).chain(with.map(identity)).collect()
}
