//! Paxos, Kafka and proof of work in the simulator, with damaged messages, records and stored state.
//!
//! These engines trust their peers or brokers, so a damaged run may stall or diverge. It must not
//! panic, or take memory without bound.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use weft_engine::partition::Reply;
use weft_engine::{
    Action, ConsenterSet, ConsenterSetError, Engine, EngineError, Event, Millis, Mining,
    Properties, Spec, Status,
};
use weft_paxos::PaxosEngine;
use weft_sim::{HASH_MS, Make, World, WorldOptions, read_kind};
use weft_work::WorkEngine;

use crate::{edits, parts};

const CONSENTERS: u64 = 3;
/// Rounds of a run. One consenter restarts after every fourth.
const ROUNDS: u64 = 12;
const ROUND_MS: u64 = 60;

type Restored = Result<Box<dyn Engine>, String>;

pub(crate) fn paxos(data: &[u8]) {
    run(restore_paxos, data);
}

pub(crate) fn kafka(data: &[u8]) {
    run(|spec| Ok(Box::new(weft_kafka::testing::restore(spec)?)), data);
}

pub(crate) fn work(data: &[u8]) {
    run(restore_work, data);
    let _refused_or_read = weft_work::seal::verify(&Bytes::copy_from_slice(data), &[]);
}

fn restore_paxos(spec: Spec) -> Restored {
    let options = weft_paxos::Options {
        heartbeat_interval_ms: 15,
        election_timeout_ms: 40,
        snapshot_interval_bytes: 1 << 10,
        page_bytes: 1 << 10,
        ..weft_paxos::Options::default()
    };
    let engine = PaxosEngine::restore(options, read_kind, spec);
    Ok(Box::new(engine.map_err(|error| error.to_string())?))
}

fn restore_work(spec: Spec) -> Restored {
    let options = weft_work::Options {
        block_interval_ms: ROUND_MS,
        confirmations: 2,
        retarget_interval: 4,
        difficulty: CONSENTERS * ROUND_MS / HASH_MS,
        ..weft_work::Options::default()
    };
    let engine = WorkEngine::restore(options, read_kind, spec);
    Ok(Box::new(engine.map_err(|error| error.to_string())?))
}

/// The first byte seeds the simulation. A part is an [edit](edits::apply); its kind says how many
/// values pass unchanged before it.
fn run(restore: fn(Spec) -> Restored, data: &[u8]) {
    let Some((seed, rest)) = data.split_first() else { return };
    let edits = parts::split(rest).map(|(passing, edit)| Pending { passing, edit: edit.to_vec() });
    let damage = Damage(Arc::new(Mutex::new(edits.collect())));
    let make: Make = Arc::new(move |mut spec: Spec| {
        damage.stored(&mut spec);
        Ok(Box::new(Damaged { engine: restore(spec)?, damage: damage.clone() }))
    });
    let world = World::new(make, CONSENTERS, (*seed).into(), WorldOptions::default());
    let mut world = world.expect("engines that start without stored state");
    for round in 1..=ROUNDS {
        if let Some(proposer) = world.proposer() {
            let batch = world.batch();
            let _taken_or_refused = world.propose(proposer, batch);
        }
        if round.is_multiple_of(4) {
            world.crash(round / 4);
            world.start(round / 4);
        }
        if world.run(ROUND_MS).is_err() {
            return;
        }
    }
    assert!(!rest.is_empty() || world.height() > 1, "a run without damage orders blocks");
}

/// An edit, and the number of values that pass before it.
struct Pending {
    passing: u8,
    edit: Vec<u8>,
}

/// The edits that are still to be made.
#[derive(Clone)]
struct Damage(Arc<Mutex<VecDeque<Pending>>>);

impl Damage {
    fn pass(&self, value: &mut Bytes) {
        let mut pending = self.0.lock();
        match pending.front_mut() {
            Some(Pending { passing: 0, edit }) => {
                *value = edits::apply(edit, value).into();
                pending.pop_front();
            }
            Some(next) => next.passing -= 1,
            None => {}
        }
    }

    fn stored(&self, spec: &mut Spec) {
        spec.records.iter_mut().for_each(|(_, value)| self.pass(value));
        if spec.applied.index > 0 {
            self.pass(&mut spec.applied.engine_data);
        }
    }
}

/// An engine whose inputs are damaged on their way.
struct Damaged {
    engine: Box<dyn Engine>,
    damage: Damage,
}

impl Engine for Damaged {
    fn receive(&mut self, now: Millis, mut event: Event) -> Result<(), EngineError> {
        match &mut event {
            Event::Message { message: value, .. }
            | Event::Partition { reply: Reply::Record { value, .. }, .. } => {
                self.damage.pass(value);
            }
            _ => {}
        }
        match self.engine.receive(now, event) {
            // An orderer logs these and goes on; the simulator would end the run.
            Err(EngineError::BadMessage { .. }) => Ok(()),
            other => other,
        }
    }

    fn drain(&mut self) -> Vec<Action> {
        self.engine.drain()
    }

    fn wakeup(&self) -> Option<Millis> {
        self.engine.wakeup()
    }

    fn properties(&self) -> Properties {
        self.engine.properties()
    }

    fn status(&self) -> Status {
        self.engine.status()
    }

    fn mining(&self) -> Option<Mining> {
        self.engine.mining()
    }

    fn check_change(&self, next: &ConsenterSet) -> Result<(), ConsenterSetError> {
        self.engine.check_change(next)
    }
}
