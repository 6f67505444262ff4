//! Paxos as a subject of the simulation.
#![allow(dead_code)]

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use weft_engine::{
    Action, Applied, Change, ConsenterSet, Engine, Entry, Event, LogWrite, Millis, NodeId,
    ProposedBlock, Role, Spec, Start, Status,
};
use weft_paxos::message::{Body, Message};
use weft_paxos::testing::promises;
use weft_paxos::value::{Link, Value};
use weft_paxos::{Options, PaxosEngine};
use weft_sim::{
    Chaos, Failure, Make, Rng, Violation, World, WorldOptions, config_envelope, one_vote, read_kind,
};

/// Small limits, so that short runs reach them: those of Raft's simulation.
pub fn options() -> Options {
    Options { snapshot_interval_bytes: 6 << 10, page_bytes: 2 << 10, ..Options::default() }
}

pub fn restore(options: Options, spec: Spec) -> Result<PaxosEngine, String> {
    PaxosEngine::restore(options, read_kind, spec).map_err(|error| error.to_string())
}

pub fn make(options: Options) -> Make {
    Arc::new(move |spec| Ok(Box::new(restore(options.clone(), spec)?) as Box<dyn Engine>))
}

/// The faults, sizes and times of Raft's simulation.
pub fn chaos(make: Make) -> Chaos {
    Chaos {
        make,
        promises,
        election_timeout_ms: options().election_timeout_ms,
        duration_ms: 20_000,
        sizes: vec![1, 3, 3, 3, 4, 5],
        elected: true,
        replaces_logs: true,
        liars: 0,
        votes: one_vote,
    }
}

/// A run in which every leader is cut off within milliseconds, with batches and config entries in
/// flight. Ballots compete for slots here, which random faults seldom bring about. Returns the numbers
/// of blocks and of terms.
pub fn duel(make: impl FnOnce(Options) -> Make, seed: u64) -> Result<(u64, usize), Failure> {
    let make = make(Options { heartbeat_interval_ms: 15, election_timeout_ms: 40, ..options() });
    let (mut rng, size) = (Rng::new(seed), 3 + seed % 3);
    let world_options = WorldOptions { promises, ..WorldOptions::default() };
    let mut world = World::new(make, size, seed, world_options).unwrap();
    let leads = |it: &Status| it.role == Role::Leader;
    let mut run = |world: &mut World| {
        let (mut deposed, mut headers) = (0, Headers::default());
        while world.now() < 4_000 {
            world.run(rng.range(1, 4))?;
            for id in world.ids() {
                let config = Entry::config(config_envelope(rng.draw(), &[]), Change::None);
                let entry = if rng.range(0, 10) == 0 { config } else { world.batch() };
                headers.propose(world, id, entry);
            }
            let leaders = (1..=size).filter_map(|id| world.status(id)).filter(leads);
            let newest = leaders.max_by_key(|it| it.term).filter(|it| it.term > deposed);
            if let Some(leader) = newest.filter(|_| rng.range(0, 8) == 0) {
                let other = (size == 5).then_some(rng.range(1, size + 1));
                world.heal();
                world.partition(&other.into_iter().chain([leader.node]).collect());
                deposed = leader.term;
            }
        }
        world.heal();
        world.run_until(2_000, "all blocks everywhere", |it| it.check_complete().is_ok())?;
        headers.check(&world.blocks_of(1))
    };
    let ran = run(&mut world);
    let (at, nodes) = (world.now(), world.describe());
    ran.map_err(|violation| Failure { seed, at, violation, nodes })?;
    Ok((world.height(), world.terms_led()))
}

/// What an orderer fixes in a block's header when it proposes it. Entries go by their first envelopes.
#[derive(Default)]
struct Headers {
    /// The last entry that each node proposed.
    last: BTreeMap<NodeId, Bytes>,
    /// The number of each, and the entry before it if that was no block yet.
    places: BTreeMap<Bytes, (u64, Option<Bytes>)>,
}

impl Headers {
    fn propose(&mut self, world: &mut World, id: NodeId, entry: Entry) {
        let (status, name) = (world.status(id).unwrap(), entry.envelopes[0].clone());
        if world.propose(id, entry).is_ok() {
            let behind = self.last.insert(id, name.clone()).filter(|_| status.in_flight > 0);
            self.places.insert(name, (status.height + status.in_flight as u64, behind));
        }
    }

    /// The predecessor rule: every block follows the chain that its proposer saw.
    fn check(&self, blocks: &[ProposedBlock]) -> Result<(), Violation> {
        let mut before = None;
        for ProposedBlock { number, entry, .. } in blocks {
            let (proposed, behind) = &self.places[&entry.envelopes[0]];
            if proposed != number || (behind.is_some() && behind.as_ref() != before) {
                return Err(Violation::Expected(format!("block {number} where it was proposed")));
            }
            before = entry.envelopes.first();
        }
        Ok(())
    }
}

pub fn decode(bytes: &Bytes) -> Message {
    prost::Message::decode(bytes.clone()).unwrap()
}

pub fn message(ballot: u64, chosen: u64, body: Body) -> Message {
    Message { ballot, chosen, quarantined: false, body: Some(body) }
}

/// A batch of one envelope that `origin` proposed behind the block with this slot and origin.
pub fn batch(envelope: impl Into<Bytes>, origin: u64, behind: (u64, u64)) -> Value {
    let block = Entry::normal(vec![envelope.into()]).into_block(0).encode().into();
    Value { origin, predecessor: Link { slot: behind.0, origin: behind.1 }, block }
}

/// One of the consenters `c1`, `c2` and so on of a new channel, whose peers a test plays.
pub struct Node {
    pub engine: PaxosEngine,
    pub spec: Spec,
}

impl Node {
    pub fn new(node: NodeId, size: u64, start: Start) -> Self {
        let identities: Vec<Bytes> = (1..=size).map(|id| format!("c{id}").into()).collect();
        let applied = Applied::genesis(ConsenterSet::genesis(&identities).unwrap());
        let spec = Spec { node, applied, records: Vec::new(), start, seed: 1, now: Millis(0) };
        Self { engine: restore(options(), spec.clone()).unwrap(), spec }
    }

    /// The actions so far. Their writes go to the records of `spec`.
    pub fn drain(&mut self) -> Vec<Action> {
        let mut all = Vec::new();
        while let actions @ [_, ..] = &self.engine.drain()[..] {
            all.extend_from_slice(actions);
        }
        let mut records: BTreeMap<Bytes, Bytes> = self.spec.records.drain(..).collect();
        for action in &all {
            let Action::Persist(persist) = action else { continue };
            for write in persist.writes.clone() {
                match write {
                    LogWrite::Put { key, value } => records.insert(key, value),
                    LogWrite::Delete { key } => records.remove(&key),
                };
            }
        }
        self.spec.records = records.into_iter().collect();
        all
    }

    pub fn hear(&mut self, from: NodeId, message: Message) -> Vec<Action> {
        let event = Event::Message { from, message: message.to_bytes() };
        self.engine.receive(Millis(0), event).unwrap();
        self.drain()
    }
}

/// What is sent to one node.
pub fn sent(actions: &[Action], node: NodeId) -> Vec<Body> {
    let body = |action: &Action| match action {
        Action::Send { to, message } if *to == node => decode(message).body,
        _ => None,
    };
    actions.iter().filter_map(body).collect()
}
