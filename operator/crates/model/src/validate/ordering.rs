//! The ordering service: its consensus type, the timing of that, and the number of orderers.

use std::time::Duration;

use weft_api::{self as api, ConsensusType, SaslMechanism};
use weft_config::{PaxosOptions, WorkOptions};
use weft_types::MspId;

use super::checker::Checker;
use super::nodes::Level;
use crate::consensus::{Bft, Consensus, Kafka, Raft, Stake, whole_millis};
use crate::links::KAFKA_PLAINTEXT;
use crate::network::{Certificates, NodeKind, Ordering};
use crate::problem::ObjectId;

/// The stake of an orderer for which the manifest names none.
const USUAL_STAKE: u32 = 100;

/// Fewer cannot outvote one that lies: n = 3f + 1 orderers survive f such.
const LEAST_BFT: u32 = 4;

/// The consensus types whose consenters several owners can run.
const SHAREABLE: [ConsensusType; 3] =
    [ConsensusType::Raft, ConsensusType::Bft, ConsensusType::ProofOfStake];

impl Checker {
    pub(super) fn ordering(
        &mut self,
        object: &ObjectId,
        spec: &api::LedgerNetworkSpec,
        certificates: Option<Certificates>,
    ) -> Option<Ordering> {
        let ordering = &spec.ordering;
        let field = "spec.ordering";
        let msp_id = self.take(object, &format!("{field}.mspId"), MspId::new(&ordering.msp_id));
        if let Some(message) = wrong_number(ordering) {
            self.problem(object, format!("{field}.replicas"), message);
        }
        if ordering
            .external
            .as_ref()
            .is_some_and(|one| one.hand_over && one.msp_id == ordering.msp_id)
        {
            let message = "is that of the orderers here: a successor needs an MSP id of its own";
            self.problem(object, format!("{field}.external.mspId"), message);
        }
        self.shared_ordering(object, ordering);
        let (raft, bft) = (self.raft(object, &ordering.raft), self.bft(object, &ordering.bft));
        let (paxos, work) =
            (self.paxos(object, &ordering.paxos), self.work(object, &ordering.work));
        let kafka = self.kafka(object, ordering);
        let consensus = match ordering.consensus_type() {
            ConsensusType::Solo => Some(Consensus::Solo),
            ConsensusType::Raft => raft.map(Consensus::Raft),
            ConsensusType::Bft => bft.map(Consensus::Bft),
            ConsensusType::ProofOfStake => {
                let max_change = u64::from(ordering.stake.max_change);
                let bft = bft.map(|bft| Bft { decisions_per_leader: None, ..bft });
                bft.map(|bft| Consensus::ProofOfStake(Stake { bft, max_change }))
            }
            ConsensusType::Kafka => kafka.map(Consensus::Kafka),
            ConsensusType::Paxos => paxos.map(Consensus::Paxos),
            ConsensusType::ProofOfWork => work.map(Consensus::ProofOfWork),
        };
        let stakes = self.stakes(object, ordering);
        let above = Level { object, field: "spec.node", spec: &spec.node };
        let own = Level { object, field: "spec.ordering.node", spec: &ordering.node };
        let mut node = self.node(NodeKind::Orderer, &above, &own);
        if spec.library_cryptography {
            self.without_key_tables(&own, &mut node);
        }
        if ordering.kafka.as_ref().is_some_and(|kafka| kafka.plaintext) {
            node.config.insert(KAFKA_PLAINTEXT.to_owned(), true.to_string());
        }
        self.orderers_at_signer(object, ordering);
        Some(Ordering {
            msp_id: msp_id?,
            consensus: consensus?,
            replicas: ordering.replicas,
            stakes,
            certificates: certificates?,
            ca: self.ca(object, "spec.ordering.ca", &ordering.ca, spec.crypto),
            node,
            shared: ordering.shared,
            external: ordering.external.clone(),
        })
    }

