//! The engine in the simulator, where it mines for real at a tiny difficulty, and in scripts.

mod campaigns;
mod hostile;
mod scripts;
mod table;

use std::sync::Arc;

use weft_engine::{Engine, Spec};
use weft_sim::suite::{self, Claims, Subject};
use weft_sim::{HASH_MS, Make, read_kind};

use crate::options::Bug;
use crate::{Options, WorkEngine};

const INTERVAL_MS: u64 = 400;

fn options(confirmations: u32, bug: Option<Bug>) -> Options {
    let block_interval_ms = INTERVAL_MS;
    Options { block_interval_ms, confirmations, retarget_interval: 16, bug, ..Options::default() }
}

/// Engines whose first difficulty suits the number of the first consenters.
fn make(options: Options) -> Make {
    Arc::new(move |spec: Spec| {
        let difficulty = spec.applied.consenters.len() as u64 * INTERVAL_MS / HASH_MS;
        let engine = WorkEngine::restore(Options { difficulty, ..options }, read_kind, spec);
        Ok(Box::new(engine.map_err(|error| error.to_string())?) as Box<dyn Engine>)
    })
}

#[test]
fn conformance() {
    let claims =
        Claims { replaces_lost_leader: true, signs_blocks: false, one_leader_a_term: false };
    let (make, sizes) = (make(options(6, None)), vec![1, 2, 3, 5]);
    let subject = Subject { make, sizes, election_ms: 1_000, claims };
    suite::run(&subject).unwrap_or_else(|failed| panic!("{failed}"));
}
