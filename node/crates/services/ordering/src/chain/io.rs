//! The inputs of a channel's core, and its effects.

use std::sync::Arc;

use bytes::Bytes;
use weft_config::evidence::Equivocation;
use weft_config::{Bundle, PeerAddress};
use weft_crypto::Suite;
use weft_engine::partition::{Reply, Request};
use weft_engine::{ConsenterSignature, Lane, LogWrite, Millis, NodeId, Persist, Puzzle, Statement};
use weft_ledger::kv::Durability;
use weft_protos::common::{Block, BlockHeader};
use weft_types::{BlockNumber, Timestamp};

use crate::assembler::AssembledBlock;
use crate::consenters::ClusterView;
use crate::outcome::{Loss, Outcome};
use crate::protocol::NodeIdentity;
use crate::pull::{Ahead, ChainEnd, Fork, Pulled};
use crate::store::{LogOwner, Restored, Resumption};

/// Identifies a request, so that its answer can be matched.
pub type Ticket = u64;

/// The time of an input.
#[derive(Debug, Clone, Copy)]
pub struct Now {
    /// The monotonic clock, for all decisions of the channel.
    pub at: Millis,
    /// The wall clock, for the validity of clients' certificates only.
    pub wall: Timestamp,
}

/// An envelope from the leader's queue.
pub struct Submit {
    /// The encoded envelope.
    pub envelope: Bytes,
    /// Whether it is a CONFIG envelope.
    pub config: bool,
    /// The sequence of the configuration that it was validated against.
    pub sequence: u64,
    /// The ticket for [`Effect::Reply`]. Only config envelopes have one, since the core validates
    /// them last. The others were answered with SUCCESS when they entered the queue.
    pub reply: Option<Ticket>,
}

/// The stored part of consensus, and this node's identity.
pub struct Loaded {
    /// The owner of the log that was written last.
    pub owner: Option<LogOwner>,
    /// The engine's records.
    pub records: Vec<(Bytes, Bytes)>,
    /// The genesis block, if the chain has it and there are no records.
    pub genesis: Option<Block>,
    /// Set if the chain is a copy from which this consenter begins again.
    pub restored: Option<Restored>,
    /// This node's present identity.
    pub identity: NodeIdentity,
    /// Seeds the engine's random choices.
    pub seed: u64,
}

/// A leader's answer to a forwarded envelope.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Answer {
    /// The leader has it.
    Taken,
    /// The leader does not have it; a retry or another leader may accept it.
    NotNow,
    /// The leader refuses it for good.
    Refused,
    /// There was no answer; the leader may have it.
    Unknown,
}

/// A command. This orderer's administrator gives all of them except an offer.
pub enum Command {
    /// These are the peers to compare the ledger with.
    Peers(Vec<PeerAddress>),
    /// Take no part in consensus until [`Command::Resume`], also after a restart.
    Suspend,
    /// Add the next block to a suspended channel.
    Append(Block),
    /// Discard the log of a suspended channel, and begin again.
    Resume(Resumption),
    /// Somebody has offered this block.
    Offer(Proof),
}

/// A verified block that a chain lacks.
#[derive(Debug, PartialEq, Eq)]
pub struct Proof {
    /// Its header.
    pub header: BlockHeader,
    /// Whether the chain has another block in its place.
    pub is_contradicted: bool,
}

/// The result of [`Effect::AskPeers`].
pub struct PeerAnswers {
    /// The block that was asked for.
    pub number: BlockNumber,
    /// The answers, each with the peer's address.
    pub answers: Vec<(PeerAddress, PeerAnswer)>,
    /// The [height](crate::standing::quorum_height) of the consenters that order, if they are a quorum.
    pub quorum_height: Option<u64>,
}

/// A peer's answer to a request for a block.
pub enum PeerAnswer {
    /// Its header and signatures, unverified.
    Block(Block),
    /// The peer has the channel, and cannot show that block.
    Nothing,
    /// It does not answer, or does not serve the channel.
    Silent,
}

/// An event for a channel's core.
#[expect(missing_docs, reason = "the variants describe their fields")]
pub enum Input {
    /// Time has passed.
    Time,
    /// A message of another consenter.
    Message { from: NodeId, message: Bytes },
    /// The transport failed to reach another consenter.
    Unreachable(NodeId),
    /// An envelope from the queue; see [`Core::takes_submits`](super::Core::takes_submits).
    Submit(Submit),
    /// A gateway's wish for the pause between blocks.
    Report { pause_ms: u64 },
    /// A request to stop; see [`Core::is_done`](super::Core::is_done).
    Stop,
    /// A command, which [`Effect::Reply`] answers once it is stored.
    Command(Ticket, Command),
    /// Answers [`Effect::AskPeers`].
    PeersAnswered(PeerAnswers),
    /// Answers [`Effect::Load`].
    Loaded(Loaded),
    /// Answers [`Effect::Probe`]: whether any orderer has a valid next block.
    Probed { ahead: bool },
    /// A verified block of [`Effect::Pull`].
    Pulled(Ticket, Pulled),
    /// The end of [`Effect::Pull`].
    PullEnded(Ticket),
    /// Its end at a chain that other orderers do not continue.
    PullForked(Ticket, Fork),
    /// Answers [`Effect::CheckEviction`].
    EvictionChecked(Option<Ahead>),
    /// Answers [`Effect::Forward`].
    Answered(Ticket, Answer),
    /// Answers [`Effect::Reprocess`]: the new envelope with the sequence that it was validated
    /// against, or the refusal.
    Reprocessed(Submit, Result<(Bytes, u64), Outcome>),
    /// Answers [`Effect::Partition`].
    Partition(Ticket, Reply),
    /// Answers [`Effect::Hash`].
    Hashed(Ticket, Bytes),
    /// Answers [`Effect::Sign`].
    Signed(Ticket, ConsenterSignature),
    /// Answers [`Effect::Mine`]: the puzzle's ticket, and its solution.
    Mined(Ticket, u32),
}

