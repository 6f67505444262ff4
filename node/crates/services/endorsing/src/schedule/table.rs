//! The claims and the waiters of one channel.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use weft_protos::inspection::HotKey;
use weft_types::{BlockNumber, ValidationCode};

use super::contended::Contended;
use super::entry::{
    Claim, ClientId, Entry, FOREIGN_LEASE_MS, GatewayId, LEASE_MS, Millis, Patience, Phase,
    ROUND_TRIPS_PER_TRANSACTION, Ticket, WORK_MS,
};
use super::footprint::{Footprint, Key};
use super::index::Index;
use super::lapses::Lapses;
use super::rivals::Rivals;
use super::slow_blocks::{BatchLimits, SlowBlocks};

/// Half the streams of a connection: a waiter keeps one, and the `Submit` that it waits for needs one.
const MAX_WAITERS: usize = 512;

/// What becomes of a simulation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Decision {
    /// The transaction holds its keys.
    Claimed,
    /// The simulation is discarded. A call of this gateway waits until it is woken.
    Collides,
    /// The transaction goes on without a claim.
    Unscheduled,
}

/// What the caller has to carry out after events.
#[derive(Debug, Default)]
pub struct Effects {
    /// Calls that are to simulate again.
    pub woken: Vec<Ticket>,
    /// Leases that lapsed while others waited.
    pub lapses: u64,
}

/// A channel's schedule. `M` accounts for a transaction's memory, and is dropped with it.
///
/// Call [`on_time`](Self::on_time) before events, and [`settle`](Self::settle) after them.
#[derive(Debug)]
pub struct Schedule<M> {
    now: Millis,
    /// No phase ends earlier.
    due: Option<Millis>,
    foreign_lease: Millis,
    /// The round trip to the farthest node.
    round_trip: Millis,
    entries: BTreeMap<Ticket, Entry<M>>,
    tickets: HashMap<Arc<str>, Ticket>,
    held: Index,
    waiting: Index,
    reserved: Index,
    /// Waiters whose keys may have become free.
    candidates: BTreeSet<Ticket>,
    effects: Effects,
    lapses: Lapses,
    rivals: Rivals,
    slow_blocks: SlowBlocks,
    contended: Contended,
}

impl<M> Schedule<M> {
    /// The empty schedule of a gateway.
    #[must_use]
    pub fn new(gateway: GatewayId) -> Self {
        Self {
            now: 0,
            due: None,
            foreign_lease: FOREIGN_LEASE_MS,
            round_trip: 0,
            entries: BTreeMap::new(),
            tickets: HashMap::new(),
            held: Index::default(),
            waiting: Index::default(),
            reserved: Index::default(),
            candidates: BTreeSet::new(),
            effects: Effects::default(),
            lapses: Lapses::default(),
            rivals: Rivals::new(gateway),
            slow_blocks: SlowBlocks::default(),
            contended: Contended::default(),
        }
    }

    /// Sets the round trip to the farthest node. Phases that begin from now on allow for it.
    pub fn set_round_trip(&mut self, round_trip: Millis) {
        self.round_trip = round_trip;
        self.rivals.set_transit(self.transit());
    }

    /// The time that a transaction spends between nodes.
    fn transit(&self) -> Millis {
        self.round_trip.saturating_mul(ROUND_TRIPS_PER_TRANSACTION)
    }

    /// The latest time for [`on_time`](Self::on_time); `None` if the schedule is empty.
    #[must_use]
    pub fn due(&self) -> Option<Millis> {
        self.due
    }

    /// The keys that calls have waited for lately, the most frequent first.
    #[must_use]
    pub fn hot_keys(&self) -> Vec<HotKey> {
        self.contended.list(self.now)
    }

