//! A run under random faults, and the properties to check during and after it.

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};

use super::invariants::Violation;
use super::invariants::liveness::Deadline;
use super::net::Network;
use super::witness::Reader;
use super::world::{Counts, Trap, World, WorldOptions};
use super::{Make, identities_but};
use weft_engine::engine::{Event, Role};
use weft_engine::rng::Rng;
use weft_engine::units::NodeId;

/// The parameters of a run.
#[derive(Clone)]
pub struct Chaos {
    /// Makes the engines.
    pub make: Make,
    /// Reads the promises in their messages.
    pub promises: Reader,
    /// The engines' election timeout in milliseconds. The times of faults depend on it, and after
    /// healing the next delivery has to happen within twice that time.
    pub election_timeout_ms: u64,
    /// How long faults are injected, in milliseconds.
    pub duration_ms: u64,
    /// The numbers of consenters; each run has one of them.
    pub sizes: Vec<u64>,
    /// See [`WorldOptions::elected`].
    pub elected: bool,
    /// Whether a node becomes a full consenter again after it lost its log.
    pub replaces_logs: bool,
    /// See [`WorldOptions::liars`]. The consenters do not change in runs with liars.
    pub liars: u64,
    /// See [`WorldOptions::votes`].
    pub votes: fn(NodeId) -> u64,
}

/// The assumption of an engine that is safe only while faults are short, and slow by design.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    /// Milliseconds after which all links and processes are restored; three times as many follow
    /// without a new fault. Lost and late messages go on.
    pub outage_ms: u64,
    /// Takes the place of the election timeout once the faults are over.
    pub patience_ms: u64,
}

/// A run that failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("seed {seed} at {at} ms: {violation}\n{nodes}")]
pub struct Failure {
    /// Replays the run.
    pub seed: u64,
    /// The virtual time.
    pub at: u64,
    /// The violation.
    pub violation: Violation,
    /// The nodes at that time, a line each.
    pub nodes: String,
}

/// The result of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Report {
    /// Blocks delivered.
    pub height: u64,
    /// Terms in which a node led.
    pub terms: usize,
    /// Milliseconds from healing to the first delivery of a later proposal.
    pub recovered_ms: u64,
    /// How often things happened.
    pub counts: Counts,
    /// Equal for equal runs.
    pub trace: u64,
}

/// The faults; each run has a random selection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    Crash,
    CrashSyncing,
    CrashAll,
    Partition,
    OneWay,
    Pause,
    Wipe,
    Grow,
    Shrink,
    Transfer,
    Loss,
    Trap,
    Storm,
    Jump,
    Clog,
    Heal,
    Restart,
}

const FAULTS: [Fault; 15] = [
    Fault::Crash,
    Fault::CrashSyncing,
    Fault::CrashAll,
    Fault::Partition,
    Fault::OneWay,
    Fault::Pause,
    Fault::Wipe,
    Fault::Grow,
    Fault::Shrink,
    Fault::Transfer,
    Fault::Loss,
    Fault::Trap,
    Fault::Storm,
    Fault::Jump,
    Fault::Clog,
];

/// Runs one seed.
///
/// # Errors
/// The first violation, with what replays it.
pub fn explore(chaos: &Chaos, seed: u64) -> Result<Report, Failure> {
    explore_within(chaos, None, seed)
}

/// Runs one seed whose faults stay within bounds.
///
/// # Errors
/// The first violation, with what replays it.
pub fn explore_within(chaos: &Chaos, bounds: Option<Bounds>, seed: u64) -> Result<Report, Failure> {
    let mut run = None;
    let all = || run.insert(Run::new(chaos, seed)?).run_all(bounds);
    let outcome = catch_unwind(AssertUnwindSafe(all));
    let violation = match outcome {
        Ok(Ok(report)) => return Ok(report),
        Ok(Err(violation)) => violation,
        Err(panic) => {
            let text = panic.downcast_ref::<String>().cloned();
            let text = text.or_else(|| panic.downcast_ref::<&str>().map(|s| (*s).to_owned()));
            Violation::Panic(text.unwrap_or_default())
        }
    };
    let (at, nodes) = run.map_or((0, String::new()), |run| (run.world.now(), run.world.describe()));
    Err(Failure { seed, at, violation, nodes })
}

