//! Proof of work.

use weft_config::consensus::PROOF_OF_WORK;
use weft_config::{Consensus, OrdererConfig};
use weft_engine::{Engine, Spec};
use weft_settings::OrdererSettings;
use weft_work::{Options, WorkEngine};

use super::contract::{Protocol, max_entry_bytes, millis, page_bytes};
use super::error::ProtocolError;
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

    fn restore(
        &self,
        config: &OrdererConfig,
        settings: &OrdererSettings,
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
            max_block_bytes: page_bytes(config.batch_size.preferred_max_bytes as usize, settings),
            max_entry_bytes: max_entry_bytes(config),
        };
        let engine = WorkEngine::restore(options, listed::read_kind, spec);
        Ok(Box::new(engine.map_err(|error| match error {
            weft_work::RestoreError::Forked(_) => ProtocolError::Forked(error.into()),
            _ => ProtocolError::Restore(error.into()),
        })?))
    }
}