    /// Sets the time, and ends the phases that are due.
    pub fn on_time(&mut self, now: Millis) {
        self.now = self.now.max(now);
        if self.due.is_none_or(|due| now < due) {
            return;
        }
        let ended = self.entries.iter().filter(|(_, entry)| entry.due <= now);
        for ticket in Vec::from_iter(ended.map(|(ticket, _)| *ticket)) {
            self.end_phase(ticket);
        }
        self.wake_candidates();
        self.due = self.entries.values().map(|entry| entry.due).min();
    }

    /// A call of this gateway has been simulated, for the first time or again.
    pub fn on_simulated(
        &mut self,
        ticket: Ticket,
        claim: Claim,
        patience: Patience,
        memory: M,
    ) -> Decision {
        let earlier = self.remove(ticket);
        if !self.admits(&claim) {
            return Decision::Unscheduled;
        }
        let mut entry = Entry::new(claim, patience, memory);
        entry.woken = earlier.as_ref().and_then(|earlier| earlier.woken);
        // A reservation does not take back a turn that was given.
        let blocker = match earlier {
            Some(_) => self.held.find(&entry.claim.footprint, |_| true),
            None => self.blocker(ticket, &entry.claim.footprint),
        };
        let Some(key) = blocker.cloned() else {
            self.insert(ticket, entry, Phase::Endorsing, self.now + WORK_MS + self.transit());
            return Decision::Claimed;
        };
        if self.now >= patience.until || self.waiting.transactions() >= MAX_WAITERS {
            return Decision::Unscheduled;
        }
        self.contended.add(&key, self.now);
        self.enqueue(ticket, entry);
        Decision::Collides
    }

    /// A proposal of another gateway has been simulated. It collides only if that gateway `can_wait`.
    pub fn on_foreign(
        &mut self,
        ticket: Ticket,
        claim: Claim,
        gateway: GatewayId,
        can_wait: bool,
        memory: M,
    ) -> Decision {
        if !self.admits(&claim) {
            return Decision::Unscheduled;
        }
        if self.is_wanted(&claim.footprint) {
            self.rivals.add(gateway, self.now);
        }
        let wins = |holder: &Entry<M>| match holder.phase {
            Phase::Answered | Phase::Submitted => true,
            Phase::Endorsing => holder.claim.precedes(&claim),
            // A gateway knows best what has become of its own transactions.
            Phase::Foreign(other) => other != gateway && holder.claim.precedes(&claim),
            _ => false,
        };
        let is_winner = |holder| self.entries.get(&holder).is_some_and(wins);
        if can_wait && self.held.find(&claim.footprint, is_winner).is_some() {
            return Decision::Collides;
        }
        let entry = Entry::new(claim, Patience::default(), memory);
        self.insert(
            ticket,
            entry,
            Phase::Foreign(gateway),
            self.now + self.foreign_lease + self.transit(),
        );
        Decision::Claimed
    }

    /// Another peer reports a collision of a call, which has had so many `simulations`. The call waits
    /// until it is woken.
    pub fn on_refused(&mut self, ticket: Ticket, simulations: u32) {
        let Some(entry) = self.remove(ticket) else { return self.effects.woken.push(ticket) };
        if self.held.find(&entry.claim.footprint, |_| true).is_some() {
            return self.enqueue(ticket, entry);
        }
        let pause = self.rivals.head_start() * Millis::from(simulations);
        let due = entry.patience.until.min(self.now + pause.min(LEASE_MS));
        self.insert(ticket, entry, Phase::Yielding, due);
    }

    /// A call's client gets the endorsed transaction.
    pub fn on_answered(&mut self, ticket: Ticket) {
        let Some(entry) = self.entries.get_mut(&ticket) else { return };
        if let Some(woken) = entry.woken {
            self.rivals.on_endorsed(self.now - woken);
        }
        if entry.phase.waits() {
            return self.on_abandoned(ticket);
        }
        entry.phase = Phase::Answered;
        // The client may be as far away.
        entry.due = self.now + LEASE_MS + self.round_trip;
        self.due = self.due.map(|due| due.min(entry.due));
    }