    /// The rules of an owner whose orderers are not a channel's only ones.
    fn shared_ordering(&mut self, object: &ObjectId, ordering: &api::OrderingSpec) {
        if !ordering.shared {
            return;
        }
        if ordering.replicas > 0 && !SHAREABLE.contains(&ordering.consensus_type()) {
            let message = format!(
                "only Raft, BFT and ProofOfStake can have consenters of several owners, not {}: \
                 leave it out, or set replicas to 0",
                ordering.consensus_type()
            );
            self.problem(object, "spec.ordering.shared", message);
        }
        let Some(external) = &ordering.external else { return };
        if external.hand_over {
            let message = "a hand-over leaves no consenter here: leave it out, or leave out shared";
            self.problem(object, "spec.ordering.external.handOver", message);
        } else if external.msp_id == ordering.msp_id {
            let message = format!(
                "{:?} is the MSP id of the external orderers: give the orderers here one of their own",
                ordering.msp_id
            );
            self.problem(object, "spec.ordering.mspId", message);
        }
    }

    /// The stake of each orderer.
    fn stakes(&mut self, object: &ObjectId, ordering: &api::OrderingSpec) -> Vec<u64> {
        let named = ordering.stake.orderers.iter().copied().chain(std::iter::repeat(USUAL_STAKE));
        let stakes: Vec<u64> = named.take(ordering.replicas as usize).map(u64::from).collect();
        let total: u64 = stakes.iter().sum();
        // Only the channel knows the stakes of other owners.
        let has_all = !ordering.shared && ordering.replicas >= LEAST_BFT;
        if ordering.consensus_type() != ConsensusType::ProofOfStake || !has_all {
            return stakes;
        }
        for (at, stake) in stakes.iter().enumerate().filter(|(_, stake)| **stake * 3 >= total) {
            let field = format!("spec.ordering.stake.orderers[{at}]");
            let message =
                format!("must be less than a third of all stakes, not {stake} of {total}");
            self.problem(object, field, message);
        }
        stakes
    }

    fn raft(&mut self, object: &ObjectId, raft: &api::RaftOptions) -> Option<Raft> {
        let field = "spec.ordering.raft";
        let tick = self.duration(object, &format!("{field}.tickInterval"), &raft.tick_interval);
        if raft.election_ticks <= raft.heartbeat_ticks {
            let message = "must be larger than heartbeatTicks";
            self.problem(object, format!("{field}.electionTicks"), message);
        }
        Some(Raft {
            tick_interval: tick?,
            election_ticks: raft.election_ticks,
            heartbeat_ticks: raft.heartbeat_ticks,
            max_inflight_blocks: raft.max_inflight_blocks,
            snapshot_interval_bytes: raft.snapshot_interval_bytes,
        })
    }

    fn kafka(&mut self, object: &ObjectId, ordering: &api::OrderingSpec) -> Option<Kafka> {
        let field = "spec.ordering.kafka";
        if ordering.kafka.is_some() != (ordering.consensus_type() == ConsensusType::Kafka) {
            self.problem(object, field, "must be set if consensus is Kafka, and only then");
        }
        let kafka = ordering.kafka.clone()?;
        let is_plain = kafka.sasl.as_ref().is_some_and(|one| one.mechanism == SaslMechanism::Plain);
        if is_plain && kafka.tls.is_none() {
            let message = "PLAIN sends the password as it is: set tls, or use SCRAM";
            self.problem(object, format!("{field}.sasl.mechanism"), message);
        }
        if kafka.plaintext && kafka.tls.is_some() {
            self.problem(object, field, "set either tls or plaintext");
        }
        let brokers = kafka.brokers.iter().map(|broker| broker.parse()).collect();
        let factor = u16::try_from(kafka.replication_factor);
        Some(Kafka {
            brokers: self.take(object, &format!("{field}.brokers"), brokers)?,
            prefix: kafka.topic,
            replication_factor: self.take(object, &format!("{field}.replicationFactor"), factor)?,
            tls: kafka.tls,
            sasl: kafka.sasl,
        })
    }

