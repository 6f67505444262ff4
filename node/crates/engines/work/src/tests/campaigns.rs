//! Random faults, many seeds. `WEFT_SIM_SEEDS=10000` runs more, `WEFT_SIM_SEED=17` replays one.

use std::collections::BTreeSet;

use weft_engine::NodeId;
use weft_sim::{
    Bounds, Chaos, Failure, HASH_MS, Report, Rng, Violation, World, WorldOptions, explore_within,
    no_promises, one_vote,
};
use weft_testkit::seeds;

use super::{INTERVAL_MS, make, options};
use crate::options::Bug;
use crate::{Options, seal};

/// Every fault of the simulator, within the assumption: an outage lasts three block intervals, and a
/// block needs sixteen confirmations.
fn short_faults(seed: u64, bug: Option<Bug>) -> Result<Report, Failure> {
    let chaos = Chaos {
        make: make(options(16, bug)),
        promises: no_promises,
        election_timeout_ms: 250,
        duration_ms: 19_000,
        sizes: vec![1, 2, 3, 3, 4, 5],
        elected: false,
        replaces_logs: true,
        liars: 0,
        votes: one_vote,
    };
    let bounds = Bounds { outage_ms: 3 * INTERVAL_MS, patience_ms: 15_000 };
    explore_within(&chaos, Some(bounds), seed)
}

#[test]
fn ledgers_survive_short_faults() {
    let reports = seeds::explore(12, |seed| short_faults(seed, None));
    let sum = |of: fn(&Report) -> u64| reports.iter().map(of).sum::<u64>();
    let counts = [
        sum(|report| report.height),
        sum(|report| report.counts.crashes),
        sum(|report| report.counts.wipes),
        sum(|report| report.counts.catch_ups),
        sum(|report| report.counts.joins),
        sum(|report| report.counts.evictions),
    ];
    println!("blocks, crashes, wipes, catch-ups, joins, evictions: {counts:?}");
    assert!(reports.len() < 12 || !counts.contains(&0), "too little happened");
}

/// In this seed one of two consenters delivers its own removal while the other is down.
#[test]
fn the_last_consenter_catches_up_with_a_removed_one() {
    short_faults(1363, None).unwrap();
}

#[test]
fn a_seed_replays() {
    assert_eq!(short_faults(3, None), short_faults(3, None));
}

fn expect(met: bool, what: &str) -> Result<(), Violation> {
    if met { Ok(()) } else { Err(Violation::Expected(what.to_owned())) }
}

/// Runs with a proposal in about every half block interval.
fn load(world: &mut World, intervals: u64) -> Result<(), Violation> {
    for _ in 0..2 * intervals {
        world.run(INTERVAL_MS / 2)?;
        let batch = world.batch();
        // A refusal is an answer like any other.
        let _ = world.proposer().map(|node| world.propose(node, batch));
    }
    Ok(())
}

fn running(world: &World) -> Vec<NodeId> {
    world.ids().into_iter().filter(|id| world.status(*id).is_some()).collect()
}

/// Outside the assumption: a partition of up to forty block intervals, and four confirmations.
/// Ledgers may differ. Each only grows, and holds blocks with their work. In the end all engines that
/// run have one ledger; the others have stopped with evidence, and stay so. Returns their number.
fn long_partition(seed: u64, bug: Option<Bug>) -> Result<usize, Violation> {
    let mut rng = Rng::new(seed);
    let size = rng.range(2, 6);
    let faultless = WorldOptions { elected: false, ..WorldOptions::default() };
    let mut world = World::new(make(options(4, bug)), size, seed, faultless)?;
    world.allow_forks();
    world.options.network.max_delay = rng.range(1, 60);
    world.options.network.lost = [0, 20, 200][rng.range(0, 3) as usize];
    load(&mut world, rng.range(2, 20))?;
    world.partition(&(1..=rng.range(1, size)).collect());
    load(&mut world, rng.range(1, 40))?;
    if rng.range(0, 2) == 0 {
        world.crash(rng.range(1, size + 1));
    }
    world.heal_all();
    load(&mut world, 30)?;
    world.run(40 * INTERVAL_MS)?;

    let alive = running(&world);
    let level = alive.windows(2).all(|two| world.blocks_of(two[0]) == world.blocks_of(two[1]));
    expect(level, &format!("one ledger at all that run\n{}", world.describe()))?;
    for id in world.ids() {
        let blocks = world.blocks_of(id);
        let sealed =
            blocks.iter().all(|b| seal::verify(&b.engine_data, &b.entry.envelopes).is_ok());
        let mut seen = BTreeSet::new();
        let once = blocks.iter().flat_map(|b| &b.entry.envelopes).all(|one| seen.insert(one));
        expect(sealed && once, "blocks with their work, and no envelope twice")?;
        if !alive.contains(&id) {
            world.crash(id);
            world.start(id);
            let evidence = world.halt_of(id).is_some_and(|why| why.contains("a heavier chain"));
            expect(evidence && world.status(id).is_none(), "a stop with evidence, for good")?;
        }
    }
    Ok(size as usize - alive.len())
}

