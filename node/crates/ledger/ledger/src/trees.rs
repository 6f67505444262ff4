//! The index of the blocks' [Merkle trees](crate::merkle). It is a function of the stored blocks alone.

use weft_crypto::{Digest, Suite};
use weft_protos::common::Block;
use weft_types::block::{self, metadata};
use weft_types::{BlockNumber, TxFilter};

use crate::block_store::{BlockStore, BlockStoreError, decode_number, store};
use crate::kv::column::{BlockTree, TREES};
use crate::kv::{Batch, Direction, Durability, KeyRange};
use crate::merkle;

/// Each tree's hash continues that of the trees before it, which a base may lack.
pub(crate) fn are_kept(blocks: &BlockStore) -> bool {
    blocks.base().is_none_or(|base| base.tree_chain.is_some())
}

/// A block's tree before it has its place in the chain of trees.
pub(crate) struct Unchained {
    suite: Suite,
    root: Digest,
    leaves: Vec<Digest>,
}

impl Unchained {
    /// The tree of a validated block.
    pub(crate) fn of(suite: Suite, block: &Block, codes: &TxFilter) -> Self {
        let leaves = merkle::leaves(suite, codes.as_bytes(), block::transactions(block));
        Self { suite, root: merkle::root(suite, &leaves), leaves }
    }

    /// `previous` is the chain's value before the block.
    pub(crate) fn after(self, previous: Option<Digest>, commit_hash: &[u8]) -> BlockTree {
        let Self { suite, root, leaves } = self;
        BlockTree { chain: merkle::chain(suite, previous, &root, commit_hash), root, leaves }
    }
}

/// Adds the trees of the blocks that a version without this index has committed, and returns the
/// chain's newest value. What a crash loses of these writes is done again.
pub(crate) fn complete(blocks: &BlockStore) -> Result<Option<Digest>, BlockStoreError> {
    let failed = |step| move |source| BlockStoreError::Store { step, source };
    if !are_kept(blocks) {
        return Ok(None);
    }
    let kv = blocks.kv();
    let newest = TREES.scan(&**kv, &KeyRange::all(), Direction::Reverse, 1);
    let (next, mut chain) = match newest.map_err(failed("read the newest tree"))?.pop() {
        Some((key, tree)) => (decode_number(&key)?.saturating_add(1), Some(tree.chain)),
        None => (blocks.first_block(), blocks.base().and_then(|base| base.tree_chain)),
    };
    for number in next..blocks.height() {
        let tree = of_stored(blocks, number, chain)?;
        chain = Some(tree.chain);
        let mut batch = Batch::new();
        batch.put(TREES, number, tree);
        kv.write(batch, Durability::Buffered).map_err(failed("write a tree"))?;
    }
    Ok(chain)
}

/// The tree of a committed block. For an archived block it is computed again.
pub(crate) fn read(
    blocks: &BlockStore,
    number: BlockNumber,
) -> Result<Option<BlockTree>, BlockStoreError> {
    if let Some(kept) = TREES.get(&**blocks.kv(), number).map_err(store("read a tree"))? {
        return Ok(Some(kept));
    }
    let chain = blocks.archived(number, |block| Digest::try_from(&*block.tree_chain).ok())?;
    let Some(chain) = chain.flatten() else { return Ok(None) };
    Ok(Some(BlockTree { chain, ..of_stored(blocks, number, None)? }))
}

fn of_stored(
    blocks: &BlockStore,
    number: BlockNumber,
    previous: Option<Digest>,
) -> Result<BlockTree, BlockStoreError> {
    let corrupt = |what| BlockStoreError::Corrupt { what: format!("block {number} {what}") };
    let block = blocks.block(number)?.ok_or_else(|| corrupt("is missing"))?;
    let codes = metadata::filter(&block).ok_or_else(|| corrupt("has no validation codes"))?;
    // That of a genesis block is whatever its maker put there.
    let commit_hash = match number {
        0 => Default::default(),
        _ => metadata::commit_hash(&block).map_err(|_| corrupt("has a malformed commit hash"))?,
    };
    Ok(Unchained::of(blocks.suite(), &block, &codes).after(previous, &commit_hash))
}
