//! Verifies private data that another peer sends.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use weft_crypto::Suite;
use weft_protos::ext::decode_bounded;
use weft_protos::kvrwset::{HashedRwSet, KvWrite, KvrwSet};

use super::batch::key_hash;
use crate::rwset::{RwSetError, is_delete, is_hash_delete, private_writes};

/// What a peer wants of a transaction in one collection, and the hashes that it must match.
///
/// **The writes** as a whole have the hash in the public read-write set. After a purge no peer may
/// hold the complete writes. They may then lack purged keys, if all other keys are present with the
/// hashes in the public read-write set (Fabric: core/ledger/kvledger/hash_verification.go).
///
/// **Single values** have the hashes in the state. They are all that a peer without the block can
/// verify, and all that a peer which joined by a snapshot can give.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WritesProof {
    suite: Suite,
    /// Empty if the writes as a whole are not wanted.
    hash: Bytes,
    purged: Option<Arc<Purged>>,
    /// The hashes of the keys whose values are wanted, with those of the values.
    values: BTreeMap<Bytes, Bytes>,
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
        Self { suite, hash, purged: None, values: BTreeMap::new() }
    }

    /// The proof for single values alone, by the hashes of their keys and their own.
    #[must_use]
    pub fn of_values(suite: Suite, values: BTreeMap<Bytes, Bytes>) -> Self {
        Self::new(suite, Bytes::new()).with_values(values)
    }

    /// Also wants these single values, by the hashes of their keys and their own.
    #[must_use]
    pub fn with_values(self, values: BTreeMap<Bytes, Bytes>) -> Self {
        Self { values, ..self }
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
        Self { purged: Some(Arc::new(purged)), ..Self::new(suite, hash) }
    }

    /// The hash of the writes as a whole.
    #[must_use]
    pub fn hash(&self) -> &Bytes {
        &self.hash
    }

    /// The hashes of the keys whose values are wanted, in their order.
    pub fn wanted_keys(&self) -> impl ExactSizeIterator<Item = &Bytes> {
        self.values.keys()
    }

    /// Whether nothing is wanted any more.
    #[must_use]
    pub fn is_satisfied(&self) -> bool {
        self.hash.is_empty() && self.values.is_empty()
    }

    /// Whether these are the wanted writes as a whole.
    #[must_use]
    pub fn accepts(&self, writes: &Bytes) -> bool {
        self.suite.hash(writes) == self.hash[..]
            || (self.purged.is_some() && self.read("", "", writes.clone()).is_ok())
    }

    /// The wanted values among any encoded writes. The others cannot be verified.
    #[must_use]
    pub fn values_in(&self, writes: &Bytes) -> Vec<KvWrite> {
        if self.values.is_empty() {
            return Vec::new();
        }
        let set = decode_bounded::<KvrwSet>("private writes", writes.clone());
        let mut values = set.unwrap_or_default().writes;
        values.retain(|write| {
            let wanted = self.values.get(&key_hash(self.suite, &write.key));
            !is_delete(write)
                && wanted.is_some_and(|hash| self.suite.hash(&write.value) == hash[..])
        });
        values
    }

    /// No longer wants what these writes have. Returns whether they have anything.
    pub fn take(&mut self, writes: &Bytes) -> bool {
        let is_whole = self.accepts(writes);
        if is_whole {
            self.hash = Bytes::new();
            self.purged = None;
        }
        let values = self.values_in(writes);
        for write in &values {
            self.values.remove(&key_hash(self.suite, &write.key));
        }
        is_whole || !values.is_empty()
    }

    /// Checks and decodes the whole private writes of a namespace and a collection.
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
        match (&self.purged, whole) {
            (Some(purged), Err(differs @ RwSetError::PrivateHash { .. })) => {
                let hash = suite.hash(&writes);
                let set = private_writes(suite, namespace, collection, &hash, writes)?;
                purged.is_rest(suite, &set).then_some(set).ok_or(differs)
            }
            (_, whole) => whole,
        }
    }
}

impl Purged {
    fn is_rest(&self, suite: Suite, set: &KvrwSet) -> bool {
        let mut writes = BTreeMap::new();
        for write in &set.writes {
            let hash = key_hash(suite, &write.key);
            if !self.keys.contains(&hash) {
                let value = || Bytes::from(suite.hash(&write.value));
                // The first of two writes of a key would be stored without being verified.
                if writes.insert(hash, (!is_delete(write)).then(value)).is_some() {
                    return false;
                }
            }
        }
        let metadata = set.metadata_writes.iter().map(|write| key_hash(suite, &write.key));
        let metadata: BTreeSet<_> = metadata.filter(|hash| !self.keys.contains(hash)).collect();
        writes == self.writes && metadata == self.metadata
    }
}
