//! The columns of a store: declared once, here, each with the types of its keys and values. The
//! stored form of a type is defined beside it ([`Key`](super::Key), [`Value`](super::Value)).
//!
//! Numbers in keys are big-endian, so that byte order is number order. A `text` in a key follows
//! its length in bytes (varint), so that no text's form is the beginning of another's.
//!
//! # Versions
//!
//! [`FORMAT`] holds the version of the forms in a store. It is written with the first block; older
//! stores have none and are of version 1. A node refuses a store of a newer version.
//!
//! A change of the form of a stored key or value raises [`VERSION`] and adds an upgrade step from
//! the previous version, which runs when a store is opened. The step rewrites the affected columns
//! in repeatable batches, and the version in the last of them. After a crash it runs again.
//! `docs/reference/formats.md` has the other steps.

mod base;
mod chain;
mod indexes;
mod inventory;
mod parts;
mod private;
mod pruned;
mod state;

use std::collections::BTreeSet;
use std::marker::PhantomData;

use bytes::Bytes;
use weft_crypto::Digest;
use weft_types::BlockNumber;

use crate::Version;

pub use base::{Base, BaseHashKey, DefinedCollections, StoredConfig};
pub use chain::{BlockTree, HistoryKey, Savepoint, Tip, TransactionLocation};
pub use indexes::{IndexKey, IndexRecord};
pub use inventory::{AbsentKey, CountKey, InventoryMark, InventoryStage, NameKey};
pub use parts::{KeyError, place_of};
pub use private::{Ending, Expiry, WritesKey, ends_with};
pub use pruned::{Outline, OutlineKey, Pruned, SegmentRef, Span};
pub use state::{HashKey, PrivateKey, StateKey, VersionedValue};

/// A named part of a store, with one type of keys and one of values. Without types it is the
/// store's view: bytes under bytes.
///
/// The declaration also chooses the storage of the values; that choice is not stored.
pub struct Column<K = Bytes, V = Bytes> {
    name: &'static str,
    large_values: bool,
    types: PhantomData<fn() -> (K, V)>,
}

impl<K, V> Column<K, V> {
    /// A column of small values (up to a few KiB).
    ///
    /// The name is stored: it must never change.
    pub const fn new(name: &'static str) -> Self {
        Self { name, large_values: false, types: PhantomData }
    }

    /// A column of values that are large and rarely read, such as blocks: a store separates them
    /// from the keys, so that compactions do not move them.
    pub const fn with_large_values(name: &'static str) -> Self {
        Self { name, large_values: true, types: PhantomData }
    }

    /// The stored name.
    pub const fn name(self) -> &'static str {
        self.name
    }

    /// Whether values should be stored apart from the keys.
    pub const fn large_values(self) -> bool {
        self.large_values
    }

    /// The column in the store's view.
    pub const fn raw(self) -> Column {
        Column { name: self.name, large_values: self.large_values, types: PhantomData }
    }
}

impl<K, V> Clone for Column<K, V> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<K, V> Copy for Column<K, V> {}

impl<K, V> PartialEq for Column<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}

impl<K, V> Eq for Column<K, V> {}

impl<K, V> std::hash::Hash for Column<K, V> {
    fn hash<H: std::hash::Hasher>(&self, state: &mut H) {
        self.name.hash(state);
    }
}

impl<K, V> std::fmt::Debug for Column<K, V> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Column({})", self.name)
    }
}

impl<K, V> std::fmt::Display for Column<K, V> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name)
    }
}

/// A record that exists once in a store: a name in a column of such records, and the type of its
/// value.
pub struct Record<V> {
    column: Column<&'static str, V>,
    name: &'static str,
}

impl<V> Record<V> {
    /// The record `name` of `column`. The name is stored: it must never change.
    pub const fn new(column: Column, name: &'static str) -> Self {
        let Column { name: column, large_values, .. } = column;
        Self { column: Column { name: column, large_values, types: PhantomData }, name }
    }

    pub(super) const fn column(&self) -> Column<&'static str, V> {
        self.column
    }

    /// The stored name.
    pub const fn name(&self) -> &'static str {
        self.name
    }
}

/// Single records about the chain: [`FORMAT`], [`TIP`], [`SAVEPOINT`].
pub const CHAIN: Column = Column::new("chain");

/// The version of the forms in the store.
pub const FORMAT: Record<u64> = Record::new(CHAIN, "format");

/// The version of Weft that wrote [`FORMAT`], as text. Stores of version 1 have none.
pub const WRITTEN_BY: Record<Bytes> = Record::new(CHAIN, "written_by");

