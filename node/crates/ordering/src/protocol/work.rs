//! Proof of work.

use bytes::Bytes;
use weft_config::consensus::PROOF_OF_WORK;
use weft_config::{Consensus, OrdererConfig};
use weft_consensus::{Applied, Engine, ProposedBlock, Spec};
use weft_settings::OrdererSettings;
use weft_work::{Options, WorkEngine};

use super::contract::{Consenter, NodeIdentity, Protocol, ProtocolError, max_entry_bytes, millis};
use super::listed;

/// The consensus type `ProofOfWork`.
pub(super) struct Work;

impl Protocol for Work {
    fn name(&self) -> &'static str {
        PROOF_OF_WORK
    }

    fn may_fork(&self) -> bool {
        true
    }

    fn consenters(&self, config: &OrdererConfig) -> Vec<Consenter> {
        listed::consenters(config)
    }

    fn is_consenter(&self, consenter: &Consenter, node: &NodeIdentity) -> bool {
        listed::is_consenter(consenter, node)
    }

    fn encode_metadata(&self, block: &ProposedBlock) -> Bytes {
        listed::encode_metadata(block)
    }

    fn decode_metadata(
        &self,
        metadata: &Bytes,
        config: &OrdererConfig,
        height: u64,
    ) -> Result<Applied, ProtocolError> {
        listed::decode_metadata(metadata, &self.consenters(config), height)
    }

    fn restore(
        &self,
        config: &OrdererConfig,
        _: &OrdererSettings,
        spec: Spec,
    ) -> Result<Box<dyn Engine>, ProtocolError> {
        let Consensus::ProofOfWork(work) = &config.consensus else {
            return Err(ProtocolError::Unsupported { kind: config.consensus.name() });
        };
        let options = Options {
            block_interval_ms: millis(work.options.block_interval).max(1),
            confirmations: work.options.confirmations,
            retarget_interval: work.options.retarget_interval,
            difficulty: work.options.difficulty,
            max_block_envelopes: config.batch_size.max_message_count as usize,
            max_block_bytes: config.batch_size.preferred_max_bytes as usize,
            max_entry_bytes: max_entry_bytes(config),
        };
        let engine = WorkEngine::restore(options, listed::read_kind, spec);
        Ok(Box::new(engine.map_err(|error| match error {
            weft_work::RestoreError::Forked(_) => ProtocolError::Forked(error.into()),
            _ => ProtocolError::Restore(error.into()),
        })?))
    }
}
