//! The stored state of a channel.

use bytes::Bytes;
use weft_config::block as config_block;
use weft_config::evidence::Equivocation;
use weft_config::{Bundle, PeerAddress};
use weft_ledger::block_store::Tip;
use weft_protos::common::{Block, BlockHeader};
use weft_types::BlockNumber;
use weft_types::block::metadata::{self, MetadataError};

use super::error::ChainError;
use crate::consenters;
use crate::store::ChainStore;

/// The stored state of a channel, as far as decisions depend on it.
pub struct Stored {
    /// The configuration after the newest block; `None` before the genesis block.
    pub bundle: Option<Bundle>,
    /// The block that the channel was joined with, until the chain has reached it.
    pub join_block: Option<Block>,
    /// The configuration in it.
    pub(super) joined: Option<Bundle>,
    pub(super) tip: Tip,
    /// The newest block, and the consenter metadata in it.
    pub(super) newest: Option<Block>,
    pub(super) metadata: Bytes,
    /// The stored proof against consenters, former ones among them.
    pub(super) equivocations: Vec<Equivocation>,
    /// The peers to compare the ledger with.
    pub(super) peers: Vec<PeerAddress>,
    pub(super) is_suspended: bool,
    /// The header of an offered block that a suspended chain lacks.
    pub(super) offered: Option<BlockHeader>,
    pub(super) offers_from: Option<BlockNumber>,
}

/// The consenter metadata of a block.
pub(super) fn consenter_metadata(block: &Block) -> Result<Bytes, MetadataError> {
    Ok(metadata::orderer_metadata(block)?.consenter_metadata)
}

impl Stored {
    /// Reads the state.
    ///
    /// # Errors
    /// [`ChainError`] when it cannot be used.
    pub fn read(store: &ChainStore) -> Result<Self, ChainError> {
        let bundle_of =
            |block: &Block| config_block::bundle_from_block(block).map_err(ChainError::Config);
        let join_block = store.join_block().map_err(ChainError::Store)?;
        let newest = store.newest().map_err(ChainError::Store)?;
        let metadata = newest.as_ref().map(consenter_metadata).transpose();
        let metadata = metadata.map_err(ChainError::Metadata)?.unwrap_or_default();
        let config = store.last_config_block().map_err(ChainError::Store)?;
        let bundle = config.as_ref().map(bundle_of).transpose()?;
        let joined = match (&bundle, &join_block) {
            (None, Some(join)) => Some(bundle_of(join)?),
            // A chain with a configuration continues by itself. Its join block was found at other
            // orderers and may be any block.
            (Some(_), Some(join)) => bundle_of(join).ok(),
            (_, None) => None,
        };
        let equivocations = store.equivocations().map_err(ChainError::Store)?;
        let tip = store.tip();
        let peers = store.peers().map_err(ChainError::Store)?;
        let is_suspended = store.is_suspended().map_err(ChainError::Store)?;
        let offered = store.offered().map_err(ChainError::Store)?;
        let offers_from = store.offers_from().map_err(ChainError::Store)?;
        let stored = Self {
            bundle,
            join_block,
            joined,
            tip,
            newest,
            metadata,
            equivocations,
            peers,
            is_suspended,
            offered,
            offers_from,
        };
        // On the way to its join block a chain may pass a type that no orderer runs any more.
        let is_current = stored.tip.height > 0 && stored.joined.is_none();
        if let (true, Some(bundle)) = (is_current, &stored.bundle) {
            consenters::identities(bundle).map_err(ChainError::Protocol)?;
        }
        Ok(stored)
    }

    /// The first configuration: the chain's, or that of the join block if there is no chain.
    ///
    /// # Errors
    /// [`ChainError::NotJoined`] if there is neither.
    pub fn first_bundle(&self) -> Result<&Bundle, ChainError> {
        self.bundle.as_ref().or(self.joined.as_ref()).ok_or(ChainError::NotJoined)
    }
}
