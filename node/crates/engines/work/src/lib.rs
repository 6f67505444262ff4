//! Proof of work as an ordering engine (Nakamoto, "Bitcoin: A Peer-to-Peer Electronic Cash System",
//! 2008, sections 4 and 5). It is for learning and comparing: its blocks are final with a
//! probability, where those of Raft and BFT are final.
//!
//! # The protocol
//!
//! 1. Every consenter accepts proposals, and sends them as numbered batches to the pools of all
//!    ([`weft_engine::leaderless`]).
//! 2. Each mines a [header](header::Header) over batches from its pool, on top of the chain with the
//!    most work, and sends the block to all. Who lacks a parent asks for it.
//! 3. After every `retarget_interval` blocks the [target](target::Target) changes, so that a block takes
//!    `block_interval`.
//! 4. A block with `confirmations` blocks on top is delivered: its batches become one ledger block,
//!    whose index is the mined block's height and whose engine data is a [`seal`]. An empty block
//!    becomes none. The batches of a block that leaves the heaviest chain return to the pool.
//! 5. A heavier chain that lacks a delivered block stops the engine for good, with [`Evidence`].
//!
//! # What holds
//!
//! A ledger is never rewritten, and has every batch at most once. All ledgers agree **as long as no
//! two branches are mined apart for `confirmations` blocks**: by a partition, by delays near the block
//! interval, by consenters that run only while the others are down, or on purpose. The work of blocks is
//! verified; the envelopes in a batch and the blocks of a catch-up are taken on a consenter's word, as
//! with Raft.
//!
//! # Differences from Bitcoin
//!
//! * **An idle channel rests.** An empty block is valid only while a block below it lacks
//!   confirmations. So a branch above the last delivered block is short, and memory and log are bounded.
//! * **Time is mining time.** An engine has no wall clock. A time stamp is the parent's plus the
//!   milliseconds that the miner spent on top of it, at most 16 block intervals, modulo 2³². Rests
//!   therefore do not lower the difficulty. A period counts all of its blocks' times (Bitcoin omits one).
//! * **A consenter syncs before it mines.** After a start, a suspension or a catch-up it waits until a
//!   majority has answered and none is ahead. Once it mines, it goes on alone in a partition.
//! * **Delivered blocks come from ledgers.** Engines keep only their headers, the last 1,024. A
//!   consenter that lacks such blocks catches up ([`Action::CatchUp`](weft_engine::Action::CatchUp)).
//!   If its ledger has forked and its last block is older than those headers, the engine may see no
//!   evidence. The orderer stops the channel then, as the blocks that it fetches continue another chain.
//!
//! | Module | Owns |
//! | --- | --- |
//! | [`hash`], [`header`], [`target`] | Bitcoin's formats and arithmetic |
//! | `block`, `link` | a mined block; the rules by which it follows another |
//! | `tree`, `pool` | the known blocks with the heaviest chain; the batches to mine |
//! | [`seal`], `store`, `message`, `evidence` | what is in ledger, log and messages |
//! | `engine`, `options` | the [`WorkEngine`], and its parameters |

pub mod hash;
pub mod header;
pub mod seal;
pub mod target;

mod block;
mod engine;
mod evidence;
mod link;
mod message;
mod options;
mod pool;
mod store;
#[cfg(test)]
mod tests;
mod tree;

pub use block::BlockError;
pub use engine::{RestoreError, WorkEngine};
pub use evidence::Evidence;
pub use message::blocks_in;
pub use options::Options;
