//! Which columns are encrypted.

use weft_ledger::kv::Column;
use weft_ledger::kv::column::{
    BLOCK_HASHES, BLOCKS, CHAIN, EXPIRY, INDEXES, INVENTORY, PINNED_BLOCKS, PRIVATE_DATA,
    PRIVATE_INDEX_ENTRIES, PRIVATE_STATE, SPANS, TRANSACTIONS, TRANSIENT, TREES,
};

/// What is encrypted in a peer's store. It is fixed when the store is created: a change for a
/// column that a release has written needs a new version of the header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// Private values and the names of their keys, committed or transient.
    PrivateData,
    /// Every value, and every key but the numbers and hashes of blocks and the ids of transactions.
    /// Blocks have all public writes, so the state is not protected without them.
    All,
}

/// What is encrypted in a column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Protection {
    None,
    Values,
    KeysAndValues,
}

/// Keys with the names or values of private keys, or with hashes of values that may never reach a block.
const PRIVATE_KEYS: [Column; 4] =
    [PRIVATE_STATE.raw(), PRIVATE_INDEX_ENTRIES, EXPIRY.raw(), TRANSIENT];
/// With [`CHAIN`] among them, a ledger that is opened without its key fails at the first read.
/// The record of an index that is being built names a key, and so do those of the inventory.
const PRIVATE_VALUES: [Column; 4] = [PRIVATE_DATA.raw(), CHAIN, INDEXES.raw(), INVENTORY];
/// Keys that no contract chooses.
const NEUTRAL_KEYS: [Column; 7] = [
    CHAIN,
    BLOCKS.raw(),
    BLOCK_HASHES.raw(),
    TRANSACTIONS.raw(),
    TREES.raw(),
    PINNED_BLOCKS.raw(),
    SPANS.raw(),
];

impl Scope {
    pub(crate) const ALL: [Self; 2] = [Self::PrivateData, Self::All];

    pub(crate) fn protection(self, column: Column) -> Protection {
        match self {
            Self::PrivateData if PRIVATE_KEYS.contains(&column) => Protection::KeysAndValues,
            Self::PrivateData if PRIVATE_VALUES.contains(&column) => Protection::Values,
            Self::PrivateData => Protection::None,
            Self::All if NEUTRAL_KEYS.contains(&column) => Protection::Values,
            Self::All => Protection::KeysAndValues,
        }
    }
}

impl std::fmt::Display for Scope {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::PrivateData => "privateData",
            Self::All => "all",
        })
    }
}
