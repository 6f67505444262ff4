//! One stream to a contract, shared by its pending transactions.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures::{Stream, StreamExt};
use parking_lot::Mutex;
use prost::Message;
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::{Notify, Semaphore, mpsc, watch};
use tokio::time::{Instant, Interval, MissedTickBehavior, sleep, timeout_at};
use tokio_util::sync::CancellationToken;
use tonic::Status;
use weft_protos::peer::ChaincodeMessage;
use weft_protos::peer::chaincode_message::Type;

use crate::admission::Admitted;
use crate::config::RuntimeConfig;
use crate::error::ExecuteError;
use crate::outbox::Outbox;
use crate::runs::{Key, Probe, Runs, Sign, Standing, TICKS_PER_TIMEOUT};
use crate::shim;
use crate::start_window::{StartWindow, Ticket};

/// Queued messages of one transaction. Contracts wait for each answer, so only a faulty one sends more.
const INBOX: usize = 4;
/// Most refusals and probes that wait for room in the outbox.
const BACKLOG: usize = 4096;
/// Longest wait for the answer to the probe that identifies the shim.
const PROBE_WAIT: Duration = Duration::from_secs(2);
/// Interval at which a draining stream is checked for pending transactions.
const DRAIN_POLL: Duration = Duration::from_millis(10);
/// The bounds of a timer's period.
const MIN_TICK: Duration = Duration::from_millis(1);
const MAX_TICK: Duration = Duration::from_secs(30 * 24 * 3600);

/// A registered contract's stream.
#[derive(Debug)]
pub(super) struct Connection {
    /// Proof of the contract's identity.
    admitted: Admitted,
    /// The contract's address, for logs.
    address: String,
    /// Whether its REGISTER had one.
    has_timestamp: bool,
    out: Outbox,
    window: StartWindow,
    backlog: Arc<Semaphore>,
    /// `None` once the stream has ended.
    runs: Mutex<Option<Runs>>,
    /// Notified when an abandoned run may have ended.
    freed: Notify,
    /// Whether the shim allows repeats; `None` until it has answered a probe.
    repeats: watch::Sender<Option<bool>>,
    probed_at: OnceLock<Instant>,
    is_draining: AtomicBool,
    closed: CancellationToken,
    max_message_bytes: usize,
}

impl Connection {
    pub(super) fn new(
        admitted: Admitted,
        address: String,
        has_timestamp: bool,
        out: Outbox,
        closed: CancellationToken,
        max_message_bytes: usize,
    ) -> Self {
        Self {
            admitted,
            address,
            has_timestamp,
            out,
            window: StartWindow::default(),
            backlog: Arc::new(Semaphore::new(BACKLOG)),
            runs: Mutex::new(Some(Runs::default())),
            freed: Notify::new(),
            repeats: watch::channel(None).0,
            probed_at: OnceLock::new(),
            is_draining: AtomicBool::new(false),
            closed,
            max_message_bytes,
        }
    }

    pub(super) fn id(&self) -> &str {
        self.admitted.id()
    }

    pub(super) fn address(&self) -> &str {
        &self.address
    }

    pub(super) fn is_open(&self) -> bool {
        self.runs.lock().is_some()
    }

    /// Whether this transaction's id is taken here.
    pub(super) fn executes(&self, key: &Key) -> bool {
        self.with_runs(|runs| runs.contains(key))
    }

    /// The number of pending transactions.
    pub(super) fn load(&self) -> usize {
        self.with_runs(|runs| runs.load())
    }

    /// Gives the default after the stream's end.
    fn with_runs<R: Default>(&self, action: impl FnOnce(&mut Runs) -> R) -> R {
        self.runs.lock().as_mut().map(action).unwrap_or_default()
    }

    /// Queues a message if there is room, for senders that must not wait.
    pub(super) fn try_send(&self, message: ChaincodeMessage) -> bool {
        self.out.queue_of(&message).try_send(message).is_ok()
    }

    /// Sends a message that must not be lost to a full outbox, without waiting.
    fn send_soon(&self, message: ChaincodeMessage) {
        let queue = self.out.queue_of(&message);
        let Err(TrySendError::Full(message)) = queue.try_send(message) else { return };
        let Ok(permit) = Arc::clone(&self.backlog).try_acquire_owned() else { return };
        let Ok(tasks) = tokio::runtime::Handle::try_current() else { return };
        let out = queue.clone();
        let closed = self.closed.clone();
        tasks.spawn(async move {
            let _ = closed.run_until_cancelled(out.send(message)).await;
            drop(permit);
        });
    }

