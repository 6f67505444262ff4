//! The list of a store's indexes.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use weft_query::{IndexDefinition, KEY_FORM, Span};
use weft_types::BlockNumber;

use super::keyspace::{Keyspace, scan_below};
use crate::kv::column::{INDEXED_HEIGHT, INDEXES, IndexKey, IndexRecord};
use crate::kv::{Batch, Direction, KeyRange, KvError, KvRead};

#[derive(Clone)]
pub(crate) struct Index {
    pub(crate) record: IndexRecord,
    /// `None` for a file that this release cannot read.
    definition: Option<Arc<IndexDefinition>>,
    /// Of a dropped index, the last stored entry that was removed since the ledger was opened.
    pub(super) removed_up_to: Option<Bytes>,
}

impl Index {
    fn of(record: IndexRecord) -> Self {
        let definition = IndexDefinition::parse(record.file.as_bytes()).ok().map(Arc::new);
        Self { record, definition, removed_up_to: None }
    }

    /// `None` once it is dropped.
    pub(crate) fn definition(&self) -> Option<&IndexDefinition> {
        self.definition.as_deref().filter(|_| !self.record.is_dropped)
    }

    pub(crate) fn keyspace(&self) -> Keyspace {
        Keyspace::new(&self.record.namespace, Some(&self.record.collection))
    }

    pub(crate) fn is_complete(&self) -> bool {
        self.record.unbuilt_from.is_none()
    }

    /// Whether it is still being built, or removed.
    pub(super) fn is_unfinished(&self) -> bool {
        self.record.is_dropped || !self.is_complete()
    }

    pub(super) fn covers(&self, key: &str) -> bool {
        self.record.unbuilt_from.as_deref().is_none_or(|unbuilt| key.as_bytes() < unbuilt)
    }

    /// What its stored entries begin with.
    pub(super) fn prefix(&self) -> [u8; 4] {
        self.record.number.to_be_bytes()
    }

    /// The first `limit` entries of a span.
    pub(crate) fn scan(
        &self,
        store: &dyn KvRead,
        span: &Span,
        limit: usize,
    ) -> Result<Vec<Bytes>, KvError> {
        let found = scan_below(store, self.keyspace().entry_column(), &self.prefix(), span, limit)?;
        Ok(found.into_iter().map(|(entry, _)| entry).collect())
    }

    pub(super) fn add_entry(&mut self, keyspace: &Keyspace, entry: &[u8], batch: &mut Batch) {
        self.record.entries += 1;
        self.record.bytes += entry.len() as u64;
        batch.put(keyspace.entry_column(), [&self.prefix(), entry].concat(), Bytes::new());
    }

    pub(super) fn remove_entry(&mut self, keyspace: &Keyspace, entry: &[u8], batch: &mut Batch) {
        self.record.entries = self.record.entries.saturating_sub(1);
        self.record.bytes = self.record.bytes.saturating_sub(entry.len() as u64);
        batch.delete(keyspace.entry_column(), [&self.prefix(), entry].concat());
    }

    pub(super) fn save(&self, batch: &mut Batch) {
        batch.put(INDEXES, self.record.key(), self.record.clone());
    }
}

/// The indexes of a keyspace in a store or a snapshot, complete or not.
pub(crate) fn indexes_of(store: &dyn KvRead, keyspace: &Keyspace) -> Result<Vec<Index>, KvError> {
    let prefix = IndexKey::prefix(&keyspace.namespace, keyspace.collection_name());
    read(store, &KeyRange::prefix(prefix))
}

fn read(store: &dyn KvRead, range: &KeyRange) -> Result<Vec<Index>, KvError> {
    let records = INDEXES.scan(store, range, Direction::Forward, usize::MAX)?;
    Ok(records.into_iter().map(|(_, record)| Index::of(record)).collect())
}

pub(super) fn record_height(batch: &mut Batch, height: BlockNumber) {
    batch.put_record(INDEXED_HEIGHT, height);
}

/// The indexes as they are stored, by number.
#[derive(Clone)]
pub(super) struct Catalog {
    indexes: BTreeMap<u32, Index>,
    /// The ledger's height.
    pub(super) height: BlockNumber,
}

impl Catalog {
    /// Reads the indexes of a store of `height` blocks. Those that cannot be trusted are replaced
    /// by new ones, which the returned batch stores.
    pub(super) fn load(store: &dyn KvRead, height: BlockNumber) -> Result<(Self, Batch), KvError> {
        // The first byte of an index's key is the length of a name, so never 0.
        let stored = read(store, &KeyRange::from(vec![1]))?;
        let is_behind = INDEXED_HEIGHT.get(store)? != Some(height);
        let indexes = stored.iter().map(|index| (index.record.number, index.clone()));
        let mut catalog = Self { indexes: indexes.collect(), height };
        let mut repairs = Batch::new();
        for index in stored.iter().filter(|index| !index.record.is_dropped) {
            if is_behind || index.record.key_form != KEY_FORM || index.definition().is_none() {
                catalog.drop_index(index.clone(), &mut repairs);
            }
            if let Some(definition) = index.definition() {
                catalog.define(&index.keyspace(), definition, &mut repairs);
            }
        }
        Ok((catalog, repairs))
    }

    pub(super) fn indexes(&self) -> impl Iterator<Item = &Index> {
        self.indexes.values()
    }

    pub(super) fn set(&mut self, index: Index) {
        self.indexes.insert(index.record.number, index);
    }

    pub(super) fn forget(&mut self, index: &Index) {
        self.indexes.remove(&index.record.number);
    }

    /// The index with this design document and name, unless it is dropped.
    pub(super) fn find(&self, keyspace: &Keyspace, design: &str, name: &str) -> Option<&Index> {
        let is_named = |found: &IndexDefinition| found.design() == design && found.name() == name;
        self.indexes()
            .find(|index| index.keyspace() == *keyspace && index.definition().is_some_and(is_named))
    }

    /// Adds an index unless it is there, and drops another one of its name. Returns its number.
    pub(super) fn define(
        &mut self,
        keyspace: &Keyspace,
        definition: &IndexDefinition,
        batch: &mut Batch,
    ) -> u32 {
        let namesake = self.find(keyspace, definition.design(), definition.name()).cloned();
        match namesake {
            Some(index) if index.definition() == Some(definition) => return index.record.number,
            Some(index) => self.drop_index(index, batch),
            None => {}
        }
        let number = self.indexes.last_key_value().map_or(0, |(last, _)| last + 1);
        let record = IndexRecord {
            namespace: keyspace.namespace.clone(),
            collection: keyspace.collection_name().to_owned(),
            number,
            file: definition.text().to_owned(),
            key_form: KEY_FORM,
            unbuilt_from: Some(Vec::new()),
            ..IndexRecord::default()
        };
        let definition = Some(Arc::new(definition.clone()));
        let index = Index { record, definition, removed_up_to: None };
        index.save(batch);
        record_height(batch, self.height);
        self.set(index);
        number
    }

    pub(super) fn drop_index(&mut self, mut index: Index, batch: &mut Batch) {
        index.record.is_dropped = true;
        index.save(batch);
        self.set(index);
    }
}
