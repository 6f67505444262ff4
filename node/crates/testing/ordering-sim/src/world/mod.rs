//! The event loop: orderers, their disks, and the network between them.

mod administered;
mod clients;
mod control;
mod fetching;
mod mining;
mod partition;

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use weft_config::Bundle;
use weft_engine::{Millis, NodeId, Role};
use weft_msp::ValidAt;
use weft_protos::common::Block;
use weft_sim::brokers::Brokers;
use weft_sim::net::{Calendar, Cuts, Network};
use weft_sim::{Promise, Reader, Rng, no_promises};

use super::fixture::{self, Kind};
use super::host::{Down, Fetch, Handed, Host, Question, Running};
use super::record::{Counts, Record, Violation};
use weft_ordering::chain::{Answer, Effect, Input, Now, Ticket};
use weft_ordering::chain::{ChainError, carry};
use weft_ordering::consenters;
use weft_ordering::outcome::Outcome;
use weft_ordering::pull::{ChainEnd, Pull};

/// A planned event.
pub(super) enum What {
    Arrive { from: u64, to: u64, message: Bytes },
    Timer { host: u64, life: u64 },
    Synced { host: u64, life: u64 },
    Lagged { host: u64, life: u64 },
    BatchHashed { host: u64, life: u64, input: Box<Input> },
    Fetch { host: u64, life: u64, ticket: Ticket },
    Serve { host: u64, life: u64, ticket: Ticket },
    Probed { host: u64, life: u64, from: ChainEnd, trusted: Arc<Bundle> },
    EvictionChecked { host: u64, life: u64, from: ChainEnd, trusted: Arc<Bundle> },
    Handed(Handed),
    Answered { host: u64, life: u64, ticket: Ticket, answer: Answer, envelope: Bytes },
    Reopen { host: u64, life: u64 },
    Join { host: u64 },
    Hash { host: u64, life: u64 },
}

/// The time for which every other block [lags](Effect::may_lag).
const LAG_MS: u64 = 5;

/// A planted bug. It changes the simulation around the orderer, not the orderer itself.
#[derive(Clone, Copy, Default)]
pub struct Bug {
    /// Changes the effects of every drain.
    pub twist: Option<fn(Vec<Effect>) -> Vec<Effect>>,
    /// Whether a failed join deletes the store.
    pub join_deletes: bool,
}

/// A simulated network of orderers with one channel.
pub struct World {
    pub kind: Kind,
    pub rng: Rng,
    calendar: Calendar<What>,
    pub hosts: Vec<Host>,
    pub brokers: Brokers,
    pub cuts: Cuts,
    pub network: Network,
    /// The longest that a sync takes, and a step of fetching blocks.
    pub sync_ms: u64,
    pub fetch_ms: u64,
    /// Of a thousand syncs, how many fail.
    pub failing_syncs: u64,
    pub record: Record,
    pub counts: Counts,
    pub violation: Option<Violation>,
    pub genesis: Block,
    /// The newest config block anywhere, and the configuration in it.
    pub config: (Block, Arc<Bundle>),
    /// Whether the caller joins the orderers, may give them old disks, and judges their chains.
    is_administered: bool,
    /// The orderers' questions to their peers, which the caller answers.
    pub questions: Vec<Question>,
    /// The outcomes of commands.
    pub outcomes: BTreeMap<Ticket, Outcome>,
    bug: Bug,
    sent: u64,
    replies: BTreeMap<Ticket, (u64, u64, Ticket, Bytes)>,
    replied: Ticket,
    puzzles: BTreeMap<(u64, u64), Option<weft_engine::Puzzle>>,
    trace: u64,
}

impl World {
    /// A channel with this number of consenters, which have not joined yet.
    pub fn new(kind: Kind, consenters: usize, seed: u64, bug: Bug) -> Self {
        let orderers = fixture::network().orderers.iter().take(kind.hosts());
        let hosts = orderers.cloned().map(Host::new).collect();
        Self {
            hosts,
            bug,
            ..Self::without_hosts(kind, fixture::genesis_block(kind, consenters), seed)
        }
    }

