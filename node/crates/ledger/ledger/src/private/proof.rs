//! Verifies that private writes belong to a transaction.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use weft_crypto::Suite;
use weft_protos::kvrwset::{HashedRwSet, KvrwSet};

use super::batch::key_hash;
use crate::rwset::{RwSetError, is_delete, is_hash_delete, private_writes};

/// The proof that private writes belong to a transaction and collection: their hash is the one in
/// the public read-write set.
///
/// After a purge no peer may hold the complete writes. They may then lack purged keys, if all other
/// keys are present with the hashes in the public read-write set (Fabric:
/// core/ledger/kvledger/hash_verification.go).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WritesProof {
    suite: Suite,
    hash: Bytes,
    by_key: Option<Arc<ByKey>>,
}

/// A proof for writes whose hash as a whole cannot match.
#[derive(Debug, PartialEq, Eq)]
enum ByKey {
    Purged(Purged),
    /// The hashes of the wanted keys, with those of their values.
    Values(BTreeMap<Bytes, Bytes>),
}

#[derive(Debug, PartialEq, Eq)]
struct Purged {
    keys: BTreeSet<Bytes>,
    /// Hashes of the other keys and of their values, `None` for a deleted key.
    writes: BTreeMap<Bytes, Option<Bytes>>,
    metadata: BTreeSet<Bytes>,
}

impl WritesProof {
    /// The proof by the hash of the writes alone.
    #[must_use]
    pub fn new(suite: Suite, hash: Bytes) -> Self {
        Self { suite, hash, by_key: None }
    }

    /// The proof for a transaction whose block is not at hand, by the hashes of the keys and values
    /// that the state has of it. Its other writes cannot be checked, so [`read`](Self::read) drops them.
    #[must_use]
    pub fn of_values(suite: Suite, hashes: BTreeMap<Bytes, Bytes>) -> Self {
        Self { suite, hash: Bytes::new(), by_key: Some(Arc::new(ByKey::Values(hashes))) }
    }

    /// The proof by the hash of the writes or, without the keys with the hashes `purged`, by the
    /// `hashed` writes in the public read-write set.
    #[must_use]
    pub fn with_purged(
        suite: Suite,
        hash: Bytes,
        hashed: &HashedRwSet,
        purged: BTreeSet<Bytes>,
    ) -> Self {
        if purged.is_empty() {
            return Self::new(suite, hash);
        }
        let writes = hashed.hashed_writes.iter().filter(|w| !purged.contains(&w.key_hash));
        let writes = writes.map(|write| {
            let value = (!is_hash_delete(suite, write)).then(|| write.value_hash.clone());
            (write.key_hash.clone(), value)
        });
        let metadata = hashed.metadata_writes.iter().map(|write| write.key_hash.clone());
        let metadata = metadata.filter(|hash| !purged.contains(hash));
        let (writes, metadata) = (writes.collect(), metadata.collect());
        let purged = Purged { keys: purged, writes, metadata };
        Self { suite, hash, by_key: Some(Arc::new(ByKey::Purged(purged))) }
    }

    /// The hash of the writes as a whole.
    #[must_use]
    pub fn hash(&self) -> &Bytes {
        &self.hash
    }

    /// Whether these writes match the proof.
    #[must_use]
    pub fn accepts(&self, writes: &Bytes) -> bool {
        self.suite.hash(writes) == self.hash[..]
            || (self.by_key.is_some() && self.read("", "", writes.clone()).is_ok())
    }

    /// Checks and decodes private writes of a namespace and a collection.
    ///
    /// # Errors
    /// Fails when they do not match the proof or cannot be decoded.
    pub fn read(
        &self,
        namespace: &str,
        collection: &str,
        writes: Bytes,
    ) -> Result<KvrwSet, RwSetError> {
        let suite = self.suite;
        let whole = private_writes(suite, namespace, collection, &self.hash, writes.clone());
        match (self.by_key.as_deref(), whole) {
            (Some(by_key), Err(differs @ RwSetError::PrivateHash { .. })) => {
                let hash = suite.hash(&writes);
                let set = private_writes(suite, namespace, collection, &hash, writes)?;
                let proven = match by_key {
                    ByKey::Purged(purged) => purged.is_rest(suite, &set).then_some(set),
                    ByKey::Values(hashes) => with_hashes(suite, hashes, set),
                };
                proven.ok_or(differs)
            }
            (_, whole) => whole,
        }
    }
}

/// The writes that have these hashes; `None` unless every key is accounted for.
fn with_hashes(suite: Suite, hashes: &BTreeMap<Bytes, Bytes>, set: KvrwSet) -> Option<KvrwSet> {
    let mut lacking = hashes.clone();
    let mut writes = Vec::new();
    for write in set.writes {
        if let Some(value_hash) = lacking.remove(&key_hash(suite, &write.key)) {
            if is_delete(&write) || suite.hash(&write.value) != value_hash[..] {
                return None;
            }
            writes.push(write);
        }
    }
    // A new key-level policy renews a key's version, but that transaction does not have the value.
    let mut metadata_writes = set.metadata_writes;
    metadata_writes.retain(|write| lacking.remove(&key_hash(suite, &write.key)).is_some());
    lacking.is_empty().then(|| KvrwSet { writes, metadata_writes, ..KvrwSet::default() })
}

impl Purged {
    fn is_rest(&self, suite: Suite, set: &KvrwSet) -> bool {
        let mut writes = BTreeMap::new();
        for write in &set.writes {
            let hash = key_hash(suite, &write.key);
            if !self.keys.contains(&hash) {
                let value = || Bytes::from(suite.hash(&write.value));
                writes.insert(hash, (!is_delete(write)).then(value));
            }
        }
        let metadata = set.metadata_writes.iter().map(|write| key_hash(suite, &write.key));
        let metadata: BTreeSet<_> = metadata.filter(|hash| !self.keys.contains(hash)).collect();
        writes == self.writes && metadata == self.metadata
    }
}
