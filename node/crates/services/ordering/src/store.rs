//! The store of a channel: its blocks, the engine's log, and the join block.
//!
//! The column `consensus_log` contains the engine's records only. The column `consensus_state`
//! contains those of the orderer: `join_block`, the config block that the channel was joined with,
//! until the chain has reached it; `node`, the id (u64, big-endian) under which this node last
//! wrote a log, and the consensus type of that; `equivocation` with a consenter's id (u32,
//! big-endian), the proof against it; `flushed`, empty, written at a shutdown; `restored`, the height
//! (u64, big-endian) at which all consenters began again from a copy; `resumed`, the same where other
//! consenters kept their logs; `peers`, the peers to ask for later blocks, one in a line; `suspended`,
//! while the orderer waits for the blocks that an old copy lacks, with the header of a block that it was
//! offered; `offers_from`, the number (u64, big-endian) of the first block for which offers count.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use prost::Message as _;
use weft_config::PeerAddress;
use weft_config::evidence::{Equivocation, EvidenceError};
use weft_engine::{LogWrite, NodeId, Persist};
use weft_ledger::block_store::{BlockAppend, BlockStore, BlockStoreError, Tip};
use weft_ledger::kv::column::{CONSENSUS_LOG, CONSENSUS_STATE};
use weft_ledger::kv::{Batch, Direction, Durability, Entries, KeyRange, Kv, KvError, KvRead};
use weft_protos::common::{Block, BlockHeader};
use weft_protos::ext::{DecodeError, decode};
use weft_types::BlockNumber;

use crate::protocol;

const JOIN_BLOCK: &[u8] = b"join_block";
const NODE: &[u8] = b"node";
const EQUIVOCATION: &[u8] = b"equivocation";
const RESTORED: &[u8] = b"restored";
const RESUMED: &[u8] = b"resumed";
const PEERS: &[u8] = b"peers";
const SUSPENDED: &[u8] = b"suspended";
const OFFERS_FROM: &[u8] = b"offers_from";
const FLUSHED: &[u8] = b"flushed";
/// Records of the engine per read.
const CHUNK: usize = 256;
/// A key behind all keys of an engine.
const LAST_KEY: [u8; 32] = [u8::MAX; 32];
/// Number of newest blocks that are kept decoded for readers.
const CACHED_BLOCKS: usize = 128;
/// Bytes of transactions in those blocks; the newest one is kept whatever its size.
const CACHED_BYTES: usize = 4 * 1024 * 1024;

/// Who wrote a log of consensus.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogOwner {
    /// The id of the node.
    pub node: NodeId,
    /// The channel's consensus type at that time; empty in records of earlier builds.
    pub protocol: String,
}

impl LogOwner {
    /// Whether the log can be of this [engine](protocol::Protocol::engine). An engine refuses a log that
    /// it cannot read; that of another one is deleted, so in doubt it is of this one.
    pub fn can_be_of(&self, engine: &str) -> bool {
        protocol::named(&self.protocol).is_none_or(|writer| writer.engine() == engine)
    }

    fn read(stored: &[u8]) -> Option<Self> {
        let (node, protocol) = stored.split_first_chunk()?;
        let protocol = String::from_utf8_lossy(protocol).into_owned();
        Some(Self { node: NodeId::from_be_bytes(*node), protocol })
    }
}

/// How a consenter continues from a copy of the blocks, without its log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Restored {
    /// Every consenter begins again from the same blocks.
    Together,
    /// Other consenters have kept their logs. The restore has made sure that every quorum includes
    /// them, so their promises make up for the forgotten ones.
    BesideOthers,
}

/// The decision to continue from a copy.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Resumption {
    /// Whether other consenters have kept their logs.
    pub beside_others: bool,
    /// Whether a person has given up the blocks that may follow the copy.
    pub is_loss_accepted: bool,
}

impl Resumption {
    /// The first block for which offers count afterwards, if that changes. A holder of the next block of
    /// a chain of this height must not stop the channel again.
    pub(crate) fn offers_from(self, height: BlockNumber) -> Option<BlockNumber> {
        self.is_loss_accepted.then_some(height + 1)
    }
}

