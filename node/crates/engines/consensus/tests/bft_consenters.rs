//! The consenters of a BFT channel change one at a time, by config blocks.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use crate::common::*;
use bytes::Bytes;
use weft_bft::testing;
use weft_engine::{ConsenterSetError, EngineError, Role};
use weft_sim::{World, WorldOptions};

fn bft_world(size: u64, seed: u64) -> World {
    let options =
        WorldOptions { promises: testing::promises, elected: false, ..WorldOptions::default() };
    World::new(testing::make(), size, seed, options).unwrap()
}

#[test]
fn from_one_to_seven_and_back_to_four() {
    let mut world = bft_world(1, 3);
    for id in 2..=7 {
        change(&mut world, None, Some(id));
        load(&mut world, 5);
        settle(&mut world);
    }
    // The leader of the present view is among them.
    for id in [1, 2, 3] {
        change(&mut world, Some(id), None);
        load(&mut world, 5);
        settle(&mut world);
        world.run_until(2_000, "its eviction", |world| world.is_removed(id)).unwrap();
    }
    assert_eq!(consenters(&world), [4, 5, 6, 7]);
}

/// The others may need the votes of a consenter for its own removal.
#[test]
fn a_removed_node_leaves_last() {
    for seed in 0..30 {
        let mut world = bft_world(2, seed);
        let goes = 1 + seed % 2;
        world.options.network.lost = 400;
        let entry = world.config(&keys(&world, Some(goes), None)).unwrap();
        try_propose(&mut world, &entry).unwrap();
        world.run(2_000).unwrap();
        world.heal_all();
        load(&mut world, 5);
        settle(&mut world);
        assert_eq!(consenters(&world).len(), 1, "seed {seed}");
    }
}

/// A consenter keeps its id with a new identity.
#[test]
fn an_identity_is_replaced() {
    let mut world = bft_world(4, 5);
    load(&mut world, 3);
    let mut identities = keys(&world, None, None);
    identities[2] = Bytes::from_static(b"renewed");
    let entry = world.config(&identities).unwrap();
    try_propose(&mut world, &entry).unwrap();
    load(&mut world, 3);
    settle(&mut world);
    assert_eq!(world.consenters().unwrap().id_of(b"renewed"), Some(3));
}

#[test]
fn two_changes_at_once_are_refused() {
    let mut world = bft_world(4, 6);
    let entry = world.config(&keys(&world, Some(4), None)).unwrap();
    load(&mut world, 1);
    change(&mut world, Some(3), None);
    let refused = try_propose(&mut world, &entry).unwrap_err();
    let two = ConsenterSetError::TooManyChanges { added: 1, removed: 1 };
    assert!(matches!(&refused, EngineError::Consenters(error) if *error == two), "{refused}");
}

/// Nobody knows what a node promised whose log is lost: it follows, and never votes again.
#[test]
fn a_lost_log_costs_the_vote() {
    let mut world = bft_world(4, 7);
    load(&mut world, 5);
    let leads = elect(&mut world);
    world.wipe(leads);
    world.run(50).unwrap();
    world.start(leads);
    assert_eq!(role(&world, leads), Some(Role::Quarantined));
    load(&mut world, 20);
    settle(&mut world);
    let leader = elect(&mut world);
    assert_ne!(leader, leads);
    // Without its vote, one more node is one too many.
    let other = followers(&world).into_iter().find(|id| *id != leads).unwrap();
    world.crash(other);
    let height = world.height();
    let batch = world.batch();
    world.propose(leader, batch).unwrap();
    world.run(3_000).unwrap();
    assert_eq!(world.height(), height);
}
