//! Private data that was missing when its block was committed, and is found later
//! (Fabric: gossip/privdata/reconcile.go).
//!
//! The ledger records every private write that is missing. Periodically, and soon after a commit with
//! missing writes, they are requested from the members of the collections, newest first. Answers are
//! verified against the hash in the block and stored as if they had been there at commit; the private
//! state gets a value where the state's hash still belongs to it.
//!
//! The current definitions decide which writes are requested: an organization that becomes a member of a
//! collection gets earlier writes, and a former member none. Writes whose collection's
//! block to live has passed are removed from the record, as no peer has them any more.
//!
//! Where keys of a transaction's writes were purged since, the remaining ones are accepted: other
//! peers do not have more. Of a transaction before the ledger's base, only the values that the state
//! still has are verified and kept.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use prost::Message as _;
use tokio::time::MissedTickBehavior;
use tokio_util::sync::CancellationToken;
use weft_base::{Backoff, report};
use weft_ledger::BlockStoreError;
use weft_ledger::kv::column::MISSING_PRIVATE;
use weft_ledger::kv::{Batch, Direction, Durability, Entries, KeyRange, KvError};
use weft_ledger::private::{
    KeyError, PrivateBatch, PrivateError, WritesKey, WritesProof, current_base_hashes,
    forget_base_writes, has_ended, purged_since,
};
use weft_ledger::rwset::CollectionRwSet;
use weft_msp::{Authenticated, CurrentIdentity};
use weft_types::{BlockNumber, ChannelId, block};
use weft_validation::{Collection, Recorded, collection};

use crate::channel::Channel;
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
    let mut reconciler = Reconciler { exchange, identity, left_at: BTreeMap::new() };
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
                if reconciler.round(&channels, &channel, is_whole).await {
                    pause = SOON;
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

/// The position of a transaction in the chain.
type Place = (BlockNumber, u32);

/// Missing private writes of a transaction in one collection.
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
    /// Where the last round ended, for channels that it did not complete.
    left_at: BTreeMap<ChannelId, Missing>,
}

impl Reconciler {
    /// Returns whether a whole round found writes and has left more to ask for.
    async fn round(&mut self, channels: &Channels, channel: &Arc<Channel>, is_whole: bool) -> bool {
        let before = match is_whole {
            true => self.left_at.remove(channel.id()),
            false => None,
        };
        match self.search(channels, channel, before, is_whole).await {
            Ok((found, left_at)) => {
                if let Some(left_at) = left_at.filter(|_| is_whole) {
                    self.left_at.insert(channel.id().clone(), left_at);
                }
                if found > 0 {
                    tracing::info!({ field::CHANNEL } = %channel.id(), found, "found missing private data");
                    channels.metrics().inspect(|metrics| metrics.reconciled(channel.id(), found));
                }
                is_whole && found > 0 && self.left_at.contains_key(channel.id())
            }
            Err(error) => {
                tracing::warn!({ field::CHANNEL } = %channel.id(), error = %report(&error), "failed to search for missing private data");
                false
            }
        }
    }

