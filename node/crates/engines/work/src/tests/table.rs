//! One engine, and a test that plays the other consenters with blocks of its own making.

use std::collections::BTreeMap;

use bytes::Bytes;
use weft_engine::leaderless::Batch;
use weft_engine::{
    Action, Applied, ConsenterSet, Engine, EngineError, Event, LogWrite, Millis, NodeId,
    ProposedBlock, Puzzle, Spec, Start,
};
use weft_sim::read_kind;

use crate::block::Block;
use crate::header::Header;
use crate::link::{Link, VERSION};
use crate::message::{self, Body, Heartbeat, Summary};
use crate::options::Bug;
use crate::{Options, RestoreError, WorkEngine};

/// Node 1 of three, in sync with node 2.
pub struct Table {
    pub options: Options,
    pub engine: WorkEngine,
    pub origin: Link,
    pub ledger: Vec<ProposedBlock>,
    pub records: BTreeMap<Bytes, Bytes>,
    pub puzzle: Option<Puzzle>,
    /// The other actions.
    pub actions: Vec<Action>,
}

pub fn batch(origin: NodeId, sequence: u64, envelope: &'static str) -> Batch {
    Batch { origin, epoch: 0, sequence, config: false, envelopes: vec![envelope.into()] }
}

fn genesis() -> Applied {
    Applied::genesis(ConsenterSet::genesis(&["a".into(), "b".into(), "c".into()]).unwrap())
}

fn restore(
    options: Options,
    applied: Applied,
    records: Vec<(Bytes, Bytes)>,
) -> Result<WorkEngine, RestoreError> {
    let spec = Spec { node: 1, applied, records, start: Start::Restart, seed: 1, now: Millis(0) };
    WorkEngine::restore(options, read_kind, spec)
}

/// Gives a block its Merkle root and its work.
pub fn solve(mut block: Block) -> Block {
    block.header.merkle_root = block.merkle_root();
    block.header.nonce = block.header.search(0..=u32::MAX).unwrap();
    block
}

impl Table {
    /// Two confirmations, and a new target after every two blocks.
    pub fn new(bug: Option<Bug>) -> Self {
        Self::with(Options { retarget_interval: 2, difficulty: 16, ..super::options(2, bug) })
    }

    pub fn with(options: Options) -> Self {
        let engine = restore(options, genesis(), Vec::new()).unwrap();
        let (origin, records) = (Link::origin(&genesis(), &options), BTreeMap::new());
        let (ledger, actions) = (Vec::new(), Vec::new());
        let mut table = Self { options, engine, origin, ledger, records, puzzle: None, actions };
        table.greet();
        table
    }

    /// Answers the first heartbeat of an engine that has just started.
    pub fn greet(&mut self) {
        self.give(Event::Tick).unwrap();
        let Some(Action::Send { message, .. }) = self.actions.pop() else { panic!("no message") };
        let (_, body) = message::decode(message, &self.options).unwrap();
        let Body::Heartbeat(Heartbeat { challenge: echo, .. }) = body else { panic!("{body:?}") };
        let answer = Body::Heartbeat(Heartbeat { echo, ..Heartbeat::default() });
        self.say(&self.origin.clone(), &answer).unwrap();
    }

    pub fn restart(&mut self) -> Result<(), RestoreError> {
        let applied = self.ledger.last().map_or_else(genesis, ProposedBlock::applied);
        self.engine = restore(self.options, applied, self.records.clone().into_iter().collect())?;
        Ok(())
    }

    pub fn give(&mut self, event: Event) -> Result<(), EngineError> {
        let result = self.engine.receive(Millis(0), event);
        for action in self.engine.drain() {
            match action {
                Action::Deliver(delivered) => self.ledger.push(delivered.block),
                Action::Mine(puzzle) => self.puzzle = puzzle,
                Action::Persist(persist) => persist.writes.into_iter().for_each(|write| {
                    match write {
                        LogWrite::Put { key, value } => self.records.insert(key, value),
                        LogWrite::Delete { key } => self.records.remove(&key),
                    };
                }),
                other => self.actions.push(other),
            }
        }
        result
    }

    /// A message of node 2, whose chain ends at `tip`.
    pub fn encode(tip: &Link, body: &Body) -> Bytes {
        let Link { hash, height, work, .. } = *tip;
        message::encode(&Summary { ledger: 1, tip: hash, height, work, ..Summary::default() }, body)
    }

    pub fn say(&mut self, tip: &Link, body: &Body) -> Result<(), EngineError> {
        self.give(Event::Message { from: 2, message: Self::encode(tip, body) })
    }

    pub fn show(&mut self, chain: &[Link]) {
        let blocks = chain.iter().map(|link| link.block.clone()).collect();
        self.say(chain.last().unwrap(), &Body::Blocks(blocks)).unwrap();
    }

    /// A child that took `step` milliseconds.
    pub fn child(parent: &Link, step: u32, batches: Vec<Batch>) -> Block {
        let (previous, bits) = (parent.hash, parent.target.bits());
        let time = parent.block.header.time + step;
        let header = Header { version: VERSION, previous, time, bits, ..Header::default() };
        solve(Block { header, coinbase: (2, 0), batches })
    }

    /// A chain from the origin. Each block has the next batch of a consenter, or none for 0.
    pub fn chain(&self, step: u32, origins: &[NodeId]) -> Vec<Link> {
        let mut chain: Vec<Link> = Vec::new();
        for &origin in origins {
            let parent = chain.last().unwrap_or(&self.origin);
            let batch = (origin > 0).then(|| batch(origin, parent.marks.next_of(origin), "x"));
            let child = Self::child(parent, step, batch.into_iter().collect());
            chain.push(parent.follow(child, &self.options, read_kind).unwrap());
        }
        chain
    }

    /// Mines until the engine rests.
    pub fn mine(&mut self) {
        while let Some(mut puzzle) = self.puzzle.take() {
            let nonce = puzzle.attempt(u32::MAX).unwrap();
            self.give(Event::Mined { ticket: puzzle.ticket, nonce }).unwrap();
        }
    }

    /// The number of envelopes in each ledger block.
    pub fn sizes(&self) -> Vec<usize> {
        self.ledger.iter().map(|block| block.entry.envelopes.len()).collect()
    }
}
