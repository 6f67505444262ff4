//! The keys that one query or index covers, and where they are stored.

use bytes::Bytes;
use weft_query::Span;

use crate::kv::column::{
    INDEX_ENTRIES, PRIVATE_INDEX_ENTRIES, PRIVATE_STATE, PrivateKey, STATE, StateKey,
};
use crate::kv::{Column, Direction, KeyRange, KvError, KvRead, Value as _};
use crate::state::{StateEntry, VersionedValue};

/// The public keys of a chaincode, or the keys of one of its collections: what Fabric keeps in one
/// database of CouchDB.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Keyspace {
    /// The chaincode.
    pub namespace: String,
    /// The collection; `None` for public state.
    pub collection: Option<String>,
}

impl Keyspace {
    /// The keys of a namespace, or of a collection in it. An empty name is no collection.
    #[must_use]
    pub fn new(namespace: &str, collection: Option<&str>) -> Self {
        let collection = collection.filter(|name| !name.is_empty()).map(str::to_owned);
        Self { namespace: namespace.to_owned(), collection }
    }

    pub(crate) fn collection_name(&self) -> &str {
        self.collection.as_deref().unwrap_or_default()
    }

    pub(crate) fn state_column(&self) -> Column {
        if self.collection.is_some() { PRIVATE_STATE.raw() } else { STATE.raw() }
    }

    pub(crate) fn entry_column(&self) -> Column {
        if self.collection.is_some() { PRIVATE_INDEX_ENTRIES } else { INDEX_ENTRIES }
    }

    /// What its stored keys begin with.
    pub(crate) fn prefix(&self) -> Vec<u8> {
        match &self.collection {
            Some(collection) => PrivateKey::prefix(&self.namespace, collection),
            None => StateKey::prefix(&self.namespace),
        }
    }

    /// The first `limit` keys of a span, with their values.
    pub(crate) fn scan(
        &self,
        store: &dyn KvRead,
        span: &Span,
        limit: usize,
    ) -> Result<Vec<StateEntry>, KvError> {
        let found = scan_below(store, self.state_column(), &self.prefix(), span, limit)?;
        let entry = |(key, stored): (Bytes, Bytes)| {
            Ok((self.key_text(&key)?.to_owned(), self.value(stored)?))
        };
        found.into_iter().map(entry).collect()
    }

    /// The values of keys, in their order.
    pub(crate) fn get_many(
        &self,
        store: &dyn KvRead,
        keys: &[&str],
    ) -> Result<Vec<Option<VersionedValue>>, KvError> {
        let prefix = self.prefix();
        let stored: Vec<Vec<u8>> =
            keys.iter().map(|key| [prefix.as_slice(), key.as_bytes()].concat()).collect();
        let stored: Vec<&[u8]> = stored.iter().map(Vec::as_slice).collect();
        let found = store.multi_get(self.state_column(), &stored)?;
        found.into_iter().map(|found| found.map(|stored| self.value(stored)).transpose()).collect()
    }

    pub(crate) fn key_text<'k>(&self, key: &'k [u8]) -> Result<&'k str, KvError> {
        std::str::from_utf8(key).map_err(|_| self.corrupt("a key is not UTF-8"))
    }

    pub(crate) fn value(&self, stored: Bytes) -> Result<VersionedValue, KvError> {
        VersionedValue::from_stored(stored).map_err(|_| self.corrupt("a value is malformed"))
    }

    pub(crate) fn corrupt(&self, fault: &str) -> KvError {
        KvError::Corrupt { what: format!("the state of {:?}: {fault}", self.namespace) }
    }
}

/// The first `limit` entries of a span of the keys that begin with `prefix`, without that prefix.
pub(crate) fn scan_below(
    store: &dyn KvRead,
    column: Column,
    prefix: &[u8],
    span: &Span,
    limit: usize,
) -> Result<Vec<(Bytes, Bytes)>, KvError> {
    let range = KeyRange::new([prefix, &span.start].concat(), [prefix, &span.end].concat());
    let direction = if span.descends { Direction::Reverse } else { Direction::Forward };
    let mut found = store.scan(column, &range, direction, limit)?;
    found.iter_mut().for_each(|(key, _)| bytes::Buf::advance(key, prefix.len()));
    Ok(found)
}