    /// A client submits a transaction. Returns its ticket if that renews a claim, which it does once.
    pub fn on_submitted(&mut self, tx_id: &str, client: ClientId) -> Option<Ticket> {
        let ticket = *self.tickets.get(tx_id)?;
        let entry = self.entries.get_mut(&ticket)?;
        let is_endorsed = matches!(entry.phase, Phase::Answered | Phase::Foreign(_));
        if !is_endorsed || entry.claim.client != client {
            return None;
        }
        entry.phase = Phase::Submitted;
        entry.due = self.now + WORK_MS + self.round_trip * ROUND_TRIPS_PER_TRANSACTION;
        Some(ticket)
    }

    /// A call has failed or was cancelled.
    pub fn on_abandoned(&mut self, ticket: Ticket) {
        self.remove(ticket);
    }

    /// A block is committed, and simulations see its writes.
    pub fn on_block(
        &mut self,
        number: BlockNumber,
        tx_ids: &[String],
        codes: &[ValidationCode],
        limits: BatchLimits,
    ) {
        self.slow_blocks.on_block(tx_ids.len(), self.waiting.transactions(), limits, self.now);
        // A block that comes at its timeout is not the client's fault.
        self.foreign_lease =
            LEASE_MS.saturating_add(limits.timeout).clamp(FOREIGN_LEASE_MS, WORK_MS);
        let leads = self.rivals.leads(number, self.now);
        for (tx_id, code) in tx_ids.iter().zip(codes) {
            let Some(ticket) = self.tickets.get(tx_id.as_str()).copied() else { continue };
            let Some(entry) = self.remove(ticket) else { continue };
            if *code == ValidationCode::Valid {
                self.remove_invalidated(&entry.claim.footprint);
            }
            if entry.phase.waits() || entry.phase == Phase::Yielding {
                // The client has sent the same proposal elsewhere.
                self.effects.woken.push(ticket);
            } else if !leads && self.is_wanted(&entry.claim.footprint) {
                self.insert(ticket, entry, Phase::Resting, self.now + self.rivals.head_start());
            }
        }
    }

    /// Gives free keys to waiters, and returns the effects since the last call.
    pub fn settle(&mut self) -> Effects {
        self.wake_candidates();
        self.assert_tables_agree();
        std::mem::take(&mut self.effects)
    }

    /// Each entry has its id in `tickets`, and either holds its keys or waits. Only waiters reserve.
    fn assert_tables_agree(&self) {
        let entries = self.entries.len();
        debug_assert_eq!(self.tickets.len(), entries);
        debug_assert_eq!(self.held.transactions() + self.waiting.transactions(), entries);
        debug_assert!(self.reserved.transactions() <= self.waiting.transactions());
        debug_assert!(entries == 0 || self.due.is_some(), "a phase has no end");
    }

    fn wake_candidates(&mut self) {
        while let Some(ticket) = self.candidates.pop_first() {
            let is_free = |entry: &Entry<M>| {
                entry.phase.waits() && self.blocker(ticket, &entry.claim.footprint).is_none()
            };
            if self.entries.get(&ticket).is_some_and(is_free)
                && let Some(mut entry) = self.detach(ticket)
            {
                entry.woken = Some(self.now);
                self.insert(ticket, entry, Phase::Woken, self.now + WORK_MS + self.transit());
                self.effects.woken.push(ticket);
            }
        }
    }

    fn end_phase(&mut self, ticket: Ticket) {
        let Some(entry) = self.remove(ticket) else { return };
        match entry.phase {
            Phase::Waiting | Phase::Reserving | Phase::Yielding => {
                self.enqueue(ticket, entry);
                self.candidates.insert(ticket);
            }
            Phase::Answered | Phase::Foreign(_) if self.is_wanted(&entry.claim.footprint) => {
                self.lapses.add(entry.claim.client, self.now);
                self.effects.lapses += 1;
            }
            _ => {}
        }
    }

