//! The contract between an ordering engine and the orderer that runs it.
//!
//! An engine is a value: it holds the protocol's state and decides. It opens no socket or file,
//! reads no clock and starts no thread. The orderer feeds it [`Event`]s and executes the
//! [`Action`]s that it returns:
//!
//! ```text
//!            Event (+ now)                     Vec<Action>
//! network ──────────────▶ Engine::receive ─▶ Engine::drain ──▶ store, network, ledger
//! ```
//!
//! # Blocks
//!
//! An engine orders [`Entry`]s and handles each as a [`ProposedBlock`]. Header, hashes and metadata
//! are the orderer's: its block assembler computes them from the proposed block and the chain
//! before it. When that happens depends on the engine:
//!
//! * Engines that survive crashes only (Raft, Solo) deliver blocks without signatures. Each
//!   orderer assembles the block at delivery and signs its own copy.
//! * Engines that sign what they decide (BFT) exchange the block as a [`Proposal`]: the assembled
//!   block in the orderer's encoding. The orderer writes, reads, signs and verifies it:
//!
//! ```text
//! leader     Assemble { block }      the block as a proposal                     Assembled
//! others     Examine { proposal }    may this block follow, and what is in it?   Examined
//! all        Sign { proposal }       this node's signature over it               Signed
//! all        Verify { [signature] }  the other consenters' signatures            Verified
//! all        Deliver { block, signatures }    the block with a quorum's signatures
//! ```
//!
//! # Duties of the caller
//!
//! 1. **Order.** Execute actions in the order in which they were drained, those of one `drain`
//!    before those of the next. A [`Persist`] with `sync` is durable before the next action
//!    starts: a vote, an acknowledgement or a delivery relies on it. If it fails, stop the
//!    process: neither retry nor execute what follows. The same holds for a block unless the
//!    engine has a [durable log](Properties::durable_log).
//! 2. **One block a delivery.** Every [`Delivered`] becomes exactly one block with the number
//!    [`ProposedBlock::number`]. Its consenter metadata holds the index, the consenter ids and the
//!    engine's data, so that one write saves the block and the applied index.
//! 3. **Apply before propose.** Apply the deliveries of a drain before validating and proposing
//!    anything else: a delivered config entry changes which envelopes are valid.
//! 4. **Time.** `now` is a monotonic clock, independent of the wall clock. If `now` is smaller
//!    than before, no time has passed.
//! 5. **Authenticity.** `from` in [`Event::Message`] is the node that the transport authenticated.
//!
//! # Duties of the engine
//!
//! * Every entry is delivered once (per life of the process), in the same order on all nodes, with
//!   the same `index` and `number`. A delivered entry is never lost or changed as long as the
//!   persisted state of a quorum survives.
//! * A [`Proposal`] in an action is for the block behind the last delivered one: the header of a
//!   block contains the hash of the one before it.
//! * No input causes a panic or unbounded allocation. A bad message is an [`EngineError`] and
//!   leaves the state unchanged.
//! * Several calls of [`Engine::receive`] before one [`Engine::drain`] combine their writes, so
//!   that many messages share one fsync.
//! * The same events at the same times produce the same actions: a failed run can be replayed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;

use crate::block::{Applied, ConsenterSignature, Delivered, ProposedBlock};
use crate::consenter_set::{ConsenterSet, ConsenterSetError};
use crate::entry::Entry;
use crate::error::EngineError;
use crate::link::Lane;
use crate::mining::{Mining, Puzzle};
use crate::partition;
use crate::proposal::{Decision, Proposal};
use crate::units::{Index, Millis, NodeId};

/// An ordering engine of one channel on one node.
pub trait Engine: Send {
    /// Processes one event that happened at `now`.
    ///
    /// # Errors
    /// The event was refused and changed nothing, except that time has advanced.
    /// [`EngineError::severity`] says how to proceed.
    fn receive(&mut self, now: Millis, event: Event) -> Result<(), EngineError>;

    /// Returns the actions to execute, in order.
    fn drain(&mut self) -> Vec<Action>;

    /// Sets the channel's limit on the size of an encoded entry, in bytes, for later proposals and
    /// messages. Engines without a limit ignore it.
    fn limit_entries(&mut self, bytes: usize) {
        let _ = bytes;
    }

    /// Sets the channel's batch size, for an engine that joins proposals into blocks: the most
    /// envelopes, and the most bytes of them.
    fn limit_blocks(&mut self, envelopes: usize, bytes: usize) {
        let _ = (envelopes, bytes);
    }

