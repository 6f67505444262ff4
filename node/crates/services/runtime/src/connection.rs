//! One stream to a contract, shared by its pending transactions.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use futures::{Stream, StreamExt};
use parking_lot::Mutex;
use prost::Message;
use tokio::sync::mpsc;
use tokio::time::{Interval, MissedTickBehavior};
use tokio_util::sync::CancellationToken;
use tonic::Status;
use weft_protos::peer::ChaincodeMessage;
use weft_protos::peer::chaincode_message::Type;

use crate::admission::Admitted;
use crate::error::ExecuteError;

/// Queued messages to a contract; senders wait when there are more.
pub(super) const OUTBOX: usize = 256;
/// Queued messages of one transaction. Contracts wait for each answer, so only a faulty one sends more.
const INBOX: usize = 4;

/// A transaction on a stream.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Key {
    pub(super) channel: String,
    pub(super) tx_id: String,
}

/// The pending transactions; `None` once the stream has ended. Messages are boxed, as a channel
/// allocates room for 32 of them.
type Pending = Option<HashMap<Key, mpsc::Sender<Box<ChaincodeMessage>>>>;

/// A registered contract's stream.
#[derive(Debug)]
pub(super) struct Connection {
    /// Proof of the contract's identity.
    admitted: Admitted,
    /// The contract's address, for logs.
    address: String,
    out: mpsc::Sender<ChaincodeMessage>,
    pending: Mutex<Pending>,
    closed: CancellationToken,
    max_message_bytes: usize,
}

impl Connection {
    pub(super) fn new(
        admitted: Admitted,
        address: String,
        out: mpsc::Sender<ChaincodeMessage>,
        closed: CancellationToken,
        max_message_bytes: usize,
    ) -> Self {
        let pending = Mutex::new(Some(HashMap::new()));
        Self { admitted, address, out, pending, closed, max_message_bytes }
    }

    pub(super) fn id(&self) -> &str {
        self.admitted.id()
    }

    pub(super) fn address(&self) -> &str {
        &self.address
    }

    pub(super) fn is_open(&self) -> bool {
        self.pending.lock().is_some()
    }

    /// Whether this transaction is pending here.
    pub(super) fn executes(&self, key: &Key) -> bool {
        self.pending.lock().as_ref().is_some_and(|transactions| transactions.contains_key(key))
    }

    /// The number of pending transactions.
    pub(super) fn load(&self) -> usize {
        self.pending.lock().as_ref().map_or(0, HashMap::len)
    }

    /// Queues a message if there is room, for senders that must not wait.
    pub(super) fn try_send(&self, message: ChaincodeMessage) -> bool {
        self.out.try_send(message).is_ok()
    }

    /// Starts a transaction on this stream.
    pub(super) fn open(self: &Arc<Self>, key: Key) -> Result<Exchange, ExecuteError> {
        let (sender, inbox) = mpsc::channel(INBOX);
        let mut pending = self.pending.lock();
        let transactions = pending.as_mut().ok_or(ExecuteError::StreamTerminated)?;
        if transactions.contains_key(&key) {
            let Key { channel, tx_id } = key;
            return Err(ExecuteError::DuplicateTransaction { tx_id, channel });
        }
        transactions.insert(key.clone(), sender);
        drop(pending);
        Ok(Exchange { connection: Arc::clone(self), key, inbox })
    }

    /// Ends the stream: every transaction on it fails at once.
    pub(super) fn close(&self) {
        *self.pending.lock() = None;
        self.closed.cancel();
    }

    /// Reads the stream to its end, which it returns, and closes the connection.
    pub(super) async fn run(
        &self,
        mut inbound: impl Stream<Item = Result<ChaincodeMessage, Status>> + Unpin,
        keepalive: Option<Duration>,
    ) -> Result<(), Status> {
        let mut beat = keepalive.map(ticker);
        let result = loop {
            tokio::select! {
                () = self.closed.cancelled() => break Ok(()),
                () = tick(&mut beat) => {
                    // With a full outbox there is traffic, and no need for KEEPALIVE.
                    self.try_send(message_of(Type::Keepalive));
                }
                message = inbound.next() => match message {
                    None => break Ok(()),
                    Some(Err(status)) => break Err(status),
                    Some(Ok(message)) => {
                        if let Err(status) = self.receive(message) {
                            break Err(status);
                        }
                    }
                },
            }
        };
        self.close();
        result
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
        let key = Key { channel: message.channel_id, tx_id: message.txid };
        let message =
            ChaincodeMessage { channel_id: String::new(), txid: String::new(), ..message };
        let pending = self.pending.lock();
        let sender = pending.as_ref().and_then(|transactions| transactions.get(&key));
        let Some(sender) = sender else {
            drop(pending);
            self.answer_unknown(kind, key);
            return Ok(());
        };
        if sender.try_send(Box::new(message)).is_err() {
            drop(pending);
            tracing::warn!(
                chaincode = self.id(),
                tx_id = key.tx_id,
                kind = kind.as_str_name(),
                "dropped a message of a contract that does not wait for answers"
            );
        }
        Ok(())
    }

    /// Answers a request for a transaction that has ended, as after a timeout, so that the contract stops
    /// waiting. Its last message needs no answer.
    fn answer_unknown(&self, kind: Type, key: Key) {
        if matches!(kind, Type::Completed | Type::Error) {
            return;
        }
        let text = format!(
            "{} failed: transaction ID: {}: no ledger context",
            kind.as_str_name(),
            key.tx_id
        );
        self.try_send(ChaincodeMessage {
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
}

impl Exchange {
    /// Sends a message of this transaction.
    pub(super) async fn send(&self, mut message: ChaincodeMessage) -> Result<(), ExecuteError> {
        message.channel_id.clone_from(&self.key.channel);
        message.txid.clone_from(&self.key.tx_id);
        let (size, limit) = (message.encoded_len(), self.connection.max_message_bytes);
        if size > limit {
            return Err(ExecuteError::TooLarge { size, limit });
        }
        tokio::select! {
            biased;
            () = self.connection.closed.cancelled() => Err(ExecuteError::StreamTerminated),
            sent = self.connection.out.send(message) => {
                sent.map_err(|_| ExecuteError::StreamTerminated)
            }
        }
    }

    /// Waits for the contract's next message.
    pub(super) async fn receive(&mut self) -> Result<ChaincodeMessage, ExecuteError> {
        self.inbox.recv().await.map(|message| *message).ok_or(ExecuteError::StreamTerminated)
    }
}

impl Drop for Exchange {
    fn drop(&mut self) {
        if let Some(transactions) = self.connection.pending.lock().as_mut() {
            transactions.remove(&self.key);
        }
    }
}

/// A message with only a type.
pub(super) fn message_of(kind: Type) -> ChaincodeMessage {
    ChaincodeMessage { r#type: kind.into(), ..Default::default() }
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
    let mut ticker = tokio::time::interval_at(tokio::time::Instant::now() + period, period);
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
