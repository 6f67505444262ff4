//! Multi-Paxos (`Paxos`).

use weft_config::consensus::PAXOS;
use weft_config::{Consensus, OrdererConfig, PaxosOptions};
use weft_engine::{Engine, Spec};
use weft_paxos::{Options, PaxosEngine};
use weft_settings::OrdererSettings;

use super::contract::{Protocol, max_entry_bytes, millis, page_bytes};
use super::error::ProtocolError;
use super::listed;

/// The consensus type `Paxos`.
pub(super) struct Paxos;

impl Protocol for Paxos {
    fn name(&self) -> &'static str {
        PAXOS
    }

    fn fits(&self, present: &OrdererConfig, next: &OrdererConfig) -> bool {
        options(present) == options(next)
    }

    fn restore(
        &self,
        config: &OrdererConfig,
        settings: &OrdererSettings,
        spec: Spec,
    ) -> Result<Box<dyn Engine>, ProtocolError> {
        let unsupported = ProtocolError::Unsupported { kind: config.consensus.name() };
        let channel = options(config).ok_or(unsupported)?;
        let heartbeat_interval_ms = millis(channel.heartbeat_interval).max(1);
        let options = Options {
            heartbeat_interval_ms,
            // Parts of a millisecond may be all that the two differ by.
            election_timeout_ms: millis(channel.election_timeout)
                .max(heartbeat_interval_ms.saturating_add(1)),
            window: channel.window.into(),
            snapshot_interval_bytes: channel.snapshot_interval_bytes as usize,
            max_entry_bytes: max_entry_bytes(config),
            page_bytes: page_bytes(Options::default().page_bytes, settings),
        };
        let engine = PaxosEngine::restore(options, listed::read_kind, spec);
        Ok(Box::new(engine.map_err(|error| ProtocolError::Restore(error.into()))?))
    }
}

fn options(config: &OrdererConfig) -> Option<PaxosOptions> {
    if let Consensus::Paxos(paxos) = &config.consensus { Some(paxos.options) } else { None }
}
