//! Appends and reads the blocks that a store keeps.

use std::collections::HashSet;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use parking_lot::{Mutex, RwLock};
use prost::Message as _;
use weft_base::format::{FIRST_VERSION, Format};
use weft_crypto::{Digest, Suite};
use weft_protos::common::{Block, BlockHeader};
use weft_protos::ext::decode;
use weft_types::block::{self, BlockError};
use weft_types::{BlockNumber, ParsedEnvelope, TxFilter, ValidationCode};

use super::error::{BlockStoreError, corrupt, store};
use super::faults::Faults;
use crate::archive::Archive;
use crate::kv::column::{
    BASE, BLOCK_HASHES, BLOCKS, Base, FORMAT, PRUNED, Pruned, StoredConfig, TIP, TRANSACTIONS, Tip,
    TransactionLocation, VERSION, WRITTEN_BY,
};
use crate::kv::{Batch, Direction, Durability, Entries, KeyRange, Kv, KvRead, Value as _};

/// Blocks that an iteration reads at once.
const CHUNK: usize = 8;

/// A block to append, with everything that is written together with it.
pub struct BlockAppend<'a> {
    block: &'a Block,
    encoded: Option<Bytes>,
    transactions: Option<(&'a [String], &'a TxFilter)>,
    extra: Batch,
    durability: Durability,
}

impl<'a> BlockAppend<'a> {
    /// Appends `block`, synced, with no index of its transactions.
    pub fn new(block: &'a Block) -> Self {
        let (encoded, transactions, extra) = (None, None, Batch::new());
        Self { block, encoded, transactions, extra, durability: Durability::Synced }
    }

    /// Stores these bytes, which must decode to the block, instead of encoding it again.
    #[must_use]
    pub fn encoded(mut self, bytes: Bytes) -> Self {
        self.encoded = Some(bytes);
        self
    }

    /// Indexes the transactions by their ids (in the block's order, without empty ids) with these
    /// validation codes. An id that is indexed already keeps its first position, as in Fabric
    /// (common/ledger/blkstorage/blockindex.go).
    #[must_use]
    pub fn transactions(mut self, ids: &'a [String], codes: &'a TxFilter) -> Self {
        self.transactions = Some((ids, codes));
        self
    }

    /// Adds changes to the same write.
    #[must_use]
    pub fn extend(mut self, batch: Batch) -> Self {
        self.extra.extend(batch);
        self
    }

    /// Whether the write must be on disk before it is acknowledged.
    #[must_use]
    pub fn durability(mut self, durability: Durability) -> Self {
        self.durability = durability;
        self
    }
}

/// The chain of blocks in a store.
pub struct BlockStore {
    kv: Arc<dyn Kv>,
    tip: RwLock<Tip>,
    appending: Mutex<()>,
    /// The suite of block 0 or of the base; empty before there is one.
    suite: OnceLock<Suite>,
    base: Option<Box<Base>>,
    pub(super) pruned: RwLock<Pruned>,
    pub(super) archive: RwLock<Option<Arc<Archive>>>,
    pub(crate) faults: Mutex<Faults>,
}

impl BlockStore {
    /// Opens the chain in a store; an empty store is a chain of height 0.
    ///
    /// # Errors
    /// Fails when the store cannot be read or has an unknown version, or the newest block is not
    /// the one that the tip names.
    pub fn open(kv: Arc<dyn Kv>) -> Result<Self, BlockStoreError> {
        check_version(&*kv)?;
        let tip = TIP.get(&*kv).map_err(store("read the end of the chain"))?.unwrap_or_default();
        let (tip, suite) = (RwLock::new(tip), OnceLock::new());
        let base = BASE.get(&*kv).map_err(store("read the base of the chain"))?.map(Box::new);
        let pruned = PRUNED.get(&*kv).map_err(store("read the first kept block"))?;
        let faults = pruned.map(|pruned| Faults::load(&*kv, pruned.first_readable)).transpose();
        let faults = faults.map_err(store("read the damaged segments"))?;
        let faults = Mutex::new(faults.unwrap_or_default());
        let pruned = RwLock::new(pruned.unwrap_or_default());
        let archive = RwLock::default();
        let chain =
            Self { kv, tip, appending: Mutex::new(()), suite, base, pruned, archive, faults };
        if let Some(base) = &chain.base {
            chain.suite.get_or_init(|| base.suite);
        } else if let Some(first) = chain.block(0)? {
            chain.suite.get_or_init(|| block::suite_of(&first));
        }
        chain.check_end()?;
        Ok(chain)
    }

