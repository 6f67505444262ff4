//! A transaction in the schedule, and its phases.

use std::sync::Arc;

use weft_types::Timestamp;

use super::footprint::Footprint;

/// Milliseconds on a clock that never goes back.
pub type Millis = u64;
/// Names a call. Later calls have higher tickets.
pub type Ticket = u64;
/// Stands for a client's identity.
pub type ClientId = u64;
/// The number that a gateway draws when it starts.
pub type GatewayId = u64;

/// Time for a client to submit its endorsed transaction.
pub const LEASE_MS: Millis = 1000;
/// Least time for another gateway's transaction to be in a block: its submission is not seen here.
pub(super) const FOREIGN_LEASE_MS: Millis = 2 * LEASE_MS;
/// Time for nodes to simulate, endorse or order a transaction. It covers an election.
pub(super) const WORK_MS: Millis = 5000;
/// Two endorsements in turn, the client, a follower, the consensus, and the block.
pub(super) const ROUND_TRIPS_PER_TRANSACTION: u64 = 6;

/// A simulated transaction that asks for its keys.
#[derive(Debug, Clone)]
pub struct Claim {
    /// Its id.
    pub tx_id: Arc<str>,
    /// Its creator.
    pub client: ClientId,
    /// The time of its proposal.
    pub proposed: Option<Timestamp>,
    /// Its keys.
    pub footprint: Arc<Footprint>,
}

impl Claim {
    /// An order on which all peers agree.
    pub(super) fn precedes(&self, other: &Self) -> bool {
        (self.proposed, &self.tx_id) < (other.proposed, &other.tx_id)
    }
}

/// How long a call may wait.
#[derive(Debug, Clone, Copy, Default)]
pub struct Patience {
    /// The start of the call.
    pub since: Millis,
    /// The end of all its waits.
    pub until: Millis,
}

impl Patience {
    pub(super) fn reserves_at(self) -> Millis {
        self.since + self.until.saturating_sub(self.since) / 4
    }
}

/// All but the first two hold their keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    Waiting,
    /// Waits, and no later call passes it.
    Reserving,
    /// Is simulated again.
    Woken,
    /// Other peers are asked.
    Endorsing,
    /// Another peer has reported a collision. The keys stay held for a moment, or the next waiter
    /// would meet the same.
    Yielding,
    /// Is with its client.
    Answered,
    /// Is with the orderers.
    Submitted,
    /// Was endorsed for this other gateway.
    Foreign(GatewayId),
    /// Is committed, and leaves its keys to another gateway for a moment.
    Resting,
}

impl Phase {
    pub(super) fn waits(self) -> bool {
        matches!(self, Self::Waiting | Self::Reserving)
    }
}

#[derive(Debug)]
pub(super) struct Entry<M> {
    pub claim: Claim,
    pub phase: Phase,
    /// The end of the phase.
    pub due: Millis,
    pub patience: Patience,
    pub woken: Option<Millis>,
    _memory: M,
}

impl<M> Entry<M> {
    pub fn new(claim: Claim, patience: Patience, memory: M) -> Self {
        Self { claim, phase: Phase::Waiting, due: 0, patience, woken: None, _memory: memory }
    }
}