    /// Starts a transaction of a client on this stream.
    pub(super) fn open(self: &Arc<Self>, key: Key, client: u64) -> Result<Exchange, ExecuteError> {
        let (sender, inbox) = mpsc::channel(INBOX);
        let mut guard = self.runs.lock();
        let runs = guard.as_mut().ok_or(ExecuteError::StreamTerminated)?;
        if runs.contains(&key) {
            let Key { channel, tx_id } = key;
            return Err(ExecuteError::DuplicateTransaction { tx_id, channel });
        }
        runs.insert(key.clone(), sender);
        drop(guard);
        let connection = Arc::clone(self);
        Ok(Exchange {
            connection,
            key,
            inbox,
            unstarted: Some(client),
            unheard: None,
            unanswered: None,
        })
    }

    /// Whether a transaction may run here again as soon as it has ended. The first call probes the shim.
    pub(super) async fn allows_repeats(&self) -> bool {
        if let Some(known) = self.known_repeats() {
            return known;
        }
        let probed_at = *self.probed_at.get_or_init(|| {
            self.send_soon(shim::probe());
            Instant::now()
        });
        let mut answer = self.repeats.subscribe();
        let _ = timeout_at(probed_at + PROBE_WAIT, answer.wait_for(Option::is_some)).await;
        self.known_repeats().unwrap_or(false)
    }

    /// The answer of [`allows_repeats`](Self::allows_repeats), if it needs no wait.
    pub(super) fn known_repeats(&self) -> Option<bool> {
        let answered = *self.repeats.borrow();
        let is_overdue = || self.probed_at.get().is_some_and(|at| at.elapsed() >= PROBE_WAIT);
        answered.or_else(|| is_overdue().then_some(false))
    }

    /// Waits until the contract has ended an abandoned run, and returns whether its id may be used again.
    pub(super) async fn await_abandoned(&self, key: &Key) -> bool {
        let is_abandoned = || self.with_runs(|runs| runs.is_abandoned(key));
        if !is_abandoned() {
            return !self.executes(key);
        }
        if !self.allows_repeats().await {
            return false;
        }
        loop {
            let freed = self.freed.notified();
            if !is_abandoned() {
                return true;
            }
            freed.await;
        }
    }

    /// Whether new transactions should go to other streams.
    pub(super) fn is_draining(&self) -> bool {
        self.is_draining.load(Ordering::Relaxed)
    }

    /// Ends the stream as soon as no transaction is pending. [`ended`](Self::ended) waits for that.
    pub(super) fn drain(self: &Arc<Self>) {
        if self.is_draining.swap(true, Ordering::Relaxed) {
            return;
        }
        tracing::info!(chaincode = self.id(), address = self.address, "draining a contract");
        let connection = Arc::clone(self);
        tokio::spawn(async move {
            while !connection.refuses_if_idle() {
                sleep(DRAIN_POLL).await;
            }
            connection.close();
        });
    }

    /// Under one lock, so that no transaction starts between the check and the end.
    fn refuses_if_idle(&self) -> bool {
        let mut runs = self.runs.lock();
        runs.take_if(|runs| runs.load() == 0);
        runs.is_none()
    }

    /// Waits for the stream's end.
    pub(super) async fn ended(&self) {
        self.closed.cancelled().await;
    }

    /// Ends the stream: every transaction on it fails at once.
    pub(super) fn close(&self) {
        *self.runs.lock() = None;
        self.closed.cancel();
        self.freed.notify_waiters();
    }

    /// Reads the stream to its end, which it returns, and closes the connection. It reports each change
    /// of the contract's standing, and ends the stream of a hung one.
    pub(super) async fn run(
        &self,
        mut inbound: impl Stream<Item = Result<ChaincodeMessage, Status>> + Unpin,
        config: &RuntimeConfig,
        mut on_standing: impl FnMut(Standing),
    ) -> Result<(), Status> {
        let mut beat = config.keepalive.map(ticker);
        let mut clock = ticker(config.execute_timeout / TICKS_PER_TIMEOUT);
        // A contract under development may be halted in a debugger.
        let worst = if config.development { Standing::Unresponsive } else { Standing::Hung };
        let mut reported = Standing::Answering;
        let result = loop {
            tokio::select! {
                () = self.closed.cancelled() => break Ok(()),
                () = tick(&mut beat) => {
                    // With a full outbox there is traffic, and no need for KEEPALIVE.
                    self.try_send(message_of(Type::Keepalive));
                }
                _ = clock.tick() => self.on_tick(),
                message = inbound.next() => match message {
                    None => break Ok(()),
                    Some(Err(status)) => break Err(status),
                    Some(Ok(message)) => {
                        if let Err(status) = self.receive(message) {
                            break Err(status);
                        }
                        // Only a tick makes the standing worse.
                        if reported == Standing::Answering {
                            continue;
                        }
                    }
                },
            }
            let standing = self.with_runs(|runs| runs.standing()).min(worst);
            if standing != reported {
                reported = standing;
                on_standing(standing);
            }
            if standing == Standing::Hung {
                break Err(Status::deadline_exceeded("the contract has stopped answering"));
            }
        };
        self.close();
        result
    }