    /// Makes a call wait, for as long as it still may.
    fn enqueue(&mut self, ticket: Ticket, entry: Entry<M>) {
        let patience = entry.patience;
        if self.now < patience.reserves_at() {
            self.insert(ticket, entry, Phase::Waiting, patience.reserves_at());
        } else if self.now < patience.until {
            self.insert(ticket, entry, Phase::Reserving, patience.until);
        } else {
            self.effects.woken.push(ticket);
        }
    }

    /// Whether a claim may enter. It replaces another gateway's earlier attempt at the transaction.
    fn admits(&mut self, claim: &Claim) -> bool {
        if let Some(twin) = self.tickets.get(&claim.tx_id).copied() {
            if !self.is_foreign(twin) {
                return false;
            }
            self.remove(twin);
            // Or repeating a proposal would renew its lease for ever.
            self.wake_candidates();
        }
        !self.lapses.is_suspended(claim.client, self.now) && !self.slow_blocks.is_paused(self.now)
    }

    /// Ends the claims of other gateways that a committed write has made invalid. They have usually
    /// lost to it at a third peer, and will be in no block.
    fn remove_invalidated(&mut self, committed: &Footprint) {
        let readers = self.held.readers(committed).map(|(_, ticket)| ticket);
        for ticket in Vec::from_iter(readers.filter(|ticket| self.is_foreign(*ticket))) {
            self.remove(ticket);
        }
    }

    fn is_foreign(&self, ticket: Ticket) -> bool {
        self.entries.get(&ticket).is_some_and(|entry| matches!(entry.phase, Phase::Foreign(_)))
    }

    fn is_wanted(&self, footprint: &Footprint) -> bool {
        self.waiting.find(footprint, |_| true).is_some()
    }

    /// A key for which a call has to wait.
    fn blocker<'a>(&'a self, ticket: Ticket, footprint: &'a Footprint) -> Option<&'a Key> {
        let held = self.held.find(footprint, |_| true);
        held.or_else(|| self.reserved.find(footprint, |other| other < ticket))
    }

    fn insert(&mut self, ticket: Ticket, mut entry: Entry<M>, phase: Phase, due: Millis) {
        entry.phase = phase;
        entry.due = due;
        self.due = Some(self.due.map_or(due, |earliest| earliest.min(due)));
        self.change_indexes(phase, |index| index.insert(ticket, &entry.claim.footprint));
        let twin = self.tickets.insert(Arc::clone(&entry.claim.tx_id), ticket);
        debug_assert!(twin.is_none(), "a transaction has two tickets");
        let replaced = self.entries.insert(ticket, entry);
        debug_assert!(replaced.is_none(), "a ticket has two entries");
    }

    /// Takes an entry out, and notes the waiters that it has blocked.
    fn remove(&mut self, ticket: Ticket) -> Option<Entry<M>> {
        let entry = self.detach(ticket)?;
        if entry.phase != Phase::Waiting && self.waiting.transactions() > 0 {
            let blocked = self.waiting.collisions(&entry.claim.footprint);
            self.candidates.extend(blocked.map(|(_, waiter)| waiter));
        }
        Some(entry)
    }

    fn detach(&mut self, ticket: Ticket) -> Option<Entry<M>> {
        let entry = self.entries.remove(&ticket)?;
        let listed = self.tickets.remove(&entry.claim.tx_id);
        debug_assert_eq!(listed, Some(ticket));
        self.change_indexes(entry.phase, |index| index.remove(ticket, &entry.claim.footprint));
        Some(entry)
    }

    fn change_indexes(&mut self, phase: Phase, change: impl Fn(&mut Index)) {
        change(if phase.waits() { &mut self.waiting } else { &mut self.held });
        if phase == Phase::Reserving {
            change(&mut self.reserved);
        }
    }
}
