//! A run under random faults, and the properties to check during and after it.

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};

use weft_config::{BatchSize, edit};
use weft_sim::Network;
use weft_sim::Rng;
use weft_sim::brokers::BROKERS;

use super::fixture::{self, ELECTION_MS, Kind, Voting};
use super::host::Down;
use super::record::{Counts, Violation};
use super::world::{Bug, World};
use weft_ordering::msgprocessor::Class;

/// How long faults are injected, milliseconds.
const DURATION: u64 = 10_000;
/// Longer than an accepted envelope waits for a leader.
const SETTLE: u64 = 40_000;

/// A run that failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("seed {seed} at {at} ms: {violation}\n{hosts}")]
pub struct Failure {
    /// Replays the run.
    pub seed: u64,
    /// The virtual time.
    pub at: u64,
    /// The violation.
    pub violation: Violation,
    /// The orderers at that time, a line each.
    pub hosts: String,
}

/// The result of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Report {
    /// Blocks ordered.
    pub height: u64,
    /// Milliseconds from healing until an envelope was ordered that was sent after it, if all
    /// consenters were up to date.
    pub recovered_ms: Option<u64>,
    /// How often things happened.
    pub counts: Counts,
    /// Equal for equal runs.
    pub trace: u64,
}

/// The faults; each run has a random selection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    Crash,
    CrashAll,
    Stop,
    Partition,
    OneWay,
    Pause,
    Full,
    JoinAgain,
    Grow,
    Shrink,
    Loss,
    Damage,
    Voting,
    Options,
    Heal,
    Restart,
}

const FAULTS: [Fault; 11] = [
    Fault::Crash,
    Fault::CrashAll,
    Fault::Stop,
    Fault::Partition,
    Fault::OneWay,
    Fault::Pause,
    Fault::Full,
    Fault::JoinAgain,
    Fault::Grow,
    Fault::Shrink,
    Fault::Loss,
];

/// Runs one seed.
///
/// # Errors
/// The first violation, with what replays it.
pub fn explore(kind: Kind, seed: u64, bug: Bug) -> Result<Report, Failure> {
    let mut run = Run::new(kind, seed, bug);
    let outcome = catch_unwind(AssertUnwindSafe(|| run.run_all()));
    let violation = match outcome {
        Ok(Ok(report)) => return Ok(report),
        Ok(Err(violation)) => violation,
        Err(panic) => {
            let text = panic.downcast_ref::<String>().cloned();
            let text = text.or_else(|| panic.downcast_ref::<&str>().map(|s| (*s).to_owned()));
            Violation::Panic(text.unwrap_or_default())
        }
    };
    let line =
        |host: u64| format!("  host {host}: {}\n", run.world.hosts[host as usize].describe());
    let hosts = run.world.all().into_iter().map(line).collect();
    Err(Failure { seed, at: run.world.now(), violation, hosts })
}

struct Run {
    world: World,
    rng: Rng,
    faults: Vec<Fault>,
}

impl Run {
    fn new(kind: Kind, seed: u64, bug: Bug) -> Self {
        let mut rng = Rng::new(seed ^ 0x5eed);
        let sizes = match kind {
            Kind::Raft | Kind::Paxos | Kind::Kafka | Kind::Work => [1, 3, 3, 3, 4, 5],
            Kind::Bft | Kind::Fabric | Kind::Stake => [1, 4, 4, 4, 5, 7],
        };
        let size = sizes[rng.range(0, 6) as usize];
        let mut world = World::new(kind, size, seed, bug);
        world.network = Network {
            min_delay: 1,
            max_delay: rng.range(1, 40),
            lost: [0, 0, 20, 150][rng.range(0, 4) as usize],
            repeated: [0, 30, 200][rng.range(0, 3) as usize],
        };
        world.sync_ms = [0, 5, 40, 100][rng.range(0, 4) as usize];
        world.fetch_ms = [10, 50, 400][rng.range(0, 3) as usize];
        world.failing_syncs = [0, 0, 2][rng.range(0, 3) as usize];
        // A different selection of faults in every run reaches states that all faults together
        // hide.
        let mut faults: Vec<Fault> = FAULTS.into_iter().filter(|_| rng.range(0, 2) == 0).collect();
        // SmartBFT's rules may need the report of every consenter, so they promise no progress after the
        // loss of a disk (docs/concepts/consensus.md).
        if seed % 4 == 1 && size >= 3 && kind != Kind::Fabric {
            // A quorum of the consenters has to keep its disks.
            faults.retain(|fault| !matches!(fault, Fault::Grow | Fault::Shrink));
            faults.push(Fault::Damage);
        } else if seed % 4 > 1 && matches!(kind, Kind::Bft | Kind::Stake) {
            faults.push(Fault::Voting);
        } else if seed.is_multiple_of(4) && matches!(kind, Kind::Paxos | Kind::Kafka) {
            faults.push(Fault::Options);
        }
        for host in 0..size as u64 {
            let slow = rng.range(0, 4) == 0;
            world.plan_join(host, if slow { rng.range(0, 3_000) } else { 0 });
        }
        Self { world, rng, faults }
    }

