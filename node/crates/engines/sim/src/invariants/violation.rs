//! The ways in which an invariant is broken.

use weft_engine::units::{Index, NodeId};

/// A violated property.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Violation {
    /// I2.
    #[error("node {node} delivered another entry as block {number} than was delivered before")]
    Fork {
        /// The node.
        node: NodeId,
        /// The block.
        number: u64,
    },
    /// I2.
    #[error("node {node} delivered block {number} with other consenters than those after it")]
    Consenters {
        /// The node.
        node: NodeId,
        /// The block.
        number: u64,
    },
    /// I2.
    #[error("node {node} delivered block {number} at index {index}, which is not after {after}")]
    Index {
        /// The node.
        node: NodeId,
        /// The block.
        number: u64,
        /// Its index.
        index: Index,
        /// The index of the block before.
        after: Index,
    },
    /// I2, I3.
    #[error("node {node} delivered block {number} with a ledger of height {height}")]
    Number {
        /// The node.
        node: NodeId,
        /// The block.
        number: u64,
        /// The ledger's height.
        height: u64,
    },
    /// I2.
    #[error(
        "node {node} delivered an entry as block {number} that was never proposed, or already delivered"
    )]
    Foreign {
        /// The node.
        node: NodeId,
        /// The block.
        number: u64,
    },
    /// I1.
    #[error("node {node} ends with {height} of {expected} blocks")]
    Lost {
        /// The node.
        node: NodeId,
        /// Its ledger's height.
        height: u64,
        /// The height of the longest ledger there ever was.
        expected: u64,
    },
    /// I4.
    #[error("node {node} refused an honest message, or stopped: {error}")]
    Refused {
        /// The node.
        node: NodeId,
        /// The error.
        error: String,
    },
    /// I4.
    #[error("node {node} did not restart: {error}")]
    Restart {
        /// The node.
        node: NodeId,
        /// The error.
        error: String,
    },
    /// I4.
    #[error("an engine panicked: {0}")]
    Panic(String),
    /// I10.
    #[error(
        "node {node} delivered block {number} with too few signatures, or one that is invalid or repeated"
    )]
    Signature {
        /// The node.
        node: NodeId,
        /// The block.
        number: u64,
    },
    /// I5.
    #[error("nothing was delivered for {waited} ms after healing")]
    Stuck {
        /// The time since healing, in milliseconds.
        waited: u64,
    },
    /// I6.
    #[error("node {node} votes in term {term} for {first} and for {second}")]
    TwoVotes {
        /// The voter.
        node: NodeId,
        /// The term.
        term: u64,
        /// One candidate.
        first: NodeId,
        /// The other.
        second: NodeId,
    },
    /// I7.
    #[error("nodes {first} and {second} both lead in term {term}")]
    TwoLeaders {
        /// One.
        first: NodeId,
        /// The other.
        second: NodeId,
        /// The term.
        term: u64,
    },
    /// I8.
    #[error("node {node} makes a promise in term {term} after one in term {after}")]
    WentBack {
        /// The node.
        node: NodeId,
        /// The term.
        term: u64,
        /// The later term of an earlier promise.
        after: u64,
    },
    /// I8.
    #[error("node {node} restarted in term {term} after a promise in term {promised}")]
    ForgotTerm {
        /// The node.
        node: NodeId,
        /// The term that it knows.
        term: u64,
        /// The term of its last promise.
        promised: u64,
    },
    /// I8.
    #[error("node {node} restarted with a log up to {last_index}, it acknowledged {held}")]
    ForgotLog {
        /// The node.
        node: NodeId,
        /// The end of its log.
        last_index: Index,
        /// The index that it acknowledged in the same term.
        held: Index,
    },
    /// I9.
    #[error(
        "node {node} leads in term {term} with a log up to {last}, but {decided} was decided before"
    )]
    Incomplete {
        /// The leader.
        node: NodeId,
        /// Its term.
        term: u64,
        /// The end of its log, or of its ledger once it takes proposals.
        last: Index,
        /// The index of the last block that was decided before that term.
        decided: Index,
    },
    /// I11.
    #[error("node {node} delivered an entry as block {number} that another config admitted")]
    Stale {
        /// The node.
        node: NodeId,
        /// The block.
        number: u64,
    },
    /// I11.
    #[error("node {node} accepted an entry, and neither delivered nor returned it")]
    Forgotten {
        /// The node.
        node: NodeId,
    },
    /// A scripted step did not happen.
    #[error("expected {0}")]
    Expected(String),
}
