//! The part of a block's commit that does not depend on the blocks before it: hashes, encodings and
//! keys. Any thread can do it, for several blocks at once, while the ledger writes earlier ones.

use bytes::Bytes;
use prost::Message as _;
use prost::encoding::{encode_varint, message};
use weft_crypto::{Digest, Hasher, Suite};
use weft_protos::common::Block;
use weft_types::TxFilter;
use weft_types::block::{self, metadata};

use crate::kv::Batch;
use crate::trees::Unchained;
use crate::updates::{HistoryWrite, UpdateBatch};

/// The field of a `common.Block` that has its metadata. It is the last one.
const METADATA_FIELD: u32 = 3;
/// Covers what a commit hash adds to an encoded block.
const COMMIT_HASH_BYTES: usize = 64;

/// Prepares the blocks of one ledger. It has no access to the store.
#[derive(Clone, Copy, Debug)]
pub struct Preparer {
    pub(crate) suite: Suite,
    pub(crate) keeps_trees: bool,
}

/// A validated block for [`Ledger::commit_prepared`](crate::Ledger::commit_prepared).
pub struct PreparedBlock {
    /// With its validation codes.
    pub(crate) block: Block,
    pub(crate) codes: TxFilter,
    pub(crate) encoding: OpenEncoding,
    pub(crate) commit_hash: OpenCommitHash,
    pub(crate) tree: Option<Unchained>,
    /// State and history.
    pub(crate) changes: Batch,
}

impl Preparer {
    /// Prepares a block with the results of its validation; see [`CommitInput`](crate::CommitInput).
    #[must_use]
    pub fn prepare(
        self,
        mut block: Block,
        codes: TxFilter,
        updates: &UpdateBatch,
        history: &[HistoryWrite],
    ) -> PreparedBlock {
        let number = block.header.as_ref().map(|header| header.number);
        debug_assert!(
            history.iter().all(|write| number.is_none_or(|number| write.version.block == number)),
            "a block has the history of its own transactions"
        );
        // Before block 0 is stored, only that block knows the suite.
        let suite = if number == Some(0) { block::suite_of(&block) } else { self.suite };
        metadata::set_filter(&mut block, codes.clone());
        let tree = self.keeps_trees.then(|| Unchained::of(suite, &block, &codes));
        let encoding = OpenEncoding::of(&mut block);
        let commit_hash = OpenCommitHash::of(suite, &codes, updates);
        let mut changes = Batch::new();
        updates.write_to(&mut changes);
        history.iter().for_each(|write| write.write_to(&mut changes));
        PreparedBlock { block, codes, encoding, commit_hash, tree, changes }
    }
}

/// An encoded block up to its metadata, which still lacks the commit hash.
pub(crate) struct OpenEncoding(Vec<u8>);

impl OpenEncoding {
    fn of(block: &mut Block) -> Self {
        // A buffer that grows would copy the block again.
        let mut bytes = Vec::with_capacity(block.encoded_len() + COMMIT_HASH_BYTES);
        let metadata = block.metadata.take();
        block.encode_raw(&mut bytes);
        block.metadata = metadata;
        Self(bytes)
    }

    /// The encoding of `block`, of which only the metadata has changed since.
    pub(crate) fn finish(mut self, block: &Block) -> Bytes {
        if let Some(metadata) = &block.metadata {
            message::encode(METADATA_FIELD, metadata, &mut self.0);
        }
        debug_assert_eq!(self.0.len(), block.encoded_len(), "every field is encoded once");
        self.0.into()
    }
}

/// A [`block::commit_hash`] up to its last input, the commit hash of the block before.
#[derive(Clone)]
pub(crate) struct OpenCommitHash(Hasher);

impl OpenCommitHash {
    fn of(suite: Suite, codes: &TxFilter, updates: &UpdateBatch) -> Self {
        let mut length = Vec::new();
        encode_varint(codes.len() as u64, &mut length);
        let mut hasher = suite.hasher();
        hasher.update(&length);
        hasher.update(codes.as_bytes());
        updates.for_commit_bytes(|part| hasher.update(part));
        Self(hasher)
    }

    pub(crate) fn finish(mut self, previous: &[u8]) -> Digest {
        self.0.update(previous);
        self.0.finish()
    }
}