    fn on_tick(&self) {
        match self.with_runs(Runs::on_tick) {
            Some(Probe::First) => self.send_soon(shim::probe()),
            Some(Probe::Second) => self.send_soon(shim::second_probe(self.has_timestamp)),
            None => {}
        }
    }

    /// Forwards a message to its transaction. Never waits, so that transactions cannot delay each other.
    fn receive(&self, message: ChaincodeMessage) -> Result<(), Status> {
        let kind = message.r#type();
        if kind == Type::Keepalive {
            return Ok(());
        }
        if !belongs_to_transaction(kind) {
            let text = format!("cannot handle message {} in state ready", kind.as_str_name());
            return Err(Status::failed_precondition(text));
        }
        let sign = sign_of(&message);
        if message.txid == shim::PROBE_ID {
            self.on_probe_answered(shim::allows_repeats(&message));
        }
        let key = Key { channel: message.channel_id, tx_id: message.txid };
        let message =
            ChaincodeMessage { channel_id: String::new(), txid: String::new(), ..message };
        let is_forwarded = self.with_runs(|runs| {
            runs.on_message(&key, sign).map(|inbox| inbox.try_send(Box::new(message)).is_ok())
        });
        match is_forwarded {
            Some(true) => {}
            Some(false) => tracing::warn!(
                chaincode = self.id(),
                tx_id = key.tx_id,
                kind = kind.as_str_name(),
                "dropped a message of a contract that does not wait for answers"
            ),
            None if sign == Sign::Request => self.refuse(kind, key),
            None => self.freed.notify_waiters(),
        }
        Ok(())
    }

    /// A busy shim may refuse a probe in other words, so one good answer counts for good.
    fn on_probe_answered(&self, allows_repeats: bool) {
        let earlier = *self.repeats.borrow();
        if earlier.is_none() && !allows_repeats {
            tracing::info!(
                chaincode = self.id(),
                "the contract's shim cannot repeat a transaction, so its calls take no turns on hot keys"
            );
        }
        self.repeats.send_replace(Some(allows_repeats || earlier == Some(true)));
    }

    /// Answers a request of a transaction that the peer has given up. Without an answer the contract would
    /// wait forever, in Java with one of its five threads.
    fn refuse(&self, kind: Type, key: Key) {
        let text = format!(
            "{} failed: transaction ID: {}: no ledger context",
            kind.as_str_name(),
            key.tx_id
        );
        self.send_soon(ChaincodeMessage {
            r#type: Type::Error.into(),
            payload: text.into(),
            channel_id: key.channel,
            txid: key.tx_id,
            ..Default::default()
        });
    }
}

/// The messages of one transaction. Dropping it ends the transaction at the peer.
pub(super) struct Exchange {
    connection: Arc<Connection>,
    key: Key,
    inbox: mpsc::Receiver<Box<ChaincodeMessage>>,
    /// The client, until the first message is sent.
    unstarted: Option<u64>,
    /// Until the contract's first message.
    unheard: Option<Ticket>,
    /// The request that is being served.
    unanswered: Option<Type>,
}

impl Exchange {
    pub(super) fn connection(&self) -> &Arc<Connection> {
        &self.connection
    }

    /// Waits in the stream's [window](StartWindow) until this transaction may start.
    pub(super) async fn await_turn(&mut self) -> Result<(), ExecuteError> {
        let Connection { window, closed, .. } = &*self.connection;
        let ticket = closed.run_until_cancelled(window.enter()).await;
        self.unheard = Some(ticket.ok_or(ExecuteError::StreamTerminated)?);
        Ok(())
    }

    /// Sends the first message of this transaction, or the answer to a request.
    pub(super) async fn send(&mut self, mut message: ChaincodeMessage) -> Result<(), ExecuteError> {
        let Self { connection, key, unstarted, unanswered, .. } = self;
        message.channel_id.clone_from(&key.channel);
        message.txid.clone_from(&key.tx_id);
        let size = message.encoded_len();
        let limit = connection.max_message_bytes;
        if size > limit {
            return Err(ExecuteError::TooLarge { size, limit });
        }
        let room = tokio::select! {
            biased;
            () = connection.closed.cancelled() => None,
            room = connection.out.queue_of(&message).reserve() => room.ok(),
        };
        let room = room.ok_or(ExecuteError::StreamTerminated)?;
        // Recorded first, so that the run's end cannot overtake its start.
        if let Some(client) = unstarted.take() {
            connection.with_runs(|runs| runs.on_started(key, client));
        }
        room.send(message);
        *unanswered = None;
        Ok(())
    }

