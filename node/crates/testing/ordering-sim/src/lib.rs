//! A simulated network of orderers: the real cores, stores, joins and block fetching of channels,
//! on simulated disks, clocks and networks, in one thread under virtual time. Calendar, network and
//! random numbers are those of the consensus crate's simulation.
//!
//! All random choices depend on one seed, so the seed of a failed run replays it. Simulated faults:
//! messages that are delayed, lost, repeated or reordered; links cut in one or both directions;
//! processes that crash, shut down, stall and restart; disks that lose unsynced writes, are full
//! for a while, fail a sync, or flip bits; slow joins, with the genesis block or a later one, or with an
//! existing ledger; consenters added and removed; changes between BFT, rotation and stakes; other
//! options of Paxos, and other batch sizes.
//!
//! The simulation checks these properties throughout ([`Violation`]):
//!
//! * **I1** a block is never lost: in the end every consenter has every block that any had.
//! * **I2** the same block has the same number everywhere; numbers have no gap.
//! * **I3** every envelope in a block was sent, and is in one block once, or as often as it was
//!   forwarded to a leader without an answer: peers accept the first copy.
//! * **I4** no panic, no channel that stops except by an injected fault, no refused restart.
//! * **I5** once all faults are healed, new envelopes are ordered within two election timeouts (BFT:
//!   within the time of a view, which grows with every failure).
//! * **I6** an envelope that was accepted with SUCCESS is in a block, or counted as dropped, unless
//!   its orderer crashed.
//! * **I7** a failed join deletes no existing ledger.
//! * **I8** every block satisfies the block validation policy, so that peers accept it.
//! * **I9** nobody is convicted of signing two blocks but a consenter that did so on purpose.
//! * **I10** a Raft or Paxos consenter restarts with the term and the log that it acknowledged.

#![allow(clippy::expect_used, clippy::unwrap_used, missing_docs)]

#[cfg(test)]
mod bft;
#[cfg(test)]
mod campaigns;
#[cfg(test)]
mod chaos;
mod disk;
pub mod fixture;
mod host;
#[cfg(test)]
mod mutants;
mod record;
#[cfg(test)]
mod scripts;
#[cfg(test)]
mod single;
mod world;

pub use disk::Disk;
pub use host::{Down, Host, Question, Running};
pub use record::{Counts, Record, Violation};
pub use world::{Bug, World};
