//! One channel: an actor on a thread of its own that runs the channel's core
//! ([`weft_ordering::chain`]) and orders all writes to the store, and [`Channel`] for everything
//! else.
//!
//! | Module | Owns |
//! | --- | --- |
//! | `channel` | the channel as a whole: start, stop, and its published state |
//! | `submit`, `forward` | envelopes on their way to the leader |
//! | `accept` | envelopes that other consenters forward |
//! | `queue` | the queues to the actor |
//! | `actor` | running the core: inputs, effects, clocks |
//! | `writer` | effects on the store; large blocks on another thread |
//! | `tasks` | work on the orderer's runtime: fetched blocks, probes, forwarded envelopes |
//! | `partition` | the session with Kafka's brokers; empty without the cargo feature `kafka` |
//! | `miner` | the search for nonces, on a thread of its own |
//! | `published` | the state that the actor publishes |
//!
//! The actor persists before it sends anything that depends on the write. If the engine's log
//! contains every entry durably, blocks are written without a sync: after a crash the entries are
//! delivered again.

mod accept;
mod actor;
mod channel;
mod forward;
mod miner;
#[cfg_attr(not(feature = "kafka"), path = "no_partition.rs")]
mod partition;
mod published;
mod queue;
mod submit;
mod tasks;
mod writer;

pub use channel::Channel;
pub(crate) use queue::NO_ROOM;
pub use submit::Checked;