    fn run_all(&mut self) -> Result<Report, Violation> {
        match self.world.kind {
            Kind::Work => self.inject_briefly()?,
            _ => self.inject(DURATION)?,
        }
        let whole = self.heal_all();
        let recovered_ms = self.recover(whole)?;
        self.settle()?;
        self.check_complete()?;
        self.world.record.check_counted()?;
        Ok(Report {
            height: self.world.record.height(),
            recovered_ms: whole.then_some(recovered_ms),
            counts: self.world.counts,
            trace: self.world.trace(),
        })
    }

    /// Load and faults.
    fn inject(&mut self, end: u64) -> Result<(), Violation> {
        let mut next = self.world.now() + self.rng.range(0, ELECTION_MS);
        while self.world.now() < end {
            self.step()?;
            if self.world.now() >= next {
                self.fault();
                self.world.trouble_brokers();
                next = self.world.now() + self.rng.range(20, ELECTION_MS);
            }
        }
        Ok(())
    }

    /// The assumption of proof of work: links and processes are back after four block intervals, and
    /// twice as many pass without a new fault.
    fn inject_briefly(&mut self) -> Result<(), Violation> {
        while self.world.now() < DURATION * 3 / 2 {
            self.inject(self.world.now() + 4 * fixture::BLOCK_MS)?;
            self.world.cuts.heal();
            let end = self.world.now() + 8 * fixture::BLOCK_MS;
            while self.world.now() < end {
                self.restart_some();
                self.step()?;
            }
        }
        Ok(())
    }

    fn step(&mut self) -> Result<(), Violation> {
        let pause = self.rng.range(10, 60);
        self.world.run(pause)?;
        for _ in 0..self.rng.range(1, 3) {
            let host = self.any_consenter();
            self.world.transact(host);
        }
        self.world.run(0)
    }

    fn any_consenter(&mut self) -> u64 {
        let consenters = self.world.consenters();
        let at = self.rng.range(0, consenters.len() as u64) as usize;
        consenters.get(at).copied().unwrap_or_default()
    }

    /// Ends all faults. Whether every consenter has a log with which it can continue at once.
    fn heal_all(&mut self) -> bool {
        let world = &mut self.world;
        world.cuts.heal();
        world.brokers.fault = None;
        world.network = Network::good();
        (world.sync_ms, world.fetch_ms, world.failing_syncs) = (3, 10, 0);
        for host in world.all() {
            if world.host(host).disk.is_damaged() {
                world.replace_disk(host);
            }
            world.host(host).disk.set_full(false);
            world.host(host).paused = false;
            if world.host(host).running.as_ref().is_some_and(|running| running.stopping) {
                world.crash(host);
            }
            world.start(host);
            world.work(host);
        }
        let consenters = world.consenters();
        for host in &consenters {
            if world.host(*host).running.is_none() {
                world.plan_join(*host, 0);
            }
        }
        self.all_vote()
    }

