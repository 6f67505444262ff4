//! Reads a snapshot.

use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use bytes::Bytes;
use prost::Message as _;
use weft_ledger::Version;
use weft_ledger::base::{DefinedCollections, StoredConfig};
use weft_ledger::kv::column::{HashKey, StateKey};
use weft_ledger::state::VersionedValue;

use crate::error::SnapshotError;
use crate::file::Reader;
use crate::layout::{
    ADDITIONAL, COLLECTIONS, CONFIG_KEY, HASHES, HASHES_INFIX, PUBLIC, Pair, SIGNABLE, StateRecord,
    TX_IDS, parse_collections_key,
};
use crate::metadata::Metadata;
use crate::progress::Progress;

/// The largest JSON file; those of peers have about 1 KiB.
const MAX_JSON_BYTES: u64 = 64 * 1024;

/// The largest history of collections, which a ledger keeps in memory.
const MAX_COLLECTIONS_BYTES: usize = 64 * 1024 * 1024;

/// Where the files of a snapshot are.
pub trait Source: Send + Sync {
    /// Opens a file by its name.
    ///
    /// # Errors
    /// Fails when there is no such file.
    fn open(&self, name: &str) -> io::Result<Box<dyn Read + '_>>;
}

/// A directory.
impl Source for PathBuf {
    fn open(&self, name: &str) -> io::Result<Box<dyn Read + '_>> {
        let path = self.join(name);
        // Opening a pipe would wait for ever.
        if !fs::metadata(&path)?.is_file() {
            return Err(io::Error::other("it is not a regular file"));
        }
        Ok(Box::new(File::open(path)?))
    }
}

/// One record of a snapshot. All collections come before the first hash.
#[derive(Debug)]
pub enum Item<'a> {
    /// The channel's config.
    Config(StoredConfig),
    /// A public key.
    Public(StateKey<'a>, VersionedValue),
    /// The collections of a chaincode definition.
    Collections(DefinedCollections),
    /// The hash of a private key, with that of its value.
    Hash(HashKey<'a>, VersionedValue),
    /// The id of a transaction, valid or not.
    Transaction(Bytes),
}

/// How much a snapshot holds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Contents {
    /// Public keys.
    pub keys: u64,
    /// Hashes of private keys.
    pub hashes: u64,
    /// Transaction ids.
    pub transactions: u64,
}

type Visit<'a> = dyn FnMut(Item<'_>) -> Result<(), SnapshotError> + 'a;

/// A snapshot whose metadata is checked.
pub struct Snapshot {
    source: Box<dyn Source>,
    metadata: Metadata,
}

impl Snapshot {
    /// Reads the metadata.
    ///
    /// # Errors
    /// Fails when it is missing or damaged.
    pub fn open(source: impl Source + 'static) -> Result<Self, SnapshotError> {
        let signable = read_json(&source, SIGNABLE)?;
        let additional = read_json(&source, ADDITIONAL)?;
        Ok(Self { metadata: Metadata::parse(&signable, &additional)?, source: Box::new(source) })
    }

    /// What the snapshot says of itself.
    #[must_use]
    pub fn metadata(&self) -> &Metadata {
        &self.metadata
    }

    /// Passes every record to `visit`. A file's hash is known only at its end, so no record can be
    /// trusted before this succeeds.
    ///
    /// # Errors
    /// Fails when a file is missing or damaged, or `visit` fails.
    pub fn read(
        &self,
        progress: &Progress,
        mut visit: impl FnMut(Item<'_>) -> Result<(), SnapshotError>,
    ) -> Result<Contents, SnapshotError> {
        let mut contents = Contents::default();
        let mut count = |item: Item<'_>| {
            match item {
                Item::Public(..) => contents.keys += 1,
                Item::Hash(..) => contents.hashes += 1,
                Item::Transaction(_) => contents.transactions += 1,
                Item::Config(_) | Item::Collections(_) => {}
            }
            visit(item)
        };
        // The config waits for the hash of its file, so that damage is not taken for another network.
        let mut config = None;
        self.read_state(PUBLIC, progress, &mut |item| match item {
            Item::Config(found) => match config.replace(found) {
                Some(_) => Err(SnapshotError::damaged(PUBLIC.data, "it has two configs")),
                None => Ok(()),
            },
            other => count(other),
        })?;
        let config =
            config.ok_or_else(|| SnapshotError::damaged(PUBLIC.data, "it has no config"))?;
        count(Item::Config(config))?;
        self.read_collections(progress, &mut count)?;
        self.read_state(HASHES, progress, &mut count)?;
        self.read_pair(TX_IDS, progress, |_, data| count(Item::Transaction(data.bytes()?)))?;
        Ok(contents)
    }

