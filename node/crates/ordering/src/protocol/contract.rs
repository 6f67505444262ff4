//! The contract of a consensus type with the orderer.

use std::time::Duration;

use bytes::Bytes;
use weft_config::{Endpoint, OrdererConfig};
use weft_consensus::{Applied, ConsenterSet, ConsenterSetError, Engine, ProposedBlock, Spec};
use weft_crypto::{Certificate, CertificateError};
use weft_protos::common::HeaderType;
use weft_protos::ext::DecodeError;
use weft_settings::OrdererSettings;

/// The default limit on the size of an entry.
const DEFAULT_ENTRY: usize = 100 << 20;
/// Bytes of an entry besides its envelopes.
const FRAMING: usize = 1 << 20;
/// The highest limit on the size of an entry that engines accept.
const LARGEST_ENTRY: usize = 1 << 30;

/// One consensus type.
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
    fn consenters(&self, config: &OrdererConfig) -> Vec<Consenter>;

    /// Whether the node with this identity is that consenter.
    fn is_consenter(&self, consenter: &Consenter, node: &NodeIdentity) -> bool;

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
    fn encode_metadata(&self, block: &ProposedBlock) -> Bytes;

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
    ) -> Result<Applied, ProtocolError>;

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

/// Why a channel's consensus type cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum ProtocolError {
    /// The configuration has no orderer group.
    #[error("failed to find the consenters: the configuration has no orderer group")]
    NoOrderer,
    /// This version does not run the type.
    #[error("failed to take part in consensus: type {kind} is not supported by this version")]
    Unsupported {
        /// The consensus type.
        kind: &'static str,
    },
    /// The consenter metadata of a block cannot be decoded.
    #[error("failed to read the consenter metadata of the newest block")]
    Metadata(#[source] DecodeError),
    /// Configuration and metadata do not match.
    #[error("failed to assign the consenters' ids")]
    Consenters(#[source] ConsenterSetError),
    /// The engine stopped at a fork before: [`weft_consensus::EngineError::Forked`].
    #[error("{0}")]
    Forked(#[source] Box<dyn std::error::Error + Send + Sync>),
    /// The engine cannot be restored.
    #[error("{0}")]
    Restore(#[source] Box<dyn std::error::Error + Send + Sync>),
}

/// A consenter in a channel's configuration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Consenter {
    /// Distinguishes it from the others, see [`weft_consensus::Consenter::identity`]. For an engine
    /// that signs its blocks this is the serialized MSP identity that signs.
    pub identity: Bytes,
    /// How other consenters connect with it; `None` in a channel without a cluster.
    pub link: Option<ConsenterLink>,
}

/// The address and the TLS certificates of a consenter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConsenterLink {
    /// Its address.
    pub endpoint: Endpoint,
    /// Its certificate as a client, PEM.
    pub client_tls_cert: Bytes,
    /// Its certificate as a server, PEM.
    pub server_tls_cert: Bytes,
}

impl ConsenterLink {
    /// The public key of the client certificate, SubjectPublicKeyInfo. A consenter is recognised by
    /// this key and not by the certificate, so that a renewed certificate is accepted (Fabric:
    /// `orderer/common/cluster/util.go`).
    ///
    /// # Errors
    /// [`CertificateError`].
    pub fn client_key(&self) -> Result<Vec<u8>, CertificateError> {
        Ok(Certificate::from_channel_pem(&self.client_tls_cert)?.public_key().spki_der().to_vec())
    }
}

/// The identity of this node, by which it finds itself among the consenters.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NodeIdentity {
    /// The public key of its TLS certificate, SubjectPublicKeyInfo; empty without one.
    pub tls_key: Vec<u8>,
    /// Its MSP identity, serialized.
    pub msp_identity: Bytes,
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

/// Whole milliseconds.
#[must_use]
pub fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}
