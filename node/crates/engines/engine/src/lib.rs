//! What an ordering engine is: a value that turns events into actions.
//!
//! | Module | Owns |
//! | --- | --- |
//! | [`engine`] | the [`Engine`] trait: events, actions, status, and the duties of both sides |
//! | [`error`] | why an engine refuses an event |
//! | [`block`] | blocks as engines propose and deliver them |
//! | [`proposal`] | blocks as consenters that sign them exchange them |
//! | [`entry`] | the content of a block: a batch of envelopes, and its encoding |
//! | [`consenter_set`] | the consenters with their ids, and the rules for changes |
//! | [`units`] | node ids, log indices, times |
//! | [`link`] | the lanes between consenters, and the time that large messages may take |
//! | [`rng`] | random choices that a seed repeats |
//! | [`leaderless`] | what engines share in which every consenter proposes |
//! | [`partition`] | requests to a log that Kafka keeps, and its replies |
//! | [`mining`] | what an engine that mines asks for and reports |
//! | [`solo`] | an engine of one node, for development |
//!
//! Raft, BFT, Paxos, Kafka and proof of work have crates of their own, and so has the simulator.
//! Sockets, disks, clocks and blocks' headers belong to the orderer.

pub mod block;
pub mod consenter_set;
pub mod engine;
pub mod entry;
pub mod error;
pub mod leaderless;
pub mod link;
pub mod mining;
pub mod partition;
pub mod proposal;
pub mod rng;
pub mod solo;
pub mod units;

pub use block::{Applied, ConsenterSignature, Delivered, ProposedBlock};
pub use consenter_set::{Change, Consenter, ConsenterSet, ConsenterSetError};
pub use engine::{
    Action, Engine, Event, LogWrite, Persist, Progress, Properties, Role, Spec, Start, Statement,
    Status,
};
pub use entry::{Entry, EntryError, EntryKind, Hashes, LoggedBlock, ReadKind};
pub use error::{EngineError, MessageError, Severity};
pub use link::{Lane, transfer_ms};
pub use mining::{Mining, Puzzle};
pub use proposal::{Decision, Proposal};
pub use units::{Index, Millis, NodeId};