struct Run {
    world: World,
    rng: Rng,
    timeout: u64,
    duration: u64,
    faults: Vec<Fault>,
    /// The largest number of consenters.
    most: usize,
    /// The height when somebody last suspected the leader, or the ledger grew; and the time.
    progress: (u64, u64),
    /// The node whose log was lost last, until it is a full consenter again.
    wiped: Option<NodeId>,
}

impl Run {
    fn new(chaos: &Chaos, seed: u64) -> Result<Self, Violation> {
        let mut rng = Rng::new(seed ^ 0x5eed);
        let size = chaos.sizes[rng.range(0, chaos.sizes.len() as u64) as usize];
        let network = Network {
            min_delay: 1,
            max_delay: rng.range(1, 60),
            lost: [0, 0, 20, 200][rng.range(0, 4) as usize],
            repeated: [0, 30, 200][rng.range(0, 3) as usize],
        };
        let sync_ms = [0, 5, 40, 150][rng.range(0, 4) as usize];
        let late = [0, 0, 50, 300][rng.range(0, 4) as usize];
        let sync_blocks = rng.range(0, 2) == 0;
        let drift = [0, 0, 50, 100][rng.range(0, 4) as usize];
        let Chaos { promises, elected, liars, votes, .. } = *chaos;
        let options = WorldOptions {
            network,
            sync_ms,
            sync_blocks,
            late,
            promises,
            elected,
            liars,
            votes,
            drift,
        };
        // A different selection of faults in every run reaches states that all faults together
        // hide. With fewer kinds, each happens more often.
        let rare = rng.range(2, 5);
        let mut faults: Vec<Fault> =
            FAULTS.into_iter().filter(|_| rng.range(0, rare) == 0).collect();
        let impossible = |fault: &Fault| match fault {
            Fault::Wipe => !chaos.replaces_logs,
            Fault::Grow | Fault::Shrink => chaos.liars != 0,
            _ => false,
        };
        faults.retain(|fault| !impossible(fault));
        // One of two consenters must not lose its log: that would lose the channel.
        if faults.contains(&Fault::Wipe) {
            faults.retain(|fault| *fault != Fault::Shrink);
        }
        let world = World::new(chaos.make.clone(), size, seed, options)?;
        let (timeout, duration) = (chaos.election_timeout_ms, chaos.duration_ms);
        let most = chaos.sizes.iter().copied().max().unwrap_or(1) as usize;
        Ok(Self { world, rng, timeout, duration, faults, most, progress: (0, 0), wiped: None })
    }

    fn run_all(&mut self, bounds: Option<Bounds>) -> Result<Report, Violation> {
        match bounds {
            None => self.inject(self.duration)?,
            Some(bounds) => self.inject_within(bounds)?,
        }
        let moving =
            self.wiped.is_some() || self.world.has_quarantine() || self.world.has_leaving();
        self.world.heal_all();
        let recovered_ms = self.recover(moving)?;
        self.load(self.timeout * 2)?;
        self.drain_load()?;
        self.world.check_complete()?;
        self.world.check_accepted()?;
        Ok(Report {
            height: self.world.height(),
            terms: self.world.terms_led(),
            recovered_ms,
            counts: self.world.counts(),
            trace: self.world.trace(),
        })
    }

    /// Load and faults.
    fn inject(&mut self, end: u64) -> Result<(), Violation> {
        let mut next = self.world.now() + self.rng.range(0, self.timeout);
        while self.world.now() < end {
            self.step()?;
            if self.world.now() >= next {
                self.fault()?;
                // A removed node serves no blocks here, and may be the only one that has them.
                self.world.trouble_brokers(!self.faults.contains(&Fault::Shrink));
                next = self.world.now() + self.rng.range(20, self.timeout);
            }
        }
        Ok(())
    }

