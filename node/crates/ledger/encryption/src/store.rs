//! The encrypting store.

use std::collections::HashMap;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use weft_ledger::kv::{
    Batch, Column, Direction, Durability, Entry, KeyRange, Kv, KvError, KvRead, Operation,
};

use crate::cipher::{Cipher, Purpose};
use crate::header::DataKey;
use crate::index::Index;
use crate::scope::{Protection, Scope};

/// A store that encrypts what it writes to another one. Each batch stays one batch, so the
/// guarantees of the store below hold for it too.
pub struct EncryptedKv {
    present: View<dyn Kv>,
    /// Locked from the reading of pages of an index until their changes are written.
    indexes: Mutex<()>,
}

/// Decrypts what it reads from a store or a snapshot.
struct View<S: ?Sized> {
    scope: Scope,
    cipher: Arc<Cipher>,
    below: Arc<S>,
}

impl EncryptedKv {
    /// The store in `below`, which is empty or was written with this key, and has no other writer.
    #[must_use]
    pub fn new(below: Arc<dyn Kv>, key: &DataKey) -> Self {
        let cipher = Arc::new(Cipher::new(key.suite, &key.secret));
        Self { present: View { scope: key.scope, cipher, below }, indexes: Mutex::new(()) }
    }

    fn hides_keys(&self, column: Column) -> bool {
        self.present.scope.protection(column) == Protection::KeysAndValues
    }

    /// The batch for the store below.
    fn encrypt(&self, batch: Batch) -> Result<Batch, KvError> {
        let (view, mut stored, mut indexes) = (&self.present, Batch::new(), HashMap::new());
        for operation in batch.into_operations() {
            let column = operation.column();
            let new = || Index::new(&*view.below, &view.cipher, column);
            let index = self.hides_keys(column).then(|| indexes.entry(column).or_insert_with(new));
            match (operation, index) {
                (Operation::Put { key, value, .. }, index) => {
                    index.map_or(Ok(()), |index| index.insert(&key))?;
                    let key = view.stored_key(column, key);
                    let value = view.seal(column, &key, value)?;
                    stored.put(column, key, value);
                }
                (Operation::Delete { key, .. }, index) => {
                    index.map_or(Ok(()), |index| index.remove(&key))?;
                    stored.delete(column, view.stored_key(column, key));
                }
                (Operation::DeleteRange { start, end, .. }, None) => {
                    stored.delete_range(column, start, end);
                }
                (Operation::DeleteRange { start, end, .. }, Some(index)) => {
                    let range = KeyRange::new(start, end);
                    for key in index.scan(&range, Direction::Forward, usize::MAX)? {
                        index.remove(&key)?;
                        stored.delete(column, view.stored_key(column, key));
                    }
                }
            }
        }
        indexes.into_values().try_for_each(|index| index.save(&mut stored))?;
        Ok(stored)
    }
}

impl Kv for EncryptedKv {
    fn snapshot(&self) -> Arc<dyn KvRead> {
        let View { scope, cipher, below } = &self.present;
        Arc::new(View { scope: *scope, cipher: Arc::clone(cipher), below: below.snapshot() })
    }

    fn write(&self, batch: Batch, durability: Durability) -> Result<(), KvError> {
        let has_index = batch.operations().iter().any(|one| self.hides_keys(one.column()));
        let _indexes = has_index.then(|| self.indexes.lock());
        self.present.below.write(self.encrypt(batch)?, durability)
    }

    fn sync(&self) -> Result<(), KvError> {
        self.present.below.sync()
    }

    fn reclaim(&self, column: Column, end: &[u8]) {
        self.present.below.reclaim(column, end);
    }

    fn sequence(&self) -> u64 {
        self.present.below.sequence()
    }

    fn erase(&self, columns: &[Column], sequence: u64) -> Result<bool, KvError> {
        self.present.below.erase(columns, sequence)
    }
}

impl KvRead for EncryptedKv {
    fn get(&self, column: Column, key: &[u8]) -> Result<Option<Bytes>, KvError> {
        self.present.get(column, key)
    }

    fn multi_get(&self, column: Column, keys: &[&[u8]]) -> Result<Vec<Option<Bytes>>, KvError> {
        self.present.multi_get(column, keys)
    }

    fn scan(
        &self,
        column: Column,
        range: &KeyRange,
        direction: Direction,
        limit: usize,
    ) -> Result<Vec<Entry>, KvError> {
        match self.hides_keys(column) {
            // Pages and values are several reads, which must agree.
            true => self.snapshot().scan(column, range, direction, limit),
            false => self.present.scan(column, range, direction, limit),
        }
    }
}

impl<S: ?Sized> View<S> {
    fn stored_key(&self, column: Column, key: Bytes) -> Bytes {
        match self.scope.protection(column) {
            Protection::None | Protection::Values => key,
            Protection::KeysAndValues => {
                Bytes::copy_from_slice(&self.cipher.tag(Purpose::Entry, column, &key))
            }
        }
    }

    fn seal(&self, column: Column, stored_key: &[u8], value: Bytes) -> Result<Bytes, KvError> {
        match self.scope.protection(column) {
            Protection::None => Ok(value),
            _ => self.cipher.seal_at(column, stored_key, &value),
        }
    }

    fn open(&self, column: Column, stored_key: &[u8], stored: Bytes) -> Result<Bytes, KvError> {
        match self.scope.protection(column) {
            Protection::None => Ok(stored),
            _ => self.cipher.open_at(column, stored_key, &stored),
        }
    }
}

impl<S: KvRead + ?Sized> KvRead for View<S> {
    fn get(&self, column: Column, key: &[u8]) -> Result<Option<Bytes>, KvError> {
        let key = self.stored_key(column, Bytes::copy_from_slice(key));
        self.below.get(column, &key)?.map(|stored| self.open(column, &key, stored)).transpose()
    }

    fn multi_get(&self, column: Column, keys: &[&[u8]]) -> Result<Vec<Option<Bytes>>, KvError> {
        let stored = keys.iter().map(|key| self.stored_key(column, Bytes::copy_from_slice(key)));
        let stored = Vec::from_iter(stored);
        let found =
            self.below.multi_get(column, &Vec::from_iter(stored.iter().map(AsRef::as_ref)))?;
        let open = |(key, found): (&Bytes, Option<Bytes>)| {
            found.map(|value| self.open(column, key, value)).transpose()
        };
        stored.iter().zip(found).map(open).collect()
    }

    fn scan(
        &self,
        column: Column,
        range: &KeyRange,
        direction: Direction,
        limit: usize,
    ) -> Result<Vec<Entry>, KvError> {
        if self.scope.protection(column) != Protection::KeysAndValues {
            let open = |(key, stored): Entry| Ok((key.clone(), self.open(column, &key, stored)?));
            return self
                .below
                .scan(column, range, direction, limit)?
                .into_iter()
                .map(open)
                .collect();
        }
        let keys = Index::new(&*self.below, &self.cipher, column).scan(range, direction, limit)?;
        let values = self.multi_get(column, &Vec::from_iter(keys.iter().map(AsRef::as_ref)))?;
        let lost =
            || KvError::Corrupt { what: format!("column {column}: a key has lost its value") };
        keys.into_iter()
            .zip(values)
            .map(|(key, value)| Ok((key, value.ok_or_else(lost)?)))
            .collect()
    }
}