    /// Calls `read_one` with both files, as often as the first number of the counts says.
    fn read_pair(
        &self,
        pair: Pair,
        progress: &Progress,
        mut read_one: impl FnMut(&mut Reader<'_>, &mut Reader<'_>) -> Result<(), SnapshotError>,
    ) -> Result<(), SnapshotError> {
        let open = |name: &'static str| {
            let Some(hash) = self.metadata.files.get(name) else { return Ok(None) };
            let file =
                self.source.open(name).map_err(SnapshotError::io("open", Path::new(name)))?;
            Reader::new(name, file, *hash, progress).map(Some)
        };
        let Some(mut counts) = open(pair.counts)? else { return Ok(()) };
        let Some(mut data) = open(pair.data)? else { return Ok(()) };
        for _ in 0..counts.number()? {
            read_one(&mut counts, &mut data)?;
        }
        counts.finish()?;
        data.finish()
    }

    fn read_state(
        &self,
        pair: Pair,
        progress: &Progress,
        visit: &mut Visit<'_>,
    ) -> Result<(), SnapshotError> {
        self.read_pair(pair, progress, |counts, data| {
            let name = counts.bytes()?;
            let name = str::from_utf8(&name).map_err(|_| counts.damaged("a name is not UTF-8"))?;
            for _ in 0..counts.number()? {
                let (key, value) = self.read_record(data)?;
                let item = match pair {
                    HASHES => hash_item(name, &key, value),
                    _ => public_item(name, &key, value),
                };
                visit(item.map_err(|reason| data.damaged(reason))?)?;
            }
            Ok(())
        })
    }

    fn read_record(&self, data: &mut Reader<'_>) -> Result<(Bytes, VersionedValue), SnapshotError> {
        let record = StateRecord::decode(data.bytes()?);
        let record = record.map_err(|_| data.damaged("a record is malformed"))?;
        let version = Version::from_ordered(&record.version)
            .filter(|version| version.block <= self.metadata.last_block)
            .filter(|version| u32::try_from(version.tx).is_ok())
            .ok_or_else(|| data.damaged("a version is of no transaction in the snapshot"))?;
        Ok((record.key, VersionedValue { value: record.value, metadata: record.metadata, version }))
    }

    fn read_collections(
        &self,
        progress: &Progress,
        visit: &mut Visit<'_>,
    ) -> Result<(), SnapshotError> {
        let mut total_bytes = 0;
        self.read_pair(COLLECTIONS, progress, |_, data| {
            let key = data.bytes()?;
            let package = data.bytes()?;
            total_bytes += key.len() + package.len();
            if total_bytes > MAX_COLLECTIONS_BYTES {
                let limit = MAX_COLLECTIONS_BYTES >> 20;
                return Err(data.damaged(&format!("it is larger than {limit} MiB")));
            }
            let (chaincode, block) =
                parse_collections_key(&key).ok_or_else(|| data.damaged("a key is malformed"))?;
            let chaincode = chaincode.to_owned();
            visit(Item::Collections(DefinedCollections { chaincode, block, package }))
        })
    }
}

fn public_item<'a>(
    namespace: &'a str,
    key: &'a [u8],
    value: VersionedValue,
) -> Result<Item<'a>, &'static str> {
    let key = str::from_utf8(key).map_err(|_| "a key is not UTF-8")?;
    if namespace.is_empty() && key == CONFIG_KEY {
        return Ok(Item::Config(StoredConfig {
            block: value.version.block,
            envelope: value.value,
        }));
    }
    Ok(Item::Public(StateKey { namespace, key }, value))
}

fn hash_item<'a>(
    name: &'a str,
    key_hash: &'a [u8],
    value: VersionedValue,
) -> Result<Item<'a>, &'static str> {
    let (namespace, collection) =
        name.split_once(HASHES_INFIX).ok_or("a hash is of no collection")?;
    Ok(Item::Hash(HashKey { namespace, collection, key_hash }, value))
}

fn read_json(source: &dyn Source, name: &str) -> Result<Vec<u8>, SnapshotError> {
    let mut bytes = Vec::new();
    let read = source.open(name).and_then(|file| file.take(MAX_JSON_BYTES).read_to_end(&mut bytes));
    if read.map_err(SnapshotError::io("read", Path::new(name)))? as u64 == MAX_JSON_BYTES {
        let limit = MAX_JSON_BYTES / 1024;
        return Err(SnapshotError::damaged(name, format!("it has {limit} KiB or more")));
    }
    Ok(bytes)
}