    fn inject_within(&mut self, bounds: Bounds) -> Result<(), Violation> {
        while self.world.now() < self.duration {
            self.inject(self.world.now() + bounds.outage_ms)?;
            let options = self.world.options;
            self.world.heal_all();
            self.world.options = options;
            self.load(3 * bounds.outage_ms)?;
        }
        self.timeout = bounds.patience_ms;
        Ok(())
    }

    fn step(&mut self) -> Result<(), Violation> {
        let pause = self.rng.range(2, 40);
        self.world.run(pause)?;
        if let Some(wiped) = self.wiped {
            let role = self.world.status(wiped).map(|status| status.role);
            // A crash before the sync would put it back into quarantine.
            let durable = !self.world.syncing().contains(&wiped);
            if durable && role.is_some_and(|role| role != Role::Quarantined) {
                self.wiped = None;
            }
        }
        if let Some(leader) = self.world.proposer() {
            let batch = self.world.batch();
            // A refusal is an answer like any other.
            let _ = self.world.propose(leader, batch);
        }
        if self.world.options.liars != 0 {
            self.suspect();
        }
        Ok(())
    }

    /// The orderers' part if a leader may lie: they suspect one that does not order what it gets.
    fn suspect(&mut self) {
        let (height, now) = (self.world.height(), self.world.now());
        if height == self.progress.0 && now < self.progress.1 + self.timeout / 4 {
            return;
        }
        if height == self.progress.0 {
            for id in self.world.ids() {
                if let Some(status) = self.world.status(id) {
                    self.world.notify(id, Event::Suspected { term: status.term });
                }
            }
        }
        self.progress = (height, now);
    }

    fn load(&mut self, ms: u64) -> Result<(), Violation> {
        let end = self.world.now() + ms;
        while self.world.now() < end {
            self.step()?;
        }
        Ok(())
    }

    /// Runs until an entry is delivered that was proposed after healing; returns how long that took.
    fn recover(&mut self, moving: bool) -> Result<u64, Violation> {
        let healed = self.world.now();
        let begin = self.world.last_arrival().max(healed);
        let deadline = Deadline::new(self.timeout, moving, self.world.options.drift);
        loop {
            self.step()?;
            let waited = self.world.now().saturating_sub(begin);
            let first = self.world.record().first_delivery_of_proposals_since(healed);
            if let Some(first) = first {
                return Ok(first - healed);
            }
            deadline.check(waited)?;
        }
    }

    /// Runs without load until all consenters have all blocks.
    fn drain_load(&mut self) -> Result<(), Violation> {
        for _ in 0..20 {
            self.world.run(self.timeout)?;
            if self.world.check_complete().and(self.world.check_accepted()).is_ok() {
                break;
            }
        }
        Ok(())
    }

    fn fault(&mut self) -> Result<(), Violation> {
        let choice = self.rng.range(0, self.faults.len() as u64 * 2 + 2) as usize;
        let fault = match self.faults.get(choice) {
            Some(fault) => *fault,
            None if self.rng.range(0, 2) == 0 => Fault::Heal,
            None => Fault::Restart,
        };
        self.inflict(fault)
    }

    fn any_node(&mut self) -> Option<NodeId> {
        let ids = self.world.ids();
        let at = self.rng.range(0, ids.len() as u64) as usize;
        // Half of the time the leader: its loss has the greatest effect.
        let leader = self.world.leader().filter(|_| self.rng.range(0, 2) == 0);
        leader.or(ids.get(at).copied())
    }

    fn inflict(&mut self, fault: Fault) -> Result<(), Violation> {
        let Some(node) = self.any_node() else { return Ok(()) };
        match fault {
            Fault::Crash => self.world.crash(node),
            Fault::CrashSyncing => self.crash_syncing()?,
            Fault::CrashAll => self.world.ids().into_iter().for_each(|id| self.world.crash(id)),
            Fault::Partition => self.partition(),
            Fault::OneWay => self.one_way(node),
            Fault::Pause => self.world.pause(node),
            Fault::Wipe => self.wipe(node),
            Fault::Grow => self.change_consenters(true)?,
            Fault::Shrink => self.change_consenters(false)?,
            Fault::Transfer => self.world.notify(node, Event::TransferLeadership { to: None }),
            Fault::Loss => {
                let lost = self.rng.range(0, 500);
                self.world.options.network.lost = lost;
            }
            Fault::Trap => self.trap(),
            Fault::Storm => self.storm()?,
            Fault::Jump => {
                let ms = self.rng.range(1, self.timeout * 3);
                self.world.jump(node, ms);
            }
            Fault::Clog => self.world.clog(node, self.rng.range(1, self.timeout * 3)),
            Fault::Heal => self.world.heal(),
            Fault::Restart => self.restart_some(),
        }
        Ok(())
    }