    fn paxos(&mut self, object: &ObjectId, paxos: &api::PaxosOptions) -> Option<PaxosOptions> {
        let field = |name: &str| format!("spec.ordering.paxos.{name}");
        let heartbeat = self.millis(object, &field("heartbeatInterval"), &paxos.heartbeat_interval);
        let election = self.millis(object, &field("electionTimeout"), &paxos.election_timeout);
        let (heartbeat_interval, election_timeout) = heartbeat.zip(election)?;
        if election_timeout <= heartbeat_interval {
            self.problem(object, field("electionTimeout"), "must be longer than heartbeatInterval");
        }
        let &api::PaxosOptions { window, snapshot_interval_bytes, .. } = paxos;
        Some(PaxosOptions { heartbeat_interval, election_timeout, window, snapshot_interval_bytes })
    }

    fn work(&mut self, object: &ObjectId, work: &api::WorkOptions) -> Option<WorkOptions> {
        let field = "spec.ordering.work.blockInterval";
        Some(WorkOptions {
            block_interval: self.millis(object, field, &work.block_interval)?,
            confirmations: work.confirmations,
            retarget_interval: work.retarget_interval,
            difficulty: work.difficulty.into(),
        })
    }

    /// A duration as a channel's config has it.
    fn millis(&mut self, object: &ObjectId, field: &str, text: &str) -> Option<Duration> {
        let whole = whole_millis(self.take(object, field, weft_base::duration::parse(text))?);
        if whole.is_zero() {
            self.problem(object, field, "must be at least 1ms");
            return None;
        }
        Some(whole)
    }

    /// The relations are those that nodes check (`weft_config::BftOptions::read`).
    fn bft(&mut self, object: &ObjectId, bft: &api::BftOptions) -> Option<Bft> {
        let field = |name: &str| format!("spec.ordering.bft.{name}");
        let mut time = |name, text| self.duration(object, &field(name), text);
        let heartbeat = time("leaderHeartbeatTimeout", &bft.leader_heartbeat_timeout);
        let change = time("viewChangeTimeout", &bft.view_change_timeout);
        let resend = time("viewChangeResendInterval", &bft.view_change_resend_interval);
        let forward = time("requestForwardTimeout", &bft.request_forward_timeout);
        let complain = time("requestComplainTimeout", &bft.request_complain_timeout);
        let remove = time("requestAutoRemoveTimeout", &bft.request_auto_remove_timeout);
        for (name, shorter, other, longer) in [
            ("viewChangeResendInterval", resend, "viewChangeTimeout", change),
            ("requestForwardTimeout", forward, "requestComplainTimeout", complain),
            ("requestComplainTimeout", complain, "requestAutoRemoveTimeout", remove),
        ] {
            if shorter.zip(longer).is_some_and(|(shorter, longer)| shorter > longer) {
                self.problem(object, field(name), format!("must not be longer than {other}"));
            }
        }
        Some(Bft {
            leader_heartbeat_timeout: heartbeat?,
            leader_heartbeat_count: bft.leader_heartbeat_count,
            view_change_timeout: change?,
            view_change_resend_interval: resend?,
            request_forward_timeout: forward?,
            request_complain_timeout: complain?,
            request_auto_remove_timeout: remove?,
            decisions_per_leader: bft.decisions_per_leader,
        })
    }
}

/// What is wrong with the number of orderers for their consensus type.
fn wrong_number(ordering: &api::OrderingSpec) -> Option<String> {
    if ordering.shared {
        return None;
    }
    let name = ordering.consensus_type();
    match (&ordering.external, ordering.replicas) {
        (None, 0) => {
            return Some("must be at least 1, unless external or shared is set".to_owned());
        }
        (Some(_), 0) => return None,
        (Some(external), _) if !external.hand_over => {
            return Some(
                "an external ordering service runs its own orderers: set it to 0, or set shared"
                    .to_owned(),
            );
        }
        _ => {}
    }
    match (ordering.consensus_type(), ordering.replicas) {
        (ConsensusType::Solo, 1) => None,
        (ConsensusType::Solo, _) => Some(
            "Solo runs with exactly one orderer: set replicas to 1 or consensus to Raft".to_owned(),
        ),
        (ConsensusType::Bft | ConsensusType::ProofOfStake, ..LEAST_BFT) => Some(format!(
            "{name} needs {LEAST_BFT} orderers or more, of which one may fail or lie: set replicas to \
             {LEAST_BFT}"
        )),
        _ => None,
    }
}
