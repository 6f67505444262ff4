//! Envelopes between the queue and a proposal. Pure.

use std::collections::VecDeque;

use bytes::Bytes;
use weft_config::{BatchSize, OrdererConfig};
use weft_engine::{Change, Millis};

use super::growth::Growth;
use super::io::Ticket;
use super::pace::Pace;
use crate::blockcutter::BlockCutter;
use crate::protocol::millis;

/// Batches that wait for the engine. Further envelopes stay in the queue, where they count.
const READY: usize = 2;
/// The least time between two batches, for each proposal in flight. Near consenters commit sooner, so
/// they get no smaller blocks. Far ones get a few blocks in a round trip, however long that is.
const PIPELINE_STEP_MS: u64 = 20;

/// A proposal for the engine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Proposal {
    /// A batch of transactions.
    Normal(Vec<Bytes>, DataHash),
    /// A configuration.
    Config(Config),
}

/// The hash of a batch, which an engine with a log of blocks needs with the proposal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DataHash {
    Missing,
    Requested(Ticket),
    Known(Bytes),
}

impl Proposal {
    fn normal(envelopes: Vec<Bytes>) -> Self {
        Self::Normal(envelopes, DataHash::Missing)
    }

    /// The ticket of the sender that waits for an answer.
    pub fn reply(&self) -> Option<Ticket> {
        match self {
            Self::Normal(..) => None,
            Self::Config(config) => config.reply,
        }
    }
}

/// A configuration to propose.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Config {
    /// The CONFIG envelope.
    pub envelope: Bytes,
    /// Its effect on the consenters.
    pub change: Change,
    /// The sequence of the configuration that it follows.
    pub sequence: u64,
    /// The ticket of the sender that waits for an answer.
    pub reply: Option<Ticket>,
}

/// The content of a [`Batcher`].
pub struct Taken {
    pub envelopes: Vec<Bytes>,
    pub configs: Vec<Config>,
}

/// Cuts batches and keeps them until the engine accepts them.
pub struct Batcher {
    cutter: BlockCutter,
    /// BatchTimeout, milliseconds.
    timeout: u64,
    cut_when_idle: bool,
    /// When the first of the pending envelopes came, and the latest time to cut them.
    opened: Option<Millis>,
    deadline: Option<Millis>,
    last_cut: Option<Millis>,
    pace: Pace,
    /// The earliest time to cut them by the pace, while the engine takes proposals.
    paced: Option<Millis>,
    growth: Growth,
    /// Whether the pending envelopes wait for the engine, also beyond their deadline.
    is_held: bool,
    ready: VecDeque<Proposal>,
    config_waits: bool,
}

impl Batcher {
    pub fn new(cut_when_idle: bool) -> Self {
        Self {
            cutter: BlockCutter::new(BatchSize::default()),
            timeout: 2000,
            cut_when_idle,
            opened: None,
            deadline: None,
            last_cut: None,
            pace: Pace::default(),
            paced: None,
            growth: Growth::default(),
            is_held: false,
            ready: VecDeque::new(),
            config_waits: false,
        }
    }

    /// Sets the channel's limits.
    pub fn configure(&mut self, orderer: &OrdererConfig) {
        self.cutter.set_limits(orderer.batch_size);
        self.timeout = millis(orderer.batch_timeout);
    }

    /// Lowers the size of batches to what this orderer can deliver. None grows beyond `most_bytes`.
    pub fn limit(&mut self, size: BatchSize, most_bytes: usize) {
        self.cutter.set_limits(size);
        self.growth.limit(size.preferred_max_bytes as usize, most_bytes);
    }

    /// Sets the round trip between consenters that decide one block at a time; 0 for all others.
    pub fn set_round_trip(&mut self, round_trip_ms: u64) {
        self.growth.set_round_trip(round_trip_ms);
    }

    /// The engine has accepted a batch of this size.
    pub fn on_proposed(&mut self, bytes: usize, now: Millis) {
        self.growth.on_proposed(bytes, now);
    }

