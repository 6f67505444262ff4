#![allow(dead_code, clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use bytes::Bytes;
use weft_engine::{
    Applied, ConsenterSet, EngineError, Entry, Millis, NodeId, Role, Severity, Spec, Start,
};
use weft_raft::{Options, testing};
use weft_sim::{Chaos, Make, World, WorldOptions, one_vote};

/// Small limits, so that short runs reach them. The election timeout is 1 s.
pub fn options() -> Options {
    Options {
        tick_interval_ms: 100,
        snapshot_interval_bytes: 6 << 10,
        max_inflight_entries: 8,
        max_append_bytes: 2 << 10,
        ..Options::default()
    }
}

/// The end of a ledger of a channel with the consenters `c1`, `c2` and so on.
pub fn applied(size: u64, index: u64, height: u64) -> Applied {
    let identities: Vec<Bytes> = (1..=size).map(|id| Bytes::from(format!("c{id}"))).collect();
    let genesis = Applied::genesis(ConsenterSet::genesis(&identities).unwrap());
    Applied { index, height, ..genesis }
}

/// The origin of an engine without a log in a new channel.
pub fn spec(node: NodeId, applied: Applied) -> Spec {
    let (records, start) = (Vec::new(), Start::Bootstrap);
    Spec { node, applied, records, start, seed: node, now: Millis(0) }
}

pub const ELECTION_MS: u64 = 1_000;

pub fn chaos(make: Make) -> Chaos {
    Chaos {
        make,
        promises: testing::promises,
        election_timeout_ms: options().election_timeout_ms(),
        duration_ms: 20_000,
        sizes: vec![1, 3, 3, 3, 4, 5],
        elected: true,
        replaces_logs: true,
        liars: 0,
        votes: one_vote,
    }
}

/// BFT without liars. A lost log is not replaced, see the engine's text.
pub fn bft_chaos() -> Chaos {
    Chaos {
        make: weft_bft::testing::make(),
        promises: weft_bft::testing::promises,
        sizes: vec![1, 4, 4, 4, 5, 7],
        elected: false,
        replaces_logs: false,
        ..chaos(weft_bft::testing::make())
    }
}

/// BFT with the view changes of Fabric's orderers.
pub fn smart_chaos() -> Chaos {
    Chaos {
        make: weft_bft::testing::make_with(weft_bft::testing::smart()),
        promises: weft_bft::testing::smart_promises,
        ..bft_chaos()
    }
}

/// BFT with leaders that take turns.
pub fn rotating_chaos() -> Chaos {
    Chaos { make: weft_bft::testing::make_with(weft_bft::testing::rotating()), ..bft_chaos() }
}

/// BFT with leaders drawn by stake. The largest consenter has just less than a third.
pub fn stake_chaos() -> Chaos {
    Chaos {
        make: weft_bft::testing::make_with(weft_bft::testing::drawing()),
        votes: |id| [4, 6, 6, 5, 1, 2, 3][(id as usize - 1) % 7],
        ..bft_chaos()
    }
}

/// A Raft cluster with a leader.
pub fn raft_world(size: u64, seed: u64) -> World {
    let world_options = WorldOptions { promises: testing::promises, ..WorldOptions::default() };
    let mut world = World::new(testing::make(options()), size, seed, world_options).unwrap();
    elect(&mut world);
    world
}

pub fn elect(world: &mut World) -> NodeId {
    world.run_until(3 * ELECTION_MS, "a leader", |world| world.leader().is_some()).unwrap();
    world.leader().unwrap()
}

pub fn leader(world: &World) -> NodeId {
    world.leader().expect("a leader")
}

pub fn followers(world: &World) -> Vec<NodeId> {
    let leader = leader(world);
    world.consenters().unwrap().ids().filter(|id| *id != leader).collect()
}

pub fn role(world: &World, id: NodeId) -> Option<Role> {
    world.status(id).map(|status| status.role)
}

/// Proposes until the entry is accepted; `Err` if it never can be.
pub fn try_propose(world: &mut World, entry: &Entry) -> Result<(), EngineError> {
    for _ in 0..20_000 {
        if let Some(leader) = world.leader() {
            match world.propose(leader, entry.clone()) {
                Ok(()) => return Ok(()),
                Err(Some(error)) if error.severity() != Severity::Retry => return Err(error),
                Err(_) => {}
            }
        }
        world.run(5).unwrap();
    }
    panic!("the entry was never taken");
}

pub fn load(world: &mut World, count: usize) {
    for _ in 0..count {
        let batch = world.batch();
        try_propose(world, &batch).unwrap();
    }
}

pub fn keys(world: &World, without: Option<NodeId>, with: Option<NodeId>) -> Vec<Bytes> {
    let consenters = world.consenters().unwrap();
    let kept = consenters.iter().filter(|consenter| Some(consenter.id) != without);
    let added = with.map(|id| Bytes::from(format!("consenter-{id}")));
    kept.map(|consenter| consenter.identity.clone()).chain(added).collect()
}

/// Removes or adds a consenter, and waits for the block.
pub fn change(world: &mut World, without: Option<NodeId>, with: Option<NodeId>) {
    let entry = world.config(&keys(world, without, with)).unwrap();
    let height = world.height();
    try_propose(world, &entry).unwrap();
    world.run_until(5_000, "the change", |world| world.height() > height).unwrap();
}

pub fn settle(world: &mut World) {
    let done = |world: &World| world.check_complete().is_ok();
    world.run_until(30_000, "all blocks on all consenters", done).unwrap();
}

pub fn consenters(world: &World) -> Vec<NodeId> {
    world.consenters().unwrap().ids().collect()
}
