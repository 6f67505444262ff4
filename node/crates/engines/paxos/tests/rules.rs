//! The rules of the crate's page, one by one: message by message, or in a cluster without faults.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use crate::common::{Node, batch, make, message, options, sent};
use bytes::Bytes;
use weft_engine::{Action, Engine, Event, Millis, NodeId, Role, Start};
use weft_paxos::message::{Accept, Accepted, Body, Chosen, Promise, Seen};
use weft_paxos::testing::promises;
use weft_paxos::value::{Value, Vote};
use weft_sim::{World, WorldOptions, config_envelope};

/// Ballots of node 2 and of node 3.
const OLD: u64 = 10_002;
const NEW: u64 = 20_003;

fn accept(first: u64, values: Vec<Value>) -> Body {
    Body::Accept(Accept { first, values, ..Accept::default() })
}

/// Tells a node that these values are chosen.
fn teach(node: &mut Node, first: u64, values: Vec<Value>) -> Vec<Action> {
    let chosen = first + values.len() as u64 - 1;
    node.hear(3, message(NEW, chosen, Body::Chosen(Chosen { first, values })))
}

/// The slots and envelopes of the delivered blocks.
fn blocks(actions: &[Action]) -> Vec<(u64, Bytes)> {
    let block = |action: &Action| match action {
        Action::Deliver(it) => Some((it.block.index, it.block.entry.envelopes[0].clone())),
        _ => None,
    };
    actions.iter().filter_map(block).collect()
}

#[test]
fn an_acceptor_votes_in_no_ballot_below_its_promise() {
    let mut node = Node::new(4, 5, Start::Bootstrap);
    let value = batch("a", OLD, (0, 0));
    let voted = node.hear(2, message(OLD, 0, accept(1, vec![value.clone()])));
    assert_eq!(sent(&voted, 2), [Body::Accepted(Accepted { first: 1, count: 1 })]);
    let promised = node.hear(3, message(NEW, 0, Body::Prepare(1)));
    let votes = vec![Vote { slot: 1, ballot: OLD, value }];
    assert_eq!(sent(&promised, 3), [Body::Promise(Promise { from: 1, votes, more: false })]);
    let late = node.hear(2, message(OLD, 0, accept(2, vec![Value::default()])));
    assert_eq!(sent(&late, 2), [Body::Refusal(())]);
    assert_eq!(node.engine.status().last_index, 1);
}

#[test]
fn a_leader_proposes_the_highest_reported_values_and_noops_for_gaps() {
    let mut node = Node::new(1, 5, Start::Bootstrap);
    node.drain();
    node.hear(3, message(NEW, 0, Body::Refusal(())));
    let ballot = 30_001;
    for from in [2, 3] {
        node.hear(from, message(NEW, 0, Body::Support(ballot)));
    }
    let vote = |slot, ballot, name| Vote { slot, ballot, value: batch(name, ballot, (0, 0)) };
    let promise =
        |votes| message(ballot, 0, Body::Promise(Promise { from: 1, votes, more: false }));
    let early = node.hear(2, promise(vec![vote(1, OLD, "a"), vote(3, NEW, "b")]));
    assert_eq!(sent(&early, 5), []);
    let actions = node.hear(3, promise(vec![vote(1, NEW, "c"), vote(3, OLD, "d")]));
    let (noop, c, b) = (Value::default(), vote(1, NEW, "c").value, vote(3, NEW, "b").value);
    assert_eq!(sent(&actions, 5)[0], accept(1, vec![c, noop.clone(), b, noop]));
}

#[test]
fn a_batch_becomes_a_block_only_behind_the_block_that_it_names() {
    let config = config_envelope(1, &[]);
    let stale = batch("b", OLD, (1, OLD));
    let check = |first: Value, expected: &[(u64, Bytes)]| {
        let mut values = vec![first, stale.clone(), batch("c", OLD, (2, OLD))];
        values.resize(20, Value::default());
        let mut node = Node::new(2, 3, Start::Bootstrap);
        assert_eq!(blocks(&teach(&mut node, 1, values)), expected);
        assert_eq!(node.engine.status().applied, 20);
    };
    check(batch("a", OLD, (0, 0)), &[(1, "a".into()), (2, "b".into()), (3, "c".into())]);
    check(Value::default(), &[]);
    check(batch("x", NEW, (0, 0)), &[(1, "x".into())]);
    check(batch(config.clone(), NEW, (0, 0)), &[(1, config)]);
}

#[test]
fn a_removed_consenter_votes_for_a_window_and_leaves_after_its_successors_chose() {
    let (mut node, window) = (Node::new(2, 3, Start::Bootstrap), options().window);
    let config = config_envelope(1, &["c1".into(), "c3".into()]);
    let mut values = vec![batch(config.clone(), NEW, (0, 0))];
    values.resize(window as usize - 1, Value::default());
    assert_eq!(blocks(&teach(&mut node, 1, values)), []);
    assert_eq!(node.engine.status().applied, 0);
    let voted = node.hear(3, message(NEW, window - 1, accept(window, vec![Value::default()])));
    assert_eq!(sent(&voted, 3), [Body::Accepted(Accepted { first: window, count: 1 })]);
    let delivered = node.hear(3, message(NEW, window, accept(window + 1, Vec::new())));
    assert_eq!(blocks(&delivered), [(1, config)]);
    assert!(!delivered.contains(&Action::Evicted));
    assert!(teach(&mut node, window + 1, vec![Value::default()]).contains(&Action::Evicted));
}

