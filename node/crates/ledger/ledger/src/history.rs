//! The history of a key: every valid transaction that wrote it, newest first, with the value
//! taken from its block (Fabric: core/ledger/kvledger/history).
//!
//! It holds public writes of endorsed transactions only, without writes of metadata alone.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use weft_protos::common::Block;
use weft_protos::queryresult::KeyModification;
use weft_types::BlockNumber;
use weft_types::ParsedEnvelope;
use weft_types::block;
use weft_types::transaction::ParsedTransaction;

use crate::Version;
use crate::block_store::{BlockStore, BlockStoreError};
use crate::history_gap;
use crate::kv::column::{HISTORY, HistoryKey, PRUNED, Pruned};
use crate::kv::{Direction, Key as _, KeyRange, KvError, KvRead};
use crate::rwset::{TxRwSet, is_delete};

/// How many records are read at once.
const CHUNK: usize = 64;

/// A failure to read a key's history.
#[derive(Debug, thiserror::Error)]
pub enum HistoryError {
    /// The records cannot be read.
    #[error("failed to read the history of a key")]
    Store(#[source] KvError),
    /// The ledger lacks the beginning of the history.
    #[error(transparent)]
    Partial(BlockStoreError),
    /// Some blocks were committed without their history.
    #[error(
        "the history of keys is incomplete: ledger.history was off at block {0}; stop this peer, \
         and run `weft-node channel rebuild`"
    )]
    Gap(BlockNumber),
    /// A block cannot be read.
    #[error("failed to read a block of a key's history")]
    Block(#[source] BlockStoreError),
    /// A record names a transaction that does not write the key.
    #[error(
        "failed to read the history of a key: transaction {version} does not write it: {reason}"
    )]
    Corrupt {
        /// The transaction.
        version: Version,
        /// The contradiction.
        reason: String,
    },
}

/// The history of one key, read step by step. Blocks committed after the start are not seen.
pub struct HistoryQuery {
    blocks: Arc<BlockStore>,
    reader: Arc<dyn KvRead>,
    namespace: String,
    key: String,
    left: KeyRange,
    ready: VecDeque<Version>,
    done: bool,
    /// How far `reader` is pruned; `None` before the first read.
    pruned: Option<Pruned>,
    /// The block of the last modification, cached because a key is often written several times in
    /// one block.
    block: Option<(BlockNumber, Block)>,
}

impl HistoryQuery {
    /// The history of `key` in the snapshot `reader`.
    pub fn new(
        blocks: Arc<BlockStore>,
        reader: Arc<dyn KvRead>,
        namespace: &str,
        key: &str,
    ) -> Self {
        let left = KeyRange::prefix(HistoryKey::prefix(namespace, key));
        let (namespace, key) = (namespace.to_owned(), key.to_owned());
        let ready = VecDeque::new();
        Self { blocks, reader, namespace, key, left, ready, done: false, pruned: None, block: None }
    }

    /// Refuses a history without its beginning before any of it is returned.
    fn begin(&self) -> Result<Pruned, HistoryError> {
        if let Some(first) = history_gap::first_block(&*self.reader).map_err(HistoryError::Store)? {
            return Err(HistoryError::Gap(first));
        }
        let pruned = PRUNED.get(&*self.reader).map_err(HistoryError::Store)?.unwrap_or_default();
        let first_readable = Version::new(pruned.first_readable, 0);
        let end =
            HistoryKey { namespace: &self.namespace, key: &self.key, version: first_readable };
        let discarded =
            KeyRange { end: Some(end.to_stored().into_owned().into()), ..self.left.clone() };
        let discarded = HISTORY.scan(&*self.reader, &discarded, Direction::Reverse, 1);
        // Any key may have been written, and deleted, before the base.
        if self.blocks.base().is_some() || !discarded.map_err(HistoryError::Store)?.is_empty() {
            return Err(HistoryError::Partial(self.blocks.gone("the whole history of a key")));
        }
        Ok(pruned)
    }

    /// The store has only the last of a key's pruned writes. In the archive, each names the one before.
    fn follow(&mut self, version: Version) -> Result<(), HistoryError> {
        if version.block >= self.pruned.unwrap_or_default().first_kept {
            return Ok(());
        }
        let earlier = self.blocks.archived(version.block, |block| {
            let mut own = block.overwrites.iter().filter(|write| write.tx == version.tx);
            let found =
                own.find(|write| write.key == self.key && write.namespace == self.namespace)?;
            found.earlier.as_ref().map(Version::from_proto)
        });
        self.ready.extend(earlier.map_err(HistoryError::Block)?.flatten());
        Ok(())
    }

