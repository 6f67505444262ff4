//! Raft and BFT under random faults, many seeds.
//!
//! `WEFT_SIM_SEEDS=10000` runs more seeds, `WEFT_SIM_SEED=17` replays one.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use crate::common::{bft_chaos, chaos, options, rotating_chaos, smart_chaos, stake_chaos};
use weft_sim::{Chaos, Counts, explore};
use weft_testkit::seeds;

fn add(a: Counts, b: Counts) -> Counts {
    Counts {
        crashes: a.crashes + b.crashes,
        catch_ups: a.catch_ups + b.catch_ups,
        evictions: a.evictions + b.evictions,
        wipes: a.wipes + b.wipes,
        joins: a.joins + b.joins,
        leader_changes: a.leader_changes + b.leader_changes,
        trapped: a.trapped + b.trapped,
    }
}

#[test]
fn raft_survives_every_seed() {
    survive(|| chaos(weft_raft::testing::make(options())), 200);
}

#[test]
fn bft_survives_every_seed() {
    survive(bft_chaos, 20);
}

#[test]
fn bft_with_the_view_changes_of_fabric_survives_every_seed() {
    survive(smart_chaos, 20);
}

#[test]
fn bft_with_drawn_leaders_survives_every_seed() {
    survive(stake_chaos, 20);
}

#[test]
fn bft_with_rotating_leaders_survives_every_seed() {
    survive(rotating_chaos, 20);
}

/// In this seed a former leader enters a later view by a block.
#[test]
fn a_former_leader_does_not_begin_its_old_view_again() {
    explore(&smart_chaos(), 763).unwrap();
}

/// In this seed five consenters shrink to two while one of the two is away.
#[test]
fn a_consenter_catches_up_with_the_last_one_that_it_knows() {
    explore(&rotating_chaos(), 481).unwrap();
}

fn survive(chaos: fn() -> Chaos, count: u64) {
    let reports = seeds::explore(count, |seed| explore(&chaos(), seed));
    let many = reports.len() as u64 >= count;
    let (mut blocks, mut terms, mut slowest, mut counts) = (0, 0, 0, Counts::default());
    for report in reports {
        blocks += report.height;
        terms += report.terms;
        slowest = slowest.max(report.recovered_ms);
        counts = add(counts, report.counts);
    }
    println!("{blocks} blocks in {terms} terms; slowest recovery {slowest} ms; {counts:?}");
    // A run without faults proves nothing.
    let Counts { crashes, catch_ups, evictions, wipes, joins, leader_changes, trapped } = counts;
    let wipes = if chaos().replaces_logs { wipes } else { crashes };
    let counted = [crashes, catch_ups, evictions, wipes, joins, leader_changes, trapped];
    let least = counted.into_iter().min();
    assert!(!many || least >= Some(count / 20), "too little happened: {counts:?}");
}

#[test]
fn a_seed_replays() {
    for chaos in [chaos(weft_raft::testing::make(options())), bft_chaos()] {
        for seed in [3, 4, 5] {
            assert_eq!(explore(&chaos, seed), explore(&chaos, seed));
        }
    }
}
