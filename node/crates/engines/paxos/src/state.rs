//! The state of one consenter.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use weft_engine::rng::Rng;
use weft_engine::{Action, ConsenterSet, Millis, NodeId};

use crate::acceptor::Acceptor;
use crate::ballot::Ballot;
use crate::learner::Learner;
use crate::log::Log;
use crate::message::{Body, Message, Probe};
use crate::options::Options;
use crate::proposer::Proposer;
use crate::rejoin::Quarantine;
use crate::store::Writer;
use crate::value::Slot;

/// The Paxos engine of one channel on one node.
#[derive(Debug)]
pub struct PaxosEngine {
    pub(crate) node: NodeId,
    pub(crate) options: Options,
    pub(crate) log: Log,
    pub(crate) acceptor: Acceptor,
    pub(crate) learner: Learner,
    pub(crate) office: Office,
    pub(crate) quarantine: Option<Quarantine>,
    /// The last message of each other consenter.
    pub(crate) heard: BTreeMap<NodeId, Heard>,
    /// The consenter that was removed last, and until when it is kept in contact.
    pub(crate) leaving: Option<(NodeId, Millis)>,
    /// A consenter that just said that it knows the slots up to this one.
    pub(crate) ahead: Option<(NodeId, Slot)>,
    pub(crate) writer: Writer,
    /// Messages that wait for the next write, and whether they rely on its sync.
    pub(crate) outbox: Vec<Action>,
    pub(crate) sync: bool,
    /// Leader, ballot and height of the catch-up as last announced.
    pub(crate) announced: (Option<NodeId>, Ballot),
    pub(crate) requested: Option<u64>,
    pub(crate) leaderless_since: Option<Millis>,
    pub(crate) end: Option<End>,
    pub(crate) rng: Rng,
    pub(crate) now: Millis,
    /// When the present office has lasted too long without news.
    pub(crate) deadline: Millis,
    /// The next heartbeat or repetition of a request, and the earliest next fetch.
    pub(crate) beat: Millis,
    pub(crate) next_fetch: Millis,
    /// The fetches in a row that have brought nothing yet.
    pub(crate) open_fetches: u32,
}

/// A consenter's part in proposing.
#[derive(Debug)]
pub(crate) enum Office {
    /// None. It may know the leader, and when it heard from it.
    Following(Option<(NodeId, Millis)>),
    /// It asks whether it may prepare a ballot, and has these supporters.
    Probing(Probe, BTreeSet<NodeId>),
    /// Phase 1.
    Preparing(Proposer),
    /// Phase 2.
    Leading(Leader),
}

/// A proposer with the promises of a majority.
#[derive(Debug)]
pub(crate) struct Leader {
    pub proposer: Proposer,
    /// Batches wait until this slot is applied. Those before it get recovered values or no-ops.
    pub fill: Slot,
    /// Whether it has applied all that earlier ballots can have chosen.
    pub recovered: bool,
    /// The slots of its batches that are not yet delivered.
    pub batches: VecDeque<Slot>,
    /// The last proposal and the last chosen slot that it has sent to all.
    pub sent: Slot,
    pub announced: Slot,
    /// The highest slot that each acceptor has accepted.
    pub held: BTreeMap<NodeId, Slot>,
    /// The successor, and when the hand-over is given up.
    pub transfer: Option<(NodeId, Millis)>,
}

/// What another consenter said last, and when.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Heard {
    pub at: Millis,
    pub chosen: Slot,
    pub quarantined: bool,
}

/// Why an engine is finished.
#[derive(Debug)]
pub(crate) enum End {
    Evicted,
    Broken(String),
}

impl Office {
    pub fn proposer(&self) -> Option<&Proposer> {
        match self {
            Self::Preparing(proposer) | Self::Leading(Leader { proposer, .. }) => Some(proposer),
            Self::Following(_) | Self::Probing(..) => None,
        }
    }

    pub fn proposer_mut(&mut self) -> Option<&mut Proposer> {
        match self {
            Self::Preparing(proposer) | Self::Leading(Leader { proposer, .. }) => Some(proposer),
            Self::Following(_) | Self::Probing(..) => None,
        }
    }
}

impl PaxosEngine {
    /// The acceptors of the α slots behind the applied ones.
    pub(crate) fn acceptors(&self) -> &ConsenterSet {
        &self.learner.ledger().consenters
    }

    /// The other acceptors.
    pub(crate) fn others(&self) -> Vec<NodeId> {
        self.acceptors().ids().filter(|id| *id != self.node).collect()
    }

    /// The leader that this node knows, possibly itself.
    pub(crate) fn leader(&self) -> Option<NodeId> {
        match self.office {
            Office::Following(leader) => leader.map(|(leader, _)| leader),
            Office::Leading(_) => Some(self.node),
            Office::Probing(..) | Office::Preparing(_) => None,
        }
    }

    /// Whether a consenter gives promises and was heard within an election timeout.
    pub(crate) fn is_active(&self, node: NodeId) -> bool {
        let active = |heard: &Heard| !heard.quarantined && self.is_recent(heard.at);
        node == self.node || self.heard.get(&node).is_some_and(active)
    }

    pub(crate) fn is_recent(&self, at: Millis) -> bool {
        self.now.since(at) < self.options.election_timeout_ms
    }

    /// Whether this node may learn from others. A leader must not where it has proposed: its
    /// acceptors would take their votes for the chosen values.
    pub(crate) fn may_fetch(&self) -> bool {
        let proposes = matches!(&self.office, Office::Leading(leader)
            if leader.recovered || !leader.proposer.is_idle());
        !proposes && self.learner.catching_up_to(&self.log).is_none()
    }

    /// Takes an office, for a random time of `[1, 1.5)` election timeouts.
    pub(crate) fn enter(&mut self, office: Office) {
        let timeout = self.options.election_timeout_ms;
        self.deadline = self.now.plus(timeout).plus(self.rng.range(0, timeout / 2));
        self.office = office;
    }

    pub(crate) fn message(&self, to: NodeId, body: Body) -> Action {
        let (ballot, chosen) = (self.acceptor.promised(), self.log.chosen());
        let quarantined = self.quarantine.is_some();
        let message = Message { ballot, chosen, quarantined, body: Some(body) }.to_bytes();
        Action::Send { to, message }
    }

    /// Sends a message after the next write.
    pub(crate) fn send(&mut self, to: NodeId, body: Body) {
        self.outbox.push(self.message(to, body));
    }

    /// Sends a message when all that this node knows is durable.
    pub(crate) fn send_synced(&mut self, to: NodeId, body: Body) {
        self.sync = true;
        self.send(to, body);
    }
}
