//! A set of changes that is applied as one.

use std::borrow::Cow;

use bytes::Bytes;

use super::codec::{Key, Value};
use super::column::{Column, Record};

/// One change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Operation {
    /// Sets a key's value.
    Put {
        /// The column.
        column: Column,
        /// The key.
        key: Bytes,
        /// The value.
        value: Bytes,
    },
    /// Removes a key, if it exists.
    Delete {
        /// The column.
        column: Column,
        /// The key.
        key: Bytes,
    },
    /// Removes every stored key from `start` up to `end` (excluded).
    DeleteRange {
        /// The column.
        column: Column,
        /// The first key to remove.
        start: Bytes,
        /// The first key to keep.
        end: Bytes,
    },
}

impl Operation {
    /// The column that it changes.
    pub fn column(&self) -> Column {
        let (Self::Put { column, .. }
        | Self::Delete { column, .. }
        | Self::DeleteRange { column, .. }) = self;
        *column
    }
}

fn stored(key: &impl Key) -> Bytes {
    match key.to_stored() {
        Cow::Borrowed(bytes) => Bytes::copy_from_slice(bytes),
        Cow::Owned(bytes) => bytes.into(),
    }
}

/// Changes in the order in which they are applied: a later one wins.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Batch {
    operations: Vec<Operation>,
}

impl Batch {
    /// An empty batch.
    pub fn new() -> Self {
        Self::default()
    }

    /// Sets a key's value.
    pub fn put<K: Key, V: Value>(
        &mut self,
        column: Column<K, V>,
        key: impl Into<K>,
        value: impl Into<V>,
    ) {
        let (key, value) = (stored(&key.into()), value.into().to_stored());
        self.operations.push(Operation::Put { column: column.raw(), key, value });
    }

    /// Sets a record.
    pub fn put_record<V: Value>(&mut self, record: Record<V>, value: impl Into<V>) {
        self.put(record.column(), record.name(), value);
    }

    /// Removes a key, if it exists.
    pub fn delete<K: Key, V>(&mut self, column: Column<K, V>, key: impl Into<K>) {
        let key = stored(&key.into());
        self.operations.push(Operation::Delete { column: column.raw(), key });
    }

    /// Removes every stored key from `start` up to `end` (excluded). An empty or inverted range
    /// removes nothing.
    pub fn delete_range(&mut self, column: Column, start: impl Into<Bytes>, end: impl Into<Bytes>) {
        let (start, end) = (start.into(), end.into());
        if start < end {
            self.operations.push(Operation::DeleteRange { column, start, end });
        }
    }

    /// Puts another batch's changes after these.
    pub fn extend(&mut self, other: Batch) {
        self.operations.extend(other.operations);
    }

    /// Whether nothing would change.
    pub fn is_empty(&self) -> bool {
        self.operations.is_empty()
    }

    /// The number of changes.
    pub fn len(&self) -> usize {
        self.operations.len()
    }

    /// The changes, in order.
    pub fn operations(&self) -> &[Operation] {
        &self.operations
    }

    /// The changes, in order.
    pub fn into_operations(self) -> Vec<Operation> {
        self.operations
    }
}