/// The newest version that this node reads. Only a store with a [`BASE`] or with [`PRUNED`] has it:
/// all others stay at version 1, so that earlier releases open them.
pub const VERSION: u64 = 2;

/// What stands for the blocks before the first one. A chain from block 0 has none.
pub const BASE: Record<Base> = Record::new(CHAIN, "base");

/// How far the chain is pruned.
pub const PRUNED: Record<Pruned> = Record::new(CHAIN, "pruned");

/// The outlines of archived segments. They are in [`CHAIN`], where earlier releases ignore them.
pub const OUTLINES: Column<OutlineKey, Outline> = Column::new(CHAIN.name());

/// The first blocks of the segments that are missing or altered.
pub const DAMAGED_SEGMENTS: Record<BTreeSet<BlockNumber>> = Record::new(CHAIN, "segments_damaged");

/// The block before which an unfinished check of the archive resumes; 0 if there is none.
pub const UNCHECKED_SEGMENTS: Record<BlockNumber> = Record::new(CHAIN, "segments_unchecked");

/// The blocks after which a snapshot is still to be written.
pub const SNAPSHOT_REQUESTS: Record<BTreeSet<BlockNumber>> =
    Record::new(CHAIN, "snapshot_requests");

/// The end of the chain.
pub const TIP: Record<Tip> = Record::new(CHAIN, "tip");

/// The channel of a peer's store, and the end of its state. Written with every block, so that it
/// agrees with [`TIP`]; the store is damaged if it does not.
pub const SAVEPOINT: Record<Savepoint> = Record::new(CHAIN, "savepoint");

/// Blocks, by number: the encoded `common.Block`.
pub const BLOCKS: Column<BlockNumber, Bytes> = Column::with_large_values("blocks");

/// The blocks that stay after they are pruned. In [`BLOCKS`] each would keep a whole file of others.
pub const PINNED_BLOCKS: Column<BlockNumber, Bytes> = Column::new("pinned_blocks");

/// The archived spans, then the measured ones that are still kept, by their first blocks.
pub const SPANS: Column<BlockNumber, Span> = Column::new("spans");

/// Numbers of blocks, by the hash of the header.
pub const BLOCK_HASHES: Column<Digest, BlockNumber> = Column::new("block_hashes");

/// Positions of transactions, by their ids. The value of a transaction before the [`BASE`] is empty.
pub const TRANSACTIONS: Column<&str, TransactionLocation> = Column::new("transactions");

/// The Merkle trees of a peer's blocks, by number. Stores from before this column get their trees when
/// they are opened.
pub const TREES: Column<BlockNumber, BlockTree> = Column::with_large_values("trees");

/// Public state.
pub const STATE: Column<StateKey<'_>, VersionedValue> = Column::new("state");

/// Hashes of private state: the value is the hash of the value.
pub const STATE_HASHES: Column<HashKey<'_>, VersionedValue> = Column::new("state_hashes");

/// Private state that this peer holds.
pub const PRIVATE_STATE: Column<PrivateKey<'_>, VersionedValue> = Column::new("private_state");

/// Private writes of committed transactions that this peer holds: the encoded `kvrwset.KVRWSet`,
/// without keys that were purged since.
pub const PRIVATE_DATA: Column<WritesKey<'_>, Bytes> = Column::new("private_data");

/// Missing private data: private writes of committed transactions that this peer lacks, whether its
/// organization is a member of the collection or can still become one.
pub const MISSING_PRIVATE: Column<WritesKey<'_>, ()> = Column::new("missing_private");

/// For the [`MISSING_PRIVATE`] writes before the [`BASE`], the hashes of their values.
pub const BASE_HASHES: Column<BaseHashKey<'_>, Bytes> = Column::new("base_hashes");

/// The inventory of private state: [`ABSENT_COUNTS`], [`INVENTORY_MARK`], [`ABSENT_VALUES`] and
/// [`PRIVATE_NAMES`].
pub const INVENTORY: Column = Column::new("private_inventory");

/// The number of [`ABSENT_VALUES`] of each collection that has some.
pub const ABSENT_COUNTS: Column<CountKey<'_>, u64> = Column::new(INVENTORY.name());

/// How far the inventory follows the state. It falls behind when a release that does not know the
/// inventory writes blocks. A ledger without private data has none.
pub const INVENTORY_MARK: Record<InventoryMark> = Record::new(INVENTORY, inventory::MARK);