    /// The engine has delivered a block.
    pub fn on_block(&mut self, now: Millis) {
        if let Some(bytes) = self.growth.on_block(now) {
            self.cutter.set_preferred_bytes(u32::try_from(bytes).unwrap_or(u32::MAX));
        }
    }

    /// Whether more envelopes may be taken from the queue.
    pub fn has_room(&self) -> bool {
        self.ready.len() < READY && !self.config_waits
    }

    /// Takes a gateway's wish for the pause between blocks.
    pub fn report(&mut self, pause_ms: u64, now: Millis) {
        self.pace.report(pause_ms, now);
    }

    pub fn add(&mut self, envelope: Bytes, now: Millis) {
        let full = self.cutter.add(envelope);
        let cut = !full.is_empty();
        if cut {
            self.last_cut = Some(now);
        }
        self.ready.extend(full.into_iter().map(Proposal::normal));
        if self.cutter.is_empty() {
            self.deadline = None;
        } else if cut || self.deadline.is_none() {
            self.opened = Some(now);
            self.deadline = Some(now.plus(self.timeout));
        }
    }

    /// Adds a configuration behind all earlier envelopes. No envelope is added behind it until it
    /// is proposed.
    pub fn add_config(&mut self, config: Config) {
        self.cut();
        self.ready.push_back(Proposal::Config(config));
        self.config_waits = true;
    }

    fn cut(&mut self) {
        self.pace.cut(self.cutter.len());
        self.deadline = None;
        self.ready.extend(self.cutter.cut().map(Proposal::normal));
    }

    /// Cuts a batch at the deadline, or by the pace. `in_flight` counts the engine's proposals, and is
    /// `None` if the next one has to wait for them.
    pub fn cut_if_due(&mut self, now: Millis, in_flight: Option<usize>) {
        self.paced = None;
        // A batch that is cut now would leave no sooner, and would take a decision of its own.
        self.is_held = self.growth.is_far() && (in_flight.is_none() || !self.ready.is_empty());
        if self.cutter.is_empty() || self.is_held {
            return;
        }
        let idle = self.cut_when_idle && in_flight.is_some() && self.ready.is_empty();
        let gap = self.pace.after_cut().max(PIPELINE_STEP_MS * in_flight.unwrap_or(0) as u64);
        let after_cut = self.last_cut.map(|last| last.plus(gap));
        let after_first = self.opened.map(|at| at.plus(self.pace.after_first_envelope(now)));
        let earliest = after_cut.max(after_first).filter(|earliest| *earliest > now);
        let due = self.deadline.is_some_and(|deadline| deadline <= now);
        if due || (idle && earliest.is_none()) {
            self.last_cut = Some(now);
            self.cut();
        } else if idle {
            self.paced = earliest;
        }
    }

    /// The latest time for the next [`Self::cut_if_due`].
    pub fn deadline(&self) -> Option<Millis> {
        [self.deadline.filter(|_| !self.is_held), self.paced].into_iter().flatten().min()
    }

    /// Returns a batch whose hash nobody computes yet. It then waits for [`Self::set_hash`].
    pub fn request_hash(&mut self, ticket: Ticket) -> Option<Vec<Bytes>> {
        self.ready.iter_mut().find_map(|proposal| match proposal {
            Proposal::Normal(envelopes, hash @ DataHash::Missing) => {
                *hash = DataHash::Requested(ticket);
                Some(envelopes.clone())
            }
            _ => None,
        })
    }

    /// Ignores the hash of a batch that was removed meanwhile.
    pub fn set_hash(&mut self, ticket: Ticket, data_hash: Bytes) {
        for proposal in &mut self.ready {
            if let Proposal::Normal(_, hash) = proposal
                && *hash == DataHash::Requested(ticket)
            {
                *hash = DataHash::Known(data_hash.clone());
            }
        }
    }

    /// The oldest proposal, unless it waits for its hash.
    pub fn next(&mut self) -> Option<Proposal> {
        debug_assert!(
            self.ready
                .iter()
                .rev()
                .skip(1)
                .all(|proposal| matches!(proposal, Proposal::Normal(..))),
            "a config entry is the last one"
        );
        let is_waiting =
            |next: &Proposal| matches!(next, Proposal::Normal(_, DataHash::Requested(_)));
        if self.ready.front().is_some_and(is_waiting) {
            return None;
        }
        let next = self.ready.pop_front()?;
        if matches!(next, Proposal::Config(..)) {
            self.config_waits = false;
        }
        Some(next)
    }

