//! Consenters that are far apart, with the default times. The time is virtual.
#![allow(clippy::unwrap_used)]

use weft_engine::Entry;
use weft_paxos::Options;
use weft_paxos::testing::promises;
use weft_sim::{Distance, World, WorldOptions};

use crate::common::make;

/// A block takes 3.2 s, as one of 10 MB does at 25 Mbit/s.
const MEGABITS: u64 = 3;
const BLOCK_BYTES: usize = 1_200_000;
const BLOCKS: usize = 4;

fn elected(seed: u64, round_trip_ms: u64) -> World {
    let checks = WorldOptions { promises, ..WorldOptions::default() };
    let mut world = World::new(make(Options::default()), 3, seed, checks).unwrap();
    world.distance = Some(Distance::new(round_trip_ms, MEGABITS));
    world.run_until(5_000, "the first leader", |world| world.leader().is_some()).unwrap();
    world
}

#[test]
fn the_leader_stays_and_sends_each_block_once() {
    for (seed, round_trip_ms) in [(1, 2), (2, 80), (3, 150), (4, 300)] {
        let mut world = elected(seed, round_trip_ms);
        world.run(2_000).unwrap();
        let leader = world.leader().unwrap();
        let changes = world.counts().leader_changes;
        let height = world.height() + BLOCKS as u64;
        world.transcript = Some(Vec::new());
        for number in 0..BLOCKS {
            let envelope = format!("{number}{}", "x".repeat(BLOCK_BYTES));
            let entry = Entry::normal(vec![envelope.into()]);
            // A node that is syncing takes no proposal.
            while world.propose(leader, entry.clone()).is_err_and(|refusal| refusal.is_none()) {
                world.run(1).unwrap();
            }
        }
        world.run_until(60_000, "all blocks", |world| world.height() == height).unwrap();
        world.run(2_000).unwrap();
        assert_eq!(world.counts().leader_changes, changes, "{round_trip_ms} ms");
        let sent = world.transcript.take().unwrap();
        let large = sent.iter().filter(|sent| sent.message.len() > BLOCK_BYTES);
        assert_eq!(large.count(), 2 * BLOCKS, "{round_trip_ms} ms");
    }
}
