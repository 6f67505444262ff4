//! Segments of pruned blocks in a bucket or a directory. The ledger forms and verifies their content.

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

impl BlockArchive {
    /// Stores content, and returns `name` with its ending.
    ///
    /// # Errors
    /// The destination's.
    pub async fn put(&self, name: &str, content: &[u8]) -> Result<String, Failure> {
        let (name, stored) = match &self.keys {
            Some(keys) => {
                // A node with the same blocks and another key must not replace this segment.
                let name = format!("{name}-{:.16}{SEALED}", keys.fingerprint(b"archive"));
                let sealed = keys.seal(&name, content)?;
                (name, sealed)
            }
            None => (format!("{name}{PLAIN}"), lz4_flex::compress(content)),
        };
        self.repository.put_object(&name.as_str().into(), stored.into()).await?;
        Ok(name)
    }

    /// The content of a segment, which had this size.
    ///
    /// # Errors
    /// The destination's, or what is wrong with the segment.
    pub async fn get(&self, name: &str, bytes: u64) -> Result<Bytes, Failure> {
        // LZ4 makes nothing longer by more than a 255th.
        let most = bytes + bytes / 255 + OVERHEAD_BYTES;
        let stored =
            self.repository.get_object(&name.into(), most).await?.ok_or("it is missing")?;
        let content = match (name.ends_with(SEALED), &self.keys) {
            (false, _) => lz4_flex::decompress(&stored, bytes.try_into()?).or(Err("it is altered")),
            (true, Some(keys)) => {
                keys.open(name, &stored).ok_or("it is altered, or none of the keys opens it")
            }
            (true, None) => Err("it is encrypted, and the node has no keys for the archive"),
        };
        Ok(content?.into())
    }
}