    /// Whether every consenter has a log and all blocks that it knows of.
    fn all_vote(&self) -> bool {
        self.world.consenters().into_iter().all(|host| {
            let running = self.world.hosts[host as usize].running.as_ref();
            let view = running.map(|running| running.core.view());
            view.and_then(|view| view.engine).is_some_and(|engine| {
                let quarantined = engine.role == weft_engine::Role::Quarantined;
                !quarantined && engine.catching_up_to.is_none()
            })
        })
    }

    /// I5: an envelope that is sent after healing is ordered within two election timeouts, or later
    /// if a consenter has to fetch blocks first. In a BFT channel every failed view makes the next one
    /// longer, so it may take as long as one of those.
    fn recover(&mut self, whole: bool) -> Result<u64, Violation> {
        let healed = self.world.now();
        let at_once = whole && self.world.kind.trusts_leader();
        let confirming = if self.world.kind == Kind::Work { 80 * fixture::BLOCK_MS } else { 0 };
        let bound = confirming + ELECTION_MS * if at_once { 2 } else { 16 };
        loop {
            self.step()?;
            let waited = self.world.now() - healed;
            if let Some(first) = self.world.record.first_ordered_since(healed) {
                return Ok(first - healed);
            }
            if waited > bound {
                return Err(Violation::Stuck { waited });
            }
        }
    }

    /// Runs without load until all consenters have all blocks and no envelope waits.
    fn settle(&mut self) -> Result<(), Violation> {
        let end = self.world.now() + SETTLE;
        while self.world.now() < end {
            self.world.run(1_000)?;
            let counted = self.world.record.check_counted().is_ok();
            if counted && self.check_complete().is_ok() {
                break;
            }
        }
        Ok(())
    }

    /// I1: all consenters have all blocks.
    fn check_complete(&self) -> Result<(), Violation> {
        let expected = self.world.record.height();
        for host in self.world.consenters() {
            let height = self.world.hosts[host as usize].height();
            if height != expected {
                return Err(Violation::Lost { host, height, expected });
            }
        }
        Ok(())
    }

    fn fault(&mut self) {
        let choice = self.rng.range(0, self.faults.len() as u64 * 2 + 2) as usize;
        let fault = match self.faults.get(choice) {
            Some(fault) => *fault,
            None if self.rng.range(0, 2) == 0 => Fault::Heal,
            None => Fault::Restart,
        };
        self.inflict(fault);
    }

    /// Half of the time the leader: its loss has the greatest effect.
    fn victim(&mut self) -> u64 {
        let leader = self.world.leader().filter(|_| self.rng.range(0, 2) == 0);
        leader.unwrap_or_else(|| self.any_consenter())
    }

    fn inflict(&mut self, fault: Fault) {
        let host = self.victim();
        match fault {
            Fault::Crash => self.world.crash(host),
            Fault::CrashAll => self.world.all().into_iter().for_each(|h| self.world.crash(h)),
            Fault::Stop => self.world.stop(host),
            Fault::Partition => self.partition(),
            Fault::OneWay => self.one_way(host),
            Fault::Pause => self.world.host(host).paused = true,
            Fault::Full => self.world.host(host).disk.set_full(true),
            Fault::JoinAgain => self.join_again(),
            Fault::Grow => self.change_consenters(true),
            Fault::Shrink => self.change_consenters(false),
            Fault::Loss => self.world.network.lost = self.rng.range(0, 400),
            Fault::Damage => self.damage(host),
            Fault::Voting => self.change_voting(),
            Fault::Options => self.change_options(),
            Fault::Heal => self.world.cuts.heal(),
            Fault::Restart => self.restart_some(),
        }
    }

    fn restart_some(&mut self) {
        for host in self.world.all() {
            if self.rng.range(0, 3) > 0 {
                self.world.host(host).disk.set_full(false);
                self.world.host(host).paused = false;
                self.world.start(host);
                self.world.work(host);
            }
        }
    }

    fn partition(&mut self) {
        let all = self.world.all();
        let group: BTreeSet<u64> =
            all.iter().copied().filter(|_| self.rng.range(0, 2) == 0).collect();
        self.world.cuts.heal();
        self.world.cuts.partition(&[&all[..], &[BROKERS]].concat(), &group);
    }

