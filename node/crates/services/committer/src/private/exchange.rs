//! The exchange of private data with the peers of a collection's other members.

use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use parking_lot::RwLock;
use weft_ledger::private::WritesProof;
use weft_types::{BlockNumber, TxId};

use weft_validation::Collection;

use crate::channel::Channel;

/// Names the private writes of a transaction in one collection.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct WritesId {
    /// The transaction's block.
    pub block: BlockNumber,
    /// The transaction's position in the block.
    pub index: u32,
    /// The transaction.
    pub tx_id: String,
    /// The chaincode.
    pub namespace: String,
    /// The collection.
    pub collection: String,
}

/// Private writes of a transaction that are missing at this peer, or single values of its version.
#[derive(Clone, Debug)]
pub struct Wanted {
    /// Which ones.
    pub id: WritesId,
    /// The collection as it is defined.
    pub collection: Collection,
    /// What is wanted of them, and the hashes that it must match.
    pub proof: WritesProof,
    /// Serialized identities of the transaction's endorsers, who had the writes.
    pub endorsers: Vec<Bytes>,
}

/// Private writes that another peer sent: the wanted ones as a whole, or any that have a wanted value.
#[derive(Clone, PartialEq, Eq)]
pub struct Found {
    /// Which ones.
    pub id: WritesId,
    /// The encoded `kvrwset.KVRWSet`.
    pub writes: Bytes,
}

/// Private writes of an endorsement, for the members of their collection.
#[derive(Clone)]
pub struct Push {
    /// The transaction.
    pub tx_id: TxId,
    /// The chaincode.
    pub namespace: String,
    /// The collection as it is defined.
    pub collection: Collection,
    /// Ledger height at endorsement.
    pub height: u64,
    /// The encoded `kvrwset.KVRWSet`.
    pub writes: Bytes,
}

// Values never reach logs: `Debug` shows only the size of writes.

impl std::fmt::Debug for Found {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { id, writes } = self;
        f.debug_struct("Found").field("id", id).field("bytes", &writes.len()).finish()
    }
}

impl std::fmt::Debug for Push {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { tx_id, namespace, collection, height, writes } = self;
        f.debug_struct("Push")
            .field("tx_id", tx_id)
            .field("namespace", namespace)
            .field("collection", collection)
            .field("height", height)
            .field("bytes", &writes.len())
            .finish()
    }
}

/// Fewer peers than required have acknowledged private writes.
#[derive(Debug, thiserror::Error)]
#[error(
    "failed to distribute private collection {collection} of chaincode {namespace}: {reached} peers have it, {required} must"
)]
pub struct PushError {
    /// The chaincode.
    pub namespace: String,
    /// The collection.
    pub collection: String,
    /// Peers that acknowledged them.
    pub reached: usize,
    /// Peers that must have them.
    pub required: usize,
}

/// Pushes private writes to peers of a collection's members, and pulls missing ones.
#[async_trait]
pub trait Exchange: Send + Sync + 'static {
    /// Sends private writes to up to [`Collection::maximum_peers`] peers of members, the peers of
    /// other organizations first, and waits for their acknowledgements until a timeout. After
    /// [`Collection::required_peers`] acknowledgements the wait is short; further peers can still
    /// receive the writes after this has returned.
    ///
    /// # Errors
    /// Fails with fewer than [`Collection::required_peers`] acknowledgements.
    async fn push(&self, channel: &Channel, push: Push) -> Result<(), PushError>;

    /// Asks members for private writes, the endorsers first. Answers are verified
    /// ([`Wanted::proof`]). Writes that no peer sends in time are left out. Single values can
    /// come in several parts, each with the same id.
    async fn pull(&self, channel: &Channel, wanted: Vec<Wanted>) -> Vec<Found>;
}

/// A late-bound exchange: channels start before gossip, which provides the implementation. Until
/// then no peer can be reached. Clones share the implementation.
#[derive(Clone, Default)]
pub struct LateBound(Arc<RwLock<Option<Arc<dyn Exchange>>>>);

impl LateBound {
    /// Without an implementation.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Provides the implementation.
    pub fn set(&self, exchange: Arc<dyn Exchange>) {
        *self.0.write() = Some(exchange);
    }

    /// Drops the implementation. Channels do this after their shutdown: the exchange holds them, so
    /// that neither would ever be dropped.
    pub fn clear(&self) {
        *self.0.write() = None;
    }

    fn get(&self) -> Option<Arc<dyn Exchange>> {
        self.0.read().clone()
    }
}

impl std::fmt::Debug for LateBound {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("LateBound").field("is_set", &self.get().is_some()).finish()
    }
}

#[async_trait]
impl Exchange for LateBound {
    async fn push(&self, channel: &Channel, push: Push) -> Result<(), PushError> {
        if let Some(exchange) = self.get() {
            return exchange.push(channel, push).await;
        }
        match push.collection.required_peers {
            0 => Ok(()),
            required => Err(PushError {
                namespace: push.namespace,
                collection: push.collection.name,
                reached: 0,
                required,
            }),
        }
    }

    async fn pull(&self, channel: &Channel, wanted: Vec<Wanted>) -> Vec<Found> {
        match self.get() {
            Some(exchange) => exchange.pull(channel, wanted).await,
            None => Vec::new(),
        }
    }
}
