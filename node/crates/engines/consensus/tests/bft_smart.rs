//! SmartBFT's view changes, as consenters of Fabric need them.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use crate::common::{elect, load, settle};
use weft_bft::testing::{self, make_with, smart};
use weft_sim::{World, WorldOptions};

fn world(seed: u64) -> World {
    let promises = testing::smart_promises;
    let options = WorldOptions { promises, elected: false, ..WorldOptions::default() };
    World::new(make_with(smart()), 4, seed, options).unwrap()
}

/// Leaders crash with a block in flight. Whichever node decides it, and in which view, it has the same
/// bytes: Fabric's orderers refuse the report of a node whose last block differs.
#[test]
fn every_copy_of_a_block_has_the_same_metadata() {
    for seed in 0..20 {
        let mut world = world(seed);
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
        let copies: Vec<_> = world.ids().into_iter().map(|id| world.blocks_of(id)).collect();
        assert!(copies.windows(2).all(|pair| pair[0] == pair[1]), "seed {seed}");
    }
}

/// It states the next sequence, and the others the same number as their last one.
#[test]
fn a_follower_gets_the_only_block_of_a_view() {
    let mut world = world(1);
    elect(&mut world);
    world.partition(&[4].into());
    load(&mut world, 1);
    world.run(100).unwrap();
    world.heal();
    settle(&mut world);
}

/// The next view is to begin with a block that was signed. Two nodes wait for the third signature, and
/// their requests for yet another view are lost.
#[test]
fn a_view_change_that_cannot_finish_a_block_gives_way_to_the_next() {
    for seed in 0..16 {
        let mut world = world(seed);
        load(&mut world, 1);
        world.run(4 + seed).unwrap();
        world.crash(1);
        let in_view = |world: &World| world.status(4).is_some_and(|status| status.term > 0);
        // Without the votes of node 4 nothing is decided.
        world.crash(4);
        world.run(1_000).unwrap();
        world.start(4);
        world.run_until(2_000, "the next view", in_view).unwrap();
        world.cut(2, 4);
        world.run(100).unwrap();
        world.cut(2, 3);
        world.cut(3, 2);
        world.run(3_000).unwrap();
        world.heal();
        load(&mut world, 1);
    }
}
