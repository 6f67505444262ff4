//! Consenters that are far apart, with a manifest's default times. The time is virtual.

use weft_engine::{Entry, Event, Role};
use weft_sim::{Distance, World, WorldOptions};

use crate::common::{followers, leader, load, settle, try_propose};

/// A block takes 3.2 s, as one of 10 MB does at 25 Mbit/s.
const MEGABITS: u64 = 3;
const BLOCK_BYTES: usize = 1_200_000;
const BLOCKS: usize = 6;

fn raft(size: u64, seed: u64, round_trip_ms: u64) -> World {
    let options = weft_raft::Options {
        tick_interval_ms: 100,
        early_campaign_ms: 60_000,
        ..weft_raft::Options::default()
    };
    let checks = WorldOptions { promises: weft_raft::testing::promises, ..WorldOptions::default() };
    let world = World::new(weft_raft::testing::make(options), size, seed, checks).unwrap();
    elected(world, round_trip_ms)
}

fn bft(rules: weft_bft::Options, heartbeat_timeout_ms: u64) -> World {
    let options = weft_bft::Options {
        heartbeat_timeout_ms,
        heartbeat_count: 10,
        view_change_resend_ms: 2_000,
        view_change_timeout_ms: 10_000,
        ..rules
    };
    let checks = WorldOptions { elected: false, ..WorldOptions::default() };
    elected(World::new(weft_bft::testing::make_with(options), 4, 1, checks).unwrap(), 300)
}

fn elected(mut world: World, round_trip_ms: u64) -> World {
    world.distance = Some(Distance::new(round_trip_ms, MEGABITS));
    let limit = 3 * round_trip_ms + 150;
    world.run_until(limit, "the first leader", |world| world.leader().is_some()).unwrap();
    world
}

fn large(number: usize) -> Entry {
    Entry::normal(vec![format!("{number}{}", "x".repeat(BLOCK_BYTES)).into()])
}

/// Orders large blocks under one leader. Returns how many large messages that one has sent.
fn order_large(world: &mut World, after_each: impl Fn(&mut World, usize)) -> usize {
    load(world, 1);
    world.run(2_000).unwrap();
    let first = leader(world);
    let changes = world.counts().leader_changes;
    let height = world.height() + BLOCKS as u64;
    world.transcript = Some(Vec::new());
    for number in 0..BLOCKS {
        try_propose(world, &large(number)).unwrap();
        after_each(world, number);
    }
    world.run_until(60_000, "all blocks", |world| world.height() == height).unwrap();
    settle(world);
    assert_eq!(world.counts().leader_changes, changes);
    let sent = world.transcript.take().unwrap();
    sent.iter().filter(|sent| sent.from == first && sent.message.len() > BLOCK_BYTES).count()
}

#[test]
fn raft_elects_and_replaces_a_leader_at_any_distance() {
    for round_trip_ms in [2, 80, 150, 300] {
        for seed in 0..30 {
            let mut world = raft(3 + seed % 2 * 2, seed, round_trip_ms);
            let first = leader(&world);
            assert_eq!(world.status(first).unwrap().term, 2, "{round_trip_ms} ms, seed {seed}");
            world.crash(first);
            let limit = 2_500 + 30 * round_trip_ms;
            world.run_until(limit, "another leader", |world| world.leader().is_some()).unwrap();
        }
    }
}

#[test]
fn raft_keeps_its_leader_and_sends_each_block_once() {
    assert_eq!(order_large(&mut raft(3, 1, 300), |_, _| {}), 2 * BLOCKS);
}

#[test]
fn raft_sends_no_copy_of_blocks_that_still_travel() {
    let overflow = |world: &mut World, number: usize| {
        if number == 2 {
            world.run(10).unwrap();
            world.notify(leader(world), Event::Unreachable { node: followers(world)[0] });
        }
    };
    assert_eq!(order_large(&mut raft(3, 1, 300), overflow), 2 * BLOCKS);
}

#[test]
fn raft_keeps_a_leader_whose_small_block_waits_behind_a_large_one() {
    for bytes in [BLOCK_BYTES, 900_000] {
        let mut world = raft(3, 1, 300);
        world.run(1_000).unwrap();
        for bytes in [bytes, 15_000] {
            try_propose(&mut world, &Entry::normal(vec!["x".repeat(bytes).into()])).unwrap();
            world.run(10).unwrap();
        }
        world.run_until(20_000, "both blocks", |world| world.height() == 3).unwrap();
        settle(&mut world);
        assert_eq!(world.terms_led(), 1, "behind {bytes} bytes");
    }
}

#[test]
fn a_raft_leader_does_not_take_its_own_pause_for_silence() {
    for begin_ms in (3_000..6_000).step_by(50) {
        let mut world = raft(3, 1, 300);
        let first = leader(&world);
        world.run(begin_ms).unwrap();
        world.pause(first);
        world.run(800).unwrap();
        world.resume(first);
        world.run(10).unwrap();
        assert_eq!(world.status(first).unwrap().role, Role::Leader, "paused at {begin_ms} ms");
    }
}

#[test]
fn raft_repeats_a_large_block_that_was_lost() {
    for seed in 0..8 {
        let mut world = raft(3, seed, 300);
        world.run(1_000).unwrap();
        let first = leader(&world);
        world.partition(&[first].into());
        try_propose(&mut world, &large(0)).unwrap();
        world.heal();
        world.run_until(7_000, "the block", |world| world.height() == 2).unwrap();
        assert_eq!(world.terms_led(), 1);
    }
}

#[test]
fn raft_repeats_a_block_soon_after_its_link_broke() {
    let mut world = raft(3, 1, 2);
    world.run(1_000).unwrap();
    let first = leader(&world);
    let others = followers(&world);
    world.partition(&[first].into());
    try_propose(&mut world, &Entry::normal(vec!["x".repeat(20_000).into()])).unwrap();
    world.run(100).unwrap();
    world.heal();
    for node in others {
        world.notify(first, Event::Unreachable { node });
    }
    world.run_until(600, "the block", |world| world.height() == 2).unwrap();
}

#[test]
fn bft_keeps_its_leader_and_sends_each_block_once() {
    for heartbeat_timeout_ms in [5_000, 1_000] {
        let mut world = bft(weft_bft::testing::options(), heartbeat_timeout_ms);
        assert_eq!(order_large(&mut world, |_, _| {}), 3 * BLOCKS);
    }
}

#[test]
fn bft_keeps_its_leader_under_the_rules_of_fabric() {
    assert_eq!(order_large(&mut bft(weft_bft::testing::smart(), 2_000), |_, _| {}), 3 * BLOCKS);
}