    fn without_hosts(kind: Kind, genesis: Block, seed: u64) -> Self {
        let bundle = Arc::new(fixture::bundle(&genesis));
        Self {
            kind,
            rng: Rng::new(seed),
            calendar: Calendar::default(),
            hosts: Vec::new(),
            brokers: Brokers::default(),
            cuts: Cuts::default(),
            network: Network::good(),
            sync_ms: 3,
            fetch_ms: 20,
            failing_syncs: 0,
            record: Record::default(),
            counts: Counts::default(),
            violation: None,
            config: (genesis.clone(), bundle),
            genesis,
            is_administered: false,
            questions: Vec::new(),
            outcomes: BTreeMap::new(),
            bug: Bug::default(),
            sent: 0,
            replies: BTreeMap::new(),
            replied: 0,
            puzzles: BTreeMap::new(),
            trace: 0,
        }
    }

    pub fn now(&self) -> u64 {
        self.calendar.now()
    }

    /// Equal for equal runs.
    pub fn trace(&self) -> u64 {
        self.trace
    }

    fn mix(&mut self, values: &[u64]) {
        for value in values.iter().chain(&[self.calendar.now()]) {
            self.trace = (self.trace ^ value).wrapping_mul(0x0100_0000_01b3).rotate_left(5);
        }
    }

    /// The numbers of all orderers.
    pub fn all(&self) -> Vec<u64> {
        (0..self.hosts.len() as u64).collect()
    }

    /// The orderer that accepts envelopes.
    pub fn leader(&self) -> Option<u64> {
        let leads = |host: &u64| {
            let host = &self.hosts[*host as usize];
            !host.paused && host.running.as_ref().is_some_and(|r| r.core.view().status.leading)
        };
        self.all().into_iter().find(leads)
    }

    pub fn host(&mut self, host: u64) -> &mut Host {
        &mut self.hosts[host as usize]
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
        self.violation.clone().map_or(Ok(()), Err)
    }

    pub fn fail(&mut self, violation: Violation) {
        if !self.is_administered {
            self.violation.get_or_insert(violation);
        }
    }

    fn happen(&mut self, what: What) {
        match what {
            What::Arrive { from, to, message } => self.arrive(from, to, message),
            What::Handed(handed) => self.handed(handed),
            What::Join { host } => self.join(host),
            What::Hash { host, life } => self.hash(host, life),
            What::Timer { host, life } if self.lives(host, life) => {
                if let Some(running) = &mut self.host(host).running {
                    running.timer = None;
                }
                self.give(host, Input::Time);
            }
            What::Synced { host, life } if self.lives(host, life) => self.synced(host),
            What::Lagged { host, life } if self.lives(host, life) => self.work(host),
            What::BatchHashed { host, life, input } if self.lives(host, life) => {
                self.give(host, *input);
            }
            What::Fetch { host, life, ticket } if self.lives(host, life) => {
                self.fetch(host, ticket);
            }
            What::Serve { host, life, ticket } if self.lives(host, life) => {
                self.serve(host, ticket)
            }
            What::Probed { host, life, from, trusted } if self.lives(host, life) => {
                let ahead = self.look_ahead(host, from, &trusted).is_some();
                self.give(host, Input::Probed { ahead });
            }
            What::EvictionChecked { host, life, from, trusted } if self.lives(host, life) => {
                let found = self.look_ahead(host, from, &trusted);
                self.give(host, Input::EvictionChecked(found));
            }
            What::Answered { host, life, ticket, answer, envelope } if self.lives(host, life) => {
                if answer == Answer::Taken {
                    self.host(host).holds.remove(&envelope);
                }
                self.give(host, Input::Answered(ticket, answer));
            }
            What::Reopen { host, life } => {
                let place = self.host(host);
                if place.life == life && place.down == Down::Failed {
                    self.start(host);
                }
            }
            _ => {}
        }
    }

    /// Whether this opening of an orderer's channel still runs.
    pub fn lives(&self, host: u64, life: u64) -> bool {
        self.hosts[host as usize].life == life && self.hosts[host as usize].running.is_some()
    }

    /// Passes an input to a running channel, and runs it.
    pub fn give(&mut self, host: u64, input: Input) {
        if let Some(running) = &mut self.host(host).running {
            running.inbox.push_back(input);
            self.work(host);
        }
    }

    fn moment(&self) -> Now {
        Now { at: Millis(self.now()), wall: fixture::wall(self.now()) }
    }

