//! The names and records of the format.

use bytes::Bytes;
use weft_types::BlockNumber;

/// The file whose hash is the snapshot's.
pub(crate) const SIGNABLE: &str = "_snapshot_signable_metadata.json";
/// The file with that hash, and with what may differ between peers.
pub(crate) const ADDITIONAL: &str = "_snapshot_additional_metadata.json";

/// A file of records, and the file that counts them. Both are absent if there is no record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Pair {
    pub(crate) data: &'static str,
    pub(crate) counts: &'static str,
}

pub(crate) const PUBLIC: Pair = Pair { data: "public_state.data", counts: "public_state.metadata" };
pub(crate) const HASHES: Pair =
    Pair { data: "private_state_hashes.data", counts: "private_state_hashes.metadata" };
pub(crate) const TX_IDS: Pair = Pair { data: "txids.data", counts: "txids.metadata" };
pub(crate) const COLLECTIONS: Pair =
    Pair { data: "confighistory.data", counts: "confighistory.metadata" };
pub(crate) const PAIRS: [Pair; 4] = [PUBLIC, HASHES, TX_IDS, COLLECTIONS];

/// The key of the channel's config, in the namespace without a name.
pub(crate) const CONFIG_KEY: &str = "CHANNEL_CONFIG_ENV_BYTES";

/// Between chaincode and collection, in the namespace of hashes.
pub(crate) const HASHES_INFIX: &str = "$$h";

const COLLECTIONS_PREFIX: &[u8] = b"slscc\0";
const COLLECTIONS_SUFFIX: &[u8] = b"~collection";

/// A public key, or the hash of a private one.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct StateRecord {
    #[prost(bytes = "bytes", tag = "1")]
    pub(crate) key: Bytes,
    #[prost(bytes = "bytes", tag = "2")]
    pub(crate) value: Bytes,
    #[prost(bytes = "bytes", tag = "3")]
    pub(crate) metadata: Bytes,
    #[prost(bytes = "bytes", tag = "4")]
    pub(crate) version: Bytes,
}

/// The key of a definition's collections. The inverted number sorts the newest first.
pub(crate) fn collections_key(chaincode: &str, block: BlockNumber) -> Vec<u8> {
    [COLLECTIONS_PREFIX, chaincode.as_bytes(), COLLECTIONS_SUFFIX, &(!block).to_be_bytes()].concat()
}

/// The chaincode and the block of a [`collections_key`].
pub(crate) fn parse_collections_key(key: &[u8]) -> Option<(&str, BlockNumber)> {
    let (name, inverted) = key.strip_prefix(COLLECTIONS_PREFIX)?.split_last_chunk()?;
    let chaincode = str::from_utf8(name.strip_suffix(COLLECTIONS_SUFFIX)?).ok()?;
    Some((chaincode, !u64::from_be_bytes(*inverted)))
}

/// Whether a snapshot can have a file of this name.
#[must_use]
pub fn is_file_name(name: &str) -> bool {
    [SIGNABLE, ADDITIONAL].contains(&name) || is_of_pair(name)
}

pub(crate) fn is_of_pair(name: &str) -> bool {
    PAIRS.iter().any(|pair| pair.data == name || pair.counts == name)
}
