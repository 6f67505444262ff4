//! The public keys of a block, read together.
//!
//! Key policies and versions concern the same keys. Reading them together, sorted, is several times
//! cheaper than one by one.

use std::collections::{BTreeMap, HashMap};

use weft_crypto::Suite;
use weft_ledger::state::{StateEntry, StateError, StateReader, VersionedValue};

use crate::transaction::{Checked, Outcome};

type Loaded<'a> = BTreeMap<&'a str, HashMap<&'a str, Option<VersionedValue>>>;

/// State with the public keys of a block's transactions in memory.
pub(crate) struct Preloaded<'a> {
    base: &'a dyn StateReader,
    loaded: Loaded<'a>,
}

impl<'a> Preloaded<'a> {
    /// Reads the keys that `transactions` read or write.
    pub(crate) fn load(
        base: &'a dyn StateReader,
        transactions: &'a [Checked],
    ) -> Result<Self, StateError> {
        let mut names: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for transaction in transactions {
            let Outcome::Endorsed(Ok(endorsed)) = &transaction.outcome else { continue };
            for part in &endorsed.rwset.namespaces {
                let public = &part.public;
                let reads = public.reads.iter().map(|read| read.key.as_str());
                let writes = public.writes.iter().map(|write| write.key.as_str());
                let metadata = public.metadata_writes.iter().map(|write| write.key.as_str());
                let keys = names.entry(&part.namespace).or_default();
                keys.extend(reads.chain(writes).chain(metadata));
            }
        }
        let mut loaded = Loaded::new();
        for (namespace, mut keys) in names {
            keys.sort_unstable();
            keys.dedup();
            let values = base.get_many(namespace, &keys)?;
            loaded.insert(namespace, keys.into_iter().zip(values).collect());
        }
        Ok(Self { base, loaded })
    }

    fn find(&self, namespace: &str, key: &str) -> Option<&Option<VersionedValue>> {
        self.loaded.get(namespace)?.get(key)
    }
}

impl StateReader for Preloaded<'_> {
    fn suite(&self) -> Suite {
        self.base.suite()
    }

    fn get(&self, namespace: &str, key: &str) -> Result<Option<VersionedValue>, StateError> {
        match self.find(namespace, key) {
            Some(found) => Ok(found.clone()),
            None => self.base.get(namespace, key),
        }
    }

    fn get_hash(
        &self,
        namespace: &str,
        collection: &str,
        key_hash: &[u8],
    ) -> Result<Option<VersionedValue>, StateError> {
        self.base.get_hash(namespace, collection, key_hash)
    }

    fn range(
        &self,
        namespace: &str,
        start: &str,
        end: &str,
        limit: usize,
    ) -> Result<Vec<StateEntry>, StateError> {
        self.base.range(namespace, start, end, limit)
    }

    fn get_many(
        &self,
        namespace: &str,
        keys: &[&str],
    ) -> Result<Vec<Option<VersionedValue>>, StateError> {
        let found: Option<Vec<_>> =
            keys.iter().map(|key| self.find(namespace, key).cloned()).collect();
        match found {
            Some(found) => Ok(found),
            None => self.base.get_many(namespace, keys),
        }
    }
}
