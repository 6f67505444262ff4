//! One channel's schedule, with its clock and the calls that sleep in it.

use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};
use tokio::time::{Instant, timeout_at};
use weft_committer::CommitListener;
use weft_config::Bundle;
use weft_endorsing::schedule::{BatchLimits, ClientId, GatewayId, Millis, Schedule, Ticket};
use weft_ledger::rwset::TxRwSet;
use weft_rpc::budget::Slot;
use weft_types::{BlockNumber, ValidationCode};

use super::metrics::ChannelMetrics;

pub(super) struct Queue {
    pub gateway: GatewayId,
    pub metrics: ChannelMetrics,
    /// The chaincodes whose transactions take no turns.
    excluded: Vec<String>,
    started: Instant,
    clients: RandomState,
    state: Mutex<State>,
    /// Tells the timer that the schedule is due earlier, or that it is gone.
    timer: Arc<Notify>,
}

pub(super) struct State {
    /// A call from outside a server has no budget.
    pub schedule: Schedule<Option<Slot>>,
    sleepers: HashMap<Ticket, oneshot::Sender<()>>,
}

impl State {
    /// What resolves when the schedule wakes the call.
    pub fn sleep(&mut self, ticket: Ticket) -> oneshot::Receiver<()> {
        let (sender, receiver) = oneshot::channel();
        self.sleepers.insert(ticket, sender);
        receiver
    }

    pub fn abandon(&mut self, ticket: Ticket) {
        self.sleepers.remove(&ticket);
        self.schedule.on_abandoned(ticket);
    }
}

impl Queue {
    pub fn start(gateway: GatewayId, metrics: ChannelMetrics, excluded: Vec<String>) -> Arc<Self> {
        let queue = Arc::new(Self {
            gateway,
            metrics,
            excluded,
            started: Instant::now(),
            clients: RandomState::new(),
            state: Mutex::new(State { schedule: Schedule::new(gateway), sleepers: HashMap::new() }),
            timer: Arc::default(),
        });
        let weak = Arc::downgrade(&queue);
        let timer = Arc::clone(&queue.timer);
        tokio::spawn(async move {
            while let Some(due) = weak.upgrade().map(|queue| queue.advance()) {
                match due {
                    Some(due) => timeout_at(due, timer.notified()).await.unwrap_or_default(),
                    None => timer.notified().await,
                }
            }
        });
        queue
    }

    /// Ends what is due, and returns the time to do so again.
    fn advance(&self) -> Option<Instant> {
        let due = self.update(|state| state.schedule.due())?;
        Some(self.started + Duration::from_millis(due))
    }

    pub fn millis(&self, at: Instant) -> Millis {
        at.saturating_duration_since(self.started).as_millis() as Millis
    }

    /// Whether a transaction uses keys of an excluded chaincode, as through a call from another one.
    pub fn excludes(&self, rwset: &TxRwSet) -> bool {
        rwset.namespaces.iter().any(|used| self.excluded.contains(&used.namespace))
    }

    pub fn client(&self, creator: &[u8]) -> ClientId {
        self.clients.hash_one(creator)
    }

    /// Applies an event at the present time, and carries out its effects.
    pub fn update<R>(&self, event: impl FnOnce(&mut State) -> R) -> R {
        let now = self.millis(Instant::now());
        let mut state = self.state.lock();
        let was_due = state.schedule.due().unwrap_or(Millis::MAX);
        state.schedule.on_time(now);
        let result = event(&mut state);
        let effects = state.schedule.settle();
        for ticket in effects.woken {
            // Dropping the sender wakes the call.
            state.sleepers.remove(&ticket);
        }
        if state.schedule.due().is_some_and(|due| due < was_due) {
            self.timer.notify_one();
        }
        self.metrics.lapses.inc_by(effects.lapses);
        result
    }
}

impl CommitListener for Queue {
    fn on_block(
        &self,
        bundle: &Bundle,
        number: BlockNumber,
        tx_ids: &[String],
        codes: &[ValidationCode],
    ) {
        let Some(orderer) = bundle.orderer() else { return };
        let limits = BatchLimits {
            timeout: orderer.batch_timeout.as_millis() as Millis,
            transactions: orderer.batch_size.max_message_count as usize,
        };
        self.update(|state| state.schedule.on_block(number, tx_ids, codes, limits));
    }
}

impl Drop for Queue {
    fn drop(&mut self) {
        self.timer.notify_one();
    }
}