    /// Sets how many bytes of delivered entries the engine may keep in memory, where that is less
    /// than its options say. Engines that keep none ignore it.
    fn limit_log(&mut self, bytes: usize) {
        let _ = bytes;
    }

    /// The lane of a message that this engine has written.
    fn lane(&self, message: &Bytes) -> Lane {
        let _ = message;
        Lane::Data
    }

    /// The latest time for the next [`Event::Tick`]; `None` if the engine needs no timer.
    fn wakeup(&self) -> Option<Millis>;

    /// How the orderer has to run this engine.
    fn properties(&self) -> Properties;

    /// A snapshot of the engine's state for metrics, health and routing. Cheap.
    fn status(&self) -> Status;

    /// Why this node orders nothing at present, for its operator, if the engine knows.
    fn trouble(&self) -> Option<String> {
        None
    }

    /// The envelopes of a [leaderless](Properties::leaderless) engine's undelivered proposals that
    /// another consenter has acknowledged, and goes on to order if this node stops.
    fn passed_on(&self) -> BTreeSet<Bytes> {
        BTreeSet::new()
    }

    /// The figures of an engine that mines, for metrics.
    fn mining(&self) -> Option<Mining> {
        None
    }

    /// Checks whether a config entry that leads to the consenters `next` may be proposed now. The
    /// orderer asks before it accepts a config update.
    ///
    /// # Errors
    /// [`ConsenterSetError`] naming the rule that the change breaks.
    fn check_change(&self, next: &ConsenterSet) -> Result<(), ConsenterSetError>;
}

/// What the orderer has to know about an engine to run it. Constant during the engine's life.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Properties {
    /// Whether every entry is durable in the engine's log before it is delivered. A block that a
    /// crash loses is then delivered again, so blocks need no sync of their own. The log holds whole
    /// blocks, so proposals have [`Hashes`](crate::Hashes).
    pub durable_log: bool,
    /// The time in milliseconds for which a channel may normally be without a leader; 0 for engines
    /// without elections.
    pub election_timeout_ms: u64,
    /// Whether every consenter accepts proposals. Each then reports itself as the leader, of one
    /// term without end. A block may hold several proposals, of any consenters, and never a part of
    /// one. The engine keeps a proposal until it is delivered or [`Action::Returned`]. See
    /// [`leaderless`](crate::leaderless).
    pub leaderless: bool,
}

/// What an engine is made from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Spec {
    /// This node.
    pub node: NodeId,
    /// The end of its ledger.
    pub applied: Applied,
    /// All records of the engine's part of the store, as written by its [`Action::Persist`]s, in
    /// any order.
    pub records: Vec<(Bytes, Bytes)>,
    /// Why there are no records, if there are none.
    pub start: Start,
    /// Seeds the engine's random choices, such as election timeouts. Different on every node.
    pub seed: u64,
    /// The time.
    pub now: Millis,
}

/// Why an engine starts without a log. Ignored if there is a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Start {
    /// The channel is new: the ledger holds the genesis block only. If other consenters already run
    /// the channel and have more blocks, this is a [`Start::Rejoin`].
    Bootstrap,
    /// This node was added to a running channel under an id that was never active. Or it is
    /// restored from blocks, and every quorum includes all the consenters that have kept their logs.
    Join,
    /// This node's id may have been active before and its log is lost, with the promises in it.
    Rejoin,
    /// Every consenter begins again from the same blocks, none with a log, and none of those that
    /// wrote the blocks runs any more.
    Restore,
    /// This node ran before: an empty log is an error.
    Restart,
}

