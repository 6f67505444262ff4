//! A simulated network of orderers: the real cores, stores, joins and block fetching of channels,
//! on simulated disks, clocks and networks, in one thread under virtual time. Calendar, network and
//! random numbers are those of the consensus crate's simulation.
//!
//! All random choices depend on one seed, so the seed of a failed run replays it. Simulated faults:
//! messages that are delayed, lost, repeated or reordered; links cut in one or both directions;
//! processes that crash, shut down, stall and restart; disks that lose unsynced writes, are full
//! for a while, fail a sync, or flip bits; slow joins, with the genesis block or a later one, or with an
//! existing ledger; consenters added and removed; changes between BFT, rotation and stakes; other
//! options of Paxos, and other batch sizes.
//!
//! The simulation checks these properties throughout ([`record::Violation`]):
//!
//! * **I1** a block is never lost: in the end every consenter has every block that any had.
//! * **I2** the same block has the same number everywhere; numbers have no gap.
//! * **I3** every envelope in a block was sent, and is in one block once, or as often as it was
//!   forwarded to a leader without an answer: peers accept the first copy.
//! * **I4** no panic, no channel that stops except by an injected fault, no refused restart.
//! * **I5** once all faults are healed, new envelopes are ordered within two election timeouts (BFT:
//!   within the time of a view, which grows with every failure).
//! * **I6** an envelope that was accepted with SUCCESS is in a block, or counted as dropped, unless
//!   its orderer crashed.
//! * **I7** a failed join deletes no existing ledger.
//! * **I8** every block satisfies the block validation policy, so that peers accept it.
//! * **I9** nobody is convicted of signing two blocks but a consenter that did so on purpose.
//! * **I10** a Raft or Paxos consenter restarts with the term and the log that it acknowledged.

mod bft;
mod chaos;
mod disk;
mod fixture;
mod host;
mod mutants;
mod record;
mod scripts;
mod single;
mod world;

use chaos::explore;
use fixture::Kind;
use world::{Bug, Counts};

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
