//! Which blocks a node keeps, and where the others go.

use std::path::{Path, PathBuf};
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::error::Problem;

/// The blocks that stay on the node, for each channel. A block is pruned when it is outside any limit.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Keep {
    /// Age of the oldest block. Default `0s`: no limit.
    #[serde(with = "crate::duration")]
    #[schemars(with = "String")]
    pub age: Duration,
    /// Size of the blocks before compression, bytes. Default 0: no limit.
    pub bytes: u64,
    /// Number of blocks. Default 0: no limit.
    pub blocks: u64,
    /// Whether a peer deletes pruned blocks for good. Default false.
    pub without_archive: bool,
}

/// Where pruned blocks are written and read: a directory or a bucket.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Archive {
    /// A directory, which nodes may share. Default empty.
    pub directory: PathBuf,
    /// A bucket of S3, or of a server with its API.
    pub s3: ArchiveBucket,
    /// File with one key of 32 or more hexadecimal digits in each line. The first encrypts new
    /// segments; any opens one. Default empty: no encryption.
    pub key_file: PathBuf,
    /// Rate at which the node checks its segments in the background, bytes per second. With 0, only
    /// failed reads reveal a lost segment. Default 1 MiB.
    pub check_bytes_per_second: u64,
}

impl Default for Archive {
    fn default() -> Self {
        Self {
            directory: PathBuf::new(),
            s3: ArchiveBucket::default(),
            key_file: PathBuf::new(),
            check_bytes_per_second: 1024 * 1024,
        }
    }
}

/// A bucket.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct ArchiveBucket {
    /// Name of the bucket, which has to exist. Default empty.
    pub bucket: String,
    /// Directory in it. Default empty.
    pub prefix: String,
    /// URL of the server. Default empty: Amazon's.
    pub endpoint: String,
    /// The bucket's region. Default empty: `us-east-1`.
    pub region: String,
    /// Whether the bucket's name goes into the host name. Default false.
    pub virtual_hosted: bool,
    /// File with the id of an access key. Required with `bucket`.
    pub access_key_id_file: PathBuf,
    /// File with its secret. Required with `bucket`.
    pub secret_access_key_file: PathBuf,
    /// PEM file with the CAs of the server's certificate. Default empty: the public ones.
    pub ca_file: PathBuf,
}

impl Keep {
    /// Whether any block is ever pruned.
    pub fn has_limit(&self) -> bool {
        !self.age.is_zero() || self.bytes > 0 || self.blocks > 0
    }
}

impl Archive {
    /// Whether there is an archive.
    pub fn is_set(&self) -> bool {
        is_set(&self.directory) || !self.s3.bucket.is_empty()
    }

    pub(crate) fn paths_mut(&mut self) -> [&mut PathBuf; 5] {
        let ArchiveBucket { access_key_id_file, secret_access_key_file, ca_file, .. } =
            &mut self.s3;
        [
            &mut self.directory,
            &mut self.key_file,
            access_key_id_file,
            secret_access_key_file,
            ca_file,
        ]
    }
}

/// The kinds of nodes, as far as pruning differs between them.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Owner {
    Orderer,
    Peer,
    /// A peer that encrypts its blocks.
    EncryptingPeer,
    Ca,
}

pub(crate) fn problems(keep: &Keep, archive: &Archive, owner: Owner) -> Vec<Problem> {
    let s3 = &archive.s3;
    let has_bucket = !s3.bucket.is_empty();
    let is_url = ["http://", "https://"].iter().any(|scheme| s3.endpoint.starts_with(scheme));
    let rules = [
        (
            owner == Owner::Ca && (keep.has_limit() || archive.is_set()),
            "keep",
            "is for orderers and peers: a CA has no blocks",
        ),
        (
            owner == Owner::Orderer && keep.without_archive,
            "keep.withoutArchive",
            "is for peers: new nodes need all blocks from the orderers",
        ),
        (
            keep.without_archive && archive.is_set(),
            "keep.withoutArchive",
            "contradicts storage.archive",
        ),
        (
            keep.has_limit() && !keep.without_archive && !archive.is_set(),
            "keep",
            "needs storage.archive, or at a peer storage.keep.withoutArchive",
        ),
        (
            has_bucket && is_set(&archive.directory),
            "archive",
            "must have either a directory or a bucket",
        ),
        (!has_bucket && *s3 != ArchiveBucket::default(), "archive.s3.bucket", "must be set"),
        (
            !s3.endpoint.is_empty() && !is_url,
            "archive.s3.endpoint",
            "must begin with https:// or http://",
        ),
        (
            has_bucket && !is_set(&s3.access_key_id_file),
            "archive.s3.accessKeyIdFile",
            "must be set",
        ),
        (
            has_bucket && !is_set(&s3.secret_access_key_file),
            "archive.s3.secretAccessKeyFile",
            "must be set",
        ),
        (
            owner == Owner::EncryptingPeer && archive.is_set() && !is_set(&archive.key_file),
            "archive.keyFile",
            "must be set, because this peer encrypts its blocks",
        ),
    ];
    let broken = rules.into_iter().filter(|(is_broken, ..)| *is_broken);
    broken
        .map(|(_, path, reason)| Problem {
            path: format!("storage.{path}"),
            reason: reason.to_owned(),
        })
        .collect()
}

fn is_set(path: &Path) -> bool {
    !path.as_os_str().is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_peer_that_asks_for_it_prunes_without_an_archive() {
        for (owner, keep, archive, expected) in [
            (Owner::Peer, "{blocks: 1}", "{}", "storage.keep"),
            (Owner::Peer, "{age: 1h, withoutArchive: true}", "{}", ""),
            (
                Owner::Orderer,
                "{bytes: 1, withoutArchive: true}",
                "{}",
                "storage.keep.withoutArchive",
            ),
            (Owner::Orderer, "{bytes: 1}", "{directory: a}", ""),
            (Owner::Orderer, "{}", "{s3: {prefix: a}}", "storage.archive.s3.bucket"),
            (Owner::EncryptingPeer, "{}", "{directory: a}", "storage.archive.keyFile"),
        ] {
            let found = problems(
                &weft_yaml::from_str(keep).unwrap(),
                &weft_yaml::from_str(archive).unwrap(),
                owner,
            );
            assert_eq!(
                String::from_iter(found.into_iter().map(|problem| problem.path)),
                expected,
                "{keep}"
            );
        }
    }
}