#[test]
fn the_losers_of_long_partitions_stop_and_the_others_survive() {
    let stops = seeds::explore(30, |seed| long_partition(seed, None));
    let runs = stops.iter().filter(|stopped| **stopped > 0).count();
    println!("{} consenters stopped, in {runs} runs", stops.iter().sum::<usize>());
    assert!(stops.len() < 30 || (runs > 0 && runs < stops.len()), "one outcome only");
}

/// A consenter is down, suspended or without its log while the others go on and then rest.
fn absence(seed: u64, bug: Option<Bug>) -> Result<(), Violation> {
    let faultless = WorldOptions { elected: false, ..WorldOptions::default() };
    let mut world = World::new(make(options(6, bug)), 3, seed, faultless)?;
    load(&mut world, 10)?;
    [World::crash, World::pause, World::wipe][seed as usize % 3](&mut world, 1);
    world.partition(&[1].into());
    for _ in 0..20 {
        let batch = world.batch();
        let _ = world.propose(2, batch);
        world.run(INTERVAL_MS)?;
    }
    // It returns with batches that the others have ordered in other blocks, and hears nobody.
    world.resume(1);
    world.start(1);
    world.run(100 * INTERVAL_MS)?;
    world.heal();
    world.run(40 * INTERVAL_MS)?;
    expect(world.counts().catch_ups > 0, "a catch-up")?;
    world.check_complete().and(world.check_accepted())
}

#[test]
fn an_absent_consenter_does_not_confirm_its_stale_branch() {
    (0..6).for_each(|seed| absence(seed, None).unwrap());
}

#[test]
fn the_difficulty_follows_the_hash_rate_and_not_the_rests() {
    let options = Options { retarget_interval: 64, ..options(6, None) };
    let faultless = WorldOptions { elected: false, ..WorldOptions::default() };
    let mut world = World::new(make(options), 5, 1, faultless).unwrap();
    world.run(INTERVAL_MS).unwrap();
    [3, 4, 5].into_iter().for_each(|id| world.crash(id));
    for _ in 0..4 {
        load(&mut world, 100).unwrap();
        world.run(40 * INTERVAL_MS).unwrap();
        let rested = world.mining(1).unwrap();
        world.run(60 * INTERVAL_MS).unwrap();
        assert_eq!(world.mining(1), Some(rested));
    }
    let (difficulty, fitting) = (world.mining(1).unwrap().difficulty, 2 * INTERVAL_MS / HASH_MS);
    assert!((fitting * 3 / 4..fitting * 4 / 3).contains(&difficulty), "{difficulty}");
}

/// The first violation, within a hundred seeds.
fn find<T>(run: impl Fn(u64) -> Result<T, Violation>) -> Violation {
    (0..100).find_map(|seed| run(seed).err()).expect("the bug is found")
}

#[test]
fn planted_bugs_are_found() {
    let chaos = |bug| find(|seed| short_faults(seed, Some(bug)).map_err(|it| it.violation));
    let is_fork = |violation: Violation| match violation {
        Violation::Refused { error, .. } => error.contains("a heavier chain"),
        other => matches!(other, Violation::Fork { .. }),
    };
    assert!(is_fork(chaos(Bug::EarlyDelivery)));
    assert!(matches!(chaos(Bug::NothingReturned), Violation::Forgotten { .. }));
    assert!(is_fork(find(|seed| absence(seed, Some(Bug::MinesBeforeSync)))));
    let said = |violation: Violation, what| assert!(violation.to_string().contains(what));
    said(find(|seed| absence(seed, Some(Bug::NoCatchUp))), "a catch-up");
    said(find(|seed| long_partition(seed, Some(Bug::DeepForkIgnored))), "one ledger");
    said(find(|seed| long_partition(seed, Some(Bug::EvidenceForgotten))), "for good");
}
