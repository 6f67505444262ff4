//! The content of a block, and the block as a log holds it.
//!
//! A log that other implementations share holds whole blocks, as the leader proposed them (Fabric:
//! `orderer/consensus/etcdraft/blockcreator.go`): `common.Block` with header and data, and with
//! empty metadata, which every orderer fills in when it writes the block.

use bytes::Bytes;
use prost::Message as Protobuf;

use crate::consenter_set::{Change, ConsenterSet};

/// Number of items in a block's metadata (`common.BlockMetadataIndex`).
const METADATA: usize = 5;

/// The kind of an entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EntryKind {
    /// Transactions.
    Normal,
    /// One config envelope, alone in its block. No other entry is proposed until it is applied.
    Config {
        /// Its effect on the consenters, from the delivery of the entry on.
        change: Change,
    },
}

/// Reads the kind of an entry from its envelopes, which are opaque here. The consenters are those
/// before the entry. The error says why the envelopes cannot be read.
pub type ReadKind = fn(&[Bytes], &ConsenterSet) -> Result<EntryKind, String>;

/// The hashes in a block's header, which the orderer computes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Hashes {
    /// That of the header before.
    pub previous: Bytes,
    /// That of the data.
    pub data: Bytes,
}

/// A batch of envelopes to be ordered together: the data of one block, in order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// Its kind.
    pub kind: EntryKind,
    /// Serialized `common.Envelope`s, opaque here. At least one; exactly one in a config entry.
    pub envelopes: Vec<Bytes>,
    /// The hashes for an engine whose log holds whole blocks
    /// ([`Properties::durable_log`](crate::Properties::durable_log)); empty for others.
    pub hashes: Hashes,
}

/// Why an entry is not well-formed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EntryError {
    /// A block has at least one transaction.
    #[error("it has no envelope")]
    NoEnvelope,
    /// An envelope has at least one byte.
    #[error("its envelope {0} is empty")]
    EmptyEnvelope(usize),
    /// A config envelope is alone in its block.
    #[error("it is a config entry with {0} envelopes")]
    ConfigNotAlone(usize),
    /// The bytes are no block.
    #[error("it does not decode: {0}")]
    Undecodable(String),
    /// The change of the voters is not one that orderers propose.
    #[error("its change of the voters is malformed")]
    Change,
    /// Neither a block nor a change of the voters.
    #[error("its type {0} is unknown")]
    Type(i32),
}

impl Entry {
    /// A batch of transactions.
    #[must_use]
    pub fn normal(envelopes: Vec<Bytes>) -> Self {
        Self { kind: EntryKind::Normal, envelopes, hashes: Hashes::default() }
    }

    /// A config envelope with its effect on the consenters.
    #[must_use]
    pub fn config(envelope: Bytes, change: Change) -> Self {
        let kind = EntryKind::Config { change };
        Self { kind, envelopes: vec![envelope], hashes: Hashes::default() }
    }

    /// Whether it is a config entry.
    #[must_use]
    pub fn is_config(&self) -> bool {
        matches!(self.kind, EntryKind::Config { .. })
    }

    /// Its change of the consenters; [`Change::None`] for normal entries.
    #[must_use]
    pub fn change(&self) -> &Change {
        match &self.kind {
            EntryKind::Normal => &Change::None,
            EntryKind::Config { change } => change,
        }
    }

    /// Total bytes of the envelopes.
    #[must_use]
    pub fn size(&self) -> usize {
        self.envelopes.iter().map(Bytes::len).sum()
    }

    /// Checks the rules of the fields.
    ///
    /// # Errors
    /// The broken rule.
    pub fn check(&self) -> Result<(), EntryError> {
        if self.is_config() && self.envelopes.len() > 1 {
            return Err(EntryError::ConfigNotAlone(self.envelopes.len()));
        }
        check_envelopes(&self.envelopes)
    }

    /// The block with this number that the entry becomes.
    #[must_use]
    pub fn into_block(self, number: u64) -> LoggedBlock {
        LoggedBlock { number, hashes: self.hashes, envelopes: self.envelopes }
    }
}

/// Checks that `envelopes` can be the content of a block.
pub fn check_envelopes(envelopes: &[Bytes]) -> Result<(), EntryError> {
    if envelopes.is_empty() {
        return Err(EntryError::NoEnvelope);
    }
    match envelopes.iter().position(Bytes::is_empty) {
        Some(at) => Err(EntryError::EmptyEnvelope(at)),
        None => Ok(()),
    }
}

/// A block in a log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoggedBlock {
    /// Its number.
    pub number: u64,
    /// The hashes in its header.
    pub hashes: Hashes,
    /// Its data.
    pub envelopes: Vec<Bytes>,
}

impl LoggedBlock {
    /// The encoding of `common.Block`.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let Hashes { previous, data } = self.hashes.clone();
        let header = Header { number: self.number, previous_hash: previous, data_hash: data };
        let data = Items { items: self.envelopes.clone() };
        let metadata = Items { items: vec![Bytes::new(); METADATA] };
        Block { header: Some(header), data: Some(data), metadata: Some(metadata) }.encode_to_vec()
    }

    /// Decodes a block without a copy. Its metadata is ignored.
    ///
    /// # Errors
    /// [`EntryError`].
    pub fn decode(bytes: Bytes) -> Result<Self, EntryError> {
        let Block { header, data, .. } =
            Block::decode(bytes).map_err(|error| EntryError::Undecodable(error.to_string()))?;
        let header = header.ok_or_else(|| EntryError::Undecodable("it has no header".into()))?;
        let Header { number, previous_hash: previous, data_hash } = header;
        let envelopes = data.unwrap_or_default().items;
        check_envelopes(&envelopes)?;
        Ok(Self { number, hashes: Hashes { previous, data: data_hash }, envelopes })
    }

    /// The entry that the block was, with its kind as `read` finds it behind the consenters
    /// `present`.
    ///
    /// # Errors
    /// [`EntryError`].
    pub fn into_entry(self, read: ReadKind, present: &ConsenterSet) -> Result<Entry, EntryError> {
        let Self { hashes, envelopes, .. } = self;
        let kind = read(&envelopes, present).map_err(EntryError::Undecodable)?;
        let entry = Entry { kind, envelopes, hashes };
        entry.check()?;
        Ok(entry)
    }
}

/// `common.Block`.
#[derive(Clone, PartialEq, Protobuf)]
struct Block {
    #[prost(message, optional, tag = "1")]
    header: Option<Header>,
    #[prost(message, optional, tag = "2")]
    data: Option<Items>,
    #[prost(message, optional, tag = "3")]
    metadata: Option<Items>,
}

/// `common.BlockHeader`.
#[derive(Clone, PartialEq, Protobuf)]
struct Header {
    #[prost(uint64, tag = "1")]
    number: u64,
    #[prost(bytes = "bytes", tag = "2")]
    previous_hash: Bytes,
    #[prost(bytes = "bytes", tag = "3")]
    data_hash: Bytes,
}

/// `common.BlockData` and `common.BlockMetadata`.
#[derive(Clone, PartialEq, Protobuf)]
struct Items {
    #[prost(bytes = "bytes", repeated, tag = "1")]
    items: Vec<Bytes>,
}
