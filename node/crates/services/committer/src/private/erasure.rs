//! Removes purged values from a peer's files.
//!
//! The commit of a purge deletes a key's values, but their bytes stay in the store's files. It also leaves
//! the key's name in the schedule of expiry, and the values of transactions that were endorsed and never
//! submitted. An [`Eraser`] deletes these, and then has the store rewrite its private columns.
//!
//! A transaction that was endorsed before the purge may be on its way, and should not be committed without
//! the key's value. So that value waits for [`GRACE`], and gateways refuse the transaction after half of
//! that ([`may_be_erased`]). The transaction's other values stay, in case it commits later all the same.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use bytes::Bytes;
use weft_ledger::Ledger;
use weft_ledger::Version;
use weft_ledger::kv::column::{
    ERASED_BELOW, EXPIRY, HashKey, LAST_PURGE_BLOCK, LAST_PURGE_TIME, PRIVATE_COLUMNS, PURGED,
    TRANSIENT,
};
use weft_ledger::kv::{
    Batch, Column, Direction, Durability, Entries, KeyRange, KvError, Value as _,
};
use weft_ledger::private::{Ending, Expiry};
use weft_ledger::rwset::TxRwSet;
use weft_types::{BlockNumber, Timestamp};

use super::expiry::CHUNK;
use super::transient::{self, WrittenKey, height_of};

/// How long a purged key's values wait for a transaction that was endorsed before the purge.
pub const GRACE: Duration = Duration::from_secs(60);
/// How long after its creation such a transaction can be submitted.
pub const PURGED_SUBMIT_WINDOW: Duration = Duration::from_secs(GRACE.as_secs() / 2);
/// The pause after an erasure that failed, or that a reader held up.
const RETRY_PAUSE: Duration = Duration::from_secs(30);
/// A pause is also this many times as long as the work before it, so that a member's purges cannot keep
/// a peer with much private data busy.
const PAUSE_PER_WORK: u32 = 20;
/// Small entries that are read or deleted at once.
const SMALL_CHUNK: usize = 1024;

/// Records in a block's write that it purges keys.
pub(crate) fn note_purge(batch: &mut Batch, block: BlockNumber, now: Timestamp) {
    batch.put_record(LAST_PURGE_BLOCK, block);
    batch.put_record(LAST_PURGE_TIME, now.seconds().max(0).cast_unsigned());
}

/// Whether a transaction writes a key that may have been purged since it was `created`.
///
/// # Errors
/// Fails when the store cannot be read.
pub fn may_be_erased(
    ledger: &Ledger,
    rwset: &TxRwSet,
    created: Timestamp,
) -> Result<bool, KvError> {
    let last = LAST_PURGE_TIME.get(&**ledger.kv())?;
    if last.is_none_or(|last| last.cast_signed() < created.seconds()) {
        return Ok(false);
    }
    for part in &rwset.namespaces {
        for written in &part.collections {
            let (namespace, collection) = (part.namespace.as_str(), written.collection.as_str());
            for write in &written.hashed.hashed_writes {
                let key = HashKey { namespace, collection, key_hash: &write.key_hash };
                if PURGED.get(&**ledger.kv(), key)?.is_some() {
                    return Ok(true);
                }
            }
        }
    }
    Ok(false)
}

/// Erases the purged values of one open ledger.
#[derive(Debug)]
pub struct Eraser {
    /// The pause between two erasures.
    interval: Duration,
    /// The newest purge when the ledger was opened. Earlier releases did not note it.
    last_at_start: Option<BlockNumber>,
    /// The erasure that waits for its grace to end, or for readers.
    begun: Option<Begun>,
    not_before: Option<Instant>,
}

#[derive(Debug)]
struct Begun {
    height: BlockNumber,
    /// The records of the transient store that have the grace. A later purge adds none.
    waiting: Vec<Waiting>,
    /// The store's sequence after the deletions. Readers that begin later do not hold it up.
    deleted_at: Option<u64>,
}

/// A record of the transient store, and those of its keys that were purged.
#[derive(Debug)]
struct Waiting {
    record: Bytes,
    purged: BTreeSet<WrittenKey>,
}

impl Eraser {
    /// It reads the record of every purged key.
    ///
    /// # Errors
    /// Fails when the store cannot be read.
    pub fn new(ledger: &Ledger, interval: Duration) -> Result<Self, KvError> {
        let mut last_at_start = None;
        for entry in entries(ledger, PURGED.raw(), SMALL_CHUNK) {
            let version = Version::from_stored(entry?.1)
                .map_err(|what| KvError::Corrupt { what: format!("a purge has no {what}") })?;
            last_at_start = last_at_start.max(Some(version.block));
        }
        Ok(Self { interval, last_at_start, begun: None, not_before: None })
    }

