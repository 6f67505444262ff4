//! One call's way through the schedule.
//!
//! A discarded call runs again under its transaction id, which only some shims allow. So no simulation is
//! discarded before its [`Streams`] have agreed.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio::time::Instant;
use weft_blocking::reading;
use weft_committer::Channel;
use weft_endorsing::schedule::{Claim, Decision, Footprint, Patience, Ticket};
use weft_ledger::mvcc;
use weft_ledger::rwset::TxRwSet;
use weft_rpc::budget;
use weft_runtime::Streams;
use weft_types::ParsedHeader;

use super::queue::Queue;
use super::wire::Sender;

/// Most simulations of one call.
const MAX_SIMULATIONS: u32 = 16;

/// A call's place in the schedule. Dropping it frees the keys, unless the call was answered.
pub struct Turn {
    queue: Arc<Queue>,
    ticket: Ticket,
    origin: Origin,
    call: Option<budget::Call>,
    progress: Mutex<Progress>,
}

#[derive(Clone, Copy)]
pub(super) enum Origin {
    Own(Patience),
    Foreign(Sender),
}

/// A simulation that the contract ended with success.
pub(crate) struct Simulated {
    pub rwset: TxRwSet,
    /// Its state had at least so many blocks.
    pub height: u64,
    pub writes_private: bool,
    pub streams: Streams,
}

#[derive(Default)]
struct Progress {
    repeats: u32,
    stage: Stage,
    /// Those of the last simulation.
    streams: Streams,
}

#[derive(Default)]
enum Stage {
    #[default]
    Unclaimed,
    Claimed(Arc<Simulated>),
    /// A block has changed what the simulation read. The call keeps its keys.
    Stale,
    Waiting(oneshot::Receiver<()>),
    /// Another gateway has to wait.
    Refused,
    Answered,
}

impl Stage {
    fn is_discarded(&self) -> bool {
        matches!(self, Self::Stale | Self::Waiting(_) | Self::Refused)
    }
}

impl Turn {
    pub(super) fn new(
        queue: Arc<Queue>,
        ticket: Ticket,
        origin: Origin,
        call: Option<budget::Call>,
    ) -> Self {
        Self { queue, ticket, origin, call, progress: Mutex::default() }
    }

    /// Whether a simulation may be endorsed. It does not wait for other transactions.
    pub(crate) async fn admits(
        &self,
        channel: &Channel,
        header: &ParsedHeader,
        mut simulated: Simulated,
    ) -> bool {
        let forbids_repeats = simulated.streams.forbid_repeats();
        self.progress.lock().streams = std::mem::take(&mut simulated.streams);
        if self.queue.excludes(&simulated.rwset) {
            return true;
        }
        let Some(footprint) = Footprint::of(&simulated.rwset) else { return true };
        let can_go_stale = footprint.has_reads() && self.can_repeat();
        let claim = Claim {
            tx_id: header.channel_header.tx_id.as_str().into(),
            client: self.queue.client(header.creator()),
            proposed: header.timestamp(),
            footprint: Arc::new(footprint),
        };
        let mut stage =
            if forbids_repeats { Stage::Unclaimed } else { self.claim(claim, simulated) };
        // In this order no writer is missed: it is in the state before it leaves the schedule.
        if let Stage::Claimed(simulated) = &stage
            && can_go_stale
            && simulated.is_stale(channel).await
        {
            stage = Stage::Stale;
        }
        if stage.is_discarded() && !self.is_repeatable().await {
            self.queue.update(|state| state.abandon(self.ticket));
            stage = Stage::Unclaimed;
        }
        if let (Stage::Unclaimed, Origin::Own(_)) = (&stage, self.origin) {
            self.queue.metrics.unscheduled.inc();
        }
        self.progress.lock().stage = stage;
        !self.is_discarded()
    }

    fn claim(&self, claim: Claim, simulated: Simulated) -> Stage {
        let memory = self.call.as_ref().map(|call| call.reserve(claim.footprint.bytes()));
        let Ok(memory) = memory.transpose() else { return Stage::Unclaimed };
        let can_repeat = self.can_repeat();
        self.queue.update(|state| {
            let decision = match self.origin {
                Origin::Own(patience) => {
                    let patience = if can_repeat { patience } else { Patience::default() };
                    state.schedule.on_simulated(self.ticket, claim, patience, memory)
                }
                Origin::Foreign(Sender { gateway, can_wait }) => {
                    state.schedule.on_foreign(self.ticket, claim, gateway, can_wait, memory)
                }
            };
            match (decision, self.origin) {
                (Decision::Claimed, _) => Stage::Claimed(Arc::new(simulated)),
                (Decision::Unscheduled, _) => Stage::Unclaimed,
                (Decision::Collides, Origin::Own(_)) => Stage::Waiting(state.sleep(self.ticket)),
                (Decision::Collides, Origin::Foreign(_)) => Stage::Refused,
            }
        })
    }