    /// Puts a proposal back that the engine does not accept yet.
    pub fn put_back(&mut self, proposal: Proposal) {
        self.config_waits |= matches!(proposal, Proposal::Config(..));
        self.ready.push_front(proposal);
    }

    /// Whether nothing waits here.
    pub fn is_empty(&self) -> bool {
        self.cutter.is_empty() && self.ready.is_empty()
    }

    /// Cuts the pending envelopes without a wait.
    pub fn cut_now(&mut self, now: Millis) {
        self.paced = None;
        if !self.cutter.is_empty() {
            self.last_cut = Some(now);
            self.cut();
        }
    }

    /// Removes everything after a loss of leadership.
    pub fn take_all(&mut self) -> Taken {
        self.cut();
        (self.config_waits, self.paced) = (false, None);
        let mut taken = Taken { envelopes: Vec::new(), configs: Vec::new() };
        for proposal in std::mem::take(&mut self.ready) {
            match proposal {
                Proposal::Normal(envelopes, _) => taken.envelopes.extend(envelopes),
                Proposal::Config(config) => taken.configs.push(config),
            }
        }
        taken
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn batcher(cut_when_idle: bool) -> Batcher {
        let mut batcher = Batcher::new(cut_when_idle);
        batcher.cutter.set_limits(BatchSize { max_message_count: 3, ..BatchSize::default() });
        batcher.timeout = 1000;
        batcher
    }

    fn config() -> Config {
        Config { envelope: "c".into(), change: Change::None, sequence: 1, reply: Some(2) }
    }

    fn normal(batcher: &mut Batcher) -> Option<usize> {
        batcher.next().map(|proposal| match proposal {
            Proposal::Normal(envelopes, _) => envelopes.len(),
            Proposal::Config(..) => 0,
        })
    }

    #[test]
    fn an_envelope_alone_is_cut_at_once() {
        let (mut batcher, now) = (batcher(true), Millis(7));
        batcher.add("a".into(), now);
        batcher.cut_if_due(now, Some(0));
        assert_eq!(normal(&mut batcher), Some(1));
        assert_eq!(batcher.deadline(), None);
    }

    #[test]
    fn batches_are_hashed_once_and_keep_their_order() {
        let mut batcher = batcher(true);
        for envelope in ["a", "b"] {
            batcher.add(envelope.into(), Millis(0));
            batcher.cut_now(Millis(0));
        }
        assert_eq!(batcher.request_hash(1), Some(vec!["a".into()]));
        assert_eq!(batcher.request_hash(2), Some(vec!["b".into()]));
        batcher.set_hash(2, "of b".into());
        batcher.set_hash(7, "of a removed batch".into());
        assert_eq!(batcher.next(), None);
        batcher.set_hash(1, "of a".into());
        let refused = batcher.next().unwrap();
        assert_eq!(refused, Proposal::Normal(vec!["a".into()], DataHash::Known("of a".into())));
        batcher.put_back(refused);
        assert_eq!(batcher.request_hash(3), None);
    }

    #[test]
    fn there_is_no_pause_behind_a_block_of_one() {
        let (mut batcher, now) = (batcher(true), Millis(7));
        batcher.add("a".into(), now);
        batcher.cut_if_due(now, Some(0));
        assert_eq!(normal(&mut batcher), Some(1));
        batcher.add("b".into(), now);
        batcher.cut_if_due(now, Some(0));
        assert_eq!(normal(&mut batcher), Some(1));
    }

    #[test]
    fn the_pace_follows_the_size_of_blocks() {
        let (mut batcher, now) = (batcher(true), Millis(7));
        batcher.cutter.set_limits(BatchSize::default());
        for _ in 0..3 {
            batcher.add("a".into(), now);
        }
        batcher.cut_if_due(now, Some(0));
        assert_eq!(normal(&mut batcher), Some(3));
        batcher.add("b".into(), now);
        batcher.cut_if_due(now, Some(0));
        assert_eq!(batcher.deadline(), Some(now.plus(7)));
        for _ in 0..99 {
            batcher.add("b".into(), now);
        }
        let later = now.plus(25);
        batcher.cut_if_due(later, Some(0));
        assert_eq!(normal(&mut batcher), Some(100));
        batcher.add("c".into(), later);
        batcher.cut_if_due(later, Some(0));
        assert_eq!(batcher.deadline(), Some(later.plus(25)));
    }

    #[test]
    fn a_reported_pause_gathers_a_wave_that_follows_a_silence() {
        let mut batcher = batcher(true);
        batcher.report(200, Millis(5000));
        for now in [5000, 5199].map(Millis) {
            batcher.add("a".into(), now);
            batcher.cut_if_due(now, Some(0));
            assert_eq!((normal(&mut batcher), batcher.deadline()), (None, Some(Millis(5200))));
        }
        batcher.cut_if_due(Millis(5200), Some(0));
        assert_eq!(normal(&mut batcher), Some(2));
    }

    #[test]
    fn a_batch_does_not_wait_for_the_round_trip_of_another() {
        let mut batcher = batcher(true);
        let mut cuts = Vec::new();
        for now in (0..150).map(Millis) {
            if batcher.is_empty() {
                batcher.add("a".into(), now);
            }
            batcher.cut_if_due(now, Some(cuts.len()));
            cuts.extend(batcher.next().map(|_| now.0));
        }
        assert_eq!(cuts, [0, 20, 60, 120]);
    }

    #[test]
    fn while_the_engine_is_full_the_timeout_is_the_ceiling() {
        let (mut batcher, now) = (batcher(true), Millis(7));
        batcher.add("a".into(), now);
        batcher.cut_if_due(now, None);
        assert_eq!(normal(&mut batcher), None);
        assert_eq!(batcher.deadline(), Some(now.plus(1000)));
        batcher.cut_if_due(now.plus(1000), None);
        assert_eq!(normal(&mut batcher), Some(1));
    }

    #[test]
    fn far_consenters_get_all_that_arrived_during_a_decision() {
        let mut batcher = batcher(true);
        batcher.set_round_trip(150);
        for now in [Millis(0), Millis(5000)] {
            batcher.add("a".into(), now);
            batcher.cut_if_due(now.plus(2000), None);
            assert_eq!((normal(&mut batcher), batcher.deadline()), (None, None));
        }
        batcher.cut_if_due(Millis(7000), Some(0));
        assert_eq!(normal(&mut batcher), Some(2));
    }

    #[test]
    fn without_cutting_when_idle_the_timeout_decides() {
        let (mut batcher, now) = (batcher(false), Millis(7));
        batcher.add("a".into(), now);
        batcher.cut_if_due(now, Some(0));
        assert_eq!(normal(&mut batcher), None);
        batcher.cut_if_due(now.plus(1000), Some(0));
        assert_eq!(normal(&mut batcher), Some(1));
    }

    #[test]
    fn a_configuration_stands_alone_and_holds_the_queue() {
        let (mut batcher, now) = (batcher(true), Millis(7));
        batcher.add("a".into(), now);
        batcher.add_config(config());
        assert!(!batcher.has_room());
        assert_eq!(normal(&mut batcher), Some(1));
        let config = batcher.next().unwrap();
        assert!(batcher.has_room());
        batcher.put_back(config.clone());
        assert!(!batcher.has_room());
        assert_eq!(batcher.next(), Some(config));
        assert_eq!(batcher.next(), None);
    }

    #[test]
    fn lost_leadership_takes_out_everything() {
        let (mut batcher, now) = (batcher(true), Millis(7));
        for envelope in ["a", "b", "c", "d"] {
            batcher.add(envelope.into(), now);
        }
        batcher.add_config(config());
        let taken = batcher.take_all();
        assert_eq!(taken.envelopes, ["a", "b", "c", "d"]);
        assert_eq!(taken.configs, [config()]);
        assert!(batcher.is_empty());
        assert!(batcher.has_room());
        assert_eq!(batcher.next(), None);
    }
}
