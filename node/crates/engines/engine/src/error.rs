//! Why an engine refuses an event.

use crate::consenter_set::ConsenterSetError;
use crate::entry::EntryError;
use crate::units::{Index, NodeId};

/// Why an engine refused an event.
#[derive(Debug, thiserror::Error)]
pub enum EngineError {
    /// Propose to `leader` instead; without one, later.
    #[error("failed to propose: node {node} does not lead (leader: {leader:?})")]
    NotLeader {
        /// This node.
        node: NodeId,
        /// Who leads, if known.
        leader: Option<NodeId>,
    },
    /// As many proposals as allowed are in flight; retry after the next delivery.
    #[error("failed to propose: {in_flight} proposals ({bytes} bytes) are in flight")]
    Busy {
        /// How many.
        in_flight: usize,
        /// How many bytes of envelopes.
        bytes: usize,
    },
    /// The new leader still delivers entries of earlier terms; retry after
    /// [`Action::Leading`](crate::Action::Leading).
    #[error("failed to propose: entries before term {term} are not all applied")]
    LeaderNotReady {
        /// The leader's term.
        term: u64,
    },
    /// A config entry is in flight; retry once it is delivered.
    #[error("failed to propose: the config entry at index {index} is in flight")]
    ConfigInFlight {
        /// Its index.
        index: Index,
    },
    /// Leadership is being handed over.
    #[error("failed to propose: leadership moves to node {to}")]
    Transferring {
        /// The next leader.
        to: NodeId,
    },
    /// The entry itself is not acceptable.
    #[error("failed to propose: bad entry")]
    Entry(#[source] EntryError),
    /// The entry's change of the consenters is not acceptable.
    #[error("failed to propose: bad change of the consenters")]
    Consenters(#[source] ConsenterSetError),
    /// The entry is larger than this engine accepts.
    #[error("failed to propose: entry of {size} bytes is over the limit of {limit}")]
    EntryTooLarge {
        /// Its size in bytes.
        size: usize,
        /// The limit in bytes.
        limit: usize,
    },
    /// A message from another node is malformed or implausible. The engine did not change.
    #[error("failed to accept a message of node {from}: {reason}")]
    BadMessage {
        /// The sender.
        from: NodeId,
        /// What is wrong with it.
        #[source]
        reason: MessageError,
    },
    /// No catch-up was requested, or one to another height.
    #[error("failed to resume after catch-up at height {height}: expected {expected:?}")]
    CatchUpMismatch {
        /// What the caller reported.
        height: u64,
        /// The requested height.
        expected: Option<u64>,
    },
    /// The hand-over names a node without a vote.
    #[error("failed to hand leadership over: node {node} has no vote")]
    NotAVoter {
        /// The named node.
        node: NodeId,
    },
    /// This node was removed.
    #[error("failed to accept an event: node {node} was removed from the channel")]
    Evicted {
        /// This node.
        node: NodeId,
    },
    /// The event answers a request that this engine did not make.
    #[error("failed to accept an answer without a request: {event}")]
    Unsolicited {
        /// The event's name.
        event: &'static str,
    },
    /// An impossible state. Fail-stop: the orderer must stop this engine.
    #[error("failed to continue consensus: {what}")]
    Broken {
        /// What was found.
        what: String,
    },
    /// The other consenters continue a chain without one of the delivered blocks. The orderer must stop
    /// this engine, and should not serve its ledger any more.
    #[error("failed to continue consensus: {evidence}")]
    Forked {
        /// What shows it.
        evidence: String,
    },
}

/// How the caller handles an [`EngineError`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Severity {
    /// The same event may be accepted later, or by the node that the error names.
    Retry,
    /// It never will be: drop it.
    Drop,
    /// Stop this engine.
    Stop,
}

impl EngineError {
    /// Whether a retry can help, or the engine must be stopped.
    #[must_use]
    pub fn severity(&self) -> Severity {
        match self {
            Self::NotLeader { .. }
            | Self::Busy { .. }
            | Self::LeaderNotReady { .. }
            | Self::ConfigInFlight { .. }
            | Self::Transferring { .. } => Severity::Retry,
            Self::Entry(_)
            | Self::Consenters(_)
            | Self::EntryTooLarge { .. }
            | Self::BadMessage { .. }
            | Self::CatchUpMismatch { .. }
            | Self::NotAVoter { .. }
            | Self::Unsolicited { .. } => Severity::Drop,
            Self::Evicted { .. } | Self::Broken { .. } | Self::Forked { .. } => Severity::Stop,
        }
    }
}

/// What is wrong with a message of another node.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MessageError {
    /// No bytes at all (in Fabric: CVE-2022-31121).
    #[error("it is empty")]
    Empty,
    /// More bytes than allowed.
    #[error("it has {size} bytes, over the limit of {limit}")]
    TooLarge {
        /// Its size in bytes.
        size: usize,
        /// The limit in bytes.
        limit: usize,
    },
    /// The bytes do not decode.
    #[error("it does not decode: {0}")]
    Undecodable(String),
    /// A type that nodes do not send to each other.
    #[error("its type {0} is not one that nodes send")]
    Type(String),
    /// The sender in the message is not the authenticated one.
    #[error("it names node {named} as its sender")]
    WrongSender {
        /// The sender in the message.
        named: NodeId,
    },
    /// The message is addressed to another node.
    #[error("it is for node {named}")]
    WrongReceiver {
        /// The receiver in the message.
        named: NodeId,
    },
    /// The sender is not, or no longer, a consenter.
    #[error("its sender is not a consenter")]
    UnknownSender,
    /// A field contradicts the protocol or this node's log.
    #[error("its field {field} is not plausible: {value}")]
    Implausible {
        /// The field.
        field: &'static str,
        /// Its value.
        value: u64,
    },
    /// An entry inside is malformed.
    #[error("its entry at index {index} is malformed: {reason}")]
    Entry {
        /// The entry's index.
        index: Index,
        /// What is wrong with it.
        reason: EntryError,
    },
    /// The leader relies on log entries that this node does not have: this node lost part of its
    /// log, or the sender lies. The orderer should restart the engine with
    /// [`Start::Rejoin`](crate::Start::Rejoin).
    #[error("it commits index {commit} but the log ends at {last_index}")]
    LogLost {
        /// The commit index in the message.
        commit: Index,
        /// The end of this node's log.
        last_index: Index,
    },
}
