//! The contract of a consensus type with the orderer.

use std::time::Duration;

use bytes::Bytes;
use weft_config::OrdererConfig;
use weft_engine::{Applied, ConsenterSet, ConsenterSetError, Engine, ProposedBlock, Spec};
use weft_protos::common::HeaderType;
use weft_settings::OrdererSettings;

use super::consenter::{Consenter, NodeIdentity};
use super::error::ProtocolError;
use super::listed;

/// The default limit on the size of an entry.
const DEFAULT_ENTRY: usize = 100 << 20;
/// Bytes of an entry besides its envelopes.
const FRAMING: usize = 1 << 20;
/// The highest limit on the size of an entry that engines accept.
const LARGEST_ENTRY: usize = 1 << 30;

/// One consensus type. By default its consenters and their metadata are those of a type that
/// [lists](weft_config::Consensus::listed) them as Raft does.
pub trait Protocol: Sync {
    /// The type's name in a channel's configuration.
    fn name(&self) -> &'static str;

    /// The name of its engine. Types with the same one continue each other's log.
    fn engine(&self) -> &'static str {
        self.name()
    }

    /// Whether an engine that was made for `present` fits `next`, a configuration with the same
    /// engine. If not, it is restored from its log.
    fn fits(&self, present: &OrdererConfig, next: &OrdererConfig) -> bool {
        let _ = (present, next);
        true
    }

    /// Whether honest orderers may end up with different blocks.
    fn may_fork(&self) -> bool {
        false
    }

    /// The consenters of a configuration, in its order.
    fn consenters(&self, config: &OrdererConfig) -> Vec<Consenter> {
        listed::consenters(config)
    }

    /// Whether the node with this identity is that consenter.
    fn is_consenter(&self, consenter: &Consenter, node: &NodeIdentity) -> bool {
        listed::is_consenter(consenter, node)
    }

    /// The consenters of `next`, a configuration that follows the one with the consenters `present`.
    ///
    /// # Errors
    /// [`ConsenterSetError`] when the protocol cannot make this change.
    fn next_consenters(
        &self,
        present: &ConsenterSet,
        next: &OrdererConfig,
    ) -> Result<ConsenterSet, ConsenterSetError> {
        let consenters = self.consenters(next).into_iter();
        present.updated(&consenters.map(|consenter| consenter.identity).collect::<Vec<_>>())
    }

    /// Whether the consenters authenticate their streams by signatures of their MSP identities
    /// (`orderer.ClusterNodeService`) instead of the keys of their TLS certificates
    /// (`orderer.Cluster`).
    fn signs_streams(&self) -> bool {
        false
    }

    /// Whether it orders transactions of this type.
    fn orders(&self, kind: Option<HeaderType>) -> bool {
        let _ = kind;
        true
    }

    /// How every consenter holds accepted envelopes until a block has them; `None` if the leader is
    /// trusted with them.
    fn pool(&self, config: &OrdererConfig) -> Option<PoolOptions> {
        let _ = config;
        None
    }

    /// The consenter metadata of a block, as it stands in the block.
    fn encode_metadata(&self, block: &ProposedBlock) -> Bytes {
        listed::encode_metadata(block)
    }

    /// The end of a ledger of this height, by the consenter metadata of the last block and the
    /// configuration after it. A genesis block has empty metadata.
    ///
    /// # Errors
    /// [`ProtocolError`] when they do not match.
    fn decode_metadata(
        &self,
        metadata: &Bytes,
        config: &OrdererConfig,
        height: u64,
    ) -> Result<Applied, ProtocolError> {
        listed::decode_metadata(metadata, &self.consenters(config), height)
    }

    /// The [engine data](Applied::engine_data) before the engine's first block. `last_hash` is that of
    /// the header of the config block before it.
    fn first_engine_data(&self, config: &OrdererConfig, last_hash: &Bytes) -> Bytes {
        let _ = (config, last_hash);
        Bytes::new()
    }

    /// Restores the engine of this node.
    ///
    /// # Errors
    /// [`ProtocolError::Restore`].
    fn restore(
        &self,
        config: &OrdererConfig,
        settings: &OrdererSettings,
        spec: Spec,
    ) -> Result<Box<dyn Engine>, ProtocolError>;
}

/// How a consenter watches over a leader that may lie. Ages count from the arrival of an envelope,
/// and again from every change of the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PoolOptions {
    /// Number of envelopes that are held at most.
    pub capacity: usize,
    /// Age at which an envelope is forwarded to the leader, milliseconds.
    pub forward_ms: u64,
    /// Age at which the leader is suspected, milliseconds.
    pub suspect_ms: u64,
    /// Age at which the envelope is dropped, milliseconds.
    pub drop_ms: u64,
}

/// The limit on the size of an entry: the largest batch with its framing. Raft's log may have larger
/// entries from before a change of the batch size; a BFT consenter could fill the others' memory.
#[must_use]
pub fn max_entry_bytes(config: &OrdererConfig) -> usize {
    let batch = (config.batch_size.absolute_max_bytes as usize).saturating_add(FRAMING);
    match config.consensus.bft() {
        Some(_) => batch.min(LARGEST_ENTRY),
        None => batch.clamp(DEFAULT_ENTRY, LARGEST_ENTRY),
    }
}

/// The bytes that an engine may put into one message of several entries or batches,
/// if it would choose `usual`.
pub(super) fn page_bytes(usual: usize, settings: &OrdererSettings) -> usize {
    usual.min(settings.limits.max_message_bytes / 2)
}

/// Whole milliseconds.
#[must_use]
pub fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}