/// The orderer may end the engine at that block, and would go on believing what follows it.
#[test]
fn a_config_block_is_the_last_action_of_its_drain() {
    let (mut node, window) = (Node::new(2, 3, Start::Bootstrap), options().window);
    let mut values = vec![batch(config_envelope(1, &[]), NEW, (0, 0))];
    values.resize(window as usize, Value::default());
    for (chosen, body) in [(0, accept(1, values)), (window, accept(window + 1, Vec::new()))] {
        let message = message(NEW, chosen, body).to_bytes();
        node.engine.receive(Millis(0), Event::Message { from: 3, message }).unwrap();
    }
    assert!(matches!(node.engine.drain().last(), Some(Action::Deliver(_))));
    assert_eq!(node.drain(), [Action::LeaderChanged { leader: Some(3), term: NEW }]);
}

#[test]
fn new_acceptors_vote_once_they_know_the_slots_of_the_former() {
    let mut node = Node::new(2, 3, Start::Bootstrap);
    let accept = Accept { first: 2, values: vec![Value::default()], requires: 1, ..<_>::default() };
    let accept = message(NEW, 1, Body::Accept(accept));
    assert_eq!(sent(&node.hear(3, accept.clone()), 3), [Body::Fetch(1)]);
    teach(&mut node, 1, vec![Value::default()]);
    assert_eq!(sent(&node.hear(3, accept), 3), [Body::Accepted(Accepted { first: 2, count: 1 })]);
}

#[test]
fn an_acceptor_that_lost_its_log_keeps_what_it_may_have_promised() {
    let mut node = Node::new(1, 3, Start::Rejoin);
    let [Body::Rejoin(nonce)] = sent(&node.drain(), 2)[..] else { panic!("a question") };
    let seen = |nonce, ballot| message(OLD, 0, Body::Seen(Seen { nonce, ballot }));
    let vote = || message(OLD, 0, accept(1, vec![Value::default()]));
    // An answer from before the loss does not make a majority.
    node.hear(2, seen(nonce, OLD));
    node.hear(3, seen(nonce + 1, OLD));
    assert_eq!(sent(&node.hear(2, vote()), 2), []);
    node.hear(3, seen(nonce, NEW));
    assert_eq!(sent(&node.hear(2, vote()), 2), [Body::Refusal(())]);
    assert!(node.engine.status().term > NEW);
    assert_eq!(sent(&node.hear(2, message(40_002, 0, Body::Prepare(1))), 2), [Body::Refusal(())]);
    let recovered = Accept { first: 2, recovered: true, ..Accept::default() };
    node.hear(2, message(40_002, 1, Body::Accept(recovered)));
    assert_eq!(node.engine.status().role, Role::Quarantined);
    teach(&mut node, 1, vec![Value::default()]);
    assert_eq!(node.engine.status().role, Role::Follower);
}

fn cluster(size: u64) -> World {
    let world_options = WorldOptions { promises, ..WorldOptions::default() };
    let mut world = World::new(make(options()), size, 1, world_options).unwrap();
    load(&mut world, 5);
    world
}

/// Orders batches one by one; returns the leader and its ballot.
fn load(world: &mut World, count: usize) -> (NodeId, u64) {
    for _ in 0..count {
        let entry = world.batch();
        order(world, &entry);
    }
    world.run_until(3_000, "a leader", |world| world.leader().is_some()).unwrap();
    let status = world.status(world.leader().unwrap()).unwrap();
    (status.node, status.term)
}

fn order(world: &mut World, entry: &weft_engine::Entry) {
    let end = world.now() + 5_000;
    while world.leader().is_none_or(|leader| world.propose(leader, entry.clone()).is_err()) {
        assert!(world.now() < end, "no leader took the entry\n{}", world.describe());
        world.run(5).unwrap();
    }
    world.run_until(1_000, "a block", |world| world.is_ordered(entry)).unwrap();
}

#[test]
fn a_consenter_that_was_cut_off_catches_up_and_disturbs_nobody() {
    let mut world = cluster(3);
    let before = load(&mut world, 1);
    world.partition(&[3].into());
    load(&mut world, 100);
    world.run(5_000).unwrap();
    let status = world.status(1).unwrap();
    assert!(status.last_index - status.first_index < 40, "an unbounded log: {status:?}");
    world.heal();
    world.run_until(2_000, "all blocks", |world| world.check_complete().is_ok()).unwrap();
    assert_eq!(world.counts().catch_ups, 1);
    assert_eq!(load(&mut world, 1), before);
}

#[test]
fn a_hand_over_needs_no_election_timeout() {
    let mut world = cluster(5);
    world.notify(1, Event::TransferLeadership { to: Some(4) });
    world.run_until(200, "the successor", |world| world.leader() == Some(4)).unwrap();
}

#[test]
fn a_channel_shrinks_to_one_consenter_by_removing_its_leaders() {
    let mut world = cluster(3);
    for _ in 0..2 {
        let ((leader, _), consenters) = (load(&mut world, 1), world.consenters().unwrap());
        let kept = consenters.iter().filter(|one| one.id != leader);
        let entry = world.config(&kept.map(|one| one.identity.clone()).collect::<Vec<_>>());
        order(&mut world, &entry.unwrap());
        world.run_until(500, "the eviction", |world| world.is_removed(leader)).unwrap();
    }
    let (last, _) = load(&mut world, 1);
    world.run(2_000).unwrap();
    assert_eq!(world.status(last).unwrap().leaving, [0u64; 0]);
}