    /// Asks for writes that are missing before a position; only for the newest ones unless the round is
    /// a whole one. Returns how many were found, and where the round ended if there are more.
    async fn search(
        &self,
        channels: &Channels,
        channel: &Arc<Channel>,
        before: Option<Missing>,
        is_whole: bool,
    ) -> Result<(u64, Option<Missing>), ReconcileError> {
        let own = self.identity.current().authenticated();
        let limit = if is_whole { ROUND } else { BATCH };
        let is_from_the_top = before.is_none();
        let list =
            blocking(channel, move |channel| list(channel, &own, before.as_ref(), limit)).await?;
        if let Some(metrics) = channels.metrics().filter(|_| is_from_the_top) {
            metrics.lacks(channel.id(), list.missing.len());
        }
        let left_at = list.missing.last().filter(|_| list.is_cut).cloned();
        let list = Arc::new(list);
        let mut found = 0;
        let mut from = 0;
        while from < list.missing.len() {
            let part = Arc::clone(&list);
            let asked = blocking(channel, move |channel| wanted(channel, &part, from)).await?;
            from = from.saturating_add(BATCH);
            if asked.is_empty() {
                continue;
            }
            let sent = self.exchange.pull(channel, asked.clone()).await;
            found += blocking(channel, move |channel| store(channel, &asked, sent)).await?;
        }
        Ok((found, left_at))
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

/// The newest `limit` missing writes before a position.
fn list(
    channel: &Channel,
    own: &Authenticated,
    before: Option<&Missing>,
    limit: usize,
) -> Result<List, ReconcileError> {
    let ledger = channel.ledger();
    let (state, bundle) = (ledger.state(), channel.bundle());
    let kv = Arc::clone(state.reader());
    let mut newest: BTreeSet<Missing> = BTreeSet::new();
    let mut list = List::default();
    let mut next = Some(Bytes::new());
    while let Some(start) = next {
        let first = kv.scan(MISSING_PRIVATE.raw(), &KeyRange::from(start), Direction::Forward, 1);
        let first = first.map_err(ReconcileError::Missing)?.pop();
        let Some((key, _)) = first else { break };
        let key = WritesKey::decode(&key).map_err(ReconcileError::Key)?;
        let name = (key.namespace.to_owned(), key.collection.to_owned());
        let range = KeyRange::prefix(WritesKey::prefix(&name.0, &name.1));
        next = range.end.clone();
        let collection = match collection::find(&state, &bundle, &name.0, &name.1) {
            Ok(found) => found.filter(|found| found.admits(bundle.msps(), own)),
            // The other collections are searched nevertheless.
            Err(error) => {
                tracing::warn!(error = %report(&error), "failed to look up a collection");
                None
            }
        };
        let Some(collection) = collection else { continue };
        for entry in Entries::new(kv.as_ref(), MISSING_PRIVATE, range, Direction::Forward, CHUNK) {
            let (stored, _) = entry.map_err(ReconcileError::Missing)?;
            let key = WritesKey::decode(&stored).map_err(ReconcileError::Key)?;
            let (namespace, collection_name) = name.clone();
            let place = (key.block, key.place);
            let missing = Missing { place, namespace, collection: collection_name };
            if has_ended(key.block, collection.block_to_live, ledger.height()) {
                remove(channel, stored.clone())?;
            } else if before.is_none_or(|before| missing < *before) {
                newest.insert(missing);
                if newest.len() > limit {
                    newest.pop_first();
                    list.is_cut = true;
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
fn wanted(channel: &Channel, list: &List, from: usize) -> Result<Vec<Wanted>, ReconcileError> {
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
        if *number < channel.ledger().blocks().first_block() {
            wanted.extend(wanted_before_base(channel, key, collection)?);
            continue;
        }
        if read.as_ref().is_none_or(|(known, _)| known != number) {
            let found = match channel.ledger().blocks().block(*number) {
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
        let recorded = raw.cloned().and_then(|raw| Recorded::read(channel.ledger().suite(), raw));
        let Some(recorded) = recorded else { continue };
        let Some(part) = recorded.collection(namespace, name) else { continue };
        let proof = proof(channel, key, part).map_err(ReconcileError::Merge)?;
        wanted.push(Wanted {
            id: WritesId {
                block: *number,
                index: *index,
                tx_id: recorded.tx_id,
                namespace: namespace.clone(),
                collection: name.clone(),
            },
            collection: collection.clone(),
            proof,
            endorsers: recorded.endorsers,
        });
    }
    Ok(wanted)
}

/// Writes that a snapshot has hashes of; `None` once all of them are overwritten.
fn wanted_before_base(
    channel: &Channel,
    key: WritesKey<'_>,
    collection: &Collection,
) -> Result<Option<Wanted>, ReconcileError> {
    let ledger = channel.ledger();
    let hashes = current_base_hashes(&ledger.state(), key).map_err(ReconcileError::Merge)?;
    if hashes.is_empty() {
        let batch = forget_base_writes(&**ledger.kv(), key).map_err(ReconcileError::Merge)?;
        ledger.kv().write(batch, Durability::Buffered).map_err(ReconcileError::Store)?;
        return Ok(None);
    }
    // Peers find committed writes by their position.
    let id = WritesId {
        block: key.block,
        index: key.place,
        tx_id: String::new(),
        namespace: key.namespace.to_owned(),
        collection: key.collection.to_owned(),
    };
    let proof = WritesProof::of_values(ledger.suite(), hashes);
    Ok(Some(Wanted { id, collection: collection.clone(), proof, endorsers: Vec::new() }))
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

/// Stores writes that were sent, if they are the missing ones, and returns their number.
fn store(channel: &Channel, asked: &[Wanted], sent: Vec<Found>) -> Result<u64, ReconcileError> {
    let mut stored = 0;
    for Found { id, writes } in sent {
        let Some(wanted) = asked.iter().find(|wanted| wanted.id == id) else { continue };
        let (namespace, name) = (id.namespace.as_str(), id.collection.as_str());
        let set = match wanted.proof.read(namespace, name, writes.clone()) {
            Ok(set) => set,
            Err(error) => {
                tracing::warn!(error = %report(&error), "a peer sent private data that does not match the hashes");
                continue;
            }
        };
        let key = WritesKey { namespace, collection: name, block: id.block, place: id.index };
        let ledger = channel.ledger();
        let _writing = channel.writes_private();
        // They can have expired, or have been found, in the meantime.
        let missing = MISSING_PRIVATE.get(ledger.kv().as_ref(), key);
        if missing.map_err(ReconcileError::Missing)?.is_none() {
            continue;
        }
        let state = ledger.state();
        let is_before_base = id.block < ledger.blocks().first_block();
        let writes = if is_before_base { set.encode_to_vec().into() } else { writes };
        let mut batch = PrivateBatch::for_earlier(&state);
        batch
            .writes(key, writes, set, wanted.collection.block_to_live)
            .map_err(ReconcileError::Merge)?;
        let mut batch = batch.finish().map_err(ReconcileError::Merge)?;
        if is_before_base {
            batch.extend(forget_base_writes(&**ledger.kv(), key).map_err(ReconcileError::Merge)?);
        }
        ledger.write_late(batch).map_err(ReconcileError::Store)?;
        stored += 1;
    }
    Ok(stored)
}

#[cfg(test)]
#[path = "reconcile_tests.rs"]
mod tests;
