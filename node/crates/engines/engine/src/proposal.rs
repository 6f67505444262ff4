//! Blocks as consenters that sign them exchange them before they are final.

use bytes::Bytes;

use crate::block::ConsenterSignature;

/// A proposed block in the orderer's encoding (Fabric's BFT: `smartbftprotos.Proposal`). Engines
/// pass it on, and compare headers and digests; the orderer alone reads the block.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proposal {
    /// The block's header. Behind one chain, equal headers belong to equal data.
    pub header: Bytes,
    /// Its data, and its metadata without signatures.
    pub payload: Bytes,
    /// The engine's part of the metadata:
    /// [`ProposedBlock::engine_data`](crate::ProposedBlock::engine_data).
    pub metadata: Bytes,
    /// The sequence of the config under which the envelopes were validated.
    pub config_sequence: u64,
    /// Identifies the proposal: a digest of all fields above, in the text form of the protocol.
    pub digest: String,
}

/// A final block with the signatures of a quorum; without any for a genesis block.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decision {
    /// The block.
    pub proposal: Proposal,
    /// The signatures.
    pub signatures: Vec<ConsenterSignature>,
}
