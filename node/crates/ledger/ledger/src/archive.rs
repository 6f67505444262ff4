//! Pruned blocks outside the store, in segments.
//!
//! An archive is not trusted. The store keeps the hash of each segment, and no byte is decoded
//! before it has matched. Unlike the chain's hashes, this one also covers signatures and codes.

mod transfers;

use std::collections::VecDeque;
use std::error::Error;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use parking_lot::Mutex;
use prost::Message as _;
use weft_crypto::{Digest, Suite};
use weft_protos::kvrwset;
use weft_types::{BlockNumber, ChannelId};

use self::transfers::Transfers;
use crate::kv::column::SegmentRef;

/// The memory for a node's segments, on all channels: the cache, the transfers, and the rest for the
/// one segment each that is being pruned, checked or repaired, and decompressed. Only blocks that are
/// far larger than a full segment exceed it.
pub const SEGMENT_MEMORY_BYTES: u64 = 64 << 20;

/// Segments that stay in memory for the readers of their next blocks.
const CACHE_BYTES: u64 = SEGMENT_MEMORY_BYTES / 8 * 3;
const MAX_CACHED_SEGMENTS: usize = 64;

const TRANSFER_BYTES: u64 = SEGMENT_MEMORY_BYTES / 4;

/// Different segments that readers wait for.
const MAX_FETCHES: usize = 8;

/// Each waiting reader takes a thread, and an archive that hangs must leave some for other work.
const MAX_WAITING_READERS: usize = 256;

/// A failure of a [`SegmentStore`].
pub type Failure = Box<dyn Error + Send + Sync>;

/// A bucket or a directory. Its calls block.
pub trait SegmentStore: Send + Sync {
    /// Stores content durably, and returns its whole name, which begins with `name`.
    ///
    /// # Errors
    /// The destination's.
    fn put(&self, name: &str, content: Bytes) -> Result<String, Failure>;

    /// The content of this name, which had this size.
    ///
    /// # Errors
    /// [`Damage`] if the destination works and has lost that content; otherwise the destination's.
    fn get(&self, name: &str, bytes: u64) -> Result<Bytes, Failure>;

    /// Runs a reader's wait for a segment, which can take long.
    fn wait(&self, work: &mut dyn FnMut()) {
        work();
    }
}

/// A fault of one segment that does not pass by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Damage {
    /// The archive lacks the segment.
    #[error("it is missing")]
    Missing,
    /// The archive has other bytes.
    #[error("it is altered")]
    Altered,
}

/// A read that the node refuses, whatever the archive's state is.
#[derive(Debug, thiserror::Error)]
enum Busy {
    #[error("the node reads {} other segments; try again", MAX_FETCHES)]
    Fetches,
    #[error("{} readers wait for the archive; try again", MAX_WAITING_READERS)]
    Readers,
}

/// A segment that cannot be written or read.
#[derive(Clone, Debug, thiserror::Error)]
#[error("failed to {step} segment {name} of the archive")]
pub struct SegmentError {
    step: &'static str,
    name: String,
    source: Arc<dyn Error + Send + Sync>,
}

impl SegmentError {
    fn new(step: &'static str, name: &str, source: Failure) -> Self {
        Self { step, name: name.to_owned(), source: Arc::from(source) }
    }

    /// Whether the segment is missing or altered, and not merely out of reach.
    pub fn is_damage(&self) -> bool {
        (*self.source).is::<Damage>()
    }

    pub(crate) fn is_busy(&self) -> bool {
        (*self.source).is::<Busy>()
    }
}

/// The content of a segment. Its format has the version of the ledger that names it.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Segment {
    #[prost(uint64, tag = "1")]
    pub first: u64,
    #[prost(message, repeated, tag = "2")]
    pub blocks: Vec<ArchivedBlock>,
}

/// A block, with the parts of a peer's indexes that cannot be derived from it alone.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct ArchivedBlock {
    /// The encoded `common.Block`.
    #[prost(bytes = "bytes", tag = "1")]
    pub encoded: Bytes,
    /// The hash over the Merkle trees up to this block; empty without trees.
    #[prost(bytes = "bytes", tag = "2")]
    pub tree_chain: Bytes,
    #[prost(message, repeated, tag = "3")]
    pub overwrites: Vec<Overwrite>,
}

/// A write of a key that has an earlier one in its history.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Overwrite {
    #[prost(string, tag = "1")]
    pub namespace: String,
    #[prost(string, tag = "2")]
    pub key: String,
    /// The transaction's position in the block.
    #[prost(uint64, tag = "3")]
    pub tx: u64,
    #[prost(message, optional, tag = "4")]
    pub earlier: Option<kvrwset::Version>,
}

impl Segment {
    pub(crate) fn block(&self, number: BlockNumber) -> Option<&ArchivedBlock> {
        self.blocks.get(usize::try_from(number.checked_sub(self.first)?).ok()?)
    }
}