impl Restored {
    fn key(self) -> &'static [u8] {
        match self {
            Self::Together => RESTORED,
            Self::BesideOthers => RESUMED,
        }
    }
}

/// Why a channel's store cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// The database failed.
    #[error("failed to {step}: {source}")]
    Kv {
        /// The failed step.
        step: &'static str,
        /// The cause.
        #[source]
        source: KvError,
    },
    /// The chain of blocks failed.
    #[error("failed to use the chain of blocks: {0}")]
    Blocks(#[source] BlockStoreError),
    /// The join block cannot be decoded.
    #[error("failed to read the join block: {0}")]
    JoinBlock(#[source] DecodeError),
    /// The header of an offered block cannot be decoded.
    #[error("failed to read the offered block: {0}")]
    Offered(#[source] DecodeError),
    /// The proof against a consenter cannot be read.
    #[error("failed to read the proof against a consenter: {0}")]
    Equivocation(#[source] EvidenceError),
}

impl StoreError {
    /// Whether opening the store again can help, without a repair of the data.
    pub fn can_retry(&self) -> bool {
        match self {
            Self::Kv { source, .. } => source.can_retry(),
            Self::Blocks(source) => source.can_retry(),
            Self::JoinBlock(_) | Self::Offered(_) | Self::Equivocation(_) => false,
        }
    }
}

fn lines(peers: &[PeerAddress]) -> String {
    Vec::from_iter(peers.iter().map(ToString::to_string)).join("\n")
}

fn kv(step: &'static str) -> impl FnOnce(KvError) -> StoreError {
    move |source| StoreError::Kv { step, source }
}

#[derive(Default)]
struct Cache {
    blocks: VecDeque<(BlockNumber, usize, Block)>,
    bytes: usize,
}

/// The store of one channel.
pub struct ChainStore {
    kv: Arc<dyn Kv>,
    blocks: BlockStore,
    cache: Mutex<Cache>,
}

impl AsRef<BlockStore> for ChainStore {
    fn as_ref(&self) -> &BlockStore {
        &self.blocks
    }
}

impl ChainStore {
    /// Opens the store in this database.
    ///
    /// # Errors
    /// [`StoreError`] if it cannot be read or contradicts itself.
    pub fn open(kv: Arc<dyn Kv>) -> Result<Self, StoreError> {
        let blocks = BlockStore::open(kv.clone()).map_err(StoreError::Blocks)?;
        Ok(Self { kv, blocks, cache: Mutex::default() })
    }

    /// The end of the chain.
    pub fn tip(&self) -> Tip {
        self.blocks.tip()
    }

    /// Number of blocks.
    pub fn height(&self) -> BlockNumber {
        self.blocks.height()
    }

    /// A block from memory, if it is one of the newest.
    pub fn cached(&self, number: BlockNumber) -> Option<Block> {
        let cache = self.cache.lock();
        let first = cache.blocks.front()?.0;
        let place = usize::try_from(number.checked_sub(first)?).ok()?;
        cache.blocks.get(place).map(|(_, _, block)| block.clone())
    }

    /// The block of this number, if there is one.
    ///
    /// # Errors
    /// [`StoreError::Blocks`].
    pub fn block(&self, number: BlockNumber) -> Result<Option<Block>, StoreError> {
        match self.cached(number) {
            Some(block) => Ok(Some(block)),
            None => self.blocks.block(number).map_err(StoreError::Blocks),
        }
    }

    /// The newest config block.
    ///
    /// # Errors
    /// [`StoreError::Blocks`].
    pub fn last_config_block(&self) -> Result<Option<Block>, StoreError> {
        self.blocks.last_config_block().map_err(StoreError::Blocks)
    }

    /// The newest block.
    ///
    /// # Errors
    /// [`StoreError::Blocks`].
    pub fn newest(&self) -> Result<Option<Block>, StoreError> {
        match self.height().checked_sub(1) {
            Some(number) => self.block(number),
            None => Ok(None),
        }
    }

    /// Appends the next block.
    ///
    /// # Errors
    /// [`StoreError::Blocks`], also if it is not the next one.
    pub fn append(&self, block: Block, durability: Durability) -> Result<Tip, StoreError> {
        let encoded: Bytes = block.encode_to_vec().into();
        let size = encoded.len();
        let append = BlockAppend::new(&block).encoded(encoded.clone()).durability(durability);
        let tip = self.blocks.append(append).map_err(StoreError::Blocks)?;
        // The block may share its envelopes with the queue, where they count while they exist.
        self.remember(tip.height - 1, size, Block::decode(encoded).unwrap_or(block));
        Ok(tip)
    }

    fn remember(&self, number: BlockNumber, size: usize, block: Block) {
        let mut cache = self.cache.lock();
        cache.blocks.push_back((number, size, block));
        cache.bytes += size;
        while cache.blocks.len() > CACHED_BLOCKS
            || (cache.bytes > CACHED_BYTES && cache.blocks.len() > 1)
        {
            let Some((_, size, _)) = cache.blocks.pop_front() else { break };
            cache.bytes -= size;
        }
    }

    /// All records of the engine.
    ///
    /// # Errors
    /// [`StoreError::Kv`].
    pub fn engine_records(&self) -> Result<Vec<(Bytes, Bytes)>, StoreError> {
        let reader: &dyn KvRead = &*self.kv;
        Entries::new(reader, CONSENSUS_LOG, KeyRange::all(), Direction::Forward, CHUNK)
            .collect::<Result<_, _>>()
            .map_err(kv("read the consensus log"))
    }

    /// The owner of the log that was written last, if there ever was one.
    ///
    /// # Errors
    /// [`StoreError::Kv`].
    pub fn log_owner(&self) -> Result<Option<LogOwner>, StoreError> {
        let stored = self.kv.get(CONSENSUS_STATE, NODE).map_err(kv("read the node's id"))?;
        Ok(stored.and_then(|stored| LogOwner::read(&stored)))
    }

    /// Executes a write of the engine; with the log's owner if that is not stored yet.
    ///
    /// # Errors
    /// [`StoreError::Kv`]; the engine must stop then.
    pub fn persist(&self, persist: Persist, owner: Option<LogOwner>) -> Result<(), StoreError> {
        let mut batch = Batch::new();
        if let Some(LogOwner { node, protocol }) = owner {
            let value = [&node.to_be_bytes()[..], protocol.as_bytes()].concat();
            batch.put(CONSENSUS_STATE, NODE, value);
        }
        for write in persist.writes {
            match write {
                LogWrite::Put { key, value } => batch.put(CONSENSUS_LOG, key, value),
                LogWrite::Delete { key } => batch.delete(CONSENSUS_LOG, key),
            }
        }
        let durability = if persist.sync { Durability::Synced } else { Durability::Buffered };
        self.kv.write(batch, durability).map_err(kv("write the consensus log"))
    }

    /// Deletes the engine's records.
    ///
    /// # Errors
    /// [`StoreError::Kv`].
    pub fn delete_log(&self) -> Result<(), StoreError> {
        let mut batch = Batch::new();
        batch.delete_range(CONSENSUS_LOG, Bytes::new(), Bytes::from_static(&LAST_KEY));
        self.kv.write(batch, Durability::Synced).map_err(kv("delete the consensus log"))
    }

    /// The join block, until the chain has reached it.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn join_block(&self) -> Result<Option<Block>, StoreError> {
        let stored = self.kv.get(CONSENSUS_STATE, JOIN_BLOCK).map_err(kv("read the join block"))?;
        stored.map(|bytes| decode("join block", bytes)).transpose().map_err(StoreError::JoinBlock)
    }

    /// Stores the join block.
    ///
    /// # Errors
    /// [`StoreError::Kv`].
    pub fn set_join_block(&self, block: &Block) -> Result<(), StoreError> {
        let mut batch = Batch::new();
        batch.put(CONSENSUS_STATE, JOIN_BLOCK, block.encode_to_vec());
        self.kv.write(batch, Durability::Synced).map_err(kv("write the join block"))
    }

    /// Deletes the join block: the chain has reached it.
    ///
    /// # Errors
    /// [`StoreError::Kv`].
    pub fn clear_join_block(&self) -> Result<(), StoreError> {
        let mut batch = Batch::new();
        batch.delete(CONSENSUS_STATE, JOIN_BLOCK);
        self.kv.write(batch, Durability::Synced).map_err(kv("delete the join block"))
    }

    /// The proof against consenters that lied, whether or not they still are consenters.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn equivocations(&self) -> Result<Vec<Equivocation>, StoreError> {
        let (reader, range): (&dyn KvRead, _) = (&*self.kv, KeyRange::prefix(EQUIVOCATION));
        let entries = Entries::new(reader, CONSENSUS_STATE, range, Direction::Forward, CHUNK);
        let entries = entries.collect::<Result<Vec<_>, _>>();
        let entries = entries.map_err(kv("read the proof against consenters"))?;
        let read = entries.into_iter().map(|(_, bytes)| Equivocation::decode(bytes));
        read.collect::<Result<_, _>>().map_err(StoreError::Equivocation)
    }

    /// Stores the proof against a consenter.
    ///
    /// # Errors
    /// [`StoreError::Kv`].
    pub fn add_equivocation(&self, found: &Equivocation) -> Result<(), StoreError> {
        let mut batch = Batch::new();
        let key = [EQUIVOCATION, &found.consenter().to_be_bytes()].concat();
        batch.put(CONSENSUS_STATE, key, found.encode());
        self.kv.write(batch, Durability::Synced).map_err(kv("write the proof against a consenter"))
    }

    /// The peers to ask for later blocks.
    ///
    /// # Errors
    /// [`StoreError::Kv`].
    pub fn peers(&self) -> Result<Vec<PeerAddress>, StoreError> {
        let stored = self.kv.get(CONSENSUS_STATE, PEERS).map_err(kv("read the peers"))?;
        let stored = stored.unwrap_or_default();
        Ok(String::from_utf8_lossy(&stored).lines().filter_map(|line| line.parse().ok()).collect())
    }

    /// Stores them.
    ///
    /// # Errors
    /// [`StoreError::Kv`].
    pub fn set_peers(&self, peers: &[PeerAddress]) -> Result<(), StoreError> {
        let mut batch = Batch::new();
        batch.put(CONSENSUS_STATE, PEERS, lines(peers));
        self.kv.write(batch, Durability::Synced).map_err(kv("write the peers"))
    }

    /// Whether the channel was suspended, and not [restored](Self::set_restored) since.
    ///
    /// # Errors
    /// [`StoreError::Kv`].
    pub fn is_suspended(&self) -> Result<bool, StoreError> {
        Ok(self.kv.get(CONSENSUS_STATE, SUSPENDED).map_err(kv("read the suspension"))?.is_some())
    }

    /// Records that, with the header of a block that was offered.
    ///
    /// # Errors
    /// [`StoreError::Kv`].
    pub fn suspend(&self, offered: Option<&BlockHeader>) -> Result<(), StoreError> {
        let mut batch = Batch::new();
        let offered = offered.map(BlockHeader::encode_to_vec).unwrap_or_default();
        batch.put(CONSENSUS_STATE, SUSPENDED, offered);
        self.kv.write(batch, Durability::Synced).map_err(kv("write the suspension"))
    }

    /// That header, while the chain lacks the block.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn offered(&self) -> Result<Option<BlockHeader>, StoreError> {
        let stored = self.kv.get(CONSENSUS_STATE, SUSPENDED).map_err(kv("read the suspension"))?;
        let Some(stored) = stored.filter(|stored| !stored.is_empty()) else { return Ok(None) };
        let header: BlockHeader = decode("header", stored).map_err(StoreError::Offered)?;
        let own = self.block(header.number)?.and_then(|block| block.header);
        Ok(Some(header).filter(|header| own.as_ref() != Some(header)))
    }

    /// The number of the first block for which offers count; `None` until this node has been a consenter.
    ///
    /// # Errors
    /// [`StoreError::Kv`].
    pub fn offers_from(&self) -> Result<Option<BlockNumber>, StoreError> {
        let stored =
            self.kv.get(CONSENSUS_STATE, OFFERS_FROM).map_err(kv("read the first offer"))?;
        Ok(stored.and_then(|stored| stored.first_chunk().copied()).map(u64::from_be_bytes))
    }

    /// Stores it. It is durable before any later block.
    ///
    /// # Errors
    /// [`StoreError::Kv`].
    pub fn set_offers_from(&self, number: BlockNumber) -> Result<(), StoreError> {
        let mut batch = Batch::new();
        batch.put(CONSENSUS_STATE, OFFERS_FROM, number.to_be_bytes().to_vec());
        self.kv.write(batch, Durability::Buffered).map_err(kv("write the first offer"))
    }

    /// Records that the blocks are a copy from which this consenter begins again, and makes them
    /// durable. The same write deletes the consensus state of the time when the copy was made, and
    /// the other members' peers: those have answered the restore, or a person has given their blocks up.
    ///
    /// # Errors
    /// [`StoreError::Kv`].
    pub fn set_restored(&self, how: Resumption) -> Result<(), StoreError> {
        let restored = if how.beside_others { Restored::BesideOthers } else { Restored::Together };
        let mut batch = Batch::new();
        if let Some(number) = how.offers_from(self.height()) {
            batch.put(CONSENSUS_STATE, OFFERS_FROM, number.to_be_bytes().to_vec());
        }
        batch.delete_range(CONSENSUS_LOG, Bytes::new(), Bytes::from_static(&LAST_KEY));
        for key in [NODE, JOIN_BLOCK, SUSPENDED, RESTORED, RESUMED] {
            if key != restored.key() {
                batch.delete(CONSENSUS_STATE, key);
            }
        }
        let own = Vec::from_iter(self.peers()?.into_iter().filter(|peer| peer.is_own));
        batch.put(CONSENSUS_STATE, PEERS, lines(&own));
        batch.put(CONSENSUS_STATE, restored.key(), self.height().to_be_bytes().to_vec());
        self.kv.write(batch, Durability::Synced).map_err(kv("finish the copy"))
    }

    /// Set if the blocks are such a copy, and nothing was added to it.
    ///
    /// # Errors
    /// [`StoreError::Kv`].
    pub fn restored(&self) -> Result<Option<Restored>, StoreError> {
        for restored in [Restored::Together, Restored::BesideOthers] {
            let stored = self.kv.get(CONSENSUS_STATE, restored.key());
            let stored = stored.map_err(kv("read the copy's height"))?;
            if stored.is_some_and(|height| *height == self.height().to_be_bytes()) {
                return Ok(Some(restored));
            }
        }
        Ok(None)
    }

    /// Makes all writes durable.
    ///
    /// # Errors
    /// [`StoreError::Kv`].
    pub fn flush(&self) -> Result<(), StoreError> {
        // The database may skip a batch without changes.
        let mut batch = Batch::new();
        batch.put(CONSENSUS_STATE, FLUSHED, Bytes::new());
        self.kv.write(batch, Durability::Synced).map_err(kv("flush"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_log_without_its_consensus_type_is_not_taken_for_one_of_another_type() {
        let earlier = LogOwner::read(&7_u64.to_be_bytes()).unwrap();
        assert_eq!(earlier, LogOwner { node: 7, protocol: String::new() });
        assert!(earlier.can_be_of("etcdraft"));
        let present = LogOwner { node: 7, protocol: "BFT".to_owned() };
        assert!(present.can_be_of("BFT") && !present.can_be_of("etcdraft"));
        assert!(LogOwner { protocol: "ProofOfStake".into(), ..present }.can_be_of("BFT"));
    }
}
