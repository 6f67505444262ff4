//! Private data that this peer lacks, and finds later (Fabric: gossip/privdata/reconcile.go).
//!
//! Periodically, and soon after a commit with missing writes, the members of the collections are
//! asked for two things, each newest first:
//!
//! 1. The current values that the ledger's inventory lists as absent. Each is verified against its
//!    hash in the state, so it may come alone, or with any part of a transaction's writes.
//! 2. The writes that the ledger records as missing. They are verified as a whole against the hash
//!    in the block, and stored as if they had been there at commit. Where keys were purged since, the
//!    remaining ones are accepted. Overwritten values may be at no peer any more, so these records can
//!    stay for ever, and current values must not queue behind them.
//!
//! Both are asked for by transaction, which is all that Fabric's peers understand. A key's version
//! names the transaction, and the request adds the key's hash for Weft's peers.
//!
//! The current definitions decide which writes are requested: an organization that becomes a member of a
//! collection gets earlier writes, and a former member none. Writes whose collection's
//! block to live has passed are removed from the record, as no peer has them any more.
//!
//! Of a transaction whose block is gone, only the values that the state still has are verified and
//! kept.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use tokio::time::MissedTickBehavior;
use tokio_util::sync::CancellationToken;
use weft_base::{Backoff, report};
use weft_ledger::kv::column::{ABSENT_VALUES, AbsentKey, HashKey, MISSING_PRIVATE};
use weft_ledger::kv::{Batch, Column, Direction, Durability, Entries, KeyRange, KvError, KvRead};
use weft_ledger::private::{
    KeyError, PrivateBatch, PrivateError, WritesKey, WritesProof, absent_at, complete_base_writes,
    current_base_hashes, has_ended, is_absent, purged_since,
};
use weft_ledger::rwset::CollectionRwSet;
use weft_ledger::{BlockStoreError, Ledger};
use weft_msp::{Authenticated, CurrentIdentity};
use weft_types::{BlockNumber, ChannelId, block};
use weft_validation::{Collection, Recorded, collection};

use crate::channel::Channel;
use crate::lacking;
use crate::metrics::field;
use crate::private::{Exchange, Found, Wanted, WritesId};
use crate::registry::Channels;

/// Writes asked for at once.
const BATCH: usize = 64;
/// Writes per round; the next round continues where this one ended.
const ROUND: usize = 8192;
/// Records read at once.
const CHUNK: usize = 256;
/// Delay between a commit with missing writes and the next attempt.
const SOON: Duration = Duration::from_secs(1);