    fn fetch(&mut self) -> Result<(), HistoryError> {
        if self.pruned.is_none() {
            self.pruned = Some(self.begin()?);
        }
        let found = HISTORY.scan(&*self.reader, &self.left, Direction::Reverse, CHUNK);
        let found = found.map_err(HistoryError::Store)?;
        self.done = found.len() < CHUNK;
        if let Some((key, _)) = found.last() {
            self.left.end = Some(key.clone());
        }
        let versions = found.iter().map(|(key, _)| decode_version(key));
        self.ready = versions.collect::<Result<_, _>>().map_err(HistoryError::Store)?;
        Ok(())
    }

    fn modification(&mut self, version: Version) -> Result<KeyModification, HistoryError> {
        let corrupt = |reason: &str| HistoryError::Corrupt { version, reason: reason.to_owned() };
        self.follow(version)?;
        let raw = self.envelope(version)?.ok_or_else(|| corrupt("it is not in its block"))?;
        let envelope = ParsedEnvelope::parse(raw).map_err(|error| corrupt(&error.to_string()))?;
        let transaction = ParsedTransaction::parse(self.blocks.suite(), &envelope.payload)
            .map_err(|error| corrupt(&error.to_string()))?;
        let rwset = TxRwSet::parse(transaction.action.results)
            .map_err(|error| corrupt(&error.to_string()))?;
        let write = rwset
            .namespace(&self.namespace)
            .and_then(|part| part.public.writes.iter().find(|write| write.key == self.key))
            .ok_or_else(|| corrupt("there is no such write"))?;
        let header = &envelope.header().channel_header;
        Ok(KeyModification {
            tx_id: header.tx_id.clone(),
            value: write.value.clone(),
            timestamp: header.timestamp,
            is_delete: is_delete(write),
        })
    }

    fn envelope(&mut self, version: Version) -> Result<Option<Bytes>, HistoryError> {
        if self.block.as_ref().is_none_or(|(number, _)| *number != version.block) {
            let found = self.blocks.block(version.block).map_err(HistoryError::Block)?;
            self.block = found.map(|found| (version.block, found));
        }
        let place = usize::try_from(version.tx).unwrap_or(usize::MAX);
        let block = self.block.as_ref().map(|(_, block)| block);
        Ok(block.and_then(|block| block::transactions(block).get(place).cloned()))
    }
}

impl Iterator for HistoryQuery {
    type Item = Result<KeyModification, HistoryError>;

    /// The next older modification. An error ends the history.
    fn next(&mut self) -> Option<Self::Item> {
        if self.ready.is_empty()
            && !self.done
            && let Err(error) = self.fetch()
        {
            self.done = true;
            return Some(Err(error));
        }
        let modification = self.ready.pop_front().map(|version| self.modification(version));
        if matches!(modification, Some(Err(_))) {
            self.done = true;
            self.ready.clear();
        }
        modification
    }
}

/// The write of a key before this one; `None` also if the history does not record this one.
pub(crate) fn write_before(
    store: &dyn KvRead,
    write: HistoryKey<'_>,
) -> Result<Option<Version>, KvError> {
    let stored = write.to_stored();
    let up_to =
        KeyRange::new(HistoryKey::prefix(write.namespace, write.key), [&*stored, &[0]].concat());
    match HISTORY.scan(store, &up_to, Direction::Reverse, 2)?.as_slice() {
        [(own, ()), (earlier, ())] if **own == *stored => decode_version(earlier).map(Some),
        _ => Ok(None),
    }
}

/// The block and the position at the end of a record's key.
fn decode_version(key: &[u8]) -> Result<Version, KvError> {
    let parts = key.split_last_chunk::<4>().and_then(|(rest, place)| {
        let (_, block) = rest.split_last_chunk::<8>()?;
        Some(Version::new(u64::from_be_bytes(*block), u32::from_be_bytes(*place).into()))
    });
    parts.ok_or_else(|| {
        let what = "a history record is cut short".to_owned();
        KvError::Corrupt { what }
    })
}