/// What happens to an engine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// Time has passed and nothing else happened.
    Tick,
    /// Order this batch. Only the leader accepts it; [`EngineError`] lists the refusals.
    Propose(Entry),
    /// A message from another node's [`Action::Send`].
    Message {
        /// The authenticated sender.
        from: NodeId,
        /// The bytes as they were sent.
        message: Bytes,
    },
    /// Answers [`Action::CatchUp`].
    CaughtUp {
        /// The end of the ledger, which has the requested height.
        applied: Applied,
    },
    /// The orderer has verified a longer chain with other consenters: after [`Action::LookAhead`], or
    /// after a time without a leader. Ignored by engines that take a leader's word for it.
    Outdated {
        /// The number of blocks in that chain.
        height: u64,
    },
    /// Answers [`Action::Partition`].
    Partition {
        /// The ticket of the session.
        ticket: u64,
        /// What happened in it.
        reply: partition::Reply,
    },
    /// The transport failed to send to this node (connection lost, queue full).
    Unreachable {
        /// The unreachable node.
        node: NodeId,
    },
    /// Hand leadership over, for example before a shutdown. No effect unless this node leads.
    TransferLeadership {
        /// The next leader; `None` lets the engine choose the most up-to-date node.
        to: Option<NodeId>,
    },
    /// The leader of this term does not order envelopes that it should have: replace it. Ignored
    /// by engines whose leaders are trusted.
    Suspected {
        /// The term (view).
        term: u64,
    },
    /// Answers [`Action::Mine`].
    Mined {
        /// The ticket of the puzzle.
        ticket: u64,
        /// Its solution.
        nonce: u32,
    },
    /// Answers [`Action::Assemble`].
    Assembled {
        /// The ticket of the action.
        ticket: u64,
        /// The block as a proposal.
        proposal: Arc<Proposal>,
    },
    /// Answers [`Action::Examine`].
    Examined {
        /// The ticket of the action.
        ticket: u64,
        /// The block in the proposal; `None` if it may not follow.
        block: Option<Box<ProposedBlock>>,
    },
    /// Answers [`Action::Sign`].
    Signed {
        /// The ticket of the action.
        ticket: u64,
        /// This node's signature.
        signature: ConsenterSignature,
    },
    /// Answers [`Action::Verify`].
    Verified {
        /// The ticket of the action.
        ticket: u64,
        /// For each of the action's checks whether it passed.
        valid: Vec<bool>,
    },
    /// Answers [`Action::Recall`].
    Recalled {
        /// The ticket of the action.
        ticket: u64,
        /// The newest block of the ledger with its signatures.
        decision: Decision,
    },
}

impl Event {
    /// The refusal of an answer without a request.
    #[must_use]
    pub fn unsolicited(&self) -> EngineError {
        let event = match self {
            Self::Assembled { .. } => "assembled",
            Self::Examined { .. } => "examined",
            Self::Mined { .. } => "mined",
            Self::Signed { .. } => "signed",
            Self::Verified { .. } => "verified",
            Self::Recalled { .. } => "recalled",
            Self::Partition { .. } => "partition",
            _ => "no answer at all",
        };
        EngineError::Unsolicited { event }
    }
}

/// What the orderer has to do; the module's text states the order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Write to the engine's part of the store.
    Persist(Persist),
    /// Send to another node, best effort: messages may be lost, repeated and reordered.
    Send {
        /// The receiver.
        to: NodeId,
        /// Opaque bytes for its [`Event::Message`].
        message: Bytes,
    },
    /// Use the channel's [partition], and answer [`Event::Partition`].
    Partition(partition::Request),
    /// This block is final: write it.
    Deliver(Delivered),
    /// A proposal that this node's [leaderless](Properties::leaderless) engine accepted will not be
    /// delivered: validate and propose it again. After a catch-up it may be in one of the
    /// fetched blocks.
    Returned(Entry),
    /// The engine needs blocks that are no longer in the log. Fetch blocks from other orderers
    /// until the ledger holds exactly `height` of them (each verified as usual), then answer
    /// [`Event::CaughtUp`]. The engine delivers nothing until then. A later request replaces an
    /// earlier one and has a greater height; it is repeated after a restart.
    CatchUp {
        /// The nodes that should have the blocks, best first; none if any may have them.
        from: Vec<NodeId>,
        /// The number of blocks that the ledger has to hold.
        height: u64,
    },
    /// Consenters claim to be ahead, but too few to be believed: the rest may have been removed since.
    /// Verify their blocks, and report [`Event::Outdated`] if so. Repeated while the doubt lasts, so
    /// it may be dropped.
    LookAhead,
    /// This node follows another leader than before.
    LeaderChanged {
        /// The leader, if known.
        leader: Option<NodeId>,
        /// Its term (view).
        term: u64,
    },
    /// This node leads and has delivered all entries from before its term: it accepts proposals
    /// from now on. Envelopes that were validated under an older config must be validated again.
    Leading {
        /// The term in which it leads.
        term: u64,
    },
    /// The config entry delivered just before removed this node. The engine is finished: the
    /// orderer stops it, deletes its log and continues as a follower without a vote.
    Evicted,
    /// Search for this puzzle's solution instead of any earlier one, and answer [`Event::Mined`]
    /// once; with `None`, stop. The engine goes on meanwhile.
    Mine(Option<Puzzle>),
    /// Write this block as a proposal and answer [`Event::Assembled`].
    Assemble {
        /// Identifies the request in the answer.
        ticket: u64,
        /// The block behind the last delivered one.
        block: ProposedBlock,
    },
    /// Read another consenter's proposal and answer [`Event::Examined`]: whether it continues the
    /// chain and every envelope is acceptable under the channel's present config.
    Examine {
        /// Identifies the request in the answer.
        ticket: u64,
        /// The proposal for the block behind the last delivered one.
        proposal: Arc<Proposal>,
        /// Whether an honest consenter accepted its envelopes at this height before. The block may
        /// be final elsewhere, so the envelopes are not checked again: what has expired since then
        /// must not keep this node from having the same chain.
        admitted: bool,
    },
    /// Sign as a consenter and answer [`Event::Signed`].
    Sign {
        /// Identifies the request in the answer.
        ticket: u64,
        /// What to sign.
        statement: Statement,
    },
    /// Verify signatures of consenters and answer [`Event::Verified`].
    Verify {
        /// Identifies the request in the answer.
        ticket: u64,
        /// Each signature with what it has to cover, answered in this order.
        checks: Vec<(Statement, ConsenterSignature)>,
    },
    /// Read the newest block of the ledger and answer [`Event::Recalled`].
    Recall {
        /// Identifies the request in the answer.
        ticket: u64,
    },
}

