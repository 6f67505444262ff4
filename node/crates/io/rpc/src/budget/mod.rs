//! Limits of a node's resources for callers: bytes of messages in both directions, open calls, and
//! slots of services. Each is bounded for the whole process and shared fairly between [`Holder`]s.
//!
//! A holder is an organization: the CA of the client's TLS certificate, or the MSP id of a
//! request's signer once the signature is verified. Unauthenticated callers are counted by address,
//! in smaller pools of their own: however many they are, they never use the organizations' share.
//!
//! | What | Counted | When exhausted |
//! | --- | --- | --- |
//! | calls | from the head of the request to the end of the response | RESOURCE_EXHAUSTED |
//! | bytes received | from their arrival until the message is processed; the first [`ALLOWANCE`] bytes of each call are free | RESOURCE_EXHAUSTED |
//! | bytes sent | from the encoding until they are sent | the response waits, and counts as received unless it is for a node or a contract; see also [`Responder`] |
//! | early streams | from the deadline of a first message until that message begins | DEADLINE_EXCEEDED |
//! | slots of a service | by the service, once the caller is authenticated | RESOURCE_EXHAUSTED |
//!
//! A message must begin and end in time: see [`BudgetOptions`]. The first HTTP/2 windows of a
//! connection are not counted: bytes stay in them only while a call does not read, which
//! unauthenticated calls always do, and organizations have a share of the connections. Windows grow
//! beyond that only for members, within a budget of their own.

mod body;
mod framing;
mod intake;
mod layer;
mod method;
mod pools;
mod refusals;
mod requests;
mod responses;
mod slots;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use tonic::Status;
use weft_settings::Limits;

pub use crate::holder::{Holder, note_companies};
use weft_base::memory::{PROCESS, Size};
use weft_base::shares::{Exhausted, Share};

pub(crate) use intake::Intake;
pub use layer::BudgetLayer;
pub(crate) use pools::Pools;
pub use pools::{Quota, counted};
pub use refusals::Refusals;
pub(crate) use refusals::reason;
pub use requests::RequestStream;
pub use responses::{Gone, Responder, Responses};
pub use slots::{Full, Slot, Slots};

/// Bytes that a call may receive without a share, enough for a transaction: callers with short
/// messages are served while others at their address send long ones.
pub const ALLOWANCE: usize = 16 * 1024;

/// Time for a first message to begin, unless `limits.firstMessageTimeout` is set.
const FIRST_MESSAGE_TIMEOUT: Duration = Duration::from_secs(10);
/// The same for an early stream. It covers an endorsement that builds, starts and runs a contract
/// within Fabric's default timeouts.
const EARLY_STREAM_TIMEOUT: Duration = Duration::from_secs(15 * 60);
/// Early streams get one of this many calls, so that a flood of silent streams releases the rest at
/// the first deadline.
const CALLS_PER_EARLY_STREAM: usize = 4;

/// The parts of a node's memory for responses.
static SENT: Size = PROCESS.part(4);
static SENT_TO_STRANGERS: Size = PROCESS.part(1);

/// The parts of a node's memory for messages in receipt or processing.
#[derive(Debug, Clone, Copy)]
pub struct ReceivedParts {
    /// For organizations.
    pub organizations: Size,
    /// For unauthenticated callers.
    pub strangers: Size,
}

/// Limits of a budget.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BudgetOptions {
    /// Open calls.
    pub calls: Quota,
    /// Bytes of messages in receipt or processing.
    pub received: Quota,
    /// Bytes of responses that are not sent yet.
    pub sent: Quota,
    /// Largest message, bytes.
    pub max_message: usize,
    /// Largest message of a query, bytes.
    pub max_query: usize,
    /// Time for the first message of a call to begin.
    pub first_message: Duration,
    /// The longer time of a Broadcast or Deliver stream that gets a share of the early streams;
    /// with `None` they have `first_message` too.
    pub early_stream: Option<Duration>,
    /// Time for a message to arrive, once it has begun.
    pub message: Duration,
}

