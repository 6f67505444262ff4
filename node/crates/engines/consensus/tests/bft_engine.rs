//! BFT engines: timers, the log, options, and the size of messages.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::collections::BTreeMap;

use crate::common::{applied, elect, settle, spec, try_propose};
use bytes::Bytes;
use weft_bft::testing::{make, options, promises, restore};
use weft_bft::{BftEngine, Options, RestoreError as E, StoreError};
use weft_engine::{Action, Engine, Entry, Event, LogWrite, Millis, NodeId, Role, Spec, Start};
use weft_sim::{Promise, World, WorldOptions};

fn engines(size: u64) -> Vec<BftEngine> {
    (1..=size).map(|id| restore(options(), spec(id, applied(size, 0, 1))).unwrap()).collect()
}

/// An engine states the next time at which it acts, and does not act before.
#[test]
fn wakeups_are_enough() {
    let (mut sleepy, mut watchful) = (engines(4), engines(4));
    for now in 1..10_000 {
        for (a, b) in sleepy.iter_mut().zip(&mut watchful) {
            let due = a.wakeup().is_some_and(|at| at <= Millis(now));
            b.receive(Millis(now), Event::Tick).unwrap();
            if due {
                a.receive(Millis(now), Event::Tick).unwrap();
            }
            assert_eq!(a.drain(), b.drain(), "at {now}");
        }
    }
}

/// The records after one engine of its own ran.
fn records() -> BTreeMap<Bytes, Bytes> {
    let mut records = BTreeMap::new();
    for action in engines(4).remove(0).drain() {
        let Action::Persist(persist) = action else { continue };
        assert!(persist.sync);
        for write in persist.writes {
            let LogWrite::Put { key, value } = write else { panic!("{write:?}") };
            records.insert(key, value);
        }
    }
    records
}

fn start(records: &BTreeMap<Bytes, Bytes>, node: NodeId, start: Start) -> Result<Role, E> {
    let records = records.iter().map(|(key, value)| (key.clone(), value.clone())).collect();
    let spec = Spec { records, start, ..spec(node, applied(4, 0, 1)) };
    BftEngine::restore(options(), spec).map(|engine| engine.status().role)
}

#[test]
fn a_log_is_needed_after_the_first_start() {
    let (none, log) = (BTreeMap::new(), records());
    assert_eq!(start(&none, 1, Start::Bootstrap), Ok(Role::Leader));
    assert_eq!(start(&none, 2, Start::Join), Ok(Role::Follower));
    assert_eq!(start(&none, 1, Start::Rejoin), Ok(Role::Quarantined));
    assert_eq!(start(&none, 1, Start::Restart), Err(E::LogMissing { node: 1, height: 1 }));
    assert_eq!(start(&log, 1, Start::Restart), Ok(Role::Leader));
    assert_eq!(start(&log, 5, Start::Restart), Err(E::NotAConsenter { node: 5 }));
    let other = E::Store(StoreError::WrongNode { expected: 2, found: 1 });
    assert_eq!(start(&log, 2, Start::Restart), Err(other));
    let mut damaged = log;
    damaged.insert(Bytes::from_static(b"x"), Bytes::new());
    assert!(matches!(start(&damaged, 1, Start::Restart), Err(E::Store(StoreError::UnknownKey(_)))));
}

#[test]
fn options_are_checked() {
    let bad: [fn(&mut Options); 4] = [
        |o| o.heartbeat_timeout_ms = 0,
        |o| o.heartbeat_count = o.heartbeat_timeout_ms + 1,
        |o| o.view_change_resend_ms = u64::MAX,
        |o| o.view_change_timeout_ms = 0,
    ];
    assert_eq!(options().validate(), Ok(()));
    for change in bad {
        let mut options = options();
        change(&mut options);
        assert!(options.validate().is_err(), "{options:?}");
    }
}

const BLOCK: usize = 100_000;

/// Whatever is in flight, a message has one block at most.
fn at_most_one_block(from: NodeId, to: NodeId, message: &Bytes) -> Option<Promise> {
    assert!(message.len() < 2 * BLOCK, "{} bytes", message.len());
    promises(from, to, message)
}

#[test]
fn large_blocks_survive_their_leaders() {
    let options =
        WorldOptions { promises: at_most_one_block, elected: false, ..WorldOptions::default() };
    let mut world = World::new(make(), 4, 11, options).unwrap();
    for number in 0..12 {
        let batch = Entry::normal(vec![vec![number; BLOCK].into()]);
        try_propose(&mut world, &batch).unwrap();
        world.run(2 * u64::from(number)).unwrap();
        if let Some(leader) = world.leader() {
            world.crash(leader);
            elect(&mut world);
            world.start(leader);
        }
    }
    settle(&mut world);
}
