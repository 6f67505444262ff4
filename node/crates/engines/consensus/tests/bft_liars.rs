//! BFT with consenters that lie, under random faults.
//!
//! `WEFT_SIM_SEEDS=10000` runs more seeds, `WEFT_SIM_SEED=17` replays one.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use crate::common::{bft_chaos, stake_chaos};
use weft_bft::testing::{
    Lie, drawing, make, make_with, options, rotating, smart, smart_promises, with_liars,
};
use weft_sim::{Chaos, Rng, explore};
use weft_testkit::seeds;

/// Four or seven consenters with a liar, whose leaders are drawn by stake.
fn lying_with_stake(seed: u64, lies: Vec<Lie>) -> Chaos {
    let mut rng = Rng::new(seed);
    let size = [4, 7][rng.range(0, 2) as usize];
    let liars = 1 << rng.range(1, size + 1);
    Chaos {
        make: with_liars(make_with(drawing()), drawing(), liars, lies),
        sizes: vec![size],
        liars,
        election_timeout_ms: 2_000,
        duration_ms: 8_000,
        ..stake_chaos()
    }
}

/// Four consenters with a liar, or seven with two.
fn lying(seed: u64, lies: Vec<Lie>) -> Chaos {
    let mut rng = Rng::new(seed);
    let size = [4, 4, 7][rng.range(0, 3) as usize];
    let first = rng.range(1, size + 1);
    let second = if size == 7 { rng.range(1, size + 1) } else { first };
    let liars = 1 << first | 1 << second;
    Chaos {
        make: with_liars(make(), options(), liars, lies),
        sizes: vec![size],
        liars,
        election_timeout_ms: 2_000,
        duration_ms: 8_000,
        ..bft_chaos()
    }
}

/// The same with leaders that take turns.
fn lying_in_turns(seed: u64, lies: Vec<Lie>) -> Chaos {
    let stable = lying(seed, Vec::new());
    Chaos { make: with_liars(make_with(rotating()), rotating(), stable.liars, lies), ..stable }
}

fn survive(chaos: fn(u64, Vec<Lie>) -> Chaos, count: u64, lies: impl Fn(u64) -> Vec<Lie> + Sync) {
    let reports = seeds::explore(count, |seed| {
        let lies = lies(seed);
        explore(&chaos(seed, lies.clone()), seed).map_err(|failure| format!("{lies:?}: {failure}"))
    });
    println!("{} blocks", reports.iter().map(|report| report.height).sum::<u64>());
}

#[test]
fn each_lie_alone() {
    let count = Lie::ALL.len() as u64;
    survive(lying, count, |seed| vec![Lie::ALL[(seed % count) as usize]]);
}

#[test]
fn each_lie_alone_with_drawn_leaders() {
    let count = Lie::ALL.len() as u64;
    survive(lying_with_stake, count, |seed| vec![Lie::ALL[(seed % count) as usize]]);
}

/// SmartBFT's view changes promise less: leaders that do nothing are replaced.
#[test]
fn idle_leaders_with_the_view_changes_of_fabric() {
    let idle = [Lie::Silence, Lie::Slowness, Lie::Censorship];
    let chaos = |seed, lies: Vec<Lie>| {
        let honest = lying(seed, Vec::new());
        let make = with_liars(make_with(smart()), smart(), honest.liars, lies);
        Chaos { make, promises: smart_promises, ..honest }
    };
    survive(chaos, 9, |seed| vec![idle[(seed % 3) as usize]]);
}

#[test]
fn several_lies_at_once() {
    let some = |seed: u64| {
        let mut rng = Rng::new(!seed);
        Lie::ALL.into_iter().filter(|_| rng.range(0, 3) == 0).collect()
    };
    let any = |seed, lies| [lying, lying_with_stake, lying_in_turns][seed as usize % 3](seed, lies);
    survive(any, 36, some);
}