    /// The part of the actor: pass inputs to the core, execute its effects, wait for the disk.
    pub fn work(&mut self, host: u64) {
        while self.violation.is_none() && self.execute(host) {
            let (now, bug) = (self.moment(), self.bug);
            let Some(running) = self.host(host).awake() else { return };
            let effects = take_in(running, now);
            let mut effects = match effects {
                Ok(effects) => effects,
                Err(error) => return self.stopped(host, &error),
            };
            if let Some(twist) = bug.twist {
                effects = twist(effects);
            }
            if !effects.is_empty() {
                running.effects.extend(effects);
            } else if running.answers.is_empty() {
                if running.lagging.is_none() && running.core.is_done(!running.queue.is_empty()) {
                    self.ended(host);
                } else {
                    self.set_timer(host);
                }
                return;
            }
        }
    }

    fn set_timer(&mut self, host: u64) {
        let now = self.now();
        let life = self.host(host).life;
        let Some(running) = &mut self.host(host).running else { return };
        let Some(wakeup) = running.core.wakeup() else { return };
        let at = wakeup.0.max(now + 1);
        if running.timer.is_none_or(|set| at < set) {
            running.timer = Some(at);
            self.calendar.after(at - now, What::Timer { host, life });
        }
    }

    /// Executes effects until one has to wait for the disk. Whether all are done.
    fn execute(&mut self, host: u64) -> bool {
        loop {
            let nonce = fixture::nonce(&mut self.rng);
            let now = self.now();
            let place = &mut self.hosts[host as usize];
            let life = place.life;
            let (identity, disk) = (place.node.identity.clone(), place.disk.clone());
            let Some(running) = place.awake().filter(|running| running.syncing.is_none()) else {
                return false;
            };
            let due_block = running.due_block(now);
            let may_lag = due_block.is_none() && running.store.height() % 2 == 1;
            let Some(effect) = due_block.or_else(|| running.effects.pop_front()) else {
                return true;
            };
            if may_lag && effect.may_lag() {
                running.lagging = Some((effect, now + LAG_MS));
                self.calendar.after(LAG_MS, What::Lagged { host, life });
                continue;
            }
            let syncs = effect.syncs();
            let convicted = match &effect {
                Effect::Convict(found) => Some(found.consenter()),
                _ => None,
            };
            let block = matches!(effect, Effect::Append { .. } | Effect::Copy(_));
            match carry::out(effect, &running.store, &identity, || Ok(nonce)) {
                Ok(Some(effect)) => self.carry(host, effect),
                Ok(None) => {
                    running.syncing = syncs.then(|| disk.written());
                    if let Some(consenter) = convicted.filter(|id| !self.lies(host, *id)) {
                        self.fail(Violation::Convicted { host, consenter });
                    }
                    if block {
                        self.wrote(host);
                    }
                    if syncs {
                        let (delay, life) =
                            (self.rng.range(0, self.sync_ms + 1), self.host(host).life);
                        self.calendar.after(delay, What::Synced { host, life });
                    }
                }
                Err(error) => {
                    self.stopped(host, &error);
                    return false;
                }
            }
        }
    }

    fn synced(&mut self, host: u64) {
        if self.rng.range(0, 1000) < self.failing_syncs {
            // The content of the disk is unknown then, and the process ends.
            return self.crash(host);
        }
        let place = self.host(host);
        let written = place.running.as_mut().and_then(|running| running.syncing.take());
        place.disk.sync(written.unwrap_or_default());
        self.work(host);
    }

    /// A block was added to a host's chain.
    fn wrote(&mut self, host: u64) {
        if self.is_administered {
            return;
        }
        let Host { running: Some(running), disk, .. } = self.host(host) else { return };
        let Ok(Some(block)) = disk.undamaged(|| running.store.newest()) else { return };
        let number = block.header.as_ref().map_or(0, |header| header.number);
        let (known, now) = (self.record.height(), self.now());
        self.mix(&[host, number, weft_types::block::transactions(&block).len() as u64]);
        if !self.is_valid(&block) {
            return self.fail(Violation::Unsigned { host, number });
        }
        if let Err(violation) = self.record.block(host, &block, now) {
            return self.fail(violation);
        }
        if self.record.height() > known && weft_config::block::is_config_block(&block) {
            self.reconfigured(block);
        }
    }

    /// I8, under the configuration before the block. Blocks from before the newest configuration
    /// were checked when they were new.
    fn is_valid(&self, block: &Block) -> bool {
        let number = block.header.as_ref().map_or(0, |header| header.number);
        number < self.record.height()
            || number == 0
            || weft_config::block::verify(&self.config.1, block, ValidAt::Issuance).is_ok()
    }

