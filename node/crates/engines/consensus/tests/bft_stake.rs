//! Leaders drawn by stake: the seeds, and consenters that do not run.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use crate::common::{elect, load, settle, stake_chaos};
use weft_bft::Options;
use weft_bft::testing::{self, Bug, Lie, drawing, make_with, seeds, with_bug, with_liars};
use weft_engine::NodeId;
use weft_sim::{Make, World, WorldOptions};

/// Consenter 2 is always the liar, if there is one.
const LIAR: NodeId = 2;

fn world(make: Make, seed: u64, liars: u64) -> World {
    let (promises, votes) = (testing::promises, stake_chaos().votes);
    let options =
        WorldOptions { promises, elected: false, liars, votes, ..WorldOptions::default() };
    World::new(make, 4, seed, options).unwrap()
}

/// The consenters that gave a seed, in the order of the blocks. Every copy of a block has the same
/// one.
fn givers(world: &World) -> Result<Vec<NodeId>, u64> {
    let ids = world.ids().into_iter().filter(|id| !world.is_liar(*id));
    let mut all: Vec<_> = ids.map(|id| seeds(&world.blocks_of(id))).collect::<Result<_, _>>()?;
    assert!(all.windows(2).all(|copies| copies[0] == copies[1]), "two seeds for one block");
    Ok(all.remove(0).into_iter().map(|seed| seed.node).collect())
}

#[test]
fn every_block_has_the_seed_of_its_leader() {
    let mut world = world(make_with(drawing()), 3, 0);
    load(&mut world, 200);
    settle(&mut world);
    let givers = givers(&world).unwrap();
    let led = |id| givers.iter().filter(|giver| **giver == id).count();
    // Of 21 votes they have 4, 6, 6 and 5.
    let led: Vec<usize> = (1..=4).map(led).collect();
    assert!(led.iter().all(|count| (20..90).contains(count)), "{led:?}");
}

/// Leaders crash with a block in flight, so that others propose it again.
#[test]
fn a_block_keeps_its_seed() {
    for seed in 0..20 {
        let mut world = world(make_with(drawing()), seed, 0);
        for wait in 0..12 {
            load(&mut world, 1);
            world.run(wait * 2).unwrap();
            if let Some(leader) = world.leader() {
                world.crash(leader);
                elect(&mut world);
                world.start(leader);
            }
        }
        settle(&mut world);
        givers(&world).unwrap();
    }
}

/// Everybody knows that it does not lead: its turns cost messages, and no timeout.
fn check_without_one(lose: fn(&mut World)) {
    for seed in 0..5 {
        check_seed(drawing(), seed, lose);
        check_seed(testing::rotating(), seed, lose);
    }
}

fn check_seed(options: Options, seed: u64, lose: fn(&mut World)) {
    // No message may have to be repeated.
    let options = Options { view_change_resend_ms: 2_000, ..options };
    let mut world = world(make_with(options), seed, 0);
    load(&mut world, 10);
    lose(&mut world);
    world.run(3 * drawing().heartbeat_timeout_ms).unwrap();
    let (now, height) = (world.now(), world.height());
    load(&mut world, 60);
    world.run_until(10_000, "60 blocks", |world| world.height() >= height + 60).unwrap();
    let a_block = (world.now() - now) / 60;
    assert!(a_block < drawing().heartbeat_timeout_ms / 4, "{a_block} ms");
}

#[test]
fn a_consenter_that_does_not_run_costs_little() {
    check_without_one(|world| world.crash(3));
}

#[test]
fn a_consenter_without_a_vote_costs_little() {
    check_without_one(|world| {
        world.wipe(3);
        world.start(3);
    });
}

fn with_chosen_seeds(honest: Make, seed: u64) -> Result<Vec<NodeId>, u64> {
    let liars = 1 << LIAR;
    let make = with_liars(honest, drawing(), liars, vec![Lie::ChosenSeed]);
    let mut world = world(make, seed, liars);
    load(&mut world, 20);
    world.run(5_000).unwrap();
    givers(&world)
}

#[test]
fn a_leader_cannot_choose_the_seed() {
    let givers = with_chosen_seeds(make_with(drawing()), 1).unwrap();
    // What the liar took for its own blocks is lost.
    assert!(!givers.contains(&LIAR) && givers.len() > 10, "{givers:?}");
}

/// A planted bug.
#[test]
fn unverified_seeds() {
    let honest = || with_bug(drawing(), Bug::SeedsUnverified);
    assert!((0..40).any(|seed| with_chosen_seeds(honest(), seed).is_err()));
}
