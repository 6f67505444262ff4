//! The event loop: nodes, their disks, and the network between them.

mod actions;
mod control;
mod life;
mod mining;
mod partition;
mod proposals;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use bytes::Bytes;

use super::brokers::Brokers;
use super::clock::Clock;
use super::disk::Disk;
use super::invariants::{Violation, no_refusal};
use super::net::{Calendar, Cuts, Distance, Network};
use super::record::Record;
use super::witness::{Promise, Reader, Witness, no_promises};
use super::{Make, identity};
use weft_engine::block::{Delivered, ProposedBlock};
use weft_engine::consenter_set::{Change, Consenter, ConsenterSet};
use weft_engine::engine::{Action, Engine, Event, Start};
use weft_engine::entry::Entry;
use weft_engine::error::EngineError;
use weft_engine::rng::Rng;
use weft_engine::units::NodeId;

/// The options of a world.
#[derive(Clone, Copy, Debug)]
pub struct WorldOptions {
    /// The network.
    pub network: Network,
    /// The longest that a sync takes, in milliseconds.
    pub sync_ms: u64,
    /// Whether every block is synced. Otherwise the next synced write of the log makes it durable,
    /// as both share a journal.
    pub sync_blocks: bool,
    /// Messages per thousand that arrive up to a second later than the network's delay: after
    /// elections, and after restarts of sender and receiver.
    pub late: u64,
    /// Reads the promises in the engine's messages.
    pub promises: Reader,
    /// Whether leaders are elected, so that a term has one. Otherwise a term's leader follows from
    /// the consenters, and may change with them.
    pub elected: bool,
    /// The nodes that may break every rule: bit 1 for node 1, and so on. What they do is not checked.
    pub liars: u64,
    /// The votes of each consenter of the genesis block.
    pub votes: fn(NodeId) -> u64,
    /// How fast or slow clocks may be, per thousand.
    pub drift: u64,
}

/// The longest additional delay of a late message, in milliseconds.
const LATE_MS: u64 = 1_000;

impl Default for WorldOptions {
    fn default() -> Self {
        let (sync_ms, sync_blocks, late) = (3, true, 0);
        let (network, promises) = (Network::good(), no_promises as Reader);
        let (elected, liars, votes) = (true, 0, one_vote as fn(NodeId) -> u64);
        Self { network, sync_ms, sync_blocks, late, promises, elected, liars, votes, drift: 0 }
    }
}

/// The number of votes where they are not weighted.
#[must_use]
pub fn one_vote(_: NodeId) -> u64 {
    1
}

#[derive(Debug)]
enum What {
    Arrive { from: NodeId, to: NodeId, message: Bytes },
    Timer { node: NodeId, life: u64 },
    Synced { node: NodeId, life: u64 },
    Fetch { node: NodeId, life: u64 },
    Serve { node: NodeId, life: u64, ticket: u64 },
    Hash { node: NodeId, life: u64 },
    Found { node: NodeId, height: u64 },
    Restart { node: NodeId },
}

/// The promises after which their sender crashes at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Trap {
    /// Votes, including its own candidacy.
    Vote,
    /// Any.
    Promise,
}

struct Node {
    engine: Option<Box<dyn Engine>>,
    /// The number of this process; events for earlier ones are dropped.
    life: u64,
    clock: Clock,
    disk: Disk,
    inbox: VecDeque<Event>,
    queue: VecDeque<Action>,
    syncing: bool,
    paused: bool,
    removed: bool,
    timer: Option<u64>,
    fetch: Option<(Vec<NodeId>, u64)>,
    /// A block that the disk is writing. It counts as delivered once it is durable.
    writing: Option<Delivered>,
    start: Start,
    /// The entries that a leaderless engine accepted and has not returned.
    accepted: Vec<Entry>,
    /// Those that it returned, until it accepts them again.
    returned: VecDeque<Entry>,
}

impl Node {
    fn new(clock: Clock, disk: Disk, start: Start) -> Self {
        Self {
            engine: None,
            life: 0,
            clock,
            disk,
            inbox: VecDeque::new(),
            queue: VecDeque::new(),
            syncing: false,
            paused: false,
            removed: false,
            timer: None,
            fetch: None,
            writing: None,
            start,
            accepted: Vec::new(),
            returned: VecDeque::new(),
        }
    }
}

/// How often events happened: they show whether a run tested what it should.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Processes killed.
    pub crashes: u64,
    /// Requested catch-ups.
    pub catch_ups: u64,
    /// Nodes that learned of their removal.
    pub evictions: u64,
    /// Logs lost.
    pub wipes: u64,
    /// Nodes that were added.
    pub joins: u64,
    /// Changes of the leader on any node.
    pub leader_changes: u64,
    /// Processes killed right after they sent a promise.
    pub trapped: u64,
}

