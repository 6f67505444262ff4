//! Clients move units between accounts, through real schedules and a model of peers and orderer.
//!
//! Under faults some calls get no turn, and validation must catch their conflicts. The model validates
//! only those. A conflict between calls that had turns reaches the balances, and a call may be left
//! unscheduled only for a reason that the model has seen too.

use std::collections::BTreeMap;
use std::rc::Rc;

use weft_endorsing::schedule::{Claim, Decision, Patience, Schedule};
use weft_engine::rng::Rng;
use weft_types::ValidationCode;

use crate::{BATCH, claim, tx_id};

const WAIT_MS: u64 = 10_000;
const TRANSACTIONS: u64 = 400;
const CLIENTS: u64 = 24;
/// A client that has lost fewer endorsed transactions is not suspended.
const LOSSES_BEFORE_SUSPENSION: u32 = 3;
/// Fewer late blocks in a row do not pause a schedule.
const LATE_BLOCKS_BEFORE_PAUSE: usize = 3;

#[derive(Clone, Copy, Debug)]
struct Scenario {
    gateways: u64,
    accounts: u64,
    /// Whether the next gateway's peer endorses too.
    is_shared: bool,
    /// Of calls that are cancelled, clients that vanish and envelopes that are lost.
    fault_percent: u64,
}

#[derive(Clone, Copy, Default, PartialEq)]
struct Account {
    balance: i64,
    version: u64,
}

struct Transfer {
    accounts: [usize; 2],
    read: [Account; 2],
    patience: Patience,
    simulations: u32,
    is_waiting: bool,
    /// The ledger's height at the last simulation.
    read_height: u64,
    /// Whether every schedule that was asked gave it the keys while it could still wait.
    has_turn: bool,
}

/// A block, which has one transfer.
struct Block {
    time: u64,
    transfer: u64,
    is_applied: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    Simulated,
    AskedOther,
    Refused,
    Endorsed,
    Submitted,
    Ordered,
}

struct World {
    scenario: Scenario,
    random: Rng,
    now: u64,
    height: u64,
    steps: BTreeMap<(u64, u64), Step>,
    schedules: Vec<Schedule<Rc<()>>>,
    memory: Rc<()>,
    accounts: Vec<Account>,
    transfers: Vec<Transfer>,
    ended: u64,
    invalid: u64,
    blocks: Vec<Block>,
    /// For each client, the endorsed transactions that reached no block.
    losses: [u32; CLIENTS as usize],
}

impl World {
    fn run(scenario: Scenario, seed: u64) -> Self {
        println!("{scenario:?}, seed {seed}");
        let mut world = Self {
            scenario,
            random: Rng::new(seed),
            now: 0,
            height: 1,
            steps: BTreeMap::new(),
            schedules: (0..scenario.gateways).map(Schedule::new).collect(),
            memory: Rc::default(),
            accounts: vec![Account::default(); scenario.accounts as usize],
            transfers: Vec::new(),
            ended: 0,
            invalid: 0,
            blocks: Vec::new(),
            losses: [0; CLIENTS as usize],
        };
        (0..CLIENTS).for_each(|_| world.begin());
        while world.advance().is_some() {}
        assert_eq!(world.ended, TRANSACTIONS, "a call was never woken");
        world.assert_balances();
        assert_eq!(Rc::strong_count(&world.memory), 1, "an entry is left");
        world
    }

    fn advance(&mut self) -> Option<()> {
        let next_step = self.steps.keys().next().map(|(at, _)| *at);
        self.now = self.schedules.iter().filter_map(Schedule::due).chain(next_step).min()?;
        self.schedules.iter_mut().for_each(|schedule| schedule.on_time(self.now));
        if next_step == Some(self.now) {
            let ((_, number), step) = self.steps.pop_first()?;
            self.take(number, step);
        }
        let woken = self.schedules.iter_mut().flat_map(|schedule| schedule.settle().woken);
        for number in Vec::from_iter(woken) {
            let transfer = &mut self.transfers[number as usize];
            assert!(std::mem::take(&mut transfer.is_waiting), "woken twice");
            // A refusal can be on its way when the patience ends.
            assert!(self.now <= transfer.patience.until + 10, "waited too long");
            self.simulate(number);
        }
        Some(())
    }

