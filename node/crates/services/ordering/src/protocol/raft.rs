//! Raft (`etcdraft`).

use weft_config::consensus::RAFT;
use weft_config::{OrdererConfig, RaftConfig};
use weft_engine::{Engine, Spec};
use weft_raft::{Options, RaftEngine};
use weft_settings::OrdererSettings;

use super::contract::{Protocol, max_entry_bytes, millis, page_bytes};
use super::error::ProtocolError;
use super::listed;

/// Time after a start during which the first consenter campaigns without waiting for an election
/// timeout, milliseconds.
const EARLY_CAMPAIGN: u64 = 60_000;

/// The consensus type `etcdraft`.
pub(super) struct Raft;

impl Protocol for Raft {
    fn name(&self) -> &'static str {
        RAFT
    }

    fn restore(
        &self,
        config: &OrdererConfig,
        settings: &OrdererSettings,
        spec: Spec,
    ) -> Result<Box<dyn Engine>, ProtocolError> {
        let unsupported = ProtocolError::Unsupported { kind: config.consensus.name() };
        let raft = config.consensus.raft().ok_or(unsupported)?;
        let options = options(settings, raft, max_entry_bytes(config));
        let engine = RaftEngine::restore(options, listed::read_kind, spec);
        Ok(Box::new(engine.map_err(|error| ProtocolError::Restore(error.into()))?))
    }
}

fn options(settings: &OrdererSettings, raft: &RaftConfig, max_entry_bytes: usize) -> Options {
    let (overrides, channel) = (&settings.raft, &raft.options);
    let tick = overrides.tick_interval.unwrap_or(channel.tick_interval);
    let snapshot = overrides
        .snapshot_interval_bytes
        .unwrap_or_else(|| u64::from(channel.snapshot_interval_size));
    let in_flight = (channel.max_inflight_blocks as usize).min(settings.batching.max_in_flight);
    Options {
        tick_interval_ms: millis(tick).max(1),
        election_tick: channel.election_tick,
        heartbeat_tick: channel.heartbeat_tick,
        max_inflight_entries: in_flight.max(1),
        snapshot_interval_bytes: usize::try_from(snapshot).unwrap_or(usize::MAX).max(1),
        max_entry_bytes,
        max_append_bytes: page_bytes(Options::default().max_append_bytes, settings),
        early_campaign_ms: EARLY_CAMPAIGN,
        ..Options::default()
    }
}
