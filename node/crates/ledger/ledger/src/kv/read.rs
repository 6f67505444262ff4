//! Reads typed columns.

use bytes::Bytes;

use super::codec::{Key, Value};
use super::column::{Column, Record};
use super::error::KvError;
use super::range::{Direction, KeyRange};
use super::store::KvRead;

impl<K: Key, V: Value> Column<K, V> {
    /// The value of a key.
    ///
    /// # Errors
    /// As [`KvRead::get`], and when the stored value is malformed.
    pub fn get(self, store: &dyn KvRead, key: K) -> Result<Option<V>, KvError> {
        let found = store.get(self.raw(), &key.to_stored())?;
        found.map(|stored| self.read(stored)).transpose()
    }

    /// The values of several keys, in their order.
    ///
    /// # Errors
    /// As [`Self::get`].
    pub fn multi_get(self, store: &dyn KvRead, keys: &[K]) -> Result<Vec<Option<V>>, KvError> {
        let keys: Vec<_> = keys.iter().map(Key::to_stored).collect();
        let keys: Vec<&[u8]> = keys.iter().map(AsRef::as_ref).collect();
        let found = store.multi_get(self.raw(), &keys)?.into_iter();
        found.map(|found| found.map(|stored| self.read(stored)).transpose()).collect()
    }

    /// Stored keys and values, as [`KvRead::scan`].
    ///
    /// # Errors
    /// As [`Self::get`].
    pub fn scan(
        self,
        store: &dyn KvRead,
        range: &KeyRange,
        direction: Direction,
        limit: usize,
    ) -> Result<Vec<(Bytes, V)>, KvError> {
        let found = store.scan(self.raw(), range, direction, limit)?.into_iter();
        found.map(|(key, stored)| Ok((key, self.read(stored)?))).collect()
    }

    fn read(self, stored: Bytes) -> Result<V, KvError> {
        V::from_stored(stored).map_err(|part| KvError::Corrupt {
            what: format!("column {}: the {part} of a value is malformed", self.name()),
        })
    }
}

impl<V: Value> Record<V> {
    /// The record's value, if the store has one.
    ///
    /// # Errors
    /// As [`Column::get`].
    pub fn get(self, store: &dyn KvRead) -> Result<Option<V>, KvError> {
        self.column().get(store, self.name())
    }
}