/// A message that a node sent, whether or not it arrived.
#[derive(Clone, Debug)]
pub struct Sent {
    /// When, in virtual milliseconds.
    pub at: u64,
    /// The sender.
    pub from: NodeId,
    /// The receiver.
    pub to: NodeId,
    /// The engine's bytes.
    pub message: Bytes,
}

/// A simulated cluster.
pub struct World {
    make: Make,
    /// Its options; may be changed at any time.
    pub options: WorldOptions,
    /// If it is there, every message is added to it.
    pub transcript: Option<Vec<Sent>>,
    /// If it is there, it replaces the network's delays.
    pub distance: Option<Distance>,
    /// The brokers, for engines that use them.
    pub brokers: Brokers,
    rng: Rng,
    calendar: Calendar<What>,
    nodes: BTreeMap<NodeId, Node>,
    cuts: Cuts,
    /// Until when the messages of a node, and those to it, are held back.
    clogs: BTreeMap<NodeId, u64>,
    record: Record,
    witness: Witness,
    /// The puzzle of each process, by node and life, as long as a hash of it is planned.
    puzzles: BTreeMap<(NodeId, u64), Option<weft_engine::mining::Puzzle>>,
    /// The last error of each engine that stopped or did not start; `None` if none may.
    halts: Option<BTreeMap<NodeId, String>>,
    trap: Option<Trap>,
    /// Whether the current action sprang the trap.
    trapped: bool,
    last_arrival: u64,
    proposals: u64,
    violation: Option<Violation>,
    counts: Counts,
    /// Blocks delivered without a quorum's signatures, and with them.
    unsigned: u64,
    signed: u64,
    /// A hash over all messages and deliveries: equal for equal runs.
    trace: u64,
}

impl World {
    /// A channel with `size` consenters, all running.
    ///
    /// # Errors
    /// A [`Violation`] if an engine does not start.
    pub fn new(make: Make, size: u64, seed: u64, options: WorldOptions) -> Result<Self, Violation> {
        let consenter = |id| Consenter { id, weight: (options.votes)(id), identity: identity(id) };
        let consenters = ConsenterSet::new((1..=size).map(consenter).collect(), size + 1)
            .map_err(|e| Violation::Expected(format!("a genesis consenter set: {e}")))?;
        let envelope = Bytes::from_static(b"genesis");
        let genesis = ProposedBlock {
            number: 0,
            index: 0,
            entry: Entry::config(envelope, Change::None),
            consenters: Arc::new(consenters),
            engine_data: Bytes::new(),
        };
        let nodes = (1..=size)
            .map(|id| {
                let genesis = Delivered { block: genesis.clone(), signatures: Vec::new() };
                let clock = Clock::new(id, options.drift);
                (id, Node::new(clock, Disk::with_ledger(vec![genesis]), Start::Bootstrap))
            })
            .collect();
        let mut world = Self {
            make,
            options,
            transcript: None,
            distance: None,
            brokers: Brokers::default(),
            rng: Rng::new(seed),
            calendar: Calendar::default(),
            nodes,
            cuts: Cuts::default(),
            clogs: BTreeMap::new(),
            record: Record::new(genesis, options.liars != 0),
            witness: Witness::default(),
            puzzles: BTreeMap::new(),
            halts: None,
            trap: None,
            trapped: false,
            last_arrival: 0,
            proposals: 0,
            violation: None,
            counts: Counts::default(),
            unsigned: 0,
            signed: 0,
            trace: 0,
        };
        (1..=size).for_each(|id| world.start(id));
        world.check()?;
        Ok(world)
    }

    /// The first violation so far.
    ///
    /// # Errors
    /// That violation.
    pub fn check(&self) -> Result<(), Violation> {
        self.violation.clone().map_or(Ok(()), Err)
    }

    /// Virtual milliseconds since the beginning.
    #[must_use]
    pub fn now(&self) -> u64 {
        self.calendar.now()
    }

    /// A number that is equal for two runs only if the same events happened in both.
    #[must_use]
    pub fn trace(&self) -> u64 {
        self.trace
    }

    /// The arrival of the last message that was sent so far.
    #[must_use]
    pub fn last_arrival(&self) -> u64 {
        self.last_arrival
    }

    /// Number of blocks that any node delivered, including the genesis block.
    #[must_use]
    pub fn height(&self) -> u64 {
        self.record.height()
    }

