//! Blocks as engines see them.

use std::sync::Arc;

use bytes::Bytes;

use crate::consenter_set::{Change, ConsenterSet};
use crate::entry::Entry;
use crate::units::{Index, NodeId};

/// A block as an engine proposes and delivers it: all of it that the chain before it does not
/// determine. The orderer assembles header and metadata from it, the same on every node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProposedBlock {
    /// The block's number.
    pub number: u64,
    /// The entry's position in the engine's log: Fabric's `BlockMetadata.raft_index`.
    pub index: Index,
    /// The batch.
    pub entry: Entry,
    /// The consenters after this entry.
    pub consenters: Arc<ConsenterSet>,
    /// What else the engine needs to know after a restart, in an encoding of its own. It is part
    /// of the block's metadata and comes back in [`Applied::engine_data`]. Empty for engines that
    /// keep everything in their log.
    pub engine_data: Bytes,
}

impl ProposedBlock {
    /// The end of the chain once this block is written.
    #[must_use]
    pub fn applied(&self) -> Applied {
        Applied {
            index: self.index,
            height: self.number + 1,
            consenters: Arc::clone(&self.consenters),
            engine_data: self.engine_data.clone(),
        }
    }
}

/// The end of the ledger as an engine sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Applied {
    /// The index in the last block's consenter metadata; 0 for the genesis block.
    pub index: Index,
    /// The number of blocks, genesis block included.
    pub height: u64,
    /// The consenters after the last block (of the genesis block: [`ConsenterSet::genesis`]).
    pub consenters: Arc<ConsenterSet>,
    /// [`ProposedBlock::engine_data`] of the last block; empty for the genesis block.
    pub engine_data: Bytes,
}

impl Applied {
    /// The end of a ledger that holds the genesis block only.
    #[must_use]
    pub fn genesis(consenters: ConsenterSet) -> Self {
        Self { index: 0, height: 1, consenters: consenters.into(), engine_data: Bytes::new() }
    }

    /// The block that `entry`, at `index` in the log, becomes behind this end.
    #[must_use]
    pub fn next_block(&self, index: Index, entry: Entry) -> ProposedBlock {
        debug_assert!(index > self.index, "index {index} is not after {}", self.index);
        let consenters = match entry.change() {
            Change::None => Arc::clone(&self.consenters),
            Change::To(next) => Arc::new(next.clone()),
        };
        ProposedBlock { number: self.height, index, entry, consenters, engine_data: Bytes::new() }
    }
}

/// A block that is final.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Delivered {
    /// The block.
    pub block: ProposedBlock,
    /// The signatures of a quorum of consenters, at most one a node. Empty from engines that
    /// survive crashes only: each orderer signs its own copy of the block then.
    pub signatures: Vec<ConsenterSignature>,
}

/// One consenter's signature.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConsenterSignature {
    /// The signer.
    pub node: NodeId,
    /// What the signer added to the statement, as consenters exchange it (Fabric's BFT: the DER of
    /// identifier header, block header and orderer metadata). Empty for a protocol's message.
    pub header: Bytes,
    /// The signature.
    pub signature: Bytes,
}
