//! A proposal on its way through the medium.

use bytes::Bytes;
use prost::Message as Protobuf;

use crate::consenter_set::ConsenterSet;
use crate::entry::{Entry, EntryError, LoggedBlock, ReadKind};
use crate::units::NodeId;

/// A proposal with its origin and its number there.
#[derive(Clone, PartialEq, Eq, Protobuf)]
pub struct Batch {
    /// The consenter that accepted it.
    #[prost(uint64, tag = "1")]
    pub origin: NodeId,
    /// The number of config entries in the origin's ledger at that time, without the genesis block.
    #[prost(uint64, tag = "2")]
    pub epoch: u64,
    /// Its number among the origin's batches of the epoch, from 0.
    #[prost(uint64, tag = "3")]
    pub sequence: u64,
    /// Whether it is a config entry.
    #[prost(bool, tag = "4")]
    pub config: bool,
    /// See [`Entry::envelopes`].
    #[prost(bytes = "bytes", repeated, tag = "5")]
    pub envelopes: Vec<Bytes>,
}

impl Batch {
    /// Total bytes of the envelopes.
    #[must_use]
    pub fn size(&self) -> usize {
        self.envelopes.iter().map(Bytes::len).sum()
    }

    /// The encoding, in Protobuf.
    #[must_use]
    pub fn to_bytes(&self) -> Bytes {
        self.encode_to_vec().into()
    }

    /// Decodes a batch without a copy.
    ///
    /// # Errors
    /// [`EntryError`] unless it has the envelopes of a well-formed entry.
    pub fn from_bytes(bytes: Bytes) -> Result<Self, EntryError> {
        let batch = Self::decode(bytes).map_err(|e| EntryError::Undecodable(e.to_string()))?;
        if batch.config && batch.envelopes.len() > 1 {
            return Err(EntryError::ConfigNotAlone(batch.envelopes.len()));
        }
        crate::entry::check_envelopes(&batch.envelopes)?;
        Ok(batch)
    }

    /// The entry that it was, behind the consenters `present`.
    ///
    /// # Errors
    /// [`EntryError`], also if `read` finds another kind than the batch claims.
    pub fn entry(&self, read: ReadKind, present: &ConsenterSet) -> Result<Entry, EntryError> {
        let (hashes, envelopes) = (Default::default(), self.envelopes.clone());
        let entry = LoggedBlock { number: 0, hashes, envelopes }.into_entry(read, present)?;
        match entry.is_config() == self.config {
            true => Ok(entry),
            false => Err(EntryError::Undecodable("it claims another kind".into())),
        }
    }
}