    /// The history.
    pub(crate) fn record(&self) -> &Record {
        &self.record
    }

    /// How often events happened.
    #[must_use]
    pub fn counts(&self) -> Counts {
        self.counts
    }

    /// Number of terms with a leader that accepted proposals.
    #[must_use]
    pub fn terms_led(&self) -> usize {
        self.witness.terms_led()
    }

    /// Runs for `ms` milliseconds.
    ///
    /// # Errors
    /// The first violation.
    pub fn run(&mut self, ms: u64) -> Result<(), Violation> {
        let end = self.now() + ms;
        while self.violation.is_none() {
            let Some(what) = self.calendar.next(end) else { break };
            self.happen(what);
        }
        self.calendar.pass(end);
        self.check()
    }

    /// Runs until `done`, at most `ms` milliseconds.
    ///
    /// # Errors
    /// The first violation, or that `what` did not happen.
    pub fn run_until(
        &mut self,
        ms: u64,
        what: &str,
        done: impl Fn(&Self) -> bool,
    ) -> Result<(), Violation> {
        let end = self.now() + ms;
        while !done(self) {
            if self.now() >= end {
                return Err(Violation::Expected(format!("{what} within {ms} ms")));
            }
            self.run(5)?;
        }
        Ok(())
    }

    fn at(&mut self, delay: u64, what: What) {
        self.calendar.after(delay, what);
    }

    fn happen(&mut self, what: What) {
        match what {
            What::Arrive { from, to, message } => {
                self.give(to, Event::Message { from, message });
            }
            What::Timer { node, life } if self.is_life(node, life) => {
                if let Some(node) = self.nodes.get_mut(&node) {
                    node.timer = None;
                }
                self.give(node, Event::Tick);
            }
            What::Synced { node, life } if self.is_life(node, life) => self.synced(node),
            What::Fetch { node, life } if self.is_life(node, life) => self.fetch(node),
            What::Serve { node, life, ticket } if self.is_life(node, life) => {
                self.serve(node, ticket)
            }
            What::Hash { node, life } => self.hash(node, life),
            What::Found { node, height } => self.found(node, height),
            What::Restart { node } => self.start(node),
            What::Timer { .. } | What::Synced { .. } | What::Fetch { .. } | What::Serve { .. } => {}
        }
    }

    fn is_life(&self, node: NodeId, life: u64) -> bool {
        self.nodes.get(&node).is_some_and(|node| node.life == life && node.engine.is_some())
    }

    /// Whether a node may break every rule.
    #[must_use]
    pub fn is_liar(&self, id: NodeId) -> bool {
        self.options.liars.checked_shr(id as u32).is_some_and(|bits| bits & 1 == 1)
    }

    /// Puts an event into a running node's inbox and runs the node.
    fn give(&mut self, id: NodeId, event: Event) {
        if let Some(node) = self.nodes.get_mut(&id).filter(|node| node.engine.is_some()) {
            node.inbox.push_back(event);
            self.work(id);
        }
    }

    /// The part of the orderer: pass events to the engine, execute its actions, wait for the disk.
    fn work(&mut self, id: NodeId) {
        loop {
            if self.violation.is_some() || !self.execute(id) {
                return;
            }
            let Some(node) = self.nodes.get_mut(&id) else { return };
            let Some(engine) = node.engine.as_mut().filter(|_| !node.paused) else { return };
            let events = std::mem::take(&mut node.inbox);
            let now = node.clock.read(self.calendar.now());
            let errors: Vec<EngineError> =
                events.into_iter().filter_map(|event| engine.receive(now, event).err()).collect();
            node.queue.extend(engine.drain());
            let idle = node.queue.is_empty();
            for error in errors {
                if self.allows_forks() && matches!(error, EngineError::Forked { .. }) {
                    return self.halt(id, error.to_string());
                }
                let rightly = no_refusal::check(id, &error, |node| self.is_liar(node));
                rightly.unwrap_or_else(|violation| self.fail(violation));
            }
            if idle && !self.propose_returned(id) {
                return self.set_timer(id);
            }
        }
    }

    fn fail(&mut self, violation: Violation) {
        self.violation.get_or_insert(violation);
    }

    fn set_timer(&mut self, id: NodeId) {
        let now = self.now();
        let Some(node) = self.nodes.get_mut(&id) else { return };
        let Some(wakeup) = node.engine.as_ref().and_then(|engine| engine.wakeup()) else { return };
        let at = node.clock.when(wakeup).max(now + 1);
        if node.timer.is_none_or(|set| at < set) {
            node.timer = Some(at);
            let life = node.life;
            self.at(at - now, What::Timer { node: id, life });
        }
    }

