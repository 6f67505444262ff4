//! Ordering by a Kafka partition (`Kafka`). A block's index is the offset behind its last record.

use bytes::Bytes;
use weft_config::block::bundle_from_block;
use weft_config::consensus::KAFKA;
use weft_config::{BatchSize, OrdererConfig};
use weft_engine::{Engine, Spec};
use weft_kafka::{KafkaEngine, Limits, Options, first_bookmark};
use weft_protos::common::{Block, BlockData};
use weft_settings::OrdererSettings;

use super::contract::Protocol;
use super::error::ProtocolError;
use super::listed;

/// See [`Options::timeout_ms`].
const TIMEOUT: u64 = 4_000;

/// The consensus type `Kafka`.
pub(super) struct Kafka;

impl Protocol for Kafka {
    fn name(&self) -> &'static str {
        KAFKA
    }

    fn first_engine_data(&self, config: &OrdererConfig, last_hash: &Bytes) -> Bytes {
        first_bookmark(last_hash.clone(), limits(config))
    }

    fn restore(
        &self,
        _: &OrdererConfig,
        settings: &OrdererSettings,
        spec: Spec,
    ) -> Result<Box<dyn Engine>, ProtocolError> {
        let (window, read_kind) = (settings.batching.max_in_flight.max(1), listed::read_kind);
        let options = Options { timeout_ms: TIMEOUT, window, read_kind, read_limits };
        let engine = KafkaEngine::restore(options, spec);
        Ok(Box::new(engine.map_err(|error| ProtocolError::Restore(error.into()))?))
    }
}

fn limits(config: &OrdererConfig) -> Limits {
    let BatchSize { max_message_count, preferred_max_bytes, .. } = config.batch_size;
    Limits { envelopes: max_message_count.into(), bytes: preferred_max_bytes.into() }
}

fn read_limits(envelope: &Bytes) -> Option<Limits> {
    let data = Some(BlockData { data: vec![envelope.clone()] });
    bundle_from_block(&Block { data, ..Block::default() }).ok()?.orderer().map(limits)
}

#[cfg(test)]
mod tests {
    use weft_config::{Endpoint, genesis};
    use weft_testkit::Network;
    use weft_types::block;

    use super::*;

    #[test]
    fn a_config_envelope_has_the_limits_of_the_blocks_behind_it() {
        let mut profile = Network::new(1, 1).kafka_profile("a", vec![Endpoint::new("broker", 1)]);
        profile.orderer.batch_size =
            BatchSize { max_message_count: 7, absolute_max_bytes: 900, preferred_max_bytes: 800 };
        let genesis = genesis::block(&profile).unwrap();
        let limits = read_limits(&block::transactions(&genesis)[0]);
        assert_eq!(limits, Some(Limits { envelopes: 7, bytes: 800 }));
    }
}