    /// No file has a value that a block below this number has purged. It is the ledger's height
    /// unless an erasure is due.
    ///
    /// # Errors
    /// Fails when the store cannot be read.
    pub fn erased_below(&self, ledger: &Ledger) -> Result<BlockNumber, KvError> {
        // First, so that the purges of all these blocks are noted.
        let height = ledger.height();
        Ok(self.pending(ledger)?.unwrap_or(height))
    }

    /// The height of the last erasure, if a purge came after it.
    fn pending(&self, ledger: &Ledger) -> Result<Option<BlockNumber>, KvError> {
        let erased = ERASED_BELOW.get(&**ledger.kv())?.unwrap_or(0);
        let last = LAST_PURGE_BLOCK.get(&**ledger.kv())?.max(self.last_at_start);
        Ok((last >= Some(erased)).then_some(erased))
    }

    /// Erases if that is due. It blocks while the private columns are rewritten.
    ///
    /// # Errors
    /// Fails when the store cannot be read or written. A later turn tries again.
    pub fn turn(&mut self, ledger: &Ledger, now: impl Fn() -> Instant) -> Result<(), KvError> {
        if self.pending(ledger)?.is_none() || self.not_before.is_some_and(|time| now() < time) {
            return Ok(());
        }
        let began = now();
        let outcome = self.advance(ledger);
        let least = outcome.as_ref().copied().unwrap_or(RETRY_PAUSE);
        self.not_before = Some(now() + least.max((now() - began) * PAUSE_PER_WORK));
        outcome.map(drop)
    }

    /// Returns the pause before the next step.
    fn advance(&mut self, ledger: &Ledger) -> Result<Duration, KvError> {
        let begun = match &mut self.begun {
            Some(begun) => begun,
            none => {
                let height = ledger.height();
                let waiting = waiting_values(ledger, height)?;
                let begun = none.insert(Begun { height, waiting, deleted_at: None });
                if !begun.waiting.is_empty() {
                    return Ok(GRACE);
                }
                begun
            }
        };
        let sequence = if let Some(sequence) = begun.deleted_at {
            sequence
        } else {
            for Waiting { record, purged } in &begun.waiting {
                transient::remove_keys(ledger, record, purged)?;
            }
            delete(ledger, EXPIRY.raw(), &scheduled_names(ledger)?)?;
            *begun.deleted_at.insert(ledger.kv().sequence())
        };
        if !ledger.kv().erase(PRIVATE_COLUMNS, sequence)? {
            return Ok(RETRY_PAUSE);
        }
        let mut batch = Batch::new();
        batch.put_record(ERASED_BELOW, begun.height);
        ledger.kv().write(batch, Durability::Synced)?;
        self.begun = None;
        Ok(self.interval)
    }
}

/// The records of the transient store, from below `height`, that write a key which was purged since.
fn waiting_values(ledger: &Ledger, height: BlockNumber) -> Result<Vec<Waiting>, KvError> {
    let mut found = Vec::new();
    for entry in entries(ledger, TRANSIENT, CHUNK) {
        let (record, value) = entry?;
        let Some(stored_at) = height_of(&record).filter(|stored_at| *stored_at < height) else {
            continue;
        };
        let mut purged = BTreeSet::new();
        for name in transient::written_keys(value) {
            let last = last_purge(ledger, (&name.namespace, &name.collection), &name.key)?;
            if last.is_some_and(|purge| purge.block >= stored_at) {
                purged.insert(name);
            }
        }
        if !purged.is_empty() {
            found.push(Waiting { record, purged });
        }
    }
    Ok(found)
}

/// The entries of the schedule of expiry that name the key of a purged value.
fn scheduled_names(ledger: &Ledger) -> Result<Vec<Bytes>, KvError> {
    let mut found = Vec::new();
    for entry in entries(ledger, EXPIRY.raw(), SMALL_CHUNK) {
        let (stored, _) = entry?;
        if let Ok(expiry) = Expiry::decode(&stored)
            && let Ending::Value(key) = expiry.what
            && last_purge(ledger, (expiry.namespace, expiry.collection), key)?
                >= Some(expiry.version())
        {
            found.push(stored.clone());
        }
    }
    Ok(found)
}

fn last_purge(
    ledger: &Ledger,
    (namespace, collection): (&str, &str),
    key: &str,
) -> Result<Option<Version>, KvError> {
    let key_hash = ledger.suite().hash(key.as_bytes());
    PURGED.get(&**ledger.kv(), HashKey { namespace, collection, key_hash: &key_hash })
}

fn delete(ledger: &Ledger, column: Column, keys: &[Bytes]) -> Result<(), KvError> {
    keys.chunks(SMALL_CHUNK).try_for_each(|keys| {
        let mut batch = Batch::new();
        keys.iter().for_each(|key| batch.delete(column, key.clone()));
        ledger.kv().write(batch, Durability::Buffered)
    })
}

fn entries(ledger: &Ledger, column: Column, chunk: usize) -> Entries<'_> {
    Entries::new(&**ledger.kv(), column, KeyRange::all(), Direction::Forward, chunk)
}