    /// Executes actions until one has to wait for the disk. Whether all are done.
    fn execute(&mut self, id: NodeId) -> bool {
        loop {
            let Some(node) = self.nodes.get_mut(&id) else { return false };
            if node.syncing || node.paused {
                return false;
            }
            let Some(action) = node.queue.pop_front() else { return true };
            let sync = match action {
                Action::Persist(persist) => {
                    let sync = persist.sync;
                    node.disk.write_log(persist);
                    sync
                }
                Action::Deliver(delivered) => self.deliver(id, delivered),
                other => {
                    self.act(id, other);
                    false
                }
            };
            if sync {
                self.begin_sync(id);
            }
            if std::mem::take(&mut self.trapped) {
                self.spring(id);
                return false;
            }
        }
    }

    fn begin_sync(&mut self, id: NodeId) {
        let delay = self.rng.range(0, self.options.sync_ms + 1);
        if let Some(node) = self.nodes.get_mut(&id) {
            node.syncing = true;
            let life = node.life;
            self.at(delay, What::Synced { node: id, life });
        }
    }

    fn synced(&mut self, id: NodeId) {
        let block = self.nodes.get_mut(&id).and_then(|node| node.writing.take());
        if let Some(block) = block {
            self.add_block(id, block);
        }
        if let Some(node) = self.nodes.get_mut(&id) {
            node.disk.sync();
            node.syncing = false;
            self.work(id);
        }
    }

    fn send(&mut self, from: NodeId, to: NodeId, message: Bytes) {
        let network = self.options.network;
        self.mix(&[from, to, message.len() as u64]);
        if let Some(transcript) = &mut self.transcript {
            transcript.push(Sent { at: self.calendar.now(), from, to, message: message.clone() });
        }
        let promise = (self.options.promises)(from, to, &message);
        if let Some(promise) = promise.filter(|_| !self.is_liar(from)) {
            self.promised(from, promise);
        }
        if self.cuts.is_cut(from, to) || network.loses(&mut self.rng) {
            if self.rng.range(0, 4) == 0 {
                let node = to;
                if let Some(sender) = self.nodes.get_mut(&from) {
                    sender.inbox.push_back(Event::Unreachable { node });
                }
            }
            return;
        }
        let clog = self.clogs.get(&from).max(self.clogs.get(&to));
        let held = clog.map_or(0, |until| until.saturating_sub(self.now()));
        for delay in network.copies(&mut self.rng) {
            let delay = self.carry(from, to, &message).unwrap_or(delay);
            let late = self.rng.range(0, 1000) < self.options.late;
            let delay = held + delay + if late { self.rng.range(0, LATE_MS) } else { 0 };
            self.last_arrival = self.last_arrival.max(self.now() + delay);
            self.at(delay, What::Arrive { from, to, message: message.clone() });
        }
    }

    /// The delay of a message over the distance, if there is one.
    fn carry(&mut self, from: NodeId, to: NodeId, message: &Bytes) -> Option<u64> {
        let distance = self.distance.as_mut()?;
        let lane = self.nodes.get(&from)?.engine.as_ref()?.lane(message);
        Some(distance.carry((from, to, lane), message.len(), self.calendar.now()))
    }

    fn promised(&mut self, node: NodeId, promise: Promise) {
        let complete = match self.witness.see(node, promise) {
            Ok(Some(term)) => self.log_is_complete(node, term),
            Err(Violation::TwoLeaders { .. } | Violation::TwoVotes { .. })
                if !self.options.elected =>
            {
                Ok(())
            }
            Ok(None) => Ok(()),
            Err(violation) => Err(violation),
        };
        complete.unwrap_or_else(|violation| self.fail(violation));
        self.trapped = match self.trap {
            Some(Trap::Promise) => true,
            Some(Trap::Vote) => matches!(promise, Promise::Vote { .. }),
            None => false,
        };
        self.trap = self.trap.filter(|_| !self.trapped);
    }

    /// Checks a new leader's log, unless the node has moved on since it wrote the message.
    fn log_is_complete(&self, node: NodeId, term: u64) -> Result<(), Violation> {
        match self.status(node).filter(|status| status.term == term) {
            Some(status) => self.record.leads(node, term, status.last_index),
            None => Ok(()),
        }
    }

    fn mix(&mut self, values: &[u64]) {
        let now = self.now();
        for value in values.iter().chain(&[now]) {
            self.trace = (self.trace ^ value).wrapping_mul(0x0100_0000_01b3).rotate_left(5);
        }
    }
}
