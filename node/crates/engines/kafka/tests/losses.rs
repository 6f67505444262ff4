//! Partitions that lose records, or are unfit: consenters stop and say why, and never fork.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::ops::Range;

use bytes::Bytes;
use weft_engine::partition::{Fault, Reply, Request};
use weft_engine::{
    Action, Applied, ConsenterSet, Engine, Entry, Event, Millis, NodeId, Spec, Start,
};
use weft_kafka::KafkaEngine;
use weft_kafka::testing::{make, restore};
use weft_sim::{World, WorldOptions};

const PATIENCE: u64 = 5_000;

/// Three consenters with some blocks.
fn world() -> World {
    let options = WorldOptions { elected: false, ..WorldOptions::default() };
    let mut world = World::new(make(), 3, 1, options).unwrap();
    order(&mut world, 1, 5);
    world
}

/// Has this many blocks ordered by a node, and waits for the others that run.
fn order(world: &mut World, id: NodeId, count: usize) {
    for _ in 0..count {
        let accepts = |world: &World| world.status(id).unwrap().accepts_proposals;
        world.run_until(PATIENCE, "a node that accepts proposals", accepts).unwrap();
        let entry = world.batch();
        world.propose(id, entry.clone()).unwrap();
        world.run_until(PATIENCE, "a block", |world| world.is_ordered(&entry)).unwrap();
        world.run(50).unwrap();
    }
}

fn records(world: &mut World) -> &mut Vec<Bytes> {
    world.brokers.topic.as_mut().unwrap()
}

fn restart(world: &mut World, change: impl FnOnce(&mut World)) {
    world.ids().into_iter().for_each(|id| world.crash(id));
    change(world);
    world.heal_all();
}

/// Checks that all have the same blocks, and refuse proposals for good with these words.
fn refused(world: &mut World, words: &str) {
    let height = world.height();
    world.run(PATIENCE).unwrap();
    world.check_complete().unwrap();
    assert_eq!((world.height(), world.leader()), (height, None));
    for id in world.ids() {
        let trouble = world.trouble(id).unwrap();
        assert!(trouble.contains(words), "node {id}: {trouble}");
    }
}

#[test]
fn a_deleted_topic_is_not_created_again() {
    let mut world = world();
    world.brokers.topic = None;
    refused(&mut world, "it was deleted");
    restart(&mut world, |_| {});
    refused(&mut world, "it was deleted");
    assert!(world.brokers.topic.is_none());
}

#[test]
fn a_consenter_without_blocks_does_not_begin_anew() {
    for topic in [None, Some(Vec::new())] {
        let options = WorldOptions { elected: false, ..WorldOptions::default() };
        let mut world = World::new(make(), 2, 1, options).unwrap();
        world.crash(2);
        order(&mut world, 1, 2);
        restart(&mut world, |world| world.brokers.topic = topic.clone());
        refused(&mut world, "created again");
        assert_eq!(world.brokers.topic, topic);
    }
}

#[test]
fn another_log_of_the_same_length_is_refused() {
    let mut world = world();
    restart(&mut world, |world| records(world).rotate_left(1));
    refused(&mut world, "is another one than before");
}

#[test]
fn a_consenter_that_was_away_does_not_continue_a_truncated_log() {
    let mut world = world();
    let kept = records(&mut world).len();
    world.crash(3);
    order(&mut world, 1, 3);
    restart(&mut world, |world| records(world).truncate(kept));
    refused(&mut world, "truncated");
}

#[test]
fn a_gap_stops_a_consenter_until_another_has_the_blocks() {
    let mut world = world();
    world.crash(3);
    order(&mut world, 1, 3);
    world.brokers.first = records(&mut world).len() as u64;
    [1, 2].into_iter().for_each(|id| world.crash(id));
    world.start(3);
    world.run(PATIENCE).unwrap();
    let trouble = world.trouble(3).unwrap();
    assert!(trouble.contains("records 10 to 15 are gone"), "{trouble}");
    world.start(2);
    order(&mut world, 3, 1);
    assert_eq!((world.counts().catch_ups, world.height_of(3)), (1, 10));
}

/// The way out that the documentation describes.
#[test]
fn an_empty_partition_that_begins_where_the_ledger_ends_is_accepted() {
    let mut world = world();
    let index = world.status(1).unwrap().applied;
    restart(&mut world, |world| {
        *records(world) = vec![Bytes::new(); index as usize];
        world.brokers.first = index;
    });
    order(&mut world, 2, 1);
    world.check_complete().unwrap();
}

#[test]
fn accepted_batches_outlast_an_unfit_topic() {
    let mut world = world();
    let (value, wanted) = ("compact".to_owned(), "delete".to_owned());
    world.brokers.fault = Some(Fault::Setting { name: "cleanup.policy", value, wanted });
    let entry = world.batch();
    world.propose(1, entry.clone()).unwrap();
    refused(&mut world, "its cleanup.policy is compact; set it to delete");
    world.brokers.fault = None;
    world.run_until(PATIENCE, "the block", |world| world.is_ordered(&entry)).unwrap();
}

#[test]
fn a_consenter_bears_with_silent_brokers_for_a_while() {
    let mut world = world();
    world.brokers.fault = Some(Fault::Unavailable("no leader".into()));
    world.run(200).unwrap();
    assert!(world.status(1).unwrap().accepts_proposals);
    refused(&mut world, "failed to reach the channel's partition: no leader");
}

/// As with a full disk, or a producer that the brokers turn away.
#[test]
fn a_consenter_that_can_read_but_not_append_says_so() {
    let applied = Applied::genesis(ConsenterSet::genesis(&["a".into()]).unwrap());
    let (records, start) = (Vec::new(), Start::Bootstrap);
    let spec = Spec { node: 1, applied, records, start, seed: 1, now: Millis(0) };
    let (mut engine, mut ticket, mut end) = (restore(spec).unwrap(), 0, 0);
    let mut run = |engine: &mut KafkaEngine, times: Range<u64>, refuses: bool| {
        for now in times.map(Millis) {
            engine.receive(now, Event::Tick).unwrap();
            for action in engine.drain() {
                let reply = match action {
                    Action::Partition(Request::Open { ticket: new, .. }) => {
                        ticket = new;
                        Reply::Opened { first: 0, end }
                    }
                    Action::Partition(Request::Append(_)) if refuses => {
                        Reply::Failed(Fault::Unavailable("disk error".into()))
                    }
                    Action::Partition(Request::Append(value)) => {
                        end += 1;
                        Reply::Record { offset: end - 1, value }
                    }
                    _ => continue,
                };
                engine.receive(now, Event::Partition { ticket, reply }).unwrap();
            }
        }
    };
    run(&mut engine, 0..10, true);
    engine.receive(Millis(10), Event::Propose(Entry::normal(vec!["a".into()]))).unwrap();
    run(&mut engine, 10..PATIENCE, true);
    assert!(!engine.status().accepts_proposals);
    assert!(engine.trouble().unwrap().ends_with("disk error"));
    run(&mut engine, PATIENCE..2 * PATIENCE, false);
    assert_eq!((engine.status().height, engine.trouble()), (2, None));
    assert!(engine.status().accepts_proposals);
}
