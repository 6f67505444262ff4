//! A mined block: a header over batches.

use bytes::Bytes;
use prost::Message as Protobuf;
use weft_engine::leaderless::Batch;
use weft_engine::{EntryError, NodeId};

use crate::hash::Hash;
use crate::header::Header;

/// A block of the mined chain.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Block {
    pub header: Header,
    /// The first leaf: the miner, and a random number that gives it nonces of its own.
    pub coinbase: (NodeId, u64),
    /// The other leaves.
    pub batches: Vec<Batch>,
}

/// Why a block is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BlockError {
    /// The bytes are no block.
    #[error("it does not decode")]
    Undecodable,
    /// Its hash is above its target.
    #[error("its hash does not meet its target")]
    Work,
    /// The header is not one over this content.
    #[error("its Merkle root is not that of its content")]
    MerkleRoot,
    /// A field of the header contradicts the chain before it.
    #[error("its {0} does not follow from its parent")]
    Header(&'static str),
    /// A batch is not the next of a consenter.
    #[error("batch {sequence} of node {origin} is out of turn")]
    Turn {
        /// The batch's origin.
        origin: NodeId,
        /// Its number there.
        sequence: u64,
    },
    /// A batch is malformed.
    #[error("a batch is malformed: {0}")]
    Batch(#[source] EntryError),
    /// A config entry is not alone.
    #[error("it has a config entry among other batches")]
    ConfigNotAlone,
    /// It has no batch, and no block waits for a confirmation.
    #[error("it is empty and confirms nothing")]
    Idle,
}

#[derive(Clone, PartialEq, Protobuf)]
struct Encoded {
    #[prost(bytes = "bytes", tag = "1")]
    header: Bytes,
    #[prost(uint64, tag = "2")]
    miner: NodeId,
    #[prost(uint64, tag = "3")]
    extra_nonce: u64,
    #[prost(bytes = "bytes", repeated, tag = "4")]
    batches: Vec<Bytes>,
}

impl Block {
    /// What is kept of a block below the root.
    pub fn bare(header: Header) -> Self {
        Self { header, ..Self::default() }
    }

    /// The root that the header must have.
    pub fn merkle_root(&self) -> Hash {
        merkle_root(self.coinbase, self.batches.iter().map(leaf))
    }

    /// The envelopes of all batches, in order.
    pub fn envelopes(&self) -> Vec<Bytes> {
        self.batches.iter().flat_map(|batch| batch.envelopes.clone()).collect()
    }

    pub fn to_bytes(&self) -> Bytes {
        let header = Bytes::copy_from_slice(&self.header.to_bytes());
        let (miner, extra_nonce) = self.coinbase;
        let batches = self.batches.iter().map(Batch::to_bytes).collect();
        Encoded { header, miner, extra_nonce, batches }.encode_to_vec().into()
    }

    pub fn from_bytes(bytes: Bytes) -> Result<Self, BlockError> {
        let encoded = Encoded::decode(bytes).map_err(|_| BlockError::Undecodable)?;
        let batches = encoded.batches.into_iter().map(Batch::from_bytes);
        Ok(Self {
            header: Header::from_bytes(&encoded.header).ok_or(BlockError::Undecodable)?,
            coinbase: (encoded.miner, encoded.extra_nonce),
            batches: batches.collect::<Result<_, _>>().map_err(BlockError::Batch)?,
        })
    }
}

pub(crate) fn leaf(batch: &Batch) -> Hash {
    Hash::of(&batch.to_bytes())
}

/// The root over a coinbase and the leaves of batches.
pub(crate) fn merkle_root(coinbase: (NodeId, u64), batches: impl Iterator<Item = Hash>) -> Hash {
    let first = Hash::of(&[coinbase.0.to_le_bytes(), coinbase.1.to_le_bytes()].concat());
    Hash::merkle_root(&std::iter::once(first).chain(batches).collect::<Vec<_>>())
}