    /// A power failure of the nodes that wait for their disks.
    fn crash_syncing(&mut self) -> Result<(), Violation> {
        for _ in 0..20 {
            let syncing = self.world.syncing();
            if syncing.len() * 2 >= self.world.ids().len() {
                syncing.into_iter().for_each(|id| self.world.crash(id));
                break;
            }
            self.world.run(1)?;
        }
        Ok(())
    }

    fn trap(&mut self) {
        let trap = if self.rng.range(0, 2) == 0 { Trap::Vote } else { Trap::Promise };
        self.world.trap(trap);
    }

    /// All nodes stall past the election timeout, as when a host is suspended, and resume at about
    /// the same time: many campaign in one term, and a voter crashes.
    fn storm(&mut self) -> Result<(), Violation> {
        let mut ids = self.world.ids();
        ids.iter().for_each(|id| self.world.pause(*id));
        self.world.run(self.timeout * 3 / 2)?;
        self.world.trap(Trap::Vote);
        let first = self.rng.range(0, ids.len() as u64) as usize;
        ids.rotate_left(first);
        for id in ids {
            self.world.resume(id);
            let pause = self.rng.range(0, 10);
            self.world.run(pause)?;
        }
        Ok(())
    }

    fn restart_some(&mut self) {
        for id in self.world.ids() {
            if self.rng.range(0, 3) > 0 {
                self.world.resume(id);
                self.world.start(id);
            }
        }
    }

    fn partition(&mut self) {
        let ids = self.world.ids();
        let group: BTreeSet<NodeId> =
            ids.into_iter().filter(|_| self.rng.range(0, 2) == 0).collect();
        self.world.heal();
        self.world.partition(&group);
    }

    /// Cuts all links from the node, or all links to it.
    fn one_way(&mut self, node: NodeId) {
        let outward = self.rng.range(0, 2) == 0;
        for other in self.world.ids().into_iter().filter(|other| *other != node) {
            let (from, to) = if outward { (node, other) } else { (other, node) };
            self.world.cut(from, to);
        }
    }

    /// Loses one log at a time, and only if the others form a quorum.
    fn wipe(&mut self, node: NodeId) {
        let replaceable = self.world.consenters().is_some_and(|m| m.len() >= 3 && m.contains(node));
        if replaceable && self.wiped.is_none() && !self.world.has_quarantine() {
            self.world.wipe(node);
            self.wiped = Some(node);
        }
    }

    fn change_consenters(&mut self, grow: bool) -> Result<(), Violation> {
        // The leader's disk is busy most of the time.
        for _ in 0..20 {
            if self.try_change(grow) {
                break;
            }
            self.world.run(3)?;
        }
        Ok(())
    }

    fn try_change(&mut self, grow: bool) -> bool {
        let (Some(leader), Some(consenters)) = (self.world.proposer(), self.world.consenters())
        else {
            return false;
        };
        let quiet = self.wiped.is_none() && !self.world.has_quarantine();
        let fits = if grow { consenters.len() < self.most } else { consenters.len() > 1 };
        if !quiet || !fits {
            return false;
        }
        let identities = if grow {
            identities_but(&consenters, None, Some(consenters.next_id()))
        } else {
            let at = self.rng.range(0, consenters.len() as u64) as usize;
            identities_but(&consenters, consenters.ids().nth(at), None)
        };
        let entry = self.world.config(&identities);
        entry.is_ok_and(|entry| self.world.propose(leader, entry).is_ok())
    }
}
