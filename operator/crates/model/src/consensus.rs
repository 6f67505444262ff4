//! How orderers agree: the consensus type with its timing, and how many orderers it needs.

use std::time::Duration;

use weft_api::{ConsensusType, KafkaSasl, KafkaTls};
use weft_config::consensus::bft_quorum;
use weft_config::{Endpoint, PaxosOptions, WorkOptions};

/// The consensus type of a network with its timing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Consensus {
    /// One orderer.
    Solo,
    /// Orderers that may fail.
    Raft(Raft),
    /// Orderers that may fail or lie.
    Bft(Bft),
    /// The same, with votes weighted by stake.
    ProofOfStake(Stake),
    /// Orderers that read the order from Kafka.
    Kafka(Kafka),
    /// Orderers that may fail, as with Raft.
    Paxos(PaxosOptions),
    /// Orderers that mine.
    ProofOfWork(WorkOptions),
}

/// Raft's timing, parsed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Raft {
    /// Length of a tick.
    pub tick_interval: Duration,
    /// Ticks of silence before an election.
    pub election_ticks: u32,
    /// Ticks between heartbeats.
    pub heartbeat_ticks: u32,
    /// Blocks proposed and not yet committed.
    pub max_inflight_blocks: u32,
    /// Bytes of log between snapshots.
    pub snapshot_interval_bytes: u32,
}

/// BFT's timing, parsed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bft {
    /// Silence of the leader before it is replaced.
    pub leader_heartbeat_timeout: Duration,
    /// Heartbeats within that time.
    pub leader_heartbeat_count: u32,
    /// Longest time for the change to another leader.
    pub view_change_timeout: Duration,
    /// Time between repeated requests for it.
    pub view_change_resend_interval: Duration,
    /// Age at which a transaction is forwarded to the leader.
    pub request_forward_timeout: Duration,
    /// Further age at which the leader is replaced.
    pub request_complain_timeout: Duration,
    /// Further age at which the transaction is dropped.
    pub request_auto_remove_timeout: Duration,
    /// Blocks after which the next orderer leads; `None` if the lead does not rotate.
    pub decisions_per_leader: Option<u32>,
}

/// What votes weighted by stake need besides the stakes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stake {
    /// The timing.
    pub bft: Bft,
    /// The most by which one config update changes a stake.
    pub max_change: u64,
}

/// Kafka's brokers, parsed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Kafka {
    /// Those that are asked first.
    pub brokers: Vec<Endpoint>,
    /// What the topics' names begin with.
    pub prefix: String,
    /// Brokers that keep each topic.
    pub replication_factor: u16,
    /// The Secrets for TLS.
    pub tls: Option<KafkaTls>,
    /// The Secret for authentication.
    pub sasl: Option<KafkaSasl>,
}

impl Kafka {
    /// The topic of a channel.
    pub fn topic(&self, channel: &str) -> String {
        format!("{}.{channel}", self.prefix)
    }
}

impl Consensus {
    /// The type alone.
    pub fn kind(&self) -> ConsensusType {
        match self {
            Consensus::Solo => ConsensusType::Solo,
            Consensus::Raft(_) => ConsensusType::Raft,
            Consensus::Bft(_) => ConsensusType::Bft,
            Consensus::ProofOfStake(_) => ConsensusType::ProofOfStake,
            Consensus::Kafka(_) => ConsensusType::Kafka,
            Consensus::Paxos(_) => ConsensusType::Paxos,
            Consensus::ProofOfWork(_) => ConsensusType::ProofOfWork,
        }
    }

    /// How many consenters of a channel it needs.
    pub fn quorum(&self) -> Quorum {
        match self {
            Consensus::Solo | Consensus::Raft(_) | Consensus::Paxos(_) => Quorum::Majority,
            Consensus::Bft(_) => Quorum::Byzantine,
            Consensus::ProofOfStake(_) => Quorum::Stake,
            Consensus::Kafka(_) | Consensus::ProofOfWork(_) => Quorum::One,
        }
    }

    /// Whether orderers may lie.
    pub fn is_byzantine(&self) -> bool {
        matches!(self, Consensus::Bft(_) | Consensus::ProofOfStake(_))
    }

    /// Whether one orderer leads. Otherwise each accepts transactions, and reports that it leads.
    pub fn has_leader(&self) -> bool {
        self.quorum() != Quorum::One
    }

    /// How much longer than a call to a node the ordering of a transaction may take.
    pub fn delay(&self) -> Duration {
        match self {
            Consensus::ProofOfWork(work) => work.patience(),
            _ => Duration::ZERO,
        }
    }
}

/// How many of a channel's consenters have to take part for it to make progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Quorum {
    /// More than half: any two majorities share a consenter.
    Majority,
    /// So many that any two quorums share a consenter that does not lie, where up to f = (n − 1) / 3
    /// of n do: ⌈(n + f + 1) / 2⌉ (Fabric: `common/policies/bft.go`, `ComputeBFTQuorum`).
    Byzantine,
    /// So many that one is missing at most. Each has less than a third of the stake; two may have
    /// more.
    Stake,
    /// Any one: consenters do not vote, since brokers or a race of miners decide the order.
    One,
}

impl Quorum {
    /// The quorum of that many consenters.
    pub fn of(self, consenters: usize) -> usize {
        match self {
            Quorum::Majority => consenters / 2 + 1,
            Quorum::Byzantine => bft_quorum(consenters),
            Quorum::Stake => self.least_running(consenters),
            Quorum::One => 1,
        }
    }

    /// How many of that many consenters may fail at a time, and lie where that is provided for.
    pub fn spares(self, consenters: usize) -> usize {
        let others = consenters.saturating_sub(1);
        match self {
            Quorum::Majority => others / 2,
            Quorum::Byzantine => others / 3,
            Quorum::Stake => (others / 3).min(1),
            Quorum::One => others,
        }
    }

    /// How many of that many consenters have to run, so that no more are missing than may fail.
    pub fn least_running(self, consenters: usize) -> usize {
        consenters - self.spares(consenters)
    }
}

/// The config writes durations to the millisecond; finer ones would always differ.
pub(crate) fn whole_millis(duration: Duration) -> Duration {
    Duration::from_millis(u64::try_from(duration.as_millis()).unwrap_or(u64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quorum_does_without_those_that_may_fail() {
        let check = |quorum: Quorum, all: usize, needed: usize, spares: usize| {
            assert_eq!((quorum.of(all), quorum.spares(all)), (needed, spares), "{quorum:?} {all}");
            assert!(quorum.least_running(all) >= needed);
        };
        for (all, needed, spares) in [(1, 1, 0), (2, 2, 0), (3, 2, 1), (4, 3, 1), (5, 3, 2)] {
            check(Quorum::Majority, all, needed, spares);
        }
        for (all, needed, spares) in
            [(1, 1, 0), (3, 2, 0), (4, 3, 1), (5, 4, 1), (6, 4, 1), (7, 5, 2)]
        {
            check(Quorum::Byzantine, all, needed, spares);
        }
        for (all, needed, spares) in [(1, 1, 0), (3, 3, 0), (4, 3, 1), (7, 6, 1), (10, 9, 1)] {
            check(Quorum::Stake, all, needed, spares);
        }
        for (all, spares) in [(1, 0), (2, 1), (5, 4)] {
            check(Quorum::One, all, 1, spares);
        }
    }
}