    /// The chain's store.
    pub fn kv(&self) -> &Arc<dyn Kv> {
        &self.kv
    }

    /// The suite that hashes the chain: the one that the configuration in block 0 names.
    pub fn suite(&self) -> Suite {
        // An empty chain hashes nothing.
        self.suite.get().copied().unwrap_or(Suite::P256Sha256)
    }

    /// What stands for the blocks before the first one; `None` for a chain from block 0.
    pub fn base(&self) -> Option<&Base> {
        self.base.as_deref()
    }

    /// The end of the chain.
    pub fn tip(&self) -> Tip {
        self.tip.read().clone()
    }

    /// The ledger height: the number of blocks, and so the number of the next one.
    pub fn height(&self) -> BlockNumber {
        self.tip.read().height
    }

    /// Appends the next block and its derived data in one write.
    ///
    /// The caller checks the data hash ([`block::check`]) when it receives the block.
    ///
    /// # Errors
    /// Fails when the block is not the next one, names another predecessor, or cannot be written.
    /// The chain is then unchanged.
    pub fn append(&self, append: BlockAppend<'_>) -> Result<Tip, BlockStoreError> {
        let _one_at_a_time = self.appending.lock();
        let tip = self.tip();
        let header = self.check_next(&tip, append.block)?;
        let suite = self.suite.get().copied().unwrap_or_else(|| block::suite_of(append.block));
        let hash = block::header_hash(suite, header);
        let next = next_tip(&tip, header, hash, &append);
        let durability = append.durability;
        let batch = self.batch(header.number, hash, &next, append)?;
        self.kv.write(batch, durability).map_err(store("write a block"))?;
        self.suite.get_or_init(|| suite);
        *self.tip.write() = next.clone();
        Ok(next)
    }

