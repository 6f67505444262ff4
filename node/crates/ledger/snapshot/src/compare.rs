//! Finds the records in which two snapshots differ.
//!
//! The order of records depends on the state database, so they cannot be merged. A first pass sums
//! the records of both in buckets, and a second one keeps those of the buckets that differ.

use std::collections::{BTreeMap, BTreeSet};

use weft_crypto::{Digest, sha256, sha256_parts};
use weft_ledger::Version;
use weft_ledger::state::VersionedValue;

use crate::error::SnapshotError;
use crate::progress::Progress;
use crate::read::{Item, Snapshot};

const BUCKETS: usize = 1 << 18;

/// A record that one snapshot lacks, or that has another value, metadata or version there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Difference {
    /// The record, in words.
    pub record: String,
    /// What each snapshot has of it, in words; `None` where it is absent.
    pub sides: [Option<String>; 2],
}

/// The differences of two snapshots.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Comparison {
    /// The differences, sorted by record.
    pub differences: Vec<Difference>,
    /// Whether there are more.
    pub has_more: bool,
}

/// Checks two snapshots, and returns up to `limit` of their differences.
///
/// # Errors
/// Fails when a snapshot is damaged, with its index.
pub fn compare(
    snapshots: [&Snapshot; 2],
    limit: usize,
    progress: &Progress,
) -> Result<Comparison, (usize, SnapshotError)> {
    let mut sums = vec![[0_u128; 2]; BUCKETS];
    each_record(snapshots, progress, |side, record| {
        let sum = &mut sums[record.bucket()][side];
        *sum = sum.wrapping_add(record.fingerprint());
    })?;
    let mut differing = (0..BUCKETS).filter(|bucket| sums[*bucket][0] != sums[*bucket][1]);
    let chosen: BTreeSet<usize> = differing.by_ref().take(limit).collect();
    let mut kept: BTreeMap<String, [Option<Content>; 2]> = BTreeMap::new();
    if !chosen.is_empty() {
        each_record(snapshots, progress, |side, record| {
            if chosen.contains(&record.bucket()) {
                kept.entry(record.name).or_default()[side] = Some(record.content);
            }
        })?;
    }
    kept.retain(|_, [first, second]| first != second);
    let has_more = differing.next().is_some() || kept.len() > limit;
    let differences = kept.into_iter().take(limit).map(|(record, sides)| Difference {
        record,
        sides: sides.map(|side| side.map(Content::words)),
    });
    Ok(Comparison { differences: differences.collect(), has_more })
}

fn each_record(
    snapshots: [&Snapshot; 2],
    progress: &Progress,
    mut visit: impl FnMut(usize, Record),
) -> Result<(), (usize, SnapshotError)> {
    for (side, snapshot) in snapshots.into_iter().enumerate() {
        let read = snapshot.read(progress, |item| {
            visit(side, Record::of(item));
            Ok(())
        });
        read.map_err(|error| (side, error))?;
    }
    Ok(())
}

struct Record {
    name: String,
    content: Content,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Content {
    Present,
    Written(Version, Digest),
}

impl Record {
    fn of(item: Item<'_>) -> Self {
        match item {
            Item::Config(config) => Self {
                name: "config".to_owned(),
                content: Content::Written(Version::new(config.block, 0), sha256(&config.envelope)),
            },
            Item::Public(key, value) => Self {
                name: format!("key {:?} of {}", key.key, key.namespace.escape_debug()),
                content: Content::of(&value),
            },
            Item::Hash(key, value) => Self {
                name: format!(
                    "private key {} of {}/{}",
                    hex::encode(key.key_hash),
                    key.namespace.escape_debug(),
                    key.collection.escape_debug()
                ),
                content: Content::of(&value),
            },
            Item::Collections(defined) => Self {
                name: format!(
                    "collections of {} from block {}",
                    defined.chaincode.escape_debug(),
                    defined.block
                ),
                content: Content::Written(Version::new(defined.block, 0), sha256(&defined.package)),
            },
            Item::Transaction(id) => Self {
                name: format!("transaction {}", id.escape_ascii()),
                content: Content::Present,
            },
        }
    }

    fn bucket(&self) -> usize {
        (leading_bits(sha256(self.name.as_bytes())) % BUCKETS as u128) as usize
    }

    fn fingerprint(&self) -> u128 {
        let mut bytes = self.name.as_bytes().to_vec();
        if let Content::Written(version, hash) = self.content {
            version.append_ordered(&mut bytes);
            bytes.extend_from_slice(&hash);
        }
        leading_bits(sha256(&bytes))
    }
}

impl Content {
    fn of(value: &VersionedValue) -> Self {
        let parts: [&[u8]; 2] = [&sha256(&value.metadata), &value.value];
        Self::Written(value.version, sha256_parts(parts))
    }

    fn words(self) -> String {
        match self {
            Self::Present => "present".to_owned(),
            Self::Written(version, hash) => {
                format!("version {version}, content {}", hex::encode(&hash[..4]))
            }
        }
    }
}

fn leading_bits(hash: Digest) -> u128 {
    hash.iter().take(16).fold(0, |bits, byte| bits << 8 | u128::from(*byte))
}
