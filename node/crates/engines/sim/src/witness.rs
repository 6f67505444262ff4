//! The promises between nodes, as an observer of the network sees them, and broken promises.
//!
//! Promises are read from messages and not from the engine's own [`Status`]: a node that forgot a
//! promise does not know it. The status serves for the end of the log and the term only, right
//! after a restart and when a node starts to lead: a loss must show there before it causes damage.

use bytes::Bytes;

use super::invariants::Violation;
use super::invariants::kept_promises::Latest;
use super::invariants::one_leader::Leaders;
use super::invariants::one_vote::Votes;
use weft_engine::engine::Status;
use weft_engine::units::{Index, NodeId};

/// A promise of a message's sender. It binds the sender from then on, across restarts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Promise {
    /// It supports one candidate (possibly itself) in a term or view, and no other.
    Vote {
        /// The term.
        term: u64,
        /// The supported candidate.
        candidate: NodeId,
    },
    /// It leads in a term, and its log has all entries that were decided before.
    Lead {
        /// The term.
        term: u64,
    },
    /// Its log equals that of the term's leader up to an index, and is durable.
    Hold {
        /// The term.
        term: u64,
        /// The index.
        index: Index,
    },
}

impl Promise {
    /// Its term.
    #[must_use]
    pub fn term(&self) -> u64 {
        match *self {
            Self::Vote { term, .. } | Self::Lead { term } | Self::Hold { term, .. } => term,
        }
    }
}

/// Reads the promise in a message of the simulated engine, if any. The arguments are the sender,
/// the receiver and the bytes.
pub type Reader = fn(NodeId, NodeId, &Bytes) -> Option<Promise>;

/// The reader for engines that send no promises.
pub fn no_promises(_: NodeId, _: NodeId, _: &Bytes) -> Option<Promise> {
    None
}

/// The promises of all nodes.
#[derive(Debug, Default)]
pub struct Witness {
    votes: Votes,
    leaders: Leaders,
    latest: Latest,
}

impl Witness {
    /// Records a promise of `node`. Returns the term if this is the first message of its leader.
    pub fn see(&mut self, node: NodeId, promise: Promise) -> Result<Option<u64>, Violation> {
        let held = if let Promise::Hold { index, .. } = promise { index } else { 0 };
        self.latest.add(node, promise.term(), held)?;
        match promise {
            Promise::Vote { term, candidate } => {
                self.votes.add(node, term, candidate).map(|()| None)
            }
            Promise::Lead { term } => self.leads(node, term).map(|new| new.then_some(term)),
            Promise::Hold { .. } => Ok(None),
        }
    }

    /// Records that a node leads, by a message or an action. Whether it was unknown.
    pub fn leads(&mut self, node: NodeId, term: u64) -> Result<bool, Violation> {
        self.leaders.add(node, term)
    }

    /// Checks a node that just restarted.
    pub fn restarted(&self, status: &Status) -> Result<(), Violation> {
        self.latest.restarted(status)
    }

    /// The terms in which a node led.
    pub fn terms_led(&self) -> usize {
        self.leaders.0.len()
    }

    /// The latest of them.
    pub fn last_term_led(&self) -> Option<u64> {
        self.leaders.0.last_key_value().map(|(term, _)| *term)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::sync::Arc;

    use super::*;
    use weft_engine::consenter_set::ConsenterSet;
    use weft_engine::engine::Role;

    fn vote(term: u64, candidate: NodeId) -> Promise {
        Promise::Vote { term, candidate }
    }

    /// Node 1 as it restarts.
    fn status(role: Role, term: u64, last_index: Index) -> Status {
        Status {
            node: 1,
            role,
            term,
            leader: None,
            accepts_proposals: false,
            committed: 0,
            applied: 0,
            height: 1,
            last_index,
            first_index: 1,
            in_flight: 0,
            catching_up_to: None,
            leaderless_since: None,
            followers: BTreeMap::new(),
            consenters: Arc::new(ConsenterSet::genesis(&[Bytes::from("a")]).expect("a consenters")),
            leaving: Vec::new(),
        }
    }

    #[test]
    fn a_node_votes_once_a_term() {
        let mut witness = Witness::default();
        assert_eq!(witness.see(1, vote(2, 3)), Ok(None));
        assert_eq!(witness.see(1, vote(2, 3)), Ok(None));
        assert_eq!(witness.see(2, vote(2, 2)), Ok(None));
        let twice = Violation::TwoVotes { node: 1, term: 2, first: 3, second: 2 };
        assert_eq!(witness.see(1, vote(2, 2)), Err(twice));
        assert_eq!(witness.see(1, vote(3, 2)), Ok(None));
    }

    #[test]
    fn a_term_has_one_leader() {
        let mut witness = Witness::default();
        assert_eq!(witness.see(1, Promise::Lead { term: 2 }), Ok(Some(2)));
        assert_eq!(witness.see(1, Promise::Lead { term: 2 }), Ok(None));
        let two = Violation::TwoLeaders { first: 1, second: 2, term: 2 };
        assert_eq!(witness.leads(2, 2), Err(two));
        assert_eq!((witness.terms_led(), witness.last_term_led()), (1, Some(2)));
    }

    #[test]
    fn terms_of_promises_do_not_go_back() {
        let mut witness = Witness::default();
        assert_eq!(witness.see(1, Promise::Hold { term: 5, index: 1 }), Ok(None));
        let back = Violation::WentBack { node: 1, term: 4, after: 5 };
        assert_eq!(witness.see(1, vote(4, 1)), Err(back));
    }

    #[test]
    fn a_restart_keeps_term_and_log() {
        let mut witness = Witness::default();
        for index in [9, 7] {
            assert_eq!(witness.see(1, Promise::Hold { term: 5, index }), Ok(None));
        }
        let restarted = |term, last| witness.restarted(&status(Role::Follower, term, last));
        assert_eq!(restarted(5, 9), Ok(()));
        // A leader of a later term may have overwritten what was not decided.
        assert_eq!(restarted(6, 3), Ok(()));
        let forgot = Violation::ForgotTerm { node: 1, term: 4, promised: 5 };
        assert_eq!(restarted(4, 9), Err(forgot));
        let forgot = Violation::ForgotLog { node: 1, last_index: 8, held: 9 };
        assert_eq!(restarted(5, 8), Err(forgot));
        assert_eq!(witness.restarted(&status(Role::Quarantined, 0, 0)), Ok(()));
    }
}