    fn check_next<'a>(
        &self,
        tip: &Tip,
        block: &'a Block,
    ) -> Result<&'a BlockHeader, BlockStoreError> {
        let refused = |source| BlockStoreError::Refused { source };
        let header = block::header(block).map_err(refused)?;
        let number = header.number;
        if number != tip.height {
            return Err(refused(BlockError::Number { number, expected: tip.height }));
        }
        if header.previous_hash != tip.last_hash {
            return Err(refused(BlockError::PreviousHash { number }));
        }
        Ok(header)
    }

    fn batch(
        &self,
        number: BlockNumber,
        hash: Digest,
        next: &Tip,
        append: BlockAppend<'_>,
    ) -> Result<Batch, BlockStoreError> {
        let encoded = append.encoded.unwrap_or_else(|| append.block.encode_to_vec().into());
        let mut batch = Batch::new();
        if number == 0 {
            batch.put_record(FORMAT, FIRST_VERSION);
        }
        batch.put(BLOCKS, number, encoded);
        batch.put(BLOCK_HASHES, hash, number);
        batch.put_record(TIP, next.clone());
        if let Some((ids, codes)) = append.transactions {
            let actual = block::transactions(append.block).len();
            let given = ids.len().min(codes.len());
            if ids.len() != actual || codes.len() != actual {
                return Err(BlockStoreError::Transactions { number, given, actual });
            }
            self.index_transactions(&mut batch, number, ids, codes)?;
        }
        batch.extend(append.extra);
        Ok(batch)
    }

    /// A valid transaction's id is new, because validation looked it up; any other could be indexed
    /// already.
    fn index_transactions(
        &self,
        batch: &mut Batch,
        block: BlockNumber,
        ids: &[String],
        codes: &TxFilter,
    ) -> Result<(), BlockStoreError> {
        let mut seen = HashSet::with_capacity(ids.len());
        for ((index, id), code) in (0u32..).zip(ids).zip(codes.iter()) {
            let known = id.is_empty()
                || !seen.insert(id.as_str())
                || (code != ValidationCode::Valid && self.contains_transaction(id)?);
            if !known {
                let location = TransactionLocation { block, index, code };
                batch.put(TRANSACTIONS, id.as_str(), location);
            }
        }
        Ok(())
    }

    /// The encoded block with this number.
    ///
    /// # Errors
    /// Fails when the store or its archive cannot be read, or the block is gone.
    pub fn get(&self, number: BlockNumber) -> Result<Option<Bytes>, BlockStoreError> {
        match BLOCKS.get(&*self.kv, number).map_err(store("read a block"))? {
            None if number < self.height() => self.earlier(number),
            kept => Ok(kept),
        }
    }

    /// A block below the height, encoded and decoded.
    pub(crate) fn existing(&self, number: BlockNumber) -> Result<(Bytes, Block), BlockStoreError> {
        let encoded =
            self.get(number)?.ok_or_else(|| corrupt(format!("block {number} is missing")))?;
        Ok((encoded.clone(), decode_block(number, encoded)?))
    }

    /// The block with this number.
    ///
    /// # Errors
    /// Fails when the store cannot be read or the block cannot be decoded.
    pub fn block(&self, number: BlockNumber) -> Result<Option<Block>, BlockStoreError> {
        self.get(number)?.map(|bytes| decode_block(number, bytes)).transpose()
    }

    /// The number of the block whose header has this hash.
    ///
    /// # Errors
    /// Fails when the store cannot be read.
    pub fn number_by_hash(&self, hash: &[u8]) -> Result<Option<BlockNumber>, BlockStoreError> {
        let Ok(hash) = Digest::try_from(hash) else { return Ok(None) };
        BLOCK_HASHES.get(&*self.kv, hash).map_err(store("look up a block's hash"))
    }

    /// The newest configuration block.
    ///
    /// # Errors
    /// Fails when the store cannot be read or the block cannot be decoded.
    pub fn last_config_block(&self) -> Result<Option<Block>, BlockStoreError> {
        let tip = self.tip();
        if tip.height == 0 { Ok(None) } else { self.block(tip.last_config) }
    }

    /// The config that was in force at `tip`, also if its block is before the base.
    ///
    /// # Errors
    /// Fails when the store cannot be read or has no such config.
    pub fn config_at(&self, tip: &Tip) -> Result<StoredConfig, BlockStoreError> {
        let block = tip.last_config;
        if let Some(base) = self.base().filter(|base| block < base.first_block) {
            return Ok(base.config.clone());
        }
        let parsed = ParsedEnvelope::parse(self.envelope(block, 0)?);
        let parsed = parsed.map_err(|error| corrupt(format!("config block {block}: {error}")))?;
        Ok(StoredConfig { block, envelope: parsed.payload.data })
    }

    /// The position of a transaction.
    ///
    /// # Errors
    /// Fails when the store cannot be read, or the transaction is before the base.
    pub fn transaction(&self, id: &str) -> Result<Option<TransactionLocation>, BlockStoreError> {
        let Some(stored) = self.stored_location(id)? else { return Ok(None) };
        if stored.is_empty() && self.base.is_some() {
            return Err(self.gone("the block of this committed transaction"));
        }
        let location = TransactionLocation::from_stored(stored);
        location.map(Some).map_err(|part| corrupt(format!("the {part} of a transaction's entry")))
    }

    fn stored_location(&self, id: &str) -> Result<Option<Bytes>, BlockStoreError> {
        self.kv.get(TRANSACTIONS.raw(), id.as_bytes()).map_err(store("look up a transaction"))
    }

    /// Whether a transaction with this id, valid or not, is in the chain.
    ///
    /// # Errors
    /// Fails when the store cannot be read.
    pub fn contains_transaction(&self, id: &str) -> Result<bool, BlockStoreError> {
        Ok(self.stored_location(id)?.is_some())
    }

    /// Which of these ids are in the chain, in their order.
    ///
    /// # Errors
    /// Fails when the store cannot be read.
    pub fn contain_transactions(&self, ids: &[&str]) -> Result<Vec<bool>, BlockStoreError> {
        let keys: Vec<&[u8]> = ids.iter().map(|id| id.as_bytes()).collect();
        let found = self.kv.multi_get(TRANSACTIONS.raw(), &keys);
        let found = found.map_err(store("look up transactions"))?;
        Ok(found.iter().map(Option::is_some).collect())
    }

    /// The envelope of a transaction, encoded.
    ///
    /// # Errors
    /// Fails when the store cannot be read, or the block is missing or too short.
    pub fn envelope(&self, block: BlockNumber, index: u32) -> Result<Bytes, BlockStoreError> {
        let found = self.block(block)?;
        let place = usize::try_from(index).unwrap_or(usize::MAX);
        found
            .as_ref()
            .and_then(|found| block::transactions(found).get(place).cloned())
            .ok_or_else(|| corrupt(format!("transaction {index} of block {block} is missing")))
    }

    /// The kept blocks from `start` on, in order, up to the newest one at the time of reading.
    pub fn iter(
        &self,
        start: BlockNumber,
    ) -> impl Iterator<Item = Result<(BlockNumber, Bytes), BlockStoreError>> + '_ {
        let range = KeyRange::from(start.to_be_bytes().to_vec());
        Entries::new(&*self.kv, BLOCKS, range, Direction::Forward, CHUNK).map(|entry| {
            let (key, value) = entry.map_err(store("read blocks"))?;
            Ok((decode_number(&key)?, value))
        })
    }

    fn check_end(&self) -> Result<(), BlockStoreError> {
        let tip = self.tip();
        let newest = BLOCKS
            .scan(&*self.kv, &KeyRange::all(), Direction::Reverse, 1)
            .map_err(store("read the newest block"))?;
        let found = newest.into_iter().next();
        let Some((key, bytes)) = found else {
            let is_at_base =
                |base: &Base| base.first_block == tip.height && base.last_hash == tip.last_hash;
            let is_empty = self.base().map_or(tip.height == 0, is_at_base);
            return if is_empty { Ok(()) } else { Err(corrupt("no block".to_owned())) };
        };
        let number = decode_number(&key)?;
        if number.checked_add(1) != Some(tip.height) {
            let height = tip.height;
            return Err(corrupt(format!("the newest block is {number}, the height {height}")));
        }
        let newest = decode_block(number, bytes)?;
        let header = block::header(&newest).map_err(|error| corrupt(error.to_string()))?;
        if header.number != number || block::header_hash(self.suite(), header) != *tip.last_hash {
            return Err(corrupt(format!("block {number} is not the one that was appended")));
        }
        Ok(())
    }
}

