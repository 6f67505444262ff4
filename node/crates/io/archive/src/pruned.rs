//! Segments of pruned blocks in a bucket or a directory. The ledger forms and verifies their content.

use std::collections::BTreeMap;

use bytes::Bytes;

use crate::remote::Failure;
use crate::repository::Repository;
use crate::seal::Keys;

/// The endings of names: an LZ4 block, or what a backup's segment would be with the name as its id.
const PLAIN: &str = ".lz4";
const SEALED: &str = ".sealed";

/// More than sealing adds to any content.
const OVERHEAD_BYTES: u64 = 1024;

/// The destination of a node's pruned blocks.
pub struct BlockArchive {
    /// Where it is.
    pub repository: Repository,
    /// The user's keys, if new segments are encrypted.
    pub keys: Option<Keys>,
}

/// Why a segment cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// The destination works, and lacks it.
    #[error("it is missing")]
    Missing,
    /// The destination has other bytes.
    #[error("it is altered")]
    Altered,
    /// It is sealed, and there are no keys.
    #[error("it is encrypted, and the node has no keys for the archive")]
    NoKeys,
    /// It is sealed with another key.
    #[error("none of the keys opens it")]
    OtherKey,
    /// The destination is down, or refuses the node.
    #[error("the destination does not return it")]
    Destination(#[source] Failure),
}

impl BlockArchive {
    /// Stores content, and returns `name` with its ending.
    ///
    /// # Errors
    /// The destination's.
    pub async fn put(&self, name: &str, content: &[u8]) -> Result<String, Failure> {
        let (name, stored) = match &self.keys {
            Some(keys) => {
                let name = format!("{name}{}", ending_of(keys));
                let sealed = keys.seal(&name, content)?;
                (name, sealed)
            }
            None => (format!("{name}{PLAIN}"), lz4_flex::block::compress(content)),
        };
        self.repository.put_object(&name.as_str().into(), stored.into()).await?;
        Ok(name)
    }

    /// The content of a segment, which had this size.
    ///
    /// S3 answers 403 for a missing object unless the caller may list the bucket. So a refused segment
    /// counts as missing if the same credentials read `witness`, another segment.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn get(
        &self,
        name: &str,
        bytes: u64,
        witness: Option<&str>,
    ) -> Result<Bytes, ReadError> {
        // LZ4 makes nothing longer by more than a 255th.
        let most = bytes + bytes / 255 + OVERHEAD_BYTES;
        let stored = match self.repository.get_object(&name.into(), most).await {
            Ok(stored) => stored.ok_or(ReadError::Missing)?,
            Err(failure) => return Err(self.classify(failure, witness).await),
        };
        let content = match (name.ends_with(SEALED), &self.keys) {
            (false, _) => usize::try_from(bytes)
                .ok()
                .and_then(|size| lz4_flex::block::decompress(&stored, size).ok()),
            (true, Some(keys)) => {
                key_of(keys, name).ok_or(ReadError::OtherKey)?.open(name, &stored)
            }
            (true, None) => return Err(ReadError::NoKeys),
        };
        content.map(Bytes::from).ok_or(ReadError::Altered)
    }

    async fn classify(&self, failure: Failure, witness: Option<&str>) -> ReadError {
        let is_refused = matches!(
            failure.downcast_ref::<object_store::Error>(),
            Some(object_store::Error::PermissionDenied { .. })
        );
        let Some(witness) = witness.filter(|_| is_refused) else {
            return ReadError::Destination(failure);
        };
        match self.repository.get_object(&witness.into(), 0).await {
            Ok(Some(_)) => ReadError::Missing,
            Ok(None) | Err(_) => ReadError::Destination(failure),
        }
    }
}

/// The keys of a file that changes while a node runs.
pub struct KeyRing {
    listed: Keys,
    /// The keys that have opened a segment, by the endings of their segments' names.
    used: BTreeMap<String, Keys>,
}

/// A file of keys that is cut short, or from which a needed key was removed.
#[derive(Debug, thiserror::Error)]
#[error("the keys of the archive lack one that has sealed segments: put it back")]
pub struct KeyRemoved;

impl KeyRing {
    /// The keys that the file has at the start.
    pub fn new(listed: Keys) -> Self {
        Self { listed, used: BTreeMap::new() }
    }

    /// Takes over the keys that the file has now.
    pub fn replace(&mut self, listed: Keys) {
        self.listed = listed;
    }

    /// The keys for a new segment.
    ///
    /// # Errors
    /// [`KeyRemoved`]: the first key of such a file may be one that no later start has.
    pub fn for_writing(&self) -> Result<Keys, KeyRemoved> {
        let has_all = self.used.keys().all(|ending| key_of(&self.listed, ending).is_some());
        has_all.then(|| self.listed.clone()).ok_or(KeyRemoved)
    }

    /// The keys for the segment of this name. A key in use outlasts its line in the file.
    pub fn for_reading(&self, name: &str) -> Keys {
        let used = self.used.iter().find(|(ending, _)| name.ends_with(ending.as_str()));
        used.map_or(&self.listed, |(_, key)| key).clone()
    }

    /// Records that the segment of this name was read.
    pub fn record_use(&mut self, name: &str) {
        if let Some(key) = key_of(&self.listed, name) {
            self.used.insert(ending_of(&key), key);
        }
    }
}

/// It names the first key, so that a segment under another key never replaces this one.
fn ending_of(keys: &Keys) -> String {
    format!("-{:.16}{SEALED}", keys.fingerprint(b"archive"))
}

/// The key that sealed the segment of this name.
fn key_of(keys: &Keys, name: &str) -> Option<Keys> {
    keys.each().find(|key| name.ends_with(&ending_of(key)))
}
