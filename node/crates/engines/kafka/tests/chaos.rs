//! The conformance suite, and the engine under random faults of nodes, links and brokers.
//!
//! `WEFT_SIM_SEEDS=10000` runs more seeds, `WEFT_SIM_SEED=17` replays one.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use weft_kafka::testing::{chaos, make};
use weft_sim::suite::{self, Claims, Subject};
use weft_sim::{Counts, Report, explore};
use weft_testkit::seeds;

#[test]
fn kafka_conforms() {
    let claims =
        Claims { replaces_lost_leader: true, signs_blocks: false, one_leader_a_term: false };
    let subject = Subject { make: make(), sizes: vec![1, 2, 3, 5], election_ms: 400, claims };
    suite::run(&subject).unwrap_or_else(|failed| panic!("{failed}"));
}

#[test]
fn kafka_survives_every_seed() {
    const SEEDS: u64 = 60;
    let reports = seeds::explore(SEEDS, |seed| explore(&chaos(make()), seed));
    let sum = |of: fn(&Counts) -> u64| reports.iter().map(|report| of(&report.counts)).sum::<u64>();
    let counts = [
        ("crashes", sum(|counts| counts.crashes)),
        ("catch-ups", sum(|counts| counts.catch_ups)),
        ("joins", sum(|counts| counts.joins)),
        ("evictions", sum(|counts| counts.evictions)),
    ];
    let blocks: u64 = reports.iter().map(|report| report.height).sum();
    let slowest = reports.iter().map(|Report { recovered_ms, .. }| recovered_ms).max();
    println!("{blocks} blocks; slowest recovery {slowest:?} ms; {counts:?}");
    // A run without faults proves nothing.
    let enough = counts.iter().all(|(_, count)| *count >= SEEDS / 20);
    assert!(enough || (reports.len() as u64) < SEEDS, "too little happened: {counts:?}");
}

#[test]
fn a_seed_replays() {
    for seed in [3, 4, 5] {
        assert_eq!(explore(&chaos(make()), seed), explore(&chaos(make()), seed));
    }
}