    fn can_repeat(&self) -> bool {
        match self.origin {
            Origin::Own(patience) => {
                self.progress.lock().repeats + 1 < MAX_SIMULATIONS
                    && self.queue.millis(Instant::now()) < patience.until
            }
            Origin::Foreign(sender) => sender.can_wait,
        }
    }

    /// Whether the contracts of the last simulation can run it again. Other peers are taken to run the
    /// same contracts.
    pub(crate) async fn is_repeatable(&self) -> bool {
        let streams = self.progress.lock().streams.clone();
        streams.allow_repeats().await
    }

    /// Whether the call has to begin again.
    pub(crate) fn is_discarded(&self) -> bool {
        self.progress.lock().stage.is_discarded()
    }

    /// Whether to ask a peer again after a `pause`. A call that has begun again depends on a block that
    /// the peer may still lack.
    pub(crate) fn asks_again_after(&self, pause: Duration) -> bool {
        let Origin::Own(patience) = self.origin else { return false };
        self.progress.lock().repeats > 0
            && self.queue.millis(Instant::now() + pause) < patience.until
    }

    /// The headers for other endorsers, once the call holds its keys.
    pub(crate) fn sender(&self) -> Option<Sender> {
        let simulated = self.claimed()?;
        Some(Sender { gateway: self.queue.gateway, can_wait: self.can_take_back(&simulated) })
    }

    fn claimed(&self) -> Option<Arc<Simulated>> {
        match &self.progress.lock().stage {
            Stage::Claimed(simulated) => Some(Arc::clone(simulated)),
            _ => None,
        }
    }

    /// Private values are stored and sent when this peer endorses, which makes their simulation final.
    fn can_take_back(&self, simulated: &Simulated) -> bool {
        !simulated.writes_private && self.can_repeat()
    }

    /// Another endorser reports a collision.
    pub(crate) async fn on_refused(&self) {
        if !self.is_repeatable().await {
            return;
        }
        let mut progress = self.progress.lock();
        if let Stage::Claimed(_) = progress.stage {
            progress.stage = Stage::Waiting(self.queue.update(|state| {
                state.schedule.on_refused(self.ticket, progress.repeats + 1);
                state.sleep(self.ticket)
            }));
        }
    }

    /// Another endorser has a different result. Discards this peer's if a block has outdated it.
    pub(crate) async fn on_mismatch(&self, channel: &Channel) {
        if let Some(simulated) = self.claimed()
            && self.can_take_back(&simulated)
            && simulated.is_stale(channel).await
            && self.is_repeatable().await
            && !self.is_discarded()
        {
            self.progress.lock().stage = Stage::Stale;
        }
    }

    /// Waits until a discarded call may begin again.
    pub(crate) async fn wait(&self) {
        let stage = {
            let mut progress = self.progress.lock();
            progress.repeats += 1;
            std::mem::take(&mut progress.stage)
        };
        self.queue.metrics.repeats.inc();
        if let Stage::Waiting(woken) = stage {
            let _timer = self.queue.metrics.waits.start_timer();
            let _ = woken.await;
        }
    }

    /// The transaction is endorsed, and its claim outlives the call.
    pub(crate) fn on_answered(mut self) {
        let stage = &mut self.progress.get_mut().stage;
        if let Stage::Claimed(_) = stage {
            *stage = Stage::Answered;
        }
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        let ticket = self.ticket;
        match (&self.progress.get_mut().stage, self.origin) {
            (Stage::Answered, Origin::Own(_)) => {
                self.queue.update(|state| state.schedule.on_answered(ticket));
            }
            (Stage::Answered, Origin::Foreign(_)) => {}
            _ => self.queue.update(|state| state.abandon(ticket)),
        }
    }
}

impl Simulated {
    /// A state that cannot be read is left to validation.
    async fn is_stale(&self, channel: &Channel) -> bool {
        let ledger = channel.ledger();
        ledger.height() > self.height
            && !reading(|| mvcc::reads_are_current(&self.rwset, &ledger.state()))
                .await
                .unwrap_or(true)
    }
}