    /// Waits for the contract's next message.
    pub(super) async fn receive(&mut self) -> Result<ChaincodeMessage, ExecuteError> {
        let message = self.inbox.recv().await.ok_or(ExecuteError::StreamTerminated)?;
        if let Some(ticket) = self.unheard.take() {
            self.connection.window.on_heard(ticket);
        }
        self.unanswered = Some(message.r#type());
        Ok(*message)
    }
}

impl Drop for Exchange {
    fn drop(&mut self) {
        let Self { connection, key, inbox, unanswered, .. } = self;
        if !connection.with_runs(|runs| runs.on_dropped(key)) {
            return;
        }
        let queued = std::iter::from_fn(|| inbox.try_recv().ok()).map(|message| message.r#type());
        for kind in unanswered.take().into_iter().chain(queued).filter(|kind| !is_last(*kind)) {
            connection.refuse(kind, key.clone());
        }
    }
}

/// The streams that a call has used, those of the contracts that it called included.
#[derive(Debug, Clone, Default)]
pub struct Streams(Vec<Arc<Connection>>);

impl Streams {
    pub(super) fn add(&mut self, connection: &Arc<Connection>) {
        if !self.0.iter().any(|known| Arc::ptr_eq(known, connection)) {
            self.0.push(Arc::clone(connection));
        }
    }

    /// Whether the call may run again under its transaction id. That is safe only with some shims, and
    /// it can take a moment to identify one.
    pub async fn allow_repeats(&self) -> bool {
        for connection in &self.0 {
            if !connection.allows_repeats().await {
                return false;
            }
        }
        true
    }

    /// Leaves out the streams that have ended: no transaction runs on those again.
    pub(super) fn still_open(&self) -> Self {
        Self(self.0.iter().filter(|connection| connection.is_open()).cloned().collect())
    }

    /// Whether it is known already that the call must not run again.
    #[must_use]
    pub fn forbid_repeats(&self) -> bool {
        self.0.iter().any(|connection| connection.known_repeats() == Some(false))
    }
}

/// A message with only a type.
pub(super) fn message_of(kind: Type) -> ChaincodeMessage {
    ChaincodeMessage { r#type: kind.into(), ..Default::default() }
}

fn is_last(kind: Type) -> bool {
    matches!(kind, Type::Completed | Type::Error)
}

fn sign_of(message: &ChaincodeMessage) -> Sign {
    match message.r#type() {
        kind if !is_last(kind) => Sign::Request,
        _ if shim::is_overload(message) => Sign::Overloaded,
        // A probe says nothing about the contract's own code.
        _ if message.txid == shim::PROBE_ID => Sign::Failed,
        // Older shims for Node and Java report the contract's own errors as ERROR.
        _ => Sign::Completed,
    }
}

fn belongs_to_transaction(kind: Type) -> bool {
    !matches!(
        kind,
        Type::Undefined
            | Type::Register
            | Type::Registered
            | Type::Init
            | Type::Ready
            | Type::Transaction
            | Type::Response
            | Type::Keepalive
    )
}

fn ticker(period: Duration) -> Interval {
    let period = period.clamp(MIN_TICK, MAX_TICK);
    let mut ticker = tokio::time::interval_at(Instant::now() + period, period);
    ticker.set_missed_tick_behavior(MissedTickBehavior::Delay);
    ticker
}

async fn tick(beat: &mut Option<Interval>) {
    match beat {
        Some(interval) => {
            interval.tick().await;
        }
        None => std::future::pending().await,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sign_of_error(tx_id: &str, text: &'static str) -> Sign {
        let txid = tx_id.to_owned();
        sign_of(&ChaincodeMessage { txid, payload: text.into(), ..message_of(Type::Error) })
    }

    #[test]
    fn a_call_that_ends_with_an_error_shows_that_the_contract_runs() {
        assert_eq!(sign_of_error("tx", "no ledger context"), Sign::Completed);
        assert_eq!(sign_of_error(shim::PROBE_ID, "failed to unmarshal input"), Sign::Failed);
        for tx_id in ["tx", shim::PROBE_ID] {
            assert_eq!(sign_of_error(tx_id, "the contract is busy"), Sign::Overloaded);
        }
    }
}
