//! Settings and consenters of channels whose log is a Kafka topic.

use weft_protos::listed;

use super::fields::{ConsensusError, above_zero, within};
use super::raft::RaftConsenter;
use crate::endpoint::Endpoint;

/// Settings and consenters of a channel whose log is a Kafka topic. Credentials are no part of it:
/// every member reads the configuration, so each orderer has them in its own settings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KafkaConfig {
    /// The consenters, in the order of the configuration and of their ids in block metadata.
    pub consenters: Vec<RaftConsenter>,
    /// The brokers that are asked first; at least one. They name the others.
    pub brokers: Vec<Endpoint>,
    /// The channel's topic, which has one partition. It cannot change in a running channel.
    pub topic: String,
    /// The number of brokers that keep the partition; above zero. The topic is created with it, so
    /// it cannot change in a running channel.
    pub replication_factor: u16,
}

impl KafkaConfig {
    /// The longest name of a topic, bytes.
    pub const MAX_TOPIC: usize = 249;

    /// Whether brokers accept this name of a topic (Kafka: `Topic.validate`).
    #[must_use]
    pub fn is_topic(name: &str) -> bool {
        let legal = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
        !matches!(name, "" | "." | "..") && name.len() <= Self::MAX_TOPIC && name.chars().all(legal)
    }

    pub(super) fn read(
        consenters: Vec<RaftConsenter>,
        options: listed::KafkaOptions,
    ) -> Result<Self, ConsensusError> {
        let listed::KafkaOptions { brokers, topic, replication_factor } = options;
        above_zero("the number of brokers", brokers.len() as u64)?;
        let brokers = brokers.iter().map(|broker| broker.parse()).collect::<Result<_, _>>();
        let brokers = brokers.map_err(|source| ConsensusError::Broker { source })?;
        if !Self::is_topic(&topic) {
            return Err(ConsensusError::Topic { name: topic.chars().take(256).collect() });
        }
        // Kafka's protocol has 16 bits with a sign for it.
        let factor = within("replication_factor", replication_factor, 1..=0x7fff)?;
        let replication_factor = u16::try_from(factor).unwrap_or(u16::MAX);
        Ok(Self { consenters, brokers, topic, replication_factor })
    }

    /// The settings besides the consenters, as a message.
    #[must_use]
    pub fn to_message(&self) -> listed::KafkaOptions {
        listed::KafkaOptions {
            brokers: self.brokers.iter().map(Endpoint::to_string).collect(),
            topic: self.topic.clone(),
            replication_factor: self.replication_factor.into(),
        }
    }
}