    /// The channel has a new configuration; an operator joins the orderers that it adds.
    fn reconfigured(&mut self, block: Block) {
        let bundle = Arc::new(fixture::bundle(&block));
        self.config = (block, bundle);
        for host in self.consenters() {
            if self.host(host).down == Down::NotJoined && self.host(host).running.is_none() {
                let delay = self.rng.range(1, 3_000);
                self.calendar.after(delay, What::Join { host });
            }
        }
    }

    /// The consenters of the newest configuration.
    pub fn consenters(&self) -> Vec<u64> {
        let links = consenters::listed(&self.config.1).into_iter().filter_map(|c| c.link);
        links.filter_map(|link| self.at(&link.endpoint.to_string())).collect()
    }

    /// The orderer at an address.
    pub fn at(&self, address: &str) -> Option<u64> {
        let place = |host: &Host| host.node.endpoint.to_string() == address;
        self.hosts.iter().position(place).map(|at| at as u64)
    }

    fn carry(&mut self, host: u64, effect: Effect) {
        let life = self.host(host).life;
        let Some(running) = &mut self.hosts[host as usize].running else { return };
        match effect {
            Effect::Send { to, message, .. } => self.send(host, to, message),
            Effect::Partition(request) => self.ask_brokers(host, request),
            Effect::Forward { ticket, to, envelope, sequence } => {
                self.counts.forwards += 1;
                self.record.handed(&envelope);
                match address_of(running, to) {
                    Some(address) => {
                        let Some(to) = self.at(&address) else { return };
                        // Consenters of a BFT channel do not answer.
                        let ticket = self.kind.trusts_leader().then_some(ticket);
                        self.hand(Handed { from: host, life, ticket, to, envelope, sequence });
                    }
                    None => running.answers.push_back(Input::Answered(ticket, Answer::NotNow)),
                }
            }
            Effect::Reply(ticket, outcome) => self.reply(ticket, outcome),
            Effect::Dropped(_, count) => {
                self.counts.dropped += count as u64;
                self.record.dropped += count;
            }
            Effect::Reprocess(submit) => {
                let result = self.reprocess(host, &submit.envelope);
                if let Some(running) = &mut self.host(host).running {
                    running.answers.push_back(Input::Reprocessed(submit, result));
                }
            }
            Effect::Sign { ticket, node, statement } => {
                let nonce = fixture::nonce(&mut self.rng);
                let identity = self.host(host).node.identity.clone();
                match carry::sign(&statement, node, &identity, Ok(nonce)) {
                    Ok(signature) => {
                        if let Some(running) = &mut self.host(host).running {
                            running.answers.push_back(Input::Signed(ticket, signature));
                        }
                    }
                    Err(error) => self.stopped(host, &error),
                }
            }
            Effect::Hash { ticket, suite, envelopes } => {
                let input = carry::hash(ticket, suite, &envelopes);
                // As with large batches, whose hashes come late and may pass each other.
                if ticket.is_multiple_of(3) {
                    let input = Box::new(input);
                    self.calendar.after(LAG_MS, What::BatchHashed { host, life, input });
                } else {
                    running.answers.push_back(input);
                }
            }
            Effect::Adopt(bundle) => running.bundle = bundle,
            Effect::Link(None) => (running.node, running.view) = (None, Default::default()),
            Effect::Link(Some((node, view))) => {
                (running.node, running.view) = (Some(node), *view);
                self.check_promises(host);
            }
            Effect::LeaderChanged => self.counts.leader_changes += 1,
            Effect::Mine(puzzle) => self.mine(host, puzzle),
            Effect::Load => self.load(host),
            Effect::AskPeers { peers, number } => {
                self.questions.push(Question { host, life, peers, number });
            }
            Effect::Probe { from, trusted } => {
                let delay = self.rng.range(1, 1_000);
                self.calendar.after(delay, What::Probed { host, life, from, trusted });
            }
            Effect::Pull { ticket, from, until, trusted } => {
                self.counts.catch_ups += u64::from(until.is_some());
                let own = self.hosts[host as usize].node.endpoint.to_string();
                let pull = Pull::new(fixture::channel(), own, from, until, (*trusted).clone());
                if let Some(running) = &mut self.host(host).running {
                    running.fetch = Some(Fetch { ticket, pull, asked: None });
                }
                self.calendar.after(5, What::Fetch { host, life, ticket });
            }
            Effect::StopPulling => running.fetch = None,
            Effect::CheckEviction { from, trusted } => {
                let delay = self.rng.range(5, 500);
                self.calendar.after(delay, What::EvictionChecked { host, life, from, trusted });
            }
            Effect::Persist { .. }
            | Effect::Append { .. }
            | Effect::Copy(_)
            | Effect::Convict(_)
            | Effect::DeleteLog
            | Effect::Peers(_)
            | Effect::OffersFrom(_)
            | Effect::Suspend(_)
            | Effect::Resume(_)
            | Effect::JoinBlock(_) => {}
        }
    }