/// Work for the runner of a core.
#[expect(missing_docs, reason = "the variants describe their fields")]
pub enum Effect {
    /// Write to the engine's log; with its owner if that is not stored yet.
    Persist { persist: Persist, owner: Option<LogOwner> },
    /// Append this block with the signatures of consenters; without any, with this orderer's own.
    /// With `unchecked`, its data hash is the leader's word, and is checked first by that suite.
    Append {
        block: AssembledBlock,
        signatures: Vec<ConsenterSignature>,
        durability: Durability,
        unchecked: Option<Suite>,
    },
    /// Append another orderer's block.
    Copy(Block),
    /// Compute the data hash of a batch, while the core goes on.
    Hash { ticket: Ticket, suite: Suite, envelopes: Vec<Bytes> },
    /// Sign this statement as a consenter.
    Sign { ticket: Ticket, node: NodeId, statement: Statement },
    /// Solve this puzzle instead of any earlier one, while the core goes on; with `None`, stop.
    Mine(Option<Puzzle>),
    /// Delete the engine's log.
    DeleteLog,
    /// Store the block that the chain has to lead to; `None` once the chain has reached it.
    JoinBlock(Option<Block>),
    /// Store those peers.
    Peers(Vec<PeerAddress>),
    /// Store the number of the first block for which offers count.
    OffersFrom(BlockNumber),
    /// Store that the channel is suspended, with the header of an offered block that it lacks.
    Suspend(Option<BlockHeader>),
    /// End the suspension, and delete the engine's log in the same write.
    Resume(Resumption),
    /// Ask these peers for the header of a block.
    AskPeers { peers: Vec<PeerAddress>, number: BlockNumber },
    /// Store the proof that a consenter lied.
    Convict(Box<Equivocation>),
    /// Publish the configuration that is in force from here on.
    Adopt(Arc<Bundle>),
    /// Send to another consenter; [`Input::Unreachable`] if that fails.
    Send { to: NodeId, lane: Lane, message: Bytes },
    /// Use the partition that the configuration names.
    Partition(Request),
    /// Forward an accepted envelope to the leader. A leader that may lie gives no answer that counts.
    Forward { ticket: Ticket, to: NodeId, envelope: Bytes, sequence: u64 },
    /// Answer the sender of an envelope.
    Reply(Ticket, Outcome),
    /// Count dropped envelopes.
    Dropped(Loss, usize),
    /// Validate the config update in this envelope again, under the present configuration.
    Reprocess(Submit),
    /// Connect with these consenters under this id; with none while this node is not a consenter.
    Link(Option<(NodeId, Box<ClusterView>)>),
    /// Count a change of the leader.
    LeaderChanged,
    /// Read the stored part of consensus.
    Load,
    /// Ask the other orderers whether they have the block behind `from`. They may lie, so only a
    /// valid block counts.
    Probe { from: ChainEnd, trusted: Arc<Bundle> },
    /// Fetch blocks behind `from`, up to a height of `until` or without end. Replaces an earlier
    /// request. `trusted` names the sources as long as there is no genesis block.
    Pull { ticket: Ticket, from: ChainEnd, until: Option<BlockNumber>, trusted: Arc<Bundle> },
    /// Stop fetching blocks.
    StopPulling,
    /// Find the newest block of other orderers behind `from`: it shows whether this node was
    /// removed.
    CheckEviction { from: ChainEnd, trusted: Arc<Bundle> },
}

impl Effect {
    /// Whether it writes a block that the engine's log would deliver again after a crash, and that
    /// changes no configuration.
    pub fn may_lag(&self) -> bool {
        let Self::Append { block, durability: Durability::Buffered, .. } = self else {
            return false;
        };
        block.block.header.as_ref().is_some_and(|header| header.number > block.metadata.last_config)
    }

    /// Whether it does not depend on the blocks before it. A log drops entries only because the ledger
    /// has their blocks.
    pub fn may_overtake(&self) -> bool {
        match self {
            Self::Persist { persist, owner: None } => {
                persist.writes.iter().all(|write| matches!(write, LogWrite::Put { .. }))
            }
            Self::Send { .. }
            | Self::Forward { .. }
            | Self::Hash { .. }
            | Self::Reply(..)
            | Self::Dropped(..) => true,
            _ => false,
        }
    }

    /// Whether it ends only when all writes so far are durable.
    pub fn syncs(&self) -> bool {
        match self {
            Self::Persist { persist, .. } => persist.sync,
            Self::Append { durability, .. } => *durability == Durability::Synced,
            Self::DeleteLog
            | Self::JoinBlock(_)
            | Self::Convict(_)
            | Self::Peers(_)
            | Self::Suspend(_)
            | Self::Resume(_) => true,
            _ => false,
        }
    }
}