/// Stores from before the record of the version have version 1.
fn check_version(kv: &dyn KvRead) -> Result<(), BlockStoreError> {
    let found = FORMAT.get(kv).map_err(store("read the version of the store"))?;
    let writer = WRITTEN_BY.get(kv).map_err(store("read the version of the store"))?;
    let writer = writer.as_deref().and_then(|text| str::from_utf8(text).ok());
    Format::new("the ledger", VERSION)
        .check(found.unwrap_or(FIRST_VERSION), writer)
        .map_err(BlockStoreError::Version)
}

fn next_tip(tip: &Tip, header: &BlockHeader, hash: Digest, append: &BlockAppend<'_>) -> Tip {
    // A config that a peer found invalid must not come into force when its ledger is opened again.
    let is_valid = append.transactions.is_none_or(|(_, codes)| codes.is_valid(0));
    let config =
        header.number == 0 || (is_valid && block::is_config(block::transactions(append.block)));
    Tip {
        height: header.number.saturating_add(1),
        last_hash: hash.into(),
        previous_hash: header.previous_hash.clone(),
        last_config: if config { header.number } else { tip.last_config },
    }
}

pub(crate) fn decode_block(number: BlockNumber, bytes: Bytes) -> Result<Block, BlockStoreError> {
    decode("block", bytes).map_err(|source| BlockStoreError::Decode { number, source })
}

pub(crate) fn decode_number(bytes: &[u8]) -> Result<BlockNumber, BlockStoreError> {
    let bytes = bytes.try_into().map_err(|_| corrupt("a block's number is not 8 bytes".into()))?;
    Ok(u64::from_be_bytes(bytes))
}