impl From<&Limits> for BudgetOptions {
    fn from(limits: &Limits) -> Self {
        let quota = |organizations, strangers| Quota { organizations, strangers };
        Self {
            calls: quota(limits.max_calls, limits.stranger_calls),
            received: quota(limits.receive_bytes, limits.stranger_receive_bytes),
            sent: quota(limits.send_bytes, limits.stranger_send_bytes),
            max_message: limits.max_message_bytes,
            max_query: limits.max_query_bytes.min(limits.max_message_bytes),
            first_message: limits.first_message_timeout.unwrap_or(FIRST_MESSAGE_TIMEOUT),
            early_stream: limits.first_message_timeout.is_none().then_some(EARLY_STREAM_TIMEOUT),
            message: limits.message_timeout,
        }
    }
}

/// The budget of a process. Clones share it; use one for all listeners of clients and nodes.
#[derive(Debug, Clone)]
pub struct Budget(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    options: BudgetOptions,
    calls: Pools,
    early_streams: Pools,
    received: Pools,
    sent: Pools,
    /// The streams of a holder wait for `sent` in line, so that a release wakes only the first.
    lines: Mutex<HashMap<Holder, Arc<tokio::sync::Mutex<()>>>>,
    refusals: Refusals,
}

impl Inner {
    async fn wait_to_send(&self, holder: &Holder, bytes: usize) -> Slot {
        // Only authenticated callers get responses that wait here, so the holders are few.
        let line = Arc::clone(self.lines.lock().entry(holder.clone()).or_default());
        let _first = line.lock().await;
        self.sent.of(holder).take(holder, bytes).await
    }

    /// The units for `bytes` that a call has received. A pool that is too small for the largest
    /// message admits one at a time.
    fn received_units(&self, holder: &Holder, bytes: usize) -> usize {
        let units = bytes.saturating_sub(ALLOWANCE);
        let pool = self.received.of(holder);
        if units == 0 || pool.total() / 5 * 4 >= self.options.max_message {
            return units;
        }
        pool.fitted(units)
    }
}

impl Budget {
    /// An unused budget.
    #[must_use]
    pub fn new(options: BudgetOptions, refusals: Refusals) -> Self {
        Self::with_bytes(options, Pools::new(options.received), Pools::new(options.sent), refusals)
    }

    /// The budget of a node. Settings that have their default value give way to these parts of its
    /// memory.
    #[must_use]
    pub fn of_node(limits: &Limits, parts: ReceivedParts, refusals: Refusals) -> Self {
        let defaults = Limits::default();
        let size = |part: Size, setting: fn(&Limits) -> usize| {
            part.unless_chosen(setting(limits), setting(&defaults))
        };
        let received = Pools::sized(
            size(parts.organizations, |limits| limits.receive_bytes),
            size(parts.strangers, |limits| limits.stranger_receive_bytes),
        );
        let sent = Pools::sized(
            size(SENT, |limits| limits.send_bytes),
            size(SENT_TO_STRANGERS, |limits| limits.stranger_send_bytes),
        );
        Self::with_bytes(limits.into(), received, sent, refusals)
    }

    fn with_bytes(
        options: BudgetOptions,
        received: Pools,
        sent: Pools,
        refusals: Refusals,
    ) -> Self {
        let early_streams = Quota {
            organizations: options.calls.organizations / CALLS_PER_EARLY_STREAM,
            strangers: options.calls.strangers / CALLS_PER_EARLY_STREAM,
        };
        Self(Arc::new(Inner {
            options,
            calls: Pools::new(options.calls),
            early_streams: Pools::new(early_streams),
            received,
            sent,
            lines: Mutex::default(),
            refusals,
        }))
    }

    /// The counter of refusals.
    #[must_use]
    pub fn refusals(&self) -> &Refusals {
        &self.0.refusals
    }

    /// Slots of a service, such as `deliver`, for organizations.
    #[must_use]
    pub fn slots(&self, what: &'static str, total: usize) -> Slots {
        Slots::new(what, total).counted(self.refusals())
    }