/// Missing private data cannot be searched for.
#[derive(Debug, thiserror::Error)]
pub enum ReconcileError {
    /// The record of missing writes cannot be read.
    #[error("failed to read the record of missing private data")]
    Missing(#[source] KvError),
    /// A stored key is malformed.
    #[error("failed to read the record of missing private data")]
    Key(#[source] KeyError),
    /// A block cannot be read.
    #[error("failed to read a block with missing private data")]
    Block(#[source] BlockStoreError),
    /// Found writes cannot be merged with the state.
    #[error("failed to merge private data that was found")]
    Merge(#[source] PrivateError),
    /// Found writes cannot be stored.
    #[error("failed to store private data that was found")]
    Store(#[source] KvError),
    /// The task broke off.
    #[error("failed to search for private data: the task broke off")]
    Broken,
}

/// Searches for missing private data of all channels until `shutdown`, every `interval`; zero disables
/// it. `identity` is this peer's.
pub async fn run(
    channels: Arc<Channels>,
    exchange: Arc<dyn Exchange>,
    identity: CurrentIdentity,
    interval: Duration,
    shutdown: CancellationToken,
) {
    if interval.is_zero() {
        return;
    }
    let mut reconciler = Reconciler { exchange, identity, interval, left_at: BTreeMap::new() };
    let mut rounds = tokio::time::interval(interval);
    rounds.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut pause = interval;
    let work = async {
        loop {
            let is_whole = tokio::select! {
                _ = rounds.tick() => true,
                () = channels.went_missing() => {
                    tokio::time::sleep(SOON.min(interval)).await;
                    false
                }
                // A snapshot has no private values. The peer may not know the other members yet,
                // so the pause returns to `interval` only step by step.
                () = channels.imported() => {
                    pause = SOON;
                    true
                }
            };
            for channel in channels.list() {
                for subject in [Subject::Values, Subject::Writes] {
                    if reconciler.round(&channels, &channel, subject, is_whole).await {
                        pause = SOON;
                    }
                }
            }
            if is_whole && pause < interval {
                rounds.reset_after(pause);
                pause = Backoff::new(SOON, interval).after(pause);
            }
        }
    };
    tokio::select! {
        () = work => {}
        () = shutdown.cancelled() => {}
    }
}

/// What a round searches for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Subject {
    /// Current values that are absent.
    Values,
    /// The missing writes of other transactions.
    Writes,
}

impl Subject {
    /// The column of its records, and their keys in it.
    fn records(self) -> (Column, KeyRange) {
        match self {
            Self::Values => (ABSENT_VALUES.raw(), KeyRange::prefix(AbsentKey::kind())),
            Self::Writes => (MISSING_PRIVATE.raw(), KeyRange::from(Bytes::new())),
        }
    }

    fn of_collection(self, namespace: &str, collection: &str) -> KeyRange {
        KeyRange::prefix(match self {
            Self::Values => AbsentKey::prefix(namespace, collection),
            Self::Writes => WritesKey::prefix(namespace, collection),
        })
    }

    fn decode(self, stored: &[u8]) -> Result<WritesKey<'_>, ReconcileError> {
        let key = match self {
            Self::Values => AbsentKey::decode(stored).map(|key| key.writes),
            Self::Writes => WritesKey::decode(stored),
        };
        key.map_err(ReconcileError::Key)
    }
}

/// The position of a transaction in the chain.
type Place = (BlockNumber, u32);

/// A transaction and a collection, of which writes or values are missing.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Missing {
    place: Place,
    namespace: String,
    collection: String,
}

/// Missing writes of the collections that this peer stores.
#[derive(Debug, Default)]
struct List {
    /// Newest first.
    missing: Vec<Missing>,
    collections: BTreeMap<(String, String), Collection>,
    /// Whether there are older ones.
    is_cut: bool,
}

struct Reconciler {
    exchange: Arc<dyn Exchange>,
    identity: CurrentIdentity,
    interval: Duration,
    /// For the passes that the last round did not complete: where it ended, and when the pass began.
    left_at: BTreeMap<(ChannelId, Subject), (Missing, Instant)>,
}

/// The outcome of a round.
struct Searched {
    /// The requests that got something.
    found: u64,
    /// Where it ended, if there are older records.
    left_at: Option<Missing>,
    /// Whether it had nothing to ask for.
    was_empty: bool,
}

impl Reconciler {
    /// Returns whether a whole round found writes and has left more to ask for.
    async fn round(
        &mut self,
        channels: &Channels,
        channel: &Arc<Channel>,
        subject: Subject,
        is_whole: bool,
    ) -> bool {
        let cursor = (channel.id().clone(), subject);
        let unfinished = match is_whole {
            true => self.left_at.remove(&cursor),
            false => None,
        };
        let (before, began) = unfinished.unzip();
        let is_from_the_top = before.is_none();
        let began = began.unwrap_or_else(Instant::now);
        match self.search(channels, channel, subject, before, is_whole).await {
            Ok(Searched { found, left_at, was_empty }) => {
                if subject == Subject::Writes && left_at.is_none() {
                    // A peer that has just started may not know the members that have the writes.
                    let is_complete = is_from_the_top && was_empty;
                    let delay = if is_complete { Duration::ZERO } else { self.interval };
                    lacking::end_search(channel, began, delay, channels.metrics());
                }
                let left_at = left_at.filter(|_| is_whole);
                let has_more = left_at.is_some();
                if let Some(left_at) = left_at {
                    self.left_at.insert(cursor, (left_at, began));
                }
                if found > 0 {
                    tracing::info!({ field::CHANNEL } = %channel.id(), found, "found missing private data");
                    channels.metrics().inspect(|metrics| metrics.reconciled(channel.id(), found));
                }
                found > 0 && has_more
            }
            Err(error) => {
                tracing::warn!({ field::CHANNEL } = %channel.id(), error = %report(&error), "failed to search for missing private data");
                false
            }
        }
    }

    /// Asks for writes that are missing before a position; only for the newest ones unless the round is
    /// a whole one.
    async fn search(
        &self,
        channels: &Channels,
        channel: &Arc<Channel>,
        subject: Subject,
        before: Option<Missing>,
        is_whole: bool,
    ) -> Result<Searched, ReconcileError> {
        let limit = if is_whole { ROUND } else { BATCH };
        let identity = self.identity.clone();
        let metrics = channels.metrics().cloned();
        let listing = blocking(channel, move |channel| {
            // No block announces a new identity of this peer.
            lacking::update_with_memberships(channel, &identity, metrics.as_ref());
            list(channel, &identity.current().authenticated(), subject, before.as_ref(), limit)
        });
        let list = listing.await?;
        let left_at = list.missing.last().filter(|_| list.is_cut).cloned();
        let list = Arc::new(list);
        let mut found = 0;
        let mut from = 0;
        while from < list.missing.len() {
            let part = Arc::clone(&list);
            let asked =
                blocking(channel, move |channel| wanted(channel, subject, &part, from)).await?;
            from = from.saturating_add(BATCH);
            if asked.is_empty() {
                continue;
            }
            let sent = self.exchange.pull(channel, asked.clone()).await;
            let identity = self.identity.clone();
            let metrics = channels.metrics().cloned();
            let storing = blocking(channel, move |channel| {
                let stored = store(channel, &asked, sent);
                lacking::update(channel, &identity, metrics.as_ref());
                stored
            });
            found += storing.await?;
        }
        Ok(Searched { found, left_at, was_empty: list.missing.is_empty() })
    }
}

/// Runs work that reads or writes the store.
async fn blocking<T: Send + 'static>(
    channel: &Arc<Channel>,
    work: impl FnOnce(&Channel) -> Result<T, ReconcileError> + Send + 'static,
) -> Result<T, ReconcileError> {
    let channel = Arc::clone(channel);
    let done = tokio::task::spawn_blocking(move || work(&channel));
    done.await.unwrap_or(Err(ReconcileError::Broken))
}

/// The newest `limit` transactions before a position of which something is missing.
fn list(
    channel: &Channel,
    own: &Authenticated,
    subject: Subject,
    before: Option<&Missing>,
    limit: usize,
) -> Result<List, ReconcileError> {
    let ledger = channel.ledger();
    let (state, bundle) = (ledger.state(), channel.bundle());
    let kv = Arc::clone(state.reader());
    let mut newest: BTreeSet<Missing> = BTreeSet::new();
    let mut list = List::default();
    let (column, mut unread) = subject.records();
    while unread.start.is_some() {
        let first = kv.scan(column, &unread, Direction::Forward, 1);
        let first = first.map_err(ReconcileError::Missing)?.pop();
        let Some((key, _)) = first else { break };
        let key = subject.decode(&key)?;
        let name = (key.namespace.to_owned(), key.collection.to_owned());
        let range = subject.of_collection(&name.0, &name.1);
        unread.start.clone_from(&range.end);
        let collection = match collection::find(&state, &bundle, &name.0, &name.1) {
            Ok(found) => found.filter(|found| found.admits(bundle.msps(), own)),
            // The other collections are searched nevertheless.
            Err(error) => {
                tracing::warn!(error = %report(&error), "failed to look up a collection");
                None
            }
        };
        let Some(collection) = collection else { continue };
        for entry in Entries::new(kv.as_ref(), column, range, Direction::Reverse, CHUNK) {
            let (stored, _) = entry.map_err(ReconcileError::Missing)?;
            let key = subject.decode(&stored)?;
            let (namespace, collection_name) = name.clone();
            let place = (key.block, key.place);
            let missing = Missing { place, namespace, collection: collection_name };
            // An absent value leaves the inventory with its hash.
            if subject == Subject::Writes
                && has_ended(key.block, collection.block_to_live, ledger.height())
            {
                remove(channel, stored.clone())?;
            } else if before.is_none_or(|before| missing < *before) {
                newest.insert(missing.clone());
                if newest.len() > limit {
                    list.is_cut = true;
                    // The collection's other records are older still.
                    if newest.pop_first() == Some(missing) {
                        break;
                    }
                }
            }
        }
        list.collections.insert(name, collection);
    }
    list.missing = newest.into_iter().rev().collect();
    Ok(list)
}

fn remove(channel: &Channel, key: Bytes) -> Result<(), ReconcileError> {
    let mut batch = Batch::new();
    batch.delete(MISSING_PRIVATE.raw(), key);
    channel.ledger().kv().write(batch, Durability::Buffered).map_err(ReconcileError::Store)
}

/// A batch of the list, in the form that other peers are asked with.
fn wanted(
    channel: &Channel,
    subject: Subject,
    list: &List,
    from: usize,
) -> Result<Vec<Wanted>, ReconcileError> {
    let ledger = channel.ledger();
    let blocks = ledger.blocks();
    let kv: &dyn KvRead = &**ledger.kv();
    let mut batch: Vec<_> = list.missing.iter().skip(from).take(BATCH).collect();
    // Each block is read once.
    batch.sort_by_key(|missing| Reverse(missing.place));
    let mut wanted = Vec::with_capacity(batch.len());
    let mut read: Option<(BlockNumber, Vec<Bytes>)> = None;
    for Missing { place: (number, index), namespace, collection: name } in batch {
        let Some(collection) = list.collections.get(&(namespace.clone(), name.clone())) else {
            continue;
        };
        let key = WritesKey { namespace, collection: name, block: *number, place: *index };
        let mut values = absent_at(kv, key).map_err(ReconcileError::Missing)?;
        let is_gone = *number < blocks.first_block();
        let is_archived = !is_gone && *number < blocks.first_kept();
        // The round for values has asked for the whole writes too.
        if subject == Subject::Writes && !values.is_empty() && !is_archived {
            continue;
        }
        if is_gone && values.is_empty() {
            let _writing = channel.writes_private();
            complete_before_base(ledger, key)?;
        }
        if is_gone {
            let written =
                current_base_hashes(&ledger.state(), key).map_err(ReconcileError::Merge)?;
            add_renewed(kv, key, written, &mut values)?;
        }
        let is_missing = MISSING_PRIVATE.get(kv, key).map_err(ReconcileError::Missing)?.is_some();
        // Current values do not wait for an archive.
        if !is_missing || is_gone || (is_archived && subject == Subject::Values) {
            wanted.extend(wanted_values(ledger, key, collection, values));
            continue;
        }
        if read.as_ref().is_none_or(|(known, _)| known != number) {
            let found = match blocks.block(*number) {
                // The newer writes of the batch do not depend on the archive.
                Err(BlockStoreError::Archive { .. } | BlockStoreError::NoArchive { .. })
                    if !wanted.is_empty() =>
                {
                    break;
                }
                found => found.map_err(ReconcileError::Block)?,
            };
            read = Some((
                *number,
                found.map(|b| block::transactions(&b).to_vec()).unwrap_or_default(),
            ));
        }
        let raw = read.as_ref().and_then(|(_, raw)| raw.get(usize::try_from(*index).ok()?));
        let recorded = raw.cloned().and_then(|raw| Recorded::read(ledger.suite(), raw));
        let Some(recorded) = recorded else { continue };
        let Some(part) = recorded.collection(namespace, name) else { continue };
        let written = part.hashed.hashed_writes.iter();
        let written = written.map(|write| (write.key_hash.clone(), write.value_hash.clone()));
        add_renewed(kv, key, written, &mut values)?;
        let proof = proof(channel, key, part).map_err(ReconcileError::Merge)?.with_values(values);
        wanted.push(Wanted {
            id: id_of(key, recorded.tx_id),
            collection: collection.clone(),
            proof,
            endorsers: recorded.endorsers,
        });
    }
    Ok(wanted)
}

/// Adds the absent values that a transaction has `written`, also where a key-level policy has given
/// their keys a later version. Fabric's peers have them under this transaction alone.
fn add_renewed(
    kv: &dyn KvRead,
    key: WritesKey<'_>,
    written: impl IntoIterator<Item = (Bytes, Bytes)>,
    values: &mut BTreeMap<Bytes, Bytes>,
) -> Result<(), ReconcileError> {
    let WritesKey { namespace, collection, .. } = key;
    for (key_hash, value_hash) in written {
        let hashed = HashKey { namespace, collection, key_hash: &key_hash };
        if !values.contains_key(&key_hash)
            && is_absent(kv, hashed, &value_hash).map_err(ReconcileError::Missing)?
        {
            values.insert(key_hash, value_hash);
        }
    }
    Ok(())
}

/// The request for single values, which needs no block; `None` if there are none.
fn wanted_values(
    ledger: &Ledger,
    key: WritesKey<'_>,
    collection: &Collection,
    values: BTreeMap<Bytes, Bytes>,
) -> Option<Wanted> {
    (!values.is_empty()).then(|| Wanted {
        // Peers find committed writes by their position.
        id: id_of(key, String::new()),
        collection: collection.clone(),
        proof: WritesProof::of_values(ledger.suite(), values),
        endorsers: Vec::new(),
    })
}

fn id_of(key: WritesKey<'_>, tx_id: String) -> WritesId {
    WritesId {
        block: key.block,
        index: key.place,
        tx_id,
        namespace: key.namespace.to_owned(),
        collection: key.collection.to_owned(),
    }
}

/// Ends the record of a transaction whose block is gone, unless a value of it is still absent. The
/// caller holds the lock of [`Channel::writes_private`].
fn complete_before_base(ledger: &Ledger, key: WritesKey<'_>) -> Result<(), ReconcileError> {
    match complete_base_writes(&ledger.state(), key).map_err(ReconcileError::Merge)? {
        Some(batch) => ledger.write_late(batch).map_err(ReconcileError::Store),
        None => Ok(()),
    }
}

/// The hashes that the writes of a transaction must match, without keys that were purged since.
fn proof(
    channel: &Channel,
    key: WritesKey<'_>,
    part: &CollectionRwSet,
) -> Result<WritesProof, PrivateError> {
    let writes = part.hashed.hashed_writes.iter().map(|write| write.key_hash.clone());
    let metadata = part.hashed.metadata_writes.iter().map(|write| write.key_hash.clone());
    let purged = purged_since(channel.ledger().kv().as_ref(), key, writes.chain(metadata))?;
    Ok(WritesProof::with_purged(
        channel.ledger().suite(),
        part.private_hash.clone(),
        &part.hashed,
        purged,
    ))
}

/// Stores what was sent, as far as it is wanted. Returns the number of requests that got something.
fn store(channel: &Channel, asked: &[Wanted], sent: Vec<Found>) -> Result<u64, ReconcileError> {
    let ledger = channel.ledger();
    let mut stored = BTreeSet::new();
    for Found { id, writes } in sent {
        let Some(wanted) = asked.iter().find(|wanted| wanted.id == id) else { continue };
        let key = WritesKey {
            namespace: &wanted.id.namespace,
            collection: &wanted.id.collection,
            block: id.block,
            place: id.index,
        };
        if store_found(channel, key, wanted, writes)? {
            stored.insert(id);
        }
    }
    if !stored.is_empty() {
        // Once this peer lacks nothing, the volume with the only other copy may be deleted.
        ledger.kv().write(Batch::new(), Durability::Synced).map_err(ReconcileError::Store)?;
    }
    Ok(stored.len() as u64)
}

/// Returns whether `writes` are the missing ones, or have a wanted value.
fn store_found(
    channel: &Channel,
    key: WritesKey<'_>,
    wanted: &Wanted,
    writes: Bytes,
) -> Result<bool, ReconcileError> {
    let WritesKey { namespace, collection, .. } = key;
    let values = wanted.proof.values_in(&writes);
    let whole = wanted.proof.read(namespace, collection, writes.clone()).ok();
    let ledger = channel.ledger();
    let _writing = channel.writes_private();
    // They can have expired, or have been found, in the meantime.
    let missing = MISSING_PRIVATE.get(&**ledger.kv(), key).map_err(ReconcileError::Missing)?;
    let whole = whole.filter(|_| missing.is_some());
    if whole.is_none() && values.is_empty() {
        return Ok(false);
    }
    let state = ledger.state();
    let block_to_live = wanted.collection.block_to_live;
    let mut batch = PrivateBatch::for_earlier(&state);
    if let Some(set) = whole {
        batch.writes(key, writes, set, block_to_live).map_err(ReconcileError::Merge)?;
    }
    batch.values(namespace, collection, values, block_to_live);
    let batch = batch.finish().map_err(ReconcileError::Merge)?;
    ledger.write_late(batch).map_err(ReconcileError::Store)?;
    if key.block < ledger.blocks().first_block() {
        complete_before_base(ledger, key)?;
    }
    Ok(true)
}

#[cfg(test)]
#[path = "reconcile_tests.rs"]
mod tests;
