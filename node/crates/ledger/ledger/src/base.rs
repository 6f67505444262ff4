//! Ledgers that begin after block 0, and the view of a ledger that another one can begin from.

use std::sync::Arc;

use bytes::Bytes;
use weft_base::format::WEFT_VERSION;
use weft_crypto::Digest;
use weft_types::{BlockNumber, ChannelId};

use crate::Ledger;
use crate::kv::column::{BASE, FORMAT, SAVEPOINT, Savepoint, TIP, TREES, Tip, VERSION, WRITTEN_BY};
pub use crate::kv::column::{Base, DefinedCollections, StoredConfig};
use crate::kv::{Batch, KvError, KvRead};

/// The records that make a ledger of a store which has the state and the transaction ids at `base`.
/// Until they are written, the store has height 0. `previous_hash` is the predecessor that the last
/// block before the base names.
#[must_use]
pub fn begin_at(channel: &ChannelId, base: Base, previous_hash: Bytes) -> Batch {
    let height = base.first_block;
    let last_hash = base.last_hash.clone();
    let commit_hash = base.commit_hash.clone();
    let mut batch = Batch::new();
    batch.put_record(FORMAT, VERSION);
    batch.put_record(WRITTEN_BY, WEFT_VERSION);
    batch.put_record(TIP, Tip { height, last_hash, previous_hash, last_config: base.config.block });
    batch.put_record(SAVEPOINT, Savepoint { channel: channel.to_string(), height, commit_hash });
    batch.put_record(BASE, base);
    batch
}

/// A ledger after one of its blocks. Later commits do not change it, and do not wait for it.
pub struct LedgerView {
    /// The ledger, for its blocks.
    pub ledger: Arc<Ledger>,
    /// The store as it was.
    pub store: Arc<dyn KvRead>,
    /// The end of the chain.
    pub tip: Tip,
    /// The commit hash of the last block.
    pub commit_hash: Bytes,
    /// The hash over the Merkle trees up to the last block, if the ledger knows it.
    pub tree_chain: Option<Digest>,
}

impl LedgerView {
    /// The ledger as it is now.
    ///
    /// # Errors
    /// Fails when the store cannot be read.
    pub fn of(ledger: &Arc<Ledger>) -> Result<Self, KvError> {
        let store = ledger.kv().snapshot();
        let tip = TIP.get(&*store)?.unwrap_or_default();
        let commit_hash = SAVEPOINT.get(&*store)?.unwrap_or_default().commit_hash;
        let tree_chain = match ledger.blocks().base() {
            Some(base) if base.first_block == tip.height => base.tree_chain,
            _ => TREES.get(&*store, tip.height.saturating_sub(1))?.map(|tree| tree.chain),
        };
        Ok(Self { ledger: Arc::clone(ledger), store, tip, commit_hash, tree_chain })
    }

    /// The number of the last block.
    #[must_use]
    pub fn last_block(&self) -> BlockNumber {
        self.tip.height.saturating_sub(1)
    }
}
