//! The engine in the simulator of [`weft_sim`].

use std::sync::Arc;

use bytes::Bytes;
use weft_engine::{Engine, Spec};
use weft_sim::{Chaos, Make, no_promises, one_vote, read_kind};

use crate::cutter::first_bookmark;
use crate::engine::KafkaEngine;
use crate::options::{Limits, Options};

/// The options of simulated engines.
#[must_use]
pub fn options() -> Options {
    Options { timeout_ms: 400, window: 8, read_kind, read_limits }
}

/// Simulated config envelopes have no limits, so the last digit of their number stands in.
fn read_limits(envelope: &Bytes) -> Option<Limits> {
    let digit = envelope.split(|byte| *byte == b':').next()?.last()?;
    Some(Limits { envelopes: u64::from(digit % 8) + 1, bytes: 700 })
}

/// An engine of a simulated channel.
///
/// # Errors
/// Those of [`KafkaEngine::restore`], as text.
pub fn restore(mut spec: Spec) -> Result<KafkaEngine, String> {
    if spec.applied.index == 0 {
        let limits = Limits { envelopes: 6, bytes: 700 };
        spec.applied.engine_data = first_bookmark("genesis".into(), limits);
    }
    KafkaEngine::restore(options(), spec).map_err(|error| error.to_string())
}

/// Makes such engines.
#[must_use]
pub fn make() -> Make {
    Arc::new(|spec| Ok(Box::new(restore(spec)?) as Box<dyn Engine>))
}

/// Runs of these engines under random faults.
#[must_use]
pub fn chaos(make: Make) -> Chaos {
    Chaos {
        make,
        promises: no_promises,
        election_timeout_ms: options().timeout_ms * 2,
        duration_ms: 8_000,
        sizes: vec![1, 2, 3, 3, 5],
        elected: false,
        replaces_logs: false,
        liars: 0,
        votes: one_vote,
    }
}