    fn begin(&mut self) {
        let count = self.scenario.accounts;
        let from = self.random.draw() % count;
        let to = (from + 1 + self.random.draw() % (count - 1)) % count;
        self.transfers.push(Transfer {
            accounts: [from as usize, to as usize],
            read: Default::default(),
            patience: Patience { since: self.now, until: self.now + WAIT_MS },
            simulations: 0,
            is_waiting: false,
            read_height: 0,
            has_turn: false,
        });
        self.simulate(self.transfers.len() as u64 - 1);
    }

    fn end(&mut self) {
        self.ended += 1;
        if (self.transfers.len() as u64) < TRANSACTIONS {
            self.begin();
        }
    }

    fn simulate(&mut self, number: u64) {
        let transfer = &mut self.transfers[number as usize];
        transfer.read = transfer.accounts.map(|account| self.accounts[account]);
        transfer.read_height = self.height;
        transfer.simulations += 1;
        self.then(number, Step::Simulated);
    }

    fn then(&mut self, number: u64, step: Step) {
        self.steps.insert((self.now + self.random.range(1, 10), number), step);
    }

    fn claim(&self, number: u64) -> Claim {
        let [from, to] = self.transfers[number as usize].accounts;
        claim(number, number % CLIENTS, &format!("rw:{from} rw:{to}"))
    }

    fn take(&mut self, number: u64, step: Step) {
        let gateway = number % self.scenario.gateways;
        let is_faulty = self.random.draw() % 100 < self.scenario.fault_percent;
        let claim = self.claim(number);
        let memory = self.memory.clone();
        let transfer = &mut self.transfers[number as usize];
        let is_stale = transfer.read != transfer.accounts.map(|account| self.accounts[account]);
        let can_wait = self.now < transfer.patience.until;
        let own = &mut self.schedules[gateway as usize];
        match step {
            Step::Simulated => {
                let decision = own.on_simulated(number, claim, transfer.patience, memory);
                transfer.has_turn = decision == Decision::Claimed && can_wait;
                match decision {
                    _ if is_faulty => {
                        own.on_abandoned(number);
                        self.end();
                    }
                    Decision::Collides => transfer.is_waiting = true,
                    Decision::Claimed if is_stale && can_wait => self.simulate(number),
                    Decision::Claimed if self.scenario.is_shared => {
                        self.then(number, Step::AskedOther)
                    }
                    _ => self.then(number, Step::Endorsed),
                }
                self.assert_justified(number, decision);
            }
            Step::AskedOther if is_stale && can_wait => self.simulate(number),
            Step::AskedOther => {
                let other = &mut self.schedules[((gateway + 1) % self.scenario.gateways) as usize];
                let decision = other.on_foreign(number, claim, gateway, can_wait, memory);
                transfer.has_turn &= decision == Decision::Claimed && can_wait;
                self.assert_justified(number, decision);
                match decision {
                    Decision::Collides => self.then(number, Step::Refused),
                    _ => self.then(number, Step::Endorsed),
                }
            }
            Step::Refused => {
                transfer.is_waiting = true;
                own.on_refused(number, transfer.simulations);
            }
            Step::Endorsed => {
                own.on_answered(number);
                self.then(number, Step::Submitted);
            }
            Step::Submitted | Step::Ordered if is_faulty => {
                self.losses[claim.client as usize] += 1;
                self.end();
            }
            Step::Submitted => {
                own.on_submitted(&claim.tx_id, claim.client);
                self.then(number, Step::Ordered);
            }
            Step::Ordered => self.commit(number, is_stale),
        }
    }

    /// Without this, a schedule could excuse every conflict by giving no turns.
    fn assert_justified(&self, number: u64, decision: Decision) {
        if decision != Decision::Unscheduled {
            return;
        }
        let is_out_of_time = self.now >= self.transfers[number as usize].patience.until;
        let may_be_suspended = self.losses[(number % CLIENTS) as usize] >= LOSSES_BEFORE_SUSPENSION;
        let times =
            Vec::from_iter([0].into_iter().chain(self.blocks.iter().map(|block| block.time)));
        let are_late = |run: &[u64]| run.windows(2).all(|pair| pair[1] - pair[0] >= BATCH.timeout);
        let may_be_paused = times.windows(LATE_BLOCKS_BEFORE_PAUSE + 1).any(are_late);
        assert!(is_out_of_time || may_be_suspended || may_be_paused, "{number} was denied a turn");
    }

