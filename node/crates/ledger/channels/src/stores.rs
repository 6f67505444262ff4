//! The stores of ledgers, and the tokens for their deletion.

use std::sync::Arc;

use weft_ledger::archive::Archive;
use weft_ledger::kv::{Kv, KvError};
use weft_types::ChannelId;

/// The stores of a node's channels. A node has one RocksDB database per channel; tests have stores
/// in memory ([`crate::memory::MemoryStores`]).
///
/// A store is unfinished from its creation until [`Stores::keep`], also across a crash: after an
/// interrupted join it is [`Opened::Created`] again.
pub trait Stores: Send + Sync {
    /// Opens a channel's store, or creates it. A failed creation leaves no store behind.
    ///
    /// # Errors
    /// [`KvError`] of the database.
    fn open(&self, channel: &ChannelId) -> Result<Opened, KvError>;

    /// Finishes a created store, after the join has written its first block or its join block.
    ///
    /// # Errors
    /// [`KvError`] of the database; the store is still unfinished then.
    fn keep(&self, created: &Created) -> Result<(), KvError>;

    /// The channels that have a store.
    ///
    /// # Errors
    /// [`KvError`] of the database.
    fn list(&self) -> Result<Vec<ChannelId>, KvError>;

    /// Deletes a channel's store, which must be closed.
    ///
    /// # Errors
    /// [`KvError`] of the database.
    fn remove(&self, removal: &Removal) -> Result<(), KvError>;

    /// Whether a channel has a store that the node must leave closed.
    fn is_paused(&self, _channel: &ChannelId) -> bool {
        false
    }

    /// Where the stores' pruned blocks are.
    fn archive(&self) -> Option<Arc<Archive>> {
        None
    }
}

/// An open store.
pub enum Opened {
    /// It existed before.
    Found(Arc<dyn Kv>),
    /// It was created now, or by an interrupted join. The token lets a failed join delete it.
    Created(Arc<dyn Kv>, Created),
}

impl Opened {
    /// The store, with the token if it was created.
    #[must_use]
    pub fn into_parts(self) -> (Arc<dyn Kv>, Option<Created>) {
        match self {
            Self::Found(kv) => (kv, None),
            Self::Created(kv, created) => (kv, Some(created)),
        }
    }
}

impl std::fmt::Debug for Opened {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Found(_) => f.write_str("Found"),
            Self::Created(_, created) => write!(f, "{created:?}"),
        }
    }
}

/// Proof that the attempt with this token created the ledger of a channel.
#[derive(Debug, PartialEq, Eq)]
pub struct Created {
    channel: ChannelId,
}

impl Created {
    /// The token for this channel. Only for an implementation of [`Stores`] that has just created
    /// the store, or found one that was never [finished](Stores::keep).
    #[must_use]
    pub fn new(channel: ChannelId) -> Self {
        Self { channel }
    }

    /// The channel.
    #[must_use]
    pub fn channel(&self) -> &ChannelId {
        &self.channel
    }
}

/// The right to delete the ledger of a channel. Only [`crate::Channels`] grants it.
#[derive(Debug, PartialEq, Eq)]
pub struct Removal {
    channel: ChannelId,
}

impl Removal {
    pub(crate) fn new(channel: ChannelId) -> Self {
        Self { channel }
    }

    /// The channel.
    #[must_use]
    pub fn channel(&self) -> &ChannelId {
        &self.channel
    }
}