    /// Cuts all links from the host, or all links to it.
    fn one_way(&mut self, host: u64) {
        let outward = self.rng.range(0, 2) == 0;
        for other in self.world.all().into_iter().filter(|other| *other != host) {
            let (from, to) = if outward { (host, other) } else { (other, host) };
            self.world.cuts.cut(from, to);
        }
    }

    /// Flips bits on one disk in a run, which is replaced in the end.
    fn damage(&mut self, host: u64) {
        let has_blocks = self.world.hosts.iter().filter(|one| one.height() > 2).count() > 1;
        if has_blocks && self.all_vote() {
            self.faults.retain(|fault| *fault != Fault::Damage);
            self.world.host(host).disk.damage(self.rng.range(1, 8) as u8);
        }
    }

    fn change_voting(&mut self) {
        let Some(leader) = self.world.leader().filter(|_| self.all_vote()) else { return };
        let voting =
            [Voting::Stable, Voting::Rotating, Voting::Stake][self.rng.range(0, 3) as usize];
        let bundle = self.world.config.1.clone();
        let update =
            fixture::update(&bundle, |config| fixture::change_voting(&bundle, config, voting));
        self.world.broadcast(leader, update, Class::ConfigUpdate);
    }

    /// Restarts the engines of Paxos, and has those of Kafka cut blocks elsewhere.
    fn change_options(&mut self) {
        let Some(leader) = self.world.leader() else { return };
        let bundle = self.world.config.1.clone();
        let update = fixture::update(&bundle, |config| {
            fixture::change_paxos(&bundle, config, |options| options.snapshot_interval_bytes += 1);
            let present = bundle.orderer().expect("an orderer group").batch_size;
            let max_message_count = present.max_message_count % 7 + 3;
            edit::set_batch_size(config, BatchSize { max_message_count, ..present })
                .expect("a change that fits");
        });
        self.world.broadcast(leader, update, Class::ConfigUpdate);
    }

    /// An administrator misses a failed channel and joins it again.
    fn join_again(&mut self) {
        let failed = |host: &u64| {
            let host = &self.world.hosts[*host as usize];
            host.running.is_none() && host.down == Down::Failed
        };
        let failed = self.world.all().into_iter().find(failed);
        if let Some(host) = failed {
            self.world.join(host);
        }
    }

    fn change_consenters(&mut self, add: bool) {
        let Some(leader) = self.world.leader() else { return };
        let consenters = self.world.consenters();
        let all = self.world.all();
        let others: Vec<u64> =
            all.into_iter().filter(|host| consenters.contains(host) != add).collect();
        let fits = if add { consenters.len() < 5 } else { consenters.len() > 1 };
        let at = self.rng.range(0, others.len() as u64) as usize;
        // A consenter of a BFT channel that lost its log never votes again, and one that joins late may
        // have lost it. An operator waits for each.
        let waits = self.world.kind.is_bft() && !self.all_vote();
        let Some(host) = others.get(at).copied().filter(|_| fits && !waits) else { return };
        let Some(running) = &self.world.hosts[leader as usize].running else { return };
        let listed =
            weft_ordering::consenters::listed(&running.bundle).into_iter().filter_map(|c| c.link);
        let node = &fixture::network().orderers[host as usize];
        if listed.map(|link| link.endpoint).any(|endpoint| endpoint == node.endpoint) == add {
            return;
        }
        let update = fixture::update(&running.bundle, |config| match self.world.kind {
            Kind::Raft | Kind::Paxos | Kind::Kafka | Kind::Work => {
                fixture::change_consenter(config, node, add)
            }
            Kind::Bft | Kind::Fabric | Kind::Stake => {
                fixture::change_bft_consenter(&running.bundle, config, node, add);
            }
        });
        if self.world.broadcast(leader, update, Class::ConfigUpdate) {
            let counts = &mut self.world.counts;
            *(if add { &mut counts.grown } else { &mut counts.shrunk }) += 1;
        }
    }
}