    fn enter(&self, holder: Holder) -> Result<Call, Status> {
        let call = self.0.calls.take(&holder, 1);
        let call = call.map_err(|exhausted| self.refuse(reason::CALLS, &holder, exhausted))?;
        let held = Mutex::new(Held { holder, _call: call, received: None, received_bytes: 0 });
        Ok(Call(Arc::new(CallInner { budget: self.clone(), held, encoded: Mutex::default() })))
    }

    fn refuse(&self, reason: &'static str, holder: &Holder, exhausted: Exhausted) -> Status {
        self.0.refusals.count(reason, holder);
        Status::resource_exhausted(format!(
            "{} of this node: {exhausted}",
            reason.replace('_', " ")
        ))
    }
}

/// The resources of an open call. Every request of a server of this crate carries it as an
/// extension; they are released with the request, the response and all clones.
#[derive(Debug, Clone)]
pub struct Call(Arc<CallInner>);

#[derive(Debug)]
struct CallInner {
    budget: Budget,
    held: Mutex<Held>,
    /// The next bytes of the response, if the service has encoded them itself.
    encoded: Mutex<Option<Bytes>>,
}

#[derive(Debug)]
struct Held {
    holder: Holder,
    _call: Share<Holder>,
    received: Option<Share<Holder>>,
    received_bytes: usize,
}

impl Call {
    /// The lease of a request; `None` for a request outside of this crate's servers.
    pub fn of<T>(request: &tonic::Request<T>) -> Option<&Self> {
        request.extensions().get()
    }

    /// The holder.
    #[must_use]
    pub fn holder(&self) -> Holder {
        self.0.held.lock().holder.clone()
    }

    /// Transfers the call's resources to `holder`, after the caller has authenticated as it. A
    /// caller that is known by its TLS certificate keeps that holder.
    ///
    /// # Errors
    /// RESOURCE_EXHAUSTED when the holder's share is used up.
    pub fn own(&self, holder: &Holder) -> Result<Holder, Status> {
        let mut held = self.0.held.lock();
        if !held.holder.is_stranger() {
            return Ok(held.holder.clone());
        }
        let inner = &self.0.budget.0;
        let refused = |reason| move |e| self.0.budget.refuse(reason, holder, e);
        let call = inner.calls.take(holder, 1).map_err(refused(reason::CALLS))?;
        let received_bytes = held.received_bytes;
        let units = held.received.as_ref().map(|_| inner.received_units(holder, received_bytes));
        let received = units.map(|units| inner.received.take(holder, units)).transpose();
        let received = received.map_err(refused(reason::RECEIVED))?;
        *held = Held { holder: holder.clone(), _call: call, received, received_bytes };
        Ok(holder.clone())
    }

    /// Counts memory that outlives the call among its holder's received bytes.
    ///
    /// # Errors
    /// [`Exhausted`] when the holder's share is used up.
    pub fn reserve(&self, bytes: usize) -> Result<Slot, Exhausted> {
        self.budget().received.take(&self.0.held.lock().holder, bytes)
    }

    /// Takes a share for `bytes` in receipt or processing, above the allowance.
    fn receive(&self, bytes: usize) -> Result<(), Status> {
        let mut held = self.0.held.lock();
        let held = &mut *held;
        let units = self.budget().received_units(&held.holder, bytes);
        held.received_bytes = bytes;
        let more = units.saturating_sub(held.received.as_ref().map_or(0, Share::units));
        if more == 0 {
            match &mut held.received {
                Some(share) if units > 0 => share.shrink_to(units),
                _ => held.received = None,
            }
            return Ok(());
        }
        let grown = match &mut held.received {
            Some(share) => share.grow(more),
            None => {
                let taken = self.0.budget.0.received.take(&held.holder, more);
                taken.map(|share| held.received = Some(share))
            }
        };
        grown.map_err(|e| self.0.budget.refuse(reason::RECEIVED, &held.holder, e))
    }

    fn budget(&self) -> &Inner {
        &self.0.budget.0
    }
}

#[cfg(test)]
mod tests;
