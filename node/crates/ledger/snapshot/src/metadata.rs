//! The two JSON files that describe a snapshot.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::ser::PrettyFormatter;
use weft_crypto::{Digest, sha256, sha256_parts};
use weft_ledger::base::LedgerView;
use weft_types::{BlockNumber, ChannelId};

use crate::error::SnapshotError;
use crate::layout::{self, ADDITIONAL, PAIRS, PUBLIC, SIGNABLE};

/// Fabric's name for a state database that keeps values byte for byte.
const KEY_VALUE_DATABASE: &str = "SimpleKeyValueDB";

/// What a snapshot says of itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Metadata {
    /// The SHA-256 of the signable metadata. It covers all that follows but the last two fields.
    pub hash: Digest,
    /// The channel.
    pub channel: ChannelId,
    /// The last block that the snapshot includes.
    pub last_block: BlockNumber,
    /// The hash of that block's header.
    pub last_hash: Digest,
    /// The hash of the header before it; none before block 0.
    pub previous_hash: Option<Digest>,
    /// The kind of state database that it was taken from.
    pub database: String,
    /// The SHA-256 of each other file.
    pub files: BTreeMap<String, Digest>,
    /// The last block's commit hash, if the chain has them.
    pub commit_hash: Option<Digest>,
    /// The hash over the Merkle trees of all blocks, which only Weft writes.
    pub tree_chain: Option<Digest>,
}

/// The order of the fields is part of the format.
#[derive(Serialize, Deserialize)]
struct Signable {
    channel_name: String,
    last_block_number: u64,
    last_block_hash: String,
    previous_block_hash: String,
    snapshot_files_raw_hashes: BTreeMap<String, String>,
    state_db_type: String,
}

/// Fabric ignores the fields that it does not know.
#[derive(Serialize, Deserialize)]
struct Additional {
    snapshot_hash: String,
    last_block_commit_hash: String,
    #[serde(default)]
    weft_tree_chain: String,
    /// Nothing else would show damage to the two fields before it.
    weft_checksum: Option<String>,
}

impl Additional {
    fn checksum(&self) -> String {
        let fields = [&self.snapshot_hash, &self.last_block_commit_hash, &self.weft_tree_chain];
        sha256_parts(fields).to_string()
    }
}

impl Metadata {
    /// The names of all files of the snapshot.
    pub fn file_names(&self) -> impl Iterator<Item = &str> {
        self.files.keys().map(String::as_str).chain([SIGNABLE, ADDITIONAL])
    }

    pub(crate) fn parse(signable: &[u8], additional: &[u8]) -> Result<Self, SnapshotError> {
        let hash = sha256(signable);
        let additional: Additional = serde_json::from_slice(additional)
            .map_err(|error| SnapshotError::damaged(ADDITIONAL, error))?;
        if additional.weft_checksum.as_ref().is_some_and(|sum| *sum != additional.checksum()) {
            return Err(SnapshotError::damaged(ADDITIONAL, "it does not match its checksum"));
        }
        if digest(ADDITIONAL, &additional.snapshot_hash)? != hash {
            return Err(SnapshotError::damaged(SIGNABLE, "it does not match its hash"));
        }
        let signable: Signable = serde_json::from_slice(signable)
            .map_err(|error| SnapshotError::damaged(SIGNABLE, error))?;
        // Leaves room for every block that can follow.
        if i64::try_from(signable.last_block_number).is_err() {
            return Err(SnapshotError::damaged(SIGNABLE, "its block number is too large"));
        }
        Ok(Self {
            hash,
            channel: ChannelId::new(&signable.channel_name)
                .map_err(|error| SnapshotError::damaged(SIGNABLE, error))?,
            last_block: signable.last_block_number,
            last_hash: digest(SIGNABLE, &signable.last_block_hash)?,
            previous_hash: optional_digest(SIGNABLE, &signable.previous_block_hash)?,
            database: signable.state_db_type,
            files: files(signable.snapshot_files_raw_hashes)?,
            commit_hash: optional_digest(ADDITIONAL, &additional.last_block_commit_hash)?,
            tree_chain: optional_digest(ADDITIONAL, &additional.weft_tree_chain)?,
        })
    }
}

fn files(listed: BTreeMap<String, String>) -> Result<BTreeMap<String, Digest>, SnapshotError> {
    if let Some(name) = listed.keys().find(|name| !layout::is_of_pair(name)) {
        return Err(SnapshotError::damaged(
            SIGNABLE,
            format!("it names the unknown file {name:?}"),
        ));
    }
    for pair in PAIRS {
        let names = [pair.data, pair.counts];
        let is_needed = pair == PUBLIC || names.iter().any(|name| listed.contains_key(*name));
        if let Some(name) = names.iter().find(|name| is_needed && !listed.contains_key(**name)) {
            return Err(SnapshotError::damaged(SIGNABLE, format!("it does not name {name}")));
        }
    }
    listed.into_iter().map(|(name, hash)| Ok((name, digest(SIGNABLE, &hash)?))).collect()
}

fn digest(file: &str, text: &str) -> Result<Digest, SnapshotError> {
    let mut bytes = [0; Digest::LEN];
    hex::decode_to_slice(text, &mut bytes)
        .map_err(|_| SnapshotError::damaged(file, "a hash is not 64 hexadecimal digits"))?;
    Ok(bytes.into())
}

fn optional_digest(file: &str, text: &str) -> Result<Option<Digest>, SnapshotError> {
    (!text.is_empty()).then(|| digest(file, text)).transpose()
}

/// The names and contents of both files, for a snapshot of `view` with these other files.
pub(crate) fn encode(
    view: &LedgerView,
    files: &BTreeMap<&str, Digest>,
) -> serde_json::Result<[(&'static str, Vec<u8>); 2]> {
    let hashes = files.iter().map(|(name, hash)| ((*name).to_owned(), hash.to_string()));
    let signable = indented(&Signable {
        channel_name: view.ledger.channel_id().to_string(),
        last_block_number: view.last_block(),
        last_block_hash: hex::encode(&view.tip.last_hash),
        previous_block_hash: hex::encode(&view.tip.previous_hash),
        snapshot_files_raw_hashes: hashes.collect(),
        state_db_type: KEY_VALUE_DATABASE.to_owned(),
    })?;
    let mut additional = Additional {
        snapshot_hash: sha256(&signable).to_string(),
        last_block_commit_hash: hex::encode(&view.commit_hash),
        weft_tree_chain: view.tree_chain.map(|chain| chain.to_string()).unwrap_or_default(),
        weft_checksum: None,
    };
    additional.weft_checksum = Some(additional.checksum());
    Ok([(SIGNABLE, signable), (ADDITIONAL, indented(&additional)?)])
}

fn indented(value: &impl Serialize) -> serde_json::Result<Vec<u8>> {
    let formatter = PrettyFormatter::with_indent(b"    ");
    let mut serializer = serde_json::Serializer::with_formatter(Vec::new(), formatter);
    value.serialize(&mut serializer)?;
    Ok(serializer.into_inner())
}