    /// Whether the schedules had to keep every transfer that has overwritten this one's reads away.
    fn is_protected(&self, number: u64) -> bool {
        let Scenario { gateways, is_shared, .. } = self.scenario;
        let transfer = &self.transfers[number as usize];
        let later_blocks = &self.blocks[transfer.read_height as usize - 1..];
        let excuses_conflict = |block: &Block| {
            let writer = &self.transfers[block.transfer as usize];
            let collides =
                writer.accounts.iter().any(|account| transfer.accounts.contains(account));
            let has_same_schedules =
                number % gateways == block.transfer % gateways || gateways == 2 && is_shared;
            block.is_applied && collides && !(writer.has_turn && has_same_schedules)
        };
        transfer.has_turn && !later_blocks.iter().any(excuses_conflict)
    }

    /// Each balance is the sum of its transfers. The total alone would miss updates that are lost on
    /// both sides, as with two accounts they always are.
    fn assert_balances(&self) {
        let mut expected = vec![0; self.accounts.len()];
        for block in self.blocks.iter().filter(|block| block.is_applied) {
            let [from, to] = self.transfers[block.transfer as usize].accounts;
            expected[from] -= 1;
            expected[to] += 1;
        }
        let balances = Vec::from_iter(self.accounts.iter().map(|account| account.balance));
        assert_eq!(balances, expected, "an update was lost");
    }

    /// Where the schedules had to prevent a conflict, the writes of a stale transfer are applied too,
    /// so that the balances show it.
    fn commit(&mut self, number: u64, is_stale: bool) {
        let is_applied = !is_stale || self.is_protected(number);
        self.blocks.push(Block { time: self.now, transfer: number, is_applied });
        let transfer = &self.transfers[number as usize];
        if is_applied {
            for (side, amount) in [(0, -1), (1, 1)] {
                let balance = transfer.read[side].balance + amount;
                self.accounts[transfer.accounts[side]] = Account { balance, version: self.height };
            }
        }
        if is_applied && is_stale {
            // A later lost update could cancel this one.
            self.assert_balances();
        }
        self.invalid += u64::from(is_stale);
        let code = if is_stale { ValidationCode::MvccReadConflict } else { ValidationCode::Valid };
        for schedule in &mut self.schedules {
            schedule.on_block(self.height, &[tx_id(number)], &[code], BATCH);
        }
        self.height += 1;
        self.end();
    }

    fn simulations_each(&self) -> f64 {
        let all: u32 = self.transfers.iter().map(|transfer| transfer.simulations).sum();
        f64::from(all) / TRANSACTIONS as f64
    }
}

fn seeds() -> std::ops::Range<u64> {
    0..std::env::var("WEFT_SIM_SEEDS").map_or(40, |count| count.parse().unwrap())
}

fn scenario(seed: u64, gateways: u64) -> Scenario {
    let accounts = [2, 5, 20, 100][seed as usize % 4];
    Scenario { gateways, accounts, is_shared: gateways > 1, fault_percent: 0 }
}

#[test]
fn through_one_gateway_nothing_fails_and_nothing_is_simulated_three_times() {
    for seed in seeds() {
        let world = World::run(scenario(seed, 1), seed);
        assert_eq!(world.invalid, 0);
        assert!(world.transfers.iter().all(|transfer| transfer.simulations <= 2));
    }
}

#[test]
fn through_two_gateways_that_both_endorse_nothing_fails() {
    for seed in seeds() {
        let world = World::run(scenario(seed, 2), seed);
        println!("{} simulations each", world.simulations_each());
        assert_eq!(world.invalid, 0);
        assert!(world.simulations_each() < 2.6);
    }
}

#[test]
fn every_call_ends_in_time_and_turns_prevent_conflicts_whatever_is_lost() {
    for seed in seeds() {
        let calm = scenario(seed, 1 + seed % 3);
        let is_shared = calm.is_shared && seed % 5 > 0;
        let world = World::run(Scenario { is_shared, fault_percent: 1 + seed % 7, ..calm }, seed);
        assert!(world.invalid < world.height - 1);
        let had_turn = |block: &&Block| world.transfers[block.transfer as usize].has_turn;
        let turns = world.blocks.iter().filter(had_turn).count();
        println!("{turns} of {} had a turn, {} were invalid", world.blocks.len(), world.invalid);
    }
}
