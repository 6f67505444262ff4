//! Pruned blocks outside the store, in segments.
//!
//! An archive is not trusted. The store keeps the hash of each segment, and no byte is decoded
//! before it has matched. Unlike the chain's hashes, this one also covers signatures and codes.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use prost::Message as _;
use weft_crypto::{Digest, Suite};
use weft_protos::kvrwset;
use weft_types::{BlockNumber, ChannelId};

use crate::kv::column::SegmentRef;

/// Segments that stay in memory for the readers of their next blocks.
const CACHED_SEGMENTS: usize = 8;

/// A failure of a [`SegmentStore`].
pub type Failure = Box<dyn std::error::Error + Send + Sync>;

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
    /// The destination's, also if it lacks the name.
    fn get(&self, name: &str, bytes: u64) -> Result<Bytes, Failure>;
}

/// A segment that cannot be written or read.
#[derive(Debug, thiserror::Error)]
#[error("failed to {step} segment {name} of the archive")]
pub struct SegmentError {
    step: &'static str,
    name: String,
    source: Failure,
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
    /// By their hashes, the last used first.
    cache: Mutex<VecDeque<(Bytes, Arc<Segment>)>>,
}

impl Archive {
    /// The archive in `store`.
    pub fn new(store: impl SegmentStore + 'static) -> Arc<Self> {
        Arc::new(Self { store: Box::new(store), cache: Mutex::default() })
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
        let name = (self.store.put(&name, content)).map_err(|source| SegmentError {
            step: "write",
            name,
            source,
        })?;
        let written = SegmentRef { name, digest: digest.into(), bytes };
        self.fetch(suite, &written)?;
        Ok(written)
    }

    pub(crate) fn read(
        &self,
        suite: Suite,
        wanted: &SegmentRef,
    ) -> Result<Arc<Segment>, SegmentError> {
        let cached = self.cache.lock().iter().find(|(digest, _)| *digest == wanted.digest).cloned();
        let segment = match cached {
            Some((_, segment)) => segment,
            None => Arc::new(self.fetch(suite, wanted)?),
        };
        let mut cache = self.cache.lock();
        cache.retain(|(digest, _)| *digest != wanted.digest);
        cache.push_front((wanted.digest.clone(), Arc::clone(&segment)));
        cache.truncate(CACHED_SEGMENTS);
        Ok(segment)
    }

    fn fetch(&self, suite: Suite, wanted: &SegmentRef) -> Result<Segment, SegmentError> {
        let failed = |source| SegmentError { step: "read", name: wanted.name.clone(), source };
        let content = self.store.get(&wanted.name, wanted.bytes).map_err(failed)?;
        if suite.hash(&content) != *wanted.digest {
            return Err(failed("it is altered".into()));
        }
        Segment::decode(content).map_err(|error| failed(error.into()))
    }
}
