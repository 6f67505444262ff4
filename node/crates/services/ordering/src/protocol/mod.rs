//! The consensus types that this orderer runs. A [`Protocol`] contains all that the orderer has to
//! know about one type: its section of the configuration, its consenters, its part of a block's
//! metadata, and its engine. The rest of the orderer uses this trait and the
//! [`Engine`](weft_engine::Engine) contract, and names no type.
//!
//! | Module | Type in the configuration |
//! | --- | --- |
//! | `raft` | `etcdraft` |
//! | `paxos` | `Paxos` |
//! | `solo` | `solo` |
//! | `bft` | `BFT`, `ProofOfStake` |
//! | `kafka` | `Kafka`, with the cargo feature `kafka` |
//! | `work` | `ProofOfWork` |
//!
//! `listed` has what the types share that list their consenters as Raft does.

mod bft;
mod consenter;
mod contract;
mod error;
#[cfg(any(test, feature = "kafka"))]
mod kafka;
#[cfg(any(feature = "sim", feature = "liar"))]
pub(crate) mod liar;
mod listed;
mod paxos;
mod raft;
mod solo;
mod work;

use weft_config::consensus::KAFKA;
use weft_config::{Bundle, OrdererConfig};

pub use consenter::{Consenter, ConsenterLink, NodeIdentity};
pub use contract::{PoolOptions, Protocol, max_entry_bytes, millis};
pub use error::ProtocolError;

/// The consensus types that this orderer runs.
const PROTOCOLS: &[&dyn Protocol] = &[
    &raft::Raft,
    &bft::BY_NUMBER,
    &bft::BY_STAKE,
    &solo::Solo,
    #[cfg(any(test, feature = "kafka"))]
    &kafka::Kafka,
    &paxos::Paxos,
    &work::Work,
];

/// The protocol of a channel, with the orderer group of its configuration.
///
/// # Errors
/// [`ProtocolError::NoOrderer`], [`ProtocolError::Unsupported`], [`ProtocolError::WithoutKafka`].
pub fn of(bundle: &Bundle) -> Result<(&'static dyn Protocol, &OrdererConfig), ProtocolError> {
    let config = bundle.orderer().ok_or(ProtocolError::NoOrderer)?;
    let kind = config.consensus.name();
    named(kind).map(|protocol| (protocol, config)).ok_or_else(|| missing(kind))
}

/// Why this orderer has no protocol of this consensus type.
fn missing(kind: &'static str) -> ProtocolError {
    match kind {
        KAFKA => ProtocolError::WithoutKafka,
        _ => ProtocolError::Unsupported { kind },
    }
}

/// The protocol of this consensus type.
pub fn named(kind: &str) -> Option<&'static dyn Protocol> {
    PROTOCOLS.iter().copied().find(|protocol| protocol.name() == kind)
}