/// The archive of a node, for all its channels.
pub struct Archive {
    store: Box<dyn SegmentStore>,
    reads: Mutex<Reads>,
    transfers: Transfers,
}

/// The first of a segment's readers sets the result, and the others wait for it.
type Fetch = OnceLock<Result<Arc<Segment>, SegmentError>>;

#[derive(Default)]
struct Reads {
    /// The last used first.
    cached: VecDeque<(SegmentRef, Arc<Segment>)>,
    /// Each reader has one reference.
    pending: Vec<(SegmentRef, Arc<Fetch>)>,
}

impl Archive {
    /// The archive in `store`.
    pub fn new(store: impl SegmentStore + 'static) -> Arc<Self> {
        let transfers = Transfers::new(TRANSFER_BYTES);
        Arc::new(Self { store: Box::new(store), reads: Mutex::default(), transfers })
    }

    /// Writes a segment and reads it back. The name has its hash, so nodes and networks that share an
    /// archive never replace each other's blocks.
    pub(crate) fn write(
        &self,
        channel: &ChannelId,
        suite: Suite,
        segment: &Segment,
    ) -> Result<SegmentRef, SegmentError> {
        let content = Bytes::from(segment.encode_to_vec());
        let digest: Digest = suite.hash(&content);
        let bytes = content.len() as u64;
        let last = (segment.first + segment.blocks.len() as u64).saturating_sub(1);
        let name = format!("{channel}/{:012}-{last:012}-{digest}", segment.first);
        let transfer = self.transfers.admit(bytes);
        let stored = self.store.put(&name, content);
        drop(transfer);
        let name = stored.map_err(|source| SegmentError::new("write", &name, source))?;
        let written = SegmentRef { name, digest: digest.into(), bytes };
        self.fetch(suite, &written)?;
        Ok(written)
    }

    /// A segment from the cache, or from one fetch for all its readers.
    pub(crate) fn read(
        &self,
        suite: Suite,
        wanted: &SegmentRef,
    ) -> Result<Arc<Segment>, SegmentError> {
        let mut reads = self.reads.lock();
        if let Some(segment) = reads.find_cached(wanted) {
            return Ok(segment);
        }
        let shared = reads.join(wanted);
        drop(reads);
        let shared = shared.map_err(|busy| SegmentError::new("read", &wanted.name, busy.into()))?;
        let fetch = || {
            let fetched = self.fetch(suite, wanted).map(Arc::new);
            self.reads.lock().finish(wanted, fetched.as_ref().ok());
            fetched
        };
        self.store.wait(&mut || {
            shared.get_or_init(fetch);
        });
        shared.get_or_init(fetch).clone()
    }

    /// A segment from the archive itself.
    pub(crate) fn fetch(&self, suite: Suite, wanted: &SegmentRef) -> Result<Segment, SegmentError> {
        let failed = |source: Failure| SegmentError::new("read", &wanted.name, source);
        let _transfer = self.transfers.admit(wanted.bytes);
        let content = self.store.get(&wanted.name, wanted.bytes).map_err(failed)?;
        if suite.hash(&content) != *wanted.digest {
            return Err(failed(Damage::Altered.into()));
        }
        Segment::decode(content).map_err(|error| failed(error.into()))
    }
}

impl Reads {
    fn find_cached(&mut self, wanted: &SegmentRef) -> Option<Arc<Segment>> {
        let position = self.cached.iter().position(|(cached, _)| cached == wanted)?;
        let entry = self.cached.remove(position)?;
        let segment = Arc::clone(&entry.1);
        self.cached.push_front(entry);
        Some(segment)
    }

    fn join(&mut self, wanted: &SegmentRef) -> Result<Arc<Fetch>, Busy> {
        let readers = self.pending.iter().map(|(_, fetch)| Arc::strong_count(fetch) - 1);
        if readers.sum::<usize>() >= MAX_WAITING_READERS {
            return Err(Busy::Readers);
        }
        if let Some((_, fetch)) = self.pending.iter().find(|(pending, _)| pending == wanted) {
            return Ok(Arc::clone(fetch));
        }
        if self.pending.len() >= MAX_FETCHES {
            return Err(Busy::Fetches);
        }
        let fetch = Arc::new(Fetch::new());
        self.pending.push((wanted.clone(), Arc::clone(&fetch)));
        Ok(fetch)
    }

    /// The newest segment is cached whatever its size: each of its blocks would fetch it again.
    fn finish(&mut self, wanted: &SegmentRef, fetched: Option<&Arc<Segment>>) {
        self.pending.retain(|(pending, _)| pending != wanted);
        let Some(segment) = fetched else { return };
        self.cached.push_front((wanted.clone(), Arc::clone(segment)));
        let mut total_bytes = 0;
        let fitting = self.cached.iter().take_while(|(cached, _)| {
            total_bytes += cached.bytes;
            total_bytes <= CACHE_BYTES
        });
        let kept = fitting.count().clamp(1, MAX_CACHED_SEGMENTS);
        self.cached.truncate(kept);
    }
}
