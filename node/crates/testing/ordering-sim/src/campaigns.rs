//! Random faults for each consensus type.

use crate::chaos::explore;
use crate::fixture::Kind;
use crate::record::Counts;
use crate::world::Bug;

fn add(a: Counts, b: Counts) -> Counts {
    Counts {
        crashes: a.crashes + b.crashes,
        failures: a.failures + b.failures,
        joins: a.joins + b.joins,
        refused_joins: a.refused_joins + b.refused_joins,
        catch_ups: a.catch_ups + b.catch_ups,
        forwards: a.forwards + b.forwards,
        grown: a.grown + b.grown,
        shrunk: a.shrunk + b.shrunk,
        leader_changes: a.leader_changes + b.leader_changes,
        dropped: a.dropped + b.dropped,
    }
}

/// Runs seeds under random faults; returns how often things happened, if there were `seeds` or more.
/// `WEFT_LOG=debug` shows what the channels log.
fn campaign(kind: Kind, seeds: u64) -> Option<Counts> {
    if let Ok(spec) = std::env::var("WEFT_LOG") {
        let logging = weft_settings::Logging { spec, ..weft_settings::Logging::default() };
        let _ = weft_ops::logging::init(&logging);
    }
    let reports = weft_testkit::seeds::explore(seeds, |seed| explore(kind, seed, Bug::default()));
    let blocks: u64 = reports.iter().map(|report| report.height).sum();
    let slowest = reports.iter().filter_map(|report| report.recovered_ms).max();
    let counts = reports.iter().fold(Counts::default(), |sum, report| add(sum, report.counts));
    println!("{blocks} blocks; slowest recovery {slowest:?} ms; {counts:?}");
    (reports.len() as u64 >= seeds).then_some(counts)
}

/// A run without faults proves nothing.
fn enough(least: u64, counts: &[u64]) {
    assert!(counts.iter().all(|count| *count >= least), "too little happened: {counts:?}");
}

#[test]
fn raft_orderers_survive_every_seed() {
    if let Some(counts) = campaign(Kind::Raft, 25) {
        let Counts { crashes, failures, joins, catch_ups, forwards, grown, shrunk, .. } = counts;
        enough(3, &[crashes, failures, joins, catch_ups, forwards, grown, shrunk]);
    }
}

#[test]
fn paxos_orderers_survive_every_seed() {
    if let Some(counts) = campaign(Kind::Paxos, 12) {
        let Counts { crashes, joins, catch_ups, forwards, grown, shrunk, .. } = counts;
        enough(1, &[crashes, joins, catch_ups, forwards, grown, shrunk]);
    }
}

#[test]
fn bft_orderers_survive_every_seed() {
    if let Some(counts) = campaign(Kind::Bft, 10) {
        let Counts { crashes, joins, catch_ups, forwards, grown, leader_changes, .. } = counts;
        enough(3, &[crashes, joins, catch_ups, forwards, leader_changes]);
        enough(1, &[grown]);
    }
}

#[test]
fn orderers_with_the_view_changes_of_fabric_survive_every_seed() {
    campaign(Kind::Fabric, 5);
}

#[test]
fn orderers_with_stakes_survive_every_seed() {
    campaign(Kind::Stake, 5);
}

#[test]
fn bft_and_stakes_work_on_gm() {
    if !weft_testkit::rerun_on_gm() {
        for kind in [Kind::Bft, Kind::Stake] {
            assert!(explore(kind, 1, Bug::default()).unwrap().height > 1);
        }
    }
}

#[test]
fn kafka_orderers_survive_every_seed() {
    if let Some(counts) = campaign(Kind::Kafka, 12) {
        let Counts { crashes, joins, catch_ups, grown, shrunk, .. } = counts;
        enough(1, &[crashes, joins, catch_ups, grown, shrunk]);
    }
}

#[test]
fn mining_orderers_survive_short_faults() {
    if let Some(Counts { crashes, joins, catch_ups, grown, shrunk, .. }) = campaign(Kind::Work, 5) {
        enough(1, &[crashes, joins, catch_ups + grown + shrunk]);
    }
}

#[test]
fn a_seed_replays() {
    for seed in [3, 4] {
        assert_eq!(
            explore(Kind::Raft, seed, Bug::default()),
            explore(Kind::Raft, seed, Bug::default())
        );
    }
}