/// What a consenter signs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Statement {
    /// That the proposed block is the next one. The signature becomes part of the block.
    Proposal(Arc<Proposal>),
    /// A message of the protocol.
    Message(Bytes),
    /// The signer's random number for this input, in the channel (a verifiable random function: the
    /// signer has no choice). [`ConsenterSignature::header`] is the number, and
    /// [`ConsenterSignature::signature`] proves it.
    Seed(Bytes),
}

/// An atomic write to the part of the store that belongs to the engine.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Persist {
    /// The changes, in order; a later one on the same key wins.
    pub writes: Vec<LogWrite>,
    /// Whether the write must be durable before the next action starts. Otherwise the next synced
    /// write makes it durable.
    pub sync: bool,
}

/// One change of a key in the engine's part of the store. Keys sort bytewise.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LogWrite {
    /// Sets a key.
    Put {
        /// The key.
        key: Bytes,
        /// Its value.
        value: Bytes,
    },
    /// Removes a key.
    Delete {
        /// The key.
        key: Bytes,
    },
}

/// A node's role in the protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Orders proposals.
    Leader,
    /// Follows a leader, or waits for one.
    Follower,
    /// Probes whether it could win an election, or runs in one.
    Candidate,
    /// Replicates, but neither votes nor campaigns until its log is proven to be complete.
    Quarantined,
    /// Was removed from the consenters.
    Evicted,
}

/// The state of an engine for metrics, health checks and routing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Status {
    /// This node.
    pub node: NodeId,
    /// Its role.
    pub role: Role,
    /// The term or view.
    pub term: u64,
    /// The node to forward proposals to, if known.
    pub leader: Option<NodeId>,
    /// Whether [`Event::Propose`] would be accepted now, apart from its size.
    pub accepts_proposals: bool,
    /// The highest index that is known to be final.
    pub committed: Index,
    /// The highest delivered index.
    pub applied: Index,
    /// The number of blocks after that.
    pub height: u64,
    /// The highest index in the log.
    pub last_index: Index,
    /// The lowest index still in the log.
    pub first_index: Index,
    /// Proposals of this leader that are not yet delivered.
    pub in_flight: usize,
    /// The height of the pending catch-up.
    pub catching_up_to: Option<u64>,
    /// Since when no leader is known. A long time suggests that this node was removed unnoticed.
    pub leaderless_since: Option<Millis>,
    /// The leader's view of the other nodes; empty on other nodes.
    pub followers: BTreeMap<NodeId, Progress>,
    /// The consenters after the last delivered block.
    pub consenters: Arc<ConsenterSet>,
    /// Former consenters whose votes still count: this node has to stay in contact with them.
    pub leaving: Vec<NodeId>,
}

/// A follower's progress as the leader knows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Progress {
    /// The highest index that the follower is known to hold.
    pub matched: Index,
    /// Whether the leader heard from it within an election timeout.
    pub active: bool,
    /// Whether it needs blocks that are no longer in the log.
    pub needs_snapshot: bool,
}
