//! The ordering engine that survives consenters that lie, with the messages of SmartBFT, the
//! library in Fabric's orderer.
//!
//! | Module | Owns |
//! | --- | --- |
//! | `voters` | which groups of consenters decide, and who leads |
//! | `turns`, `draw` | who leads where the lead rotates, or is drawn by stake |
//! | `message`, `protobuf` | the messages between consenters, and their checks without state |
//! | `promises`, `store` | what a node must know after a restart, and its records |
//! | `round` | the votes of one attempt to decide a block |
//! | `reports`, `rule` | what the next leader collects, and what its view has to begin with |
//! | `engine` | the state, and how an event reaches its part ([`BftEngine`]) |
//! | `agreement` | the normal case: propose, adopt, sign, decide |
//! | `view_change` | another leader: complain, report, conclude, begin |
//! | `smartbft` | view changes by the rules of Fabric's orderers |
//! | `positions` | where the others are; missing blocks and messages |
//! | `clock`, `options`, `start` | timers; times; an engine from its log |
//! | `testing` | BFT as a subject of the simulation (feature `sim`) |
//!
//! # Specification
//!
//! Of `n = 3f + 1` consenters, up to `f` may do anything. A *quorum* is large enough that any two
//! share an honest consenter, and small enough that the honest ones are one (`voters`, which counts
//! weights). Channels authenticate the sender; signatures are needed only for what is shown to
//! others.
//!
//! **Deciding.** The leader of view `v` is the consenter whose turn it is. It proposes one block at
//! a time:
//!
//! ```text
//! leader   PrePrepare(v, s, proposal)  all examine it, and adopt at most one in a slot (v, s)
//! all      Prepare(v, s, digest)       "I adopted it"
//! all      Commit(v, s, digest, sig)   a quorum adopted it: "I signed the block"
//! all      deliver                     a quorum signed it
//! ```
//!
//! **Changing the view.** A node asks for another leader (ViewChange) if the leader is silent,
//! takes too long to decide what is in flight, or proposes what is not acceptable, and if the
//! orderer [suspects](weft_engine::Event::Suspected) it. It joins others of whom one must be honest, and
//! a leader that resigns. When a quorum asks, each node leaves the view for good, and sends the
//! next leader a signed report (ViewData): the header of its last block with the signatures; the
//! headers that it adopted and signed since. The leader begins the view with the reports of a quorum
//! that has the same last block (NewView). This block also binds the reports to the channel, as a
//! consenter may have one key for several. From them, every node derives by the same `rule` either
//! that the next block is open, or which one it has to be: a header identifies a block. The leader
//! alone needs its data. They come beside the report, and count if they belong to the header.
//!
//! **Persist, then send.** A node persists what it adopts before the Prepare, its signature before
//! the Commit, and the view that it enters or leaves before any message there. After a restart it
//! sends the same messages again.
//!
//! **Falling behind.** Messages are kept for the next slots only. A node that lacks just the last
//! block asks any other one for it, as the signatures prove it. It fetches more blocks only once
//! so many others show a later one that an honest one must have it. A decided block shows that its
//! view has begun, so a node that missed the beginning continues there. Messages without effect are
//! repeated.
//!
//! **Floods.** A message has the bytes of one block at most, and one without a block is small. What
//! costs more than the message that causes it, a node does once an interval for each other one.
//!
//! **Consenters** change by one at a time, from the delivery of the config block on. The order of
//! ids then gives the same view another leader. A consenter that is removed stays until a quorum of
//! the others has the block, as they may need its votes for that.
//!
//! **Options** change with a config block, too: behind it, the orderer restores the engine from its
//! log. Votes and leaders for a block thus follow from the chain before it, at every node.
//!
//! **A lost log** cannot be replaced: nobody knows what the node promised. It follows without a
//! vote until the channel replaces it by a consenter with a new id.
//!
//! # Why it is safe
//!
//! *In one view* a block needs the Prepares of a quorum, and an honest node adopts one proposal in
//! a slot. Two quorums share an honest node, so all honest signatures of a slot are for one block.
//!
//! *Across views:* let block `B` be decided at sequence `s` in view `v`. No honest node adopts
//! another block at `s` in a view `w > v`. By induction over `w`: the view began with the reports
//! of a quorum. One of them is by an honest node `x` that signed `B` in `v`, and reported later, as
//! a node that reports has left `v`. So the last sequence `L` of the reports is at least `s - 1`.
//! If it is greater, nobody in the view votes on `s` again. If it is `s - 1`, then `x` reports that
//! it prepared `B`, in `v` or later: it prepared nothing else since, by induction. Hence
//!
//! * "nothing was prepared" lacks a quorum (condition B), as every quorum has such an `x`;
//! * for another block `B'`, said to be prepared in `v'`, `x` contradicts unless `v'` is later than
//!   the view in which `x` prepared (A1); but then an honest node adopted `B'` after `v` (A2),
//!   which contradicts the induction.
//!
//! So `B` is the only block that the view can begin with. A leader may send two different NewViews:
//! both satisfy the argument. A node that enters a view by a decided block at `q` takes part from
//! `q + 1` on; that sequence was not decided before, or the reports would have shown `q`, and
//! nobody would have voted on `q`.
//!
//! *With [leaders](Leaders) that rotate or are drawn*, one view has several of them. The
//! argument never says who leads: it is about what honest nodes adopt, at most one block in a slot,
//! and about the reports with which a view begins. Nodes with the same blocks agree on each leader,
//! as "the same block" includes the seed. Nodes with other blocks do not need to: a message for a
//! later slot is kept until the node is there, and reports count for the leader that has the same
//! last block as their senders.
//!
//! # Why it continues
//!
//! The reports of all honest nodes satisfy the rule: either none of them prepared anything (B); or
//! take the latest prepared block. No honest report contradicts it (A1), and the quorum that
//! adopted it has more honest nodes than there are liars (A2). Further reports never spoil this.
//! Each failed view gives the next one more time, so an honest leader finally has enough. A drawn
//! leader is an honest one in more than two of three views.
//!
//! # Deviations from SmartBFT
//!
//! The first five are about view changes. A channel with orderers of Fabric has SmartBFT's own rules
//! instead ([`ViewChanges::SmartBft`]); the module `smartbft` describes them.
//!
//! 1. **A block that may have been decided is proposed again**, with the same header and data, in
//!    the new view. SmartBFT commits it in its old view, with signatures that are valid in every
//!    view. They add up: with consenters a, b, c and the liar z, b signed `P`. As the next leader,
//!    z reports "nothing" to b and c, who go on and sign `P'`, and "`P` was prepared" to a, who
//!    signs `P`. Now a, b, z signed `P`, and b, c, z signed `P'`. Here a signature counts in one
//!    view only, as the block's metadata name the view. Two nodes may therefore have the same block
//!    with different metadata.
//! 2. **A report also lists the headers that the node adopted**, each with the last view of that.
//!    Without it, a node that prepared a block which was then given up, and one silent liar, would
//!    block the channel.
//! 3. **Every report in a NewView is verified.** SmartBFT accepts those of nodes with fewer blocks
//!    without a signature; a leader could invent them, and so conceal a decided block.
//! 4. **A node enters a view only by its NewView or by a block decided there**, not on the word of
//!    others, who cannot say which block it has to begin with.
//! 5. **A report has no data of blocks.** With them, a NewView would have two blocks of each
//!    consenter, more than the transport takes.
//! 6. **The lead rotates by the number of the block**, not by the decisions in a view, and there is
//!    no blacklist: all consenters send heartbeats, and pass over a silent one at once. Channels
//!    with SmartBFT's rules have no rotation, as in Fabric.
//! 7. **Every block is a checkpoint**, as it has the signatures of a quorum. Nodes that are behind
//!    fetch blocks instead of asking for old votes (`assist`).

mod agreement;
mod clock;
mod draw;
mod engine;
mod message;
mod options;
mod positions;
mod promises;
mod protobuf;
mod reports;
mod round;
mod rule;
mod smartbft;
mod start;
mod store;
#[cfg(feature = "sim")]
pub mod testing;
mod turns;
mod view_change;
mod voters;

pub use draw::{Hash, draw};
pub use engine::BftEngine;
pub use options::{Leaders, Options, OptionsError, ViewChanges};
pub use start::RestoreError;
pub use store::StoreError;