/// The keys of [`STATE_HASHES`] whose current value is not in [`PRIVATE_STATE`], with the hash of
/// that value.
pub const ABSENT_VALUES: Column<AbsentKey<'_>, Bytes> = Column::new(INVENTORY.name());

/// The keys of [`PRIVATE_STATE`], by their hashes.
pub const PRIVATE_NAMES: Column<NameKey<'_>, Bytes> = Column::new(INVENTORY.name());

/// The last purge of private keys, so that writes which arrive later do not restore their values.
pub const PURGED: Column<HashKey<'_>, Version> = Column::new("purged");

/// The newest block with a purge.
pub const LAST_PURGE_BLOCK: Record<BlockNumber> = Record::new(CHAIN, "last_purge_block");

/// When this peer committed that block, in seconds since 1970.
pub const LAST_PURGE_TIME: Record<u64> = Record::new(CHAIN, "last_purge_time");

/// No file of the store has a value that an earlier block has purged.
pub const ERASED_BELOW: Record<BlockNumber> = Record::new(CHAIN, "erased_below");

/// The data that expires with a block by the rules of its collection: hashes of [`STATE_HASHES`],
/// values of [`PRIVATE_STATE`], writes of [`PRIVATE_DATA`] and [`MISSING_PRIVATE`].
pub const EXPIRY: Column<Expiry<'_>, ()> = Column::new("expiry");

/// Which transactions wrote a key.
pub const HISTORY: Column<HistoryKey<'_>, ()> = Column::new("history");

/// The indexes of rich queries, and [`INDEXED_HEIGHT`].
pub const INDEXES: Column<IndexKey<'_>, IndexRecord> = Column::new("indexes");

/// The height up to which the indexes follow the state. It falls behind when a release that does not
/// know indexes writes blocks.
pub const INDEXED_HEIGHT: Record<BlockNumber> = Record::new(INDEXES.raw(), "\0height");

/// The entries of indexes of public state: the number of the index (u32), then the entry. They have
/// no value.
pub const INDEX_ENTRIES: Column = Column::new("index_entries");

/// The entries of indexes of private state, as [`INDEX_ENTRIES`].
pub const PRIVATE_INDEX_ENTRIES: Column = Column::new("private_index_entries");

/// The columns that a peer fills again from its packages and its state.
pub const DERIVED_COLUMNS: &[Column] =
    &[INDEXES.raw(), INDEX_ENTRIES, PRIVATE_INDEX_ENTRIES, INVENTORY];

/// Private writes of endorsed transactions that are not committed yet. The form is the peer's.
pub const TRANSIENT: Column = Column::new("transient");

/// The columns with private values or the names of their keys.
pub const PRIVATE_COLUMNS: &[Column] = &[
    PRIVATE_STATE.raw(),
    PRIVATE_DATA.raw(),
    PRIVATE_INDEX_ENTRIES,
    TRANSIENT,
    INVENTORY,
    EXPIRY.raw(),
    INDEXES.raw(),
];

/// An orderer's replicated log. The form is the consensus engine's.
pub const CONSENSUS_LOG: Column = Column::new("consensus_log");

/// An orderer's own records: `join_block`, `node`, `flushed`. The form is the orderer's.
pub const CONSENSUS_STATE: Column = Column::new("consensus_state");

/// Every column of a peer's ledger.
pub const PEER_COLUMNS: &[Column] = &[
    CHAIN,
    BLOCKS.raw(),
    BLOCK_HASHES.raw(),
    TRANSACTIONS.raw(),
    STATE.raw(),
    STATE_HASHES.raw(),
    PRIVATE_STATE.raw(),
    PRIVATE_DATA.raw(),
    INVENTORY,
    MISSING_PRIVATE.raw(),
    PURGED.raw(),
    EXPIRY.raw(),
    HISTORY.raw(),
    TRANSIENT,
    TREES.raw(),
    INDEXES.raw(),
    INDEX_ENTRIES,
    PRIVATE_INDEX_ENTRIES,
    BASE_HASHES.raw(),
    PINNED_BLOCKS.raw(),
    SPANS.raw(),
];

/// Every column of an orderer's chain.
pub const ORDERER_COLUMNS: &[Column] = &[
    CHAIN,
    BLOCKS.raw(),
    BLOCK_HASHES.raw(),
    TRANSACTIONS.raw(),
    CONSENSUS_LOG,
    CONSENSUS_STATE,
    PINNED_BLOCKS.raw(),
    SPANS.raw(),
];