    fn load(&mut self, host: u64) {
        let (seed, identity) = (self.rng.draw(), self.host(host).identity.clone());
        let Some(running) = &mut self.host(host).running else { return };
        match carry::load(&running.store, identity, seed) {
            Ok(loaded) => running.answers.push_back(Input::Loaded(loaded)),
            Err(error) => self.stopped(host, &error),
        }
    }

    fn send(&mut self, from: u64, to: NodeId, message: Bytes) {
        self.mix(&[from, to]);
        let Some(running) = &mut self.hosts[from as usize].running else { return };
        let Some(address) = address_of(running, to) else {
            return running.answers.push_back(Input::Unreachable(to));
        };
        let promises: Reader = match self.kind {
            Kind::Raft => weft_raft::testing::promises,
            Kind::Paxos => weft_paxos::testing::promises,
            _ => no_promises,
        };
        if let Some(node) = running.node
            && let Some(Promise::Hold { term, index }) = promises(node, to, &message)
        {
            self.host(from).held = Some((node, (term, index)));
        }
        let Some(host) = self.at(&address) else { return };
        let network = self.network;
        if self.cuts.is_cut(from, host) || network.loses(&mut self.rng) {
            if self.rng.range(0, 4) == 0
                && let Some(running) = &mut self.host(from).running
            {
                running.inbox.push_back(Input::Unreachable(to));
            }
            return;
        }
        for delay in network.copies(&mut self.rng) {
            let message = message.clone();
            self.calendar.after(delay, What::Arrive { from, to: host, message });
        }
    }

    /// I10, for an engine that may have just started.
    fn check_promises(&mut self, host: u64) {
        let Host { running: Some(running), held: Some((node, held)), .. } =
            &self.hosts[host as usize]
        else {
            return;
        };
        let voter = running
            .core
            .view()
            .engine
            .filter(|it| it.node == *node && it.role != Role::Quarantined);
        if voter.is_some_and(|voter| (voter.term, voter.last_index) < *held) {
            self.fail(Violation::Forgot { host, held: *held });
        }
    }

    /// Whether the consenter that `host` knows under this id signs two blocks.
    fn lies(&self, host: u64, consenter: u32) -> bool {
        let running = self.hosts[host as usize].running.as_ref();
        let node = running.and_then(|running| running.view.node(consenter.into()));
        let at = node.and_then(|node| self.at(&node.endpoint.to_string()));
        at.is_some_and(|at| self.hosts[at as usize].lies)
    }

    /// The receiver identifies the sender by its certificate.
    fn arrive(&mut self, from: u64, to: u64, message: Bytes) {
        let key = self.host(from).identity.tls_key.clone();
        let Some(running) = &self.host(to).running else { return };
        if let Some(from) = running.view.id_of(&key) {
            self.give(to, Input::Message { from, message });
        }
    }
}

/// Passes all inputs to the core, and the envelopes that it accepts; returns the effects.
fn take_in(running: &mut Running, now: Now) -> Result<Vec<Effect>, ChainError> {
    while let Some(input) = running.answers.pop_front().or_else(|| running.inbox.pop_front()) {
        running.core.take(now, input)?;
    }
    while running.core.takes_submits() {
        let Some(submit) = running.queue.pop_front() else { break };
        running.core.take(now, Input::Submit(submit))?;
    }
    running.core.drain(now)
}

fn address_of(running: &Running, node: NodeId) -> Option<String> {
    running.view.node(node).filter(|_| running.node != Some(node)).map(|n| n.endpoint.to_string())
}
