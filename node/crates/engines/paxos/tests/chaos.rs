//! The conformance suite, and Paxos under random faults.
//!
//! `WEFT_SIM_SEEDS=10000` runs more seeds, `WEFT_SIM_SEED=17` replays one.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use crate::common::{chaos, duel, make, options};
use weft_paxos::Options;
use weft_raft as raft;
use weft_sim::suite::{self, Claims, Subject};
use weft_sim::{Chaos, Counts, Report, explore};
use weft_testkit::seeds;

#[test]
fn paxos_conforms() {
    let claims =
        Claims { replaces_lost_leader: true, signs_blocks: false, one_leader_a_term: true };
    let (make, election_ms) = (make(options()), 2 * options().election_timeout_ms);
    let subject = Subject { make, sizes: vec![1, 2, 3, 4, 5], election_ms, claims };
    suite::run(&subject).unwrap_or_else(|failed| panic!("{failed}"));
}

#[test]
fn paxos_survives_every_seed() {
    const SEEDS: u64 = 40;
    let reports = seeds::explore(SEEDS, |seed| explore(&chaos(make(options())), seed));
    summarize(&reports);
    // A run without faults proves nothing.
    let counted: [fn(Counts) -> u64; 6] =
        [|c| c.crashes, |c| c.catch_ups, |c| c.evictions, |c| c.wipes, |c| c.joins, |c| c.trapped];
    let sums = counted.map(|count| reports.iter().map(|report| count(report.counts)).sum::<u64>());
    println!("crashes, catch-ups, evictions, lost logs, joins, traps: {sums:?}");
    let enough = sums.iter().all(|sum| *sum >= SEEDS / 20);
    assert!(enough || (reports.len() as u64) < SEEDS, "too little happened");
}

/// Windows down to a single slot, and one value in a message, so that promises have pages.
#[test]
fn paxos_with_narrow_limits_survives_every_seed() {
    let narrow = |seed| Options { window: 1 + seed % 3, page_bytes: 1, ..options() };
    seeds::explore(10, |seed| explore(&chaos(make(narrow(seed))), seed));
}

#[test]
fn paxos_survives_every_duel() {
    let runs = seeds::explore(10, |seed| duel(make, seed));
    let (blocks, terms) = runs.iter().fold((0, 0), |sum, run| (sum.0 + run.0, sum.1 + run.1));
    println!("{blocks} blocks in {terms} terms");
    assert!(terms >= 10 * runs.len(), "too little happened");
}

/// Raft's side of the comparison in `docs/reference/performance.md`.
#[test]
fn raft_under_the_same_faults() {
    let Options { window, snapshot_interval_bytes, page_bytes, .. } = options();
    let options = raft::Options {
        tick_interval_ms: options().heartbeat_interval_ms,
        max_inflight_entries: window as usize,
        snapshot_interval_bytes,
        max_append_bytes: page_bytes,
        early_campaign_ms: 60_000,
        ..raft::Options::default()
    };
    let promises = raft::testing::promises;
    let chaos = || Chaos { promises, ..chaos(raft::testing::make(options.clone())) };
    summarize(&seeds::explore(2, |seed| explore(&chaos(), seed)));
}

#[test]
fn a_seed_replays() {
    for seed in [3, 4, 5] {
        let run = || explore(&chaos(make(options())), seed);
        assert_eq!(run(), run());
    }
}

fn summarize(reports: &[Report]) {
    let blocks: u64 = reports.iter().map(|report| report.height).sum();
    let terms: usize = reports.iter().map(|report| report.terms).sum();
    let mut times: Vec<u64> = reports.iter().map(|report| report.recovered_ms).collect();
    times.sort_unstable();
    let [median, p90, p99, most] = [50, 90, 99, 100].map(|p| times[(times.len() - 1) * p / 100]);
    println!("{blocks} blocks in {terms} terms");
    println!("recovery: median {median} ms, p90 {p90} ms, p99 {p99} ms, slowest {most} ms");
}
