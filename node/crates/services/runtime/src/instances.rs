//! The instances of one contract, which share its transactions.

use std::sync::Arc;

use parking_lot::Mutex;
use prost::Message;
use weft_protos::peer::chaincode_message::Type;
use weft_protos::peer::{ChaincodeAdditionalParams, ChaincodeMessage};

use crate::connection::{Connection, Exchange, Streams, message_of};
use crate::error::ExecuteError;
use crate::runs::Key;

/// Most instances of a contract: a manifest's 100, and those that a rollout adds.
pub(super) const MAX_INSTANCES: usize = 128;
/// Most writes or reads in one message: Fabric's default.
const MAX_BATCH: u32 = 1000;

/// The streams to the instances of a contract. When none is open any more, none can join: the next call
/// launches the contract again.
#[derive(Debug)]
pub(super) struct Instances {
    /// Sorted by their last use, the latest at the end.
    connections: Mutex<Vec<Arc<Connection>>>,
}

impl Instances {
    /// The first instance, which has sent REGISTER.
    pub(super) fn new(first: Arc<Connection>) -> Self {
        welcome(&first);
        Self { connections: Mutex::new(vec![first]) }
    }

    pub(super) fn is_open(&self) -> bool {
        self.connections.lock().iter().any(|connection| connection.is_open())
    }

    pub(super) fn streams(&self) -> Streams {
        let mut streams = Streams::default();
        self.connections.lock().iter().for_each(|connection| streams.add(connection));
        streams
    }

    /// Adds an instance that has sent REGISTER. Returns whether another one is still open.
    pub(super) fn join(&self, connection: &Arc<Connection>) -> bool {
        let mut connections = self.connections.lock();
        connections.retain(|connection| connection.is_open());
        if connections.is_empty() {
            return false;
        }
        welcome(connection);
        connections.push(Arc::clone(connection));
        true
    }

    /// Drains the instances that are not wanted, once a wanted one serves.
    pub(super) fn drain_except(&self, is_wanted: impl Fn(&Connection) -> bool) {
        let connections = self.connections.lock();
        let serves = |one: &Arc<Connection>| one.is_open() && !one.is_draining() && is_wanted(one);
        if connections.iter().any(serves) {
            connections.iter().filter(|one| !is_wanted(one)).for_each(Connection::drain);
        }
    }

    /// Starts a transaction at the instance with the fewest pending ones, in turn where several have as
    /// few. A transaction that is pending returns to its instance, which refuses it: otherwise a chain
    /// of calls could come back to a contract that is part of it. A draining instance is the last
    /// choice.
    pub(super) fn open(&self, key: Key, client: u64) -> Result<Exchange, ExecuteError> {
        let mut connections = self.connections.lock();
        connections.retain(|connection| connection.is_open());
        let own = connections.iter().position(|connection| connection.executes(&key));
        let idlest = || {
            let loads = connections.iter().map(|one| (one.is_draining(), one.load())).enumerate();
            loads.min_by_key(|(_, load)| *load).map(|(position, _)| position)
        };
        let position = own.or_else(idlest).ok_or(ExecuteError::StreamTerminated)?;
        let connection = connections.remove(position);
        connections.push(Arc::clone(&connection));
        connection.open(key, client)
    }

    /// As [`Connection::await_abandoned`], at the instance that has the transaction.
    pub(super) async fn await_abandoned(&self, key: Key) -> bool {
        let holder = {
            let connections = self.connections.lock();
            connections.iter().find(|connection| connection.executes(&key)).cloned()
        };
        match holder {
            Some(connection) => connection.await_abandoned(&key).await,
            None => true,
        }
    }

    /// Ends all streams.
    pub(super) fn close(&self) {
        self.connections.lock().iter().for_each(|connection| connection.close());
    }
}

/// Answers REGISTER, before any transaction can be sent. The outbox of a new stream has room for this.
fn welcome(connection: &Connection) {
    connection.try_send(message_of(Type::Registered));
    connection.try_send(ready());
}

/// READY, which permits batches of writes and reads.
fn ready() -> ChaincodeMessage {
    let params = ChaincodeAdditionalParams {
        use_write_batch: true,
        max_size_write_batch: MAX_BATCH,
        use_get_multiple_keys: true,
        max_size_get_multiple_keys: MAX_BATCH,
    };
    ChaincodeMessage { payload: params.encode_to_vec().into(), ..message_of(Type::Ready) }
}
