//! The commit pipeline: from a received block to a committed one.
//!
//! ```text
//! received ─▶ verify ─▶ validate ─▶ (prepare) ─▶ write ─▶ sync and publish
//! ```
//!
//! Four threads a channel, so that the signatures of block n+3, the versions of block n+2, the write
//! of block n+1 and the sync of block n proceed at once. The [`Pool`] that all channels share spreads
//! signatures over all cores, reads a block's keys together (`reads`), and prepares the hashes and
//! encodings of validated blocks (`prepare`). What is checked, and in which order, is documented at
//! [`weft_validation::Validator`].
//!
//! Each stage holds one block (the first a few small ones) and has a few queued, so that the memory of
//! blocks is bounded by the buffer that they were received into. The validating stage sees the state
//! of blocks that are not written yet through an overlay (`in_flight`). A stage that fails stops the
//! channel ([`Channel::fault`](crate::Channel::fault)): whether a block is on disk is then unknown,
//! and nothing more may be acknowledged.
//!
//! # Writes
//!
//! A block with its state, history and indexes is one write, so that a crash always leaves whole
//! blocks. While a peer catches up, several blocks share one sync; none is published before it
//! completes. A loss of power in between loses the newest blocks whole, and they are received again.
//! The writer itself prepares a small block, and also syncs and publishes it if no other is under way.
//!
//! A block with missing private values waits for other members to send them, for a limited time;
//! blocks before it are published first. Hashes of private data that expire with a block are not among
//! the updates of its transactions: later blocks see them in a layer of their own.
//!
//! Dropping the sender of the first stage ends all four, after they have written what they hold.
//! They also end when no block has come for a while, so an idle channel has no thread.
//!
//! [`Replayer`] commits a chain again outside of a peer.

mod in_flight;
mod pipeline;
mod pool;
mod prepare;
mod publisher;
mod reads;
mod replay;
mod stage;
mod writer;

pub(crate) use pipeline::{ONLY_WEFT, Pipeline};
pub use pool::{Pool, PoolError};
pub use replay::{ReplayError, ReplayOptions, Replayer};
pub(crate) use stage::{ConfigListener, Received};
